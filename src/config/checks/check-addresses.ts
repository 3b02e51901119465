import { readFile } from 'node:fs/promises';
import { get, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { hasCode } from '../../core/basics/thrown.ts';
import { bindBriefly, tryConnecting } from '../../system/tcp-probe.ts';
import { urlHost } from '../../system/url-host.ts';
import { isWildcard } from '../values/address.ts';
import { errorCode, type Observed } from './observed.ts';
import type { HostPort, LocalConfig } from '../local-config.ts';

const CONNECT_WAIT_MS = 2000;

/** Checks that the listen ports are free and that etcd is reachable. */
export async function checkAddresses(
  config: LocalConfig,
  { ignoresPorts }: { readonly ignoresPorts: boolean },
): Promise<readonly Observed[]> {
  const etcd = checkEtcd(config);
  if (ignoresPorts) return etcd;
  const observed = await Promise.all([checkRestapi(config), checkPostgresql(config), etcd]);
  return observed.flat();
}

async function checkRestapi({ restapi }: LocalConfig): Promise<readonly Observed[]> {
  return checkListen(['restapi', 'listen'], restapi.listen);
}

/** The port may be in use by the server that the agent is about to adopt. */
async function checkPostgresql({ postgresql }: LocalConfig): Promise<readonly Observed[]> {
  if (await hasLivePostmaster(postgresql.dataDir)) return [];
  const addresses = postgresql.listenAddresses.split(',');
  const checked = addresses.map((host) => checkListen(['postgresql', 'listen'], { host, port: postgresql.port }));
  return (await Promise.all(checked)).flat();
}

async function hasLivePostmaster(dataDir: string): Promise<boolean> {
  const text = await readFile(join(dataDir, 'postmaster.pid'), 'utf8').catch(() => '');
  const pid = Number(text.split('\n')[0]);
  if (!Number.isInteger(pid) || pid <= 1) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (thrown) {
    // EPERM means that the process exists and belongs to another user.
    return hasCode(thrown, 'EPERM');
  }
}

async function checkListen(path: readonly string[], { host, port }: HostPort): Promise<readonly Observed[]> {
  const code = await bindError({ host, port });
  if (code === undefined) return [];
  const at = { kind: 'unusablePort', path, value: `${host}:${port}` } as const;
  if (code === 'EADDRINUSE') {
    const remedy = `stop the process that uses it (ss -ltnp 'sport = :${port}' shows it), or choose another port`;
    return [{ ...at, reason: 'the port is in use', remedy, severity: 'error' }];
  }
  if (code === 'EACCES') return [{ ...at, reason: 'this user may not listen on the port', severity: 'error' }];
  return [{ ...at, reason: `is not an address of this host (${code})`, severity: 'unreachable' }];
}

/** Returns the error code, or undefined on success. A DNS timeout counts as an error. */
function bindError({ host, port }: HostPort): Promise<string | undefined> {
  const where = isWildcard(host) && !host.includes('.') ? { port } : { port, host };
  const late = sleep(CONNECT_WAIT_MS, 'DNS lookup timed out', { ref: false });
  return Promise.race([bindBriefly(where).then(() => undefined, errorCode), late]);
}

async function checkEtcd({ etcd }: LocalConfig): Promise<readonly Observed[]> {
  const problems = await Promise.all(etcd.endpoints.map(etcdProblem));
  return etcd.endpoints.flatMap((endpoint, index) => {
    const problem = problems[index];
    if (problem === undefined) return [];
    const remedy = 'start etcd, correct the address, or check the firewall';
    const reason = `etcd is unreachable (${problem})`;
    return [
      { kind: 'etcdUnreachable', path: ['etcd3'], value: endpoint, reason, remedy, severity: 'unreachable' } as const,
    ];
  });
}

/** For HTTPS, only the TCP connection is tested, because a request may need a client certificate. */
async function etcdProblem(endpoint: string): Promise<string | undefined> {
  const refused = await connectError(endpoint);
  if (refused !== undefined || !endpoint.startsWith('http:')) return refused;
  try {
    // Not fetch: its WebAssembly parser reserves more address space than a typical ulimit -v allows.
    const request = get(`${endpoint}/version`, { agent: false, signal: AbortSignal.timeout(CONNECT_WAIT_MS) });
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request.on('response', resolve).on('error', reject);
    });
    return (await readText(response)).includes('etcdserver') ? undefined : 'the server at this address is not etcd';
  } catch {
    return 'no HTTP response in time';
  }
}

async function connectError(endpoint: string): Promise<string | undefined> {
  const result = await tryConnecting(urlHost(endpoint), Number(new URL(endpoint).port || '80'), CONNECT_WAIT_MS);
  if (result.kind === 'failed') return errorCode(result.error);
  return result.kind === 'silent' ? 'connection timed out' : undefined;
}
