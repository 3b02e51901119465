// Runs pgbench to its end and reads its summary.
import { type ChildProcess, execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DEBIAN_BIN_DIR } from '../src/local/cluster/product.ts';
import type { SqlTarget } from '../src/local/writer/session.ts';

export interface PgbenchResult {
  readonly transactions: number;
  readonly tps: number;
  /** The mean. */
  readonly latencyMs: number;
}

interface RunningPgbench {
  readonly child: ChildProcess;
  readonly result: Promise<PgbenchResult>;
}

const GRACE_S = 60;

export function startPgbench(target: SqlTarget, seconds: number, args: readonly string[]): RunningPgbench {
  const { host, port, user, password } = target;
  const env = { PGHOST: host, PGPORT: String(port), PGUSER: user, PGPASSWORD: password, LC_ALL: 'C' };
  const running = promisify(execFile)(join(DEBIAN_BIN_DIR, 'pgbench'), ['--no-vacuum', `--time=${seconds}`, ...args], {
    env,
    timeout: (seconds + GRACE_S) * 1_000,
  });
  return { child: running.child, result: running.then(({ stdout }) => parseSummary(stdout)) };
}

function parseSummary(stdout: string): PgbenchResult {
  const numberAfter = (label: string): number => {
    const text = new RegExp(`${label} ([\\d.]+)`).exec(stdout)?.[1];
    if (text === undefined) throw new Error(`pgbench printed no summary:\n${stdout}`);
    return Number(text);
  };
  return {
    transactions: numberAfter('actually processed:'),
    tps: numberAfter('tps ='),
    latencyMs: numberAfter('latency average ='),
  };
}
