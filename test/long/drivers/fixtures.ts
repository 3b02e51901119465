// For the tests that run every driver with exactly what `kornakctl connect` prints.
import { afterAll, afterEach, beforeAll } from 'vitest';
import type { DriverClient } from '../../../lab/drivers/client.ts';
import { type ClientChoice, DriverLab } from '../../../lab/drivers/driver-lab.ts';
import { driversMissing, installedDrivers } from '../../../lab/drivers/install.ts';
import { installedMissing } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { DRIVER_NAMES } from '../../../src/client/connect/choices.ts';
import { ENDPOINTS_FILE } from '../../../src/client/connect/endpoints.ts';
import { DRIVERS } from '../../../src/client/connect/recipe.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { withTimeout } from '../../../src/local/wait.ts';

export const MISSING = installedMissing() ?? driversMissing();

export const all = (...flags: string[]): ClientChoice[] => DRIVER_NAMES.map((driver) => ({ driver, flags }));

/** The drivers that take several hosts, on a machine that follows their warning. */
export const listing = (...flags: string[]): ClientChoice[] =>
  DRIVER_NAMES.flatMap((driver) => {
    const { limit } = DRIVERS[driver];
    return limit === 'one-host' ? [] : [{ driver, flags, hasSysctl: limit === 'no-send-timeout' }];
  });

/** The answers and errors that do not match. */
export async function unexpected(clients: readonly DriverClient[], query: string, expected: RegExp): Promise<string[]> {
  const ask = async (client: DriverClient): Promise<string[]> => {
    const answer = await withTimeout(client.request(query), 60_000).catch(String);
    return expected.test(answer) ? [] : [`${client.name}: ${answer}`];
  };
  return (await Promise.all(clients.map(ask))).flat();
}

export async function editEndpoints({ cluster }: DriverLab, script: string): Promise<void> {
  await cluster.at('pg1').run(`sed -i '${script}' ${ENDPOINTS_FILE}`);
}

/** One cluster for the tests of a suite. */
export function shareLab(): () => DriverLab {
  let lab: DriverLab;
  beforeAll(async () => {
    await installedDrivers();
    lab = await DriverLab.create();
    // `setup render` does not know PgBouncer's version. From 1.24, prepared statements work without a setting.
    const minor = Number(/ 1\.(\d+)/.exec(await runChecked(['pgbouncer', '--version']))?.[1]);
    if (minor >= 24) await editEndpoints(lab, '/poolPrepares/s/false/true/');
  });
  afterEach(() => lab.stopClients());
  afterAll(() => lab.remove());
  return () => lab;
}

/** Connects all drivers through the proxy on the primary's machine, by the virtual IP and by a host list. */
export async function connectThroughPrimary(
  lab: DriverLab,
  flags: string[],
): Promise<{ primary: InstalledNode; hosts: readonly string[]; clients: readonly DriverClient[] }> {
  await Promise.all(lab.cluster.nodes.map((node) => node.boot()));
  const primary = await lab.cluster.healthy();
  const hosts = await lab.concentrateOn(primary);
  const clients = await lab.connect([...all(...flags), ...listing(...flags, ...hosts)]);
  return { primary, hosts, clients };
}
