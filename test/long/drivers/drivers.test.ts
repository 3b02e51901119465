// Every driver, with exactly what `kornakctl connect` prints.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { DriverClient } from '../../../lab/drivers/client.ts';
import { type ClientChoice, DriverLab } from '../../../lab/drivers/driver-lab.ts';
import { driversMissing, installedDrivers } from '../../../lab/drivers/install.ts';
import { stalled } from '../../../lab/drivers/writer.ts';
import { installedMissing } from '../../../lab/installed/cluster.ts';
import { DRIVER_NAMES } from '../../../src/client/connect/choices.ts';
import { ENDPOINTS_FILE } from '../../../src/client/connect/endpoints.ts';
import { DRIVERS } from '../../../src/client/connect/recipe.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { until, withTimeout } from '../../../src/local/wait.ts';

/** The router's default pause_timeout. */
const PAUSE_SECONDS = 30;

const all = (...flags: string[]): ClientChoice[] => DRIVER_NAMES.map((driver) => ({ driver, flags }));

/** The drivers that take several hosts, on a machine that follows their warning. */
const listing = (...flags: string[]): ClientChoice[] =>
  DRIVER_NAMES.flatMap((driver) => {
    const { limit } = DRIVERS[driver];
    return limit === 'one-host' ? [] : [{ driver, flags, hasSysctl: limit === 'no-send-timeout' }];
  });

/** The answers and errors that do not match. */
async function unexpected(clients: readonly DriverClient[], query: string, expected: RegExp): Promise<string[]> {
  const ask = async (client: DriverClient): Promise<string[]> => {
    const answer = await withTimeout(client.request(query), 60_000).catch(String);
    return expected.test(answer) ? [] : [`${client.name}: ${answer}`];
  };
  return (await Promise.all(clients.map(ask))).flat();
}

describe.skipIf(installedMissing() ?? driversMissing())('the printed settings', () => {
  let lab: DriverLab;
  const editEndpoints = (script: string) => lab.cluster.at('pg1').run(`sed -i '${script}' ${ENDPOINTS_FILE}`);

  beforeAll(async () => {
    await installedDrivers();
    lab = await DriverLab.create();
    // `setup render` does not know PgBouncer's version. From 1.24, prepared statements work without a setting.
    const minor = Number(/ 1\.(\d+)/.exec(await runChecked(['pgbouncer', '--version']))?.[1]);
    if (minor >= 24) await editEndpoints('/poolPrepares/s/false/true/');
  });
  afterEach(() => lab.stopClients());
  afterAll(() => lab.remove());

  it('reach a replica with --read-only', async () => {
    const query = 'SELECT pg_is_in_recovery()::int';
    expect(await unexpected(await lab.connect(all('--read-only')), query, /^1$/)).toEqual([]);
  });

  it('find the primary if there are no proxies', async ({ onTestFinished }) => {
    const { cluster } = lab;
    if ((await cluster.primary()).name === 'pg1') await cluster.lead(cluster.at('pg2'));
    await editEndpoints('s/"proxy"/"hidden"/');
    onTestFinished(async () => void (await editEndpoints('s/"hidden"/"proxy"/')));
    const query = "SELECT NOT pg_is_in_recovery() AND inet_client_addr() < '10.0.0.11'";
    expect(await unexpected(await lab.connect(listing()), query, /^t(rue)?$/)).toEqual([]);
  });

  it('let a long query, the longest pause and a switchover pass without an error', async () => {
    const sessions = await lab.connect(all('--host-list'));
    const pooled = (await lab.connect(all('--pooled', '--host-list'))).map((client) => lab.write(client));
    const late = [];
    for (const choice of all('--pooled', '--host-list')) late.push(await lab.build(choice));
    const longQueries = unexpected(sessions, `SELECT 1 FROM pg_sleep(${PAUSE_SECONDS})`, /^1$/);

    await lab.sendToPools('PAUSE');
    const resumed = sleep(PAUSE_SECONDS * 1000).then(() => lab.sendToPools('RESUME'));
    // These have to log in during the pause.
    for (const command of late) pooled.push(lab.write(await lab.start(command)));
    await resumed;
    expect.soft(await longQueries).toEqual([]);
    expect.soft(await stalled(pooled, 30_000)).toEqual([]);

    await (await lab.cluster.healthy()).run('kornakctl --strict-exit switchover --force');
    expect.soft(await stalled(pooled, 30_000)).toEqual([]);
    expect(pooled.flatMap(({ errors }) => errors.slice(0, 1))).toEqual([]);
    expect(await lab.lost(pooled)).toEqual([]);
  });

  async function connectThroughPrimary(flags: string[]) {
    await Promise.all(lab.cluster.nodes.map((node) => node.boot()));
    const primary = await lab.cluster.healthy();
    const hosts = await lab.concentrateOn(primary);
    const clients = await lab.connect([...all(...flags), ...listing(...flags, ...hosts)]);
    return { primary, clients };
  }

  it.each([[[]], [['--pooled']]])('write again after their proxy loses power with the primary: %j', async (flags) => {
    const { primary, clients } = await connectThroughPrimary(flags);
    const writers = clients.map((client) => lab.write(client));
    expect(await stalled(writers)).toEqual([]);
    await primary.cut();
    expect.soft(await stalled(writers, 35_000)).toEqual([]);
    expect(await lab.lost(writers)).toEqual([]);
  });

  it('report an error to a query that waits for its answer when the machine dies', async () => {
    const { primary, clients } = await connectThroughPrimary([]);
    const hanging = unexpected(clients, 'SELECT 1 FROM pg_sleep(600)', /: error /);
    // After a second, the requests have been acknowledged, so only keepalives can find the dead host.
    const asleep =
      "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND query_start < now() - '1s'::interval";
    await until('all queries run', async () => Number(await primary.sql(asleep)) === clients.length);
    await primary.cut();
    expect(await hanging).toEqual([]);
  });
});
