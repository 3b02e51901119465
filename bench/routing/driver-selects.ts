// The rate of selects through a real driver's pool, with the settings that `kornakctl connect` prints.
import { mkdtemp } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { DriverClient } from '../../lab/drivers/client.ts';
import { driversMissing } from '../../lab/drivers/install.ts';
import { buildClient } from '../../lab/drivers/programs.ts';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { withTimeout } from '../../src/local/wait.ts';
import type { SqlTarget } from '../../src/local/writer/session.ts';

export const SELECT_DRIVERS = ['jdbc', 'asyncpg'] as const;

export interface SelectsOrder {
  readonly driver: (typeof SELECT_DRIVERS)[number];
  readonly target: SqlTarget;
  readonly isPooled: boolean;
  /** The build of Kornak that prints the settings. */
  readonly checkout?: string | undefined;
  readonly memberFile: string;
  readonly caFile: string;
  readonly dir: string;
  /** The number of pgbench's accounts. */
  readonly rows: number;
}

export interface Selects {
  /** Returns the selects a second. */
  readonly run: (seconds: number) => Promise<number>;
  readonly stop: () => void;
}

const CLIENTS = 8;
const GRACE_S = 60;

export async function startSelects(order: SelectsOrder): Promise<Selects> {
  const { driver, target, isPooled, checkout = PACKAGE_ROOT, memberFile, caFile, rows } = order;
  const missing = driversMissing();
  if (missing !== undefined) throw new Error(`cannot run ${driver}: ${missing}`);
  const login = ['--host', `${target.host}:${target.port}`, '--user', target.user, '--database', 'postgres'];
  const flags = ['--driver', driver, '--ca-file', caFile, ...login, ...(isPooled ? ['--pooled'] : [])];
  const printed = await runChecked([resolve(checkout, 'bin/kornakctl'), '-c', memberFile, 'connect', ...flags]);
  const dir = await mkdtemp(join(order.dir, `${driver}-`));
  const command = await buildClient(driver, printed, dir, 'bench/routing/selects');
  const client = await DriverClient.start({ name: driver, dir, command, env: { PGPASSWORD: target.password } });
  const run = async (seconds: number): Promise<number> =>
    Number(await withTimeout(client.request(`${seconds} ${CLIENTS} ${rows}`), (seconds + GRACE_S) * 1_000)) / seconds;
  return { run, stop: () => client.stop() };
}
