// An application with node-postgres, which takes only one address. It has no query timeout, so a session that is left hanging shows.
import type { Machine } from '../../lab/machines/machine.ts';
import { LAB_NODE } from '../../lab/machines/packages.ts';
import { until } from '../../src/local/wait.ts';
import { missingRows } from '../../src/local/writer/missing-rows.ts';

const PORTS = [6432, 6432, 6432, 5000];

/** Prints a line for each commit: the session, a number, the time since its previous commit, the time of day, and whether it had to reconnect. */
const PROGRAM = String.raw`
const { Client } = require('/usr/lib/kornak/node_modules/pg');
const { setTimeout: sleep } = require('node:timers/promises');
const secret = (name) => require('node:fs').readFileSync('/root/shop.secrets/' + name, 'utf8').trim();
const host = process.argv[2];
const login = { host, user: 'app', password: secret('users/app.password'), ssl: { host, ca: secret('ca.crt') } };
let count = 0;
${JSON.stringify(PORTS)}.forEach(async (port, session) => {
  for (let last = Date.now(), wasCut = false; ; await sleep(100)) {
    const client = new Client({ ...login, port, connectionTimeoutMillis: 2000 }).on('error', () => {});
    try {
      for (await client.connect(); ; await sleep(30)) {
        const n = count++;
        await client.query('INSERT INTO written SELECT $1 FROM pg_sleep(0.05)', [n]);
        console.log([session, n, Date.now() - last, new Date().toISOString(), wasCut].join(' '));
        last = Date.now();
        wasCut = false;
      }
    } catch (error) {
      console.error(new Date().toISOString(), port, error.message);
      wasCut = true;
      client.end();
    }
  }
});`;

export class ReconnectingClient {
  readonly #machine: Machine;
  readonly #sql: (text: string) => Promise<string>;
  #reported = 0;

  constructor(machine: Machine, sql: (text: string) => Promise<string>) {
    this.#machine = machine;
    this.#sql = sql;
  }

  async start(address: string): Promise<void> {
    await this.#sql('CREATE TABLE written (n int PRIMARY KEY)');
    const output = '-p StandardOutput=append:/root/commits -p StandardError=journal';
    await this.#machine.run(
      `cat > client.cjs; touch commits; systemd-run ${output} ${LAB_NODE} /root/client.cjs ${address}`,
      PROGRAM,
    );
    await this.check();
  }

  /** Waits until every session commits again. Returns the lost commits, and describes the waits since the last call. */
  async check(): Promise<{ readonly lost: readonly string[]; readonly summary: string }> {
    const read = async () =>
      (await this.#machine.run('cat commits'))
        .split('\n')
        .filter(Boolean)
        .map((line) => line.split(' '));
    const before = (await read()).length;
    const sessions = async () => new Set((await read()).slice(before).map(([session]) => session)).size;
    await until('every session commits', async () => (await sessions()) === PORTS.length, 30_000);
    const commits = await read();
    const ids = commits.map(([, n = '']) => n);
    const lost = missingRows(ids, (await this.#sql('SELECT n FROM written')).split('\n'));
    const recent = commits.slice(this.#reported).toSorted((a, b) => Number(b[2]) - Number(a[2]));
    this.#reported = commits.length;
    const waits = [...new Set(PORTS)].map((port) => {
      const [, , waitMs, time] = recent.find(([session]) => PORTS[Number(session)] === port) ?? [];
      const cuts = recent.filter((commit) => PORTS[Number(commit[0])] === port && commit[4] === 'true');
      return `${waitMs} ms on port ${port}, until ${time}, with ${cuts.length} cut sessions`;
    });
    return {
      lost,
      summary: `${recent.length} commits; longest wait: ${waits.join('; ')}`,
    };
  }
}
