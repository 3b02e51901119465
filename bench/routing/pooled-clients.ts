// The two applications that run transactions through PgBouncer: pgbench, and a node-postgres pool.
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pool } from 'pg';
import { DEBIAN_BIN_DIR } from '../../src/local/cluster/product.ts';
import { launch } from '../../src/local/process/launch.ts';
import { withTimeout } from '../../src/local/wait.ts';
import type { SqlTarget } from '../../src/local/writer/session.ts';

export interface Load {
  readonly target: SqlTarget;
  readonly clients: number;
  /** Each client's pause between two transactions. */
  readonly thinkMs: number;
  readonly dir: string;
}

export interface LoadResult {
  readonly transactions: number;
  readonly failed: number;
  readonly longestWaitMs: number;
}

/** Starts the clients, and returns a function that stops them. */
export type Application = (load: Load) => Promise<() => Promise<LoadResult>>;

export const POOLED_TABLE = 'pooled';
/** Several statements, so that a pause has open transactions to wait for. */
const TRANSACTION = ['BEGIN', `INSERT INTO ${POOLED_TABLE} DEFAULT VALUES`, 'SELECT 1', 'COMMIT'];

export const pgbench: Application = async ({ target, clients, thinkMs, dir }) => {
  const script = join(dir, 'pgbench.sql');
  const logFile = join(dir, 'pgbench.out');
  await writeFile(script, `${TRANSACTION.join(';\n')};\n\\sleep ${thinkMs} ms\n`);
  const flags = ['-n', '-M', 'extended', '-c', clients, '-j', clients, '-T', 86_400, '-f', script];
  const login = ['-h', target.host, '-p', target.port, '-U', target.user, 'postgres'];
  const command = [join(DEBIAN_BIN_DIR, 'pgbench'), ...flags, '-l', `--log-prefix=${join(dir, 'latency')}`, ...login];
  const env = { PGPASSWORD: target.password, LC_ALL: 'C' };
  const program = launch({ command: command.map(String), logFile, env, orphanSignal: 'KILL' });
  return async () => {
    // pgbench implements -T with this signal, so it ends in order and prints its summary.
    program.signal('SIGALRM');
    await withTimeout(program.ended, 60_000).finally(() => program.signal('SIGKILL'));
    const output = await readFile(logFile, 'utf8');
    const failed = /number of failed transactions: (\d+)/.exec(output)?.[1];
    if (failed === undefined) throw new Error(`pgbench printed no summary:\n${output}`);
    const logs = (await readdir(dir)).filter((name) => name.startsWith('latency.'));
    const lines = (await Promise.all(logs.map((name) => readFile(join(dir, name), 'utf8')))).join('').split('\n');
    const latenciesUs = lines.map((line) => Number(line.split(' ')[2])).filter((us) => !Number.isNaN(us));
    const aborted = output.match(/client \d+ .*aborted/g)?.length ?? 0;
    return {
      transactions: latenciesUs.length,
      failed: Math.max(Number(failed) + aborted, program.exitCode === 0 ? 0 : 1),
      longestWaitMs: latenciesUs.reduce((longest, us) => Math.max(longest, us), 0) / 1_000 - thinkMs,
    };
  };
};

export const nodePool: Application = ({ target: { host, port, user, password }, clients, thinkMs }) => {
  const result = { transactions: 0, failed: 0, longestWaitMs: 0 };
  const fail = (): void => void (result.failed += 1);
  // With maxUses, some clients have to log in while PgBouncer is paused.
  const pool = new Pool({ host, port, user, password, database: 'postgres', ssl: false, max: clients, maxUses: 200 });
  pool.on('error', fail).on('connect', (client) => client.on('error', () => undefined));
  const stopping = new AbortController();
  const transact = async (): Promise<void> => {
    const client = await pool.connect();
    try {
      for (const statement of TRANSACTION) await client.query(statement);
      client.release();
      result.transactions += 1;
    } catch (error) {
      client.release(true);
      throw error;
    }
  };
  const loops = Array.from({ length: clients }, async () => {
    while (!stopping.signal.aborted) {
      const startMs = performance.now();
      await transact().catch(fail);
      result.longestWaitMs = Math.max(result.longestWaitMs, performance.now() - startMs);
      await sleep(thinkMs);
    }
  });
  return Promise.resolve(async () => {
    stopping.abort();
    await Promise.all(loops);
    await pool.end();
    return result;
  });
};
