// Somebody without any password or certificate, who uses curl and psql as the account nobody.
import { run, type RunResult } from '../../../src/local/process/run.ts';
import type { AccessTable } from '../../support/access-table.ts';

/** `open`: it serves the stranger. `login`: it asks for a password or a certificate. `nothing`: no connection, or no answer. */
export type Reception = 'open' | 'login' | 'nothing';

/** `postgres`, or the scheme and the path of a request that shows whether the port serves a stranger. */
export type Protocol = 'postgres' | { readonly scheme: string; readonly path: string; readonly body?: string };

const AS_NOBODY = 'setpriv --reuid=nobody --regid=nogroup --clear-groups env -i PATH=/usr/bin:/bin LC_ALL=C';
const CURL = `curl --silent --show-error --insecure --noproxy '*' --connect-timeout 3 --max-time 20`;
/** curl's exit codes if a server demands a certificate. With TLS 1.3, the refusal can arrive at any step of the request. */
const TLS_REFUSALS = [16, 35, 52, 55, 56, 92];

export class Stranger {
  readonly #commandLine: (script: string) => readonly string[];

  /** `commandLine` runs a script as root on the stranger's machine. */
  constructor(commandLine: (script: string) => readonly string[]) {
    this.#commandLine = commandLine;
  }

  /** `host` may be the directory of a Unix socket. */
  async reception(host: string, port: number, protocol: Protocol): Promise<Reception> {
    if (protocol === 'postgres') {
      // Setup's PgBouncer rejects the superuser without asking for a password, and the demo's has no other user.
      const logins = [await this.#login(host, port, 'postgres'), await this.#login(host, port, 'shop')];
      if (logins.some(({ code }) => code === 0)) return 'open';
      return logins.some(({ stderr }) => /password|authentication failed|pg_hba/.test(stderr)) ? 'login' : 'nothing';
    }
    const { scheme, path, body } = protocol;
    const request = `${body === undefined ? '' : `--data '${body}'`} ${scheme}://${host}:${port}${path}`;
    const { code, stdout } = await this.#run(`${CURL} --output /dev/null --write-out '%{http_code}' ${request}`);
    if (stdout === '200') return 'open';
    return /^40[013]$/.test(stdout) || (scheme === 'https' && TLS_REFUSALS.includes(code)) ? 'login' : 'nothing';
  }

  /** Sends one request to each route. Any answer but a refusal counts as `open`. */
  async receptions(origin: string, routes: AccessTable): Promise<Record<string, Reception>> {
    const names = Object.keys(routes);
    const requests = names.map((route) => {
      const [method, path = ''] = route.split(' ');
      const example = path
        .replace(':feature', 'backup')
        .replaceAll(/:\w+(\{.*\})?/g, 'tables')
        .replace('*', '');
      const body = method === 'GET' ? '' : `--header 'Content-Type: application/json' --data '{}'`;
      return `${CURL.replace('curl', '')} --output /dev/null --write-out '%{http_code}\\n' --request ${method} ${body} ${origin}${example}`;
    });
    const statuses = (await this.#run(`curl ${requests.join(' --next ')}`)).stdout.split('\n');
    return Object.fromEntries(names.map((route, index) => [route, receptionOf(statuses[index] ?? '')]));
  }

  /** The TCP ports on which anything listens on the stranger's machine. */
  async listeningPorts(): Promise<readonly number[]> {
    const { stdout } = await this.#run('ss --no-header --listening --tcp --numeric');
    const ports = [...stdout.matchAll(/:(\d+)\s/g)].map(([, port]) => Number(port));
    return [...new Set(ports)].toSorted((a, b) => a - b);
  }

  /** `name` is the user and the database. */
  #login(host: string, port: number, name: string): Promise<RunResult> {
    return this.#run(
      `psql -Xw 'host=${host} port=${port} user=${name} dbname=${name} connect_timeout=5' -c 'SELECT 1'`,
    );
  }

  #run(command: string): Promise<RunResult> {
    return run(this.#commandLine(`cd /; ${AS_NOBODY} ${command}`));
  }
}

function receptionOf(status: string): Reception {
  if (!/^[1-5]\d\d$/.test(status)) return 'nothing';
  return status === '401' || status === '403' ? 'login' : 'open';
}
