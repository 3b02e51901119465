// The locks of dead machines on the installed cluster. The tests build on each other.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { filterPackets } from '../../../lab/faults/packet-filter.ts';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { BETWEEN_ZONES, DISTANT_AND_LOSSY } from '../../../lab/network/slow-switch.ts';
import { run } from '../../../src/local/process/run.ts';
import { openSession } from './installed-clients.ts';

const sell = (id: number): string => `BEGIN; UPDATE stock SET sold = sold + 1 WHERE id = ${id}`;

describe.skipIf(installedMissing())('dead peers', () => {
  let cluster: InstalledCluster;
  let primary: InstalledNode, entry: InstalledNode;

  const url = (port: number, node = primary) => cluster.url(node.address, port);
  const sessions = (where: string, timeout = 20_000) => {
    const count = `SELECT count(*) FROM pg_stat_activity WHERE usename = 'shop' AND ${where}`;
    return expect.poll(() => primary.sql(count).then(Number), { timeout, interval: 1_000 });
  };
  const reports = () => primary.run('grep -rh KN0479 /var/log || :');

  beforeAll(async () => {
    cluster = await InstalledCluster.create('', undefined, { links: BETWEEN_ZONES });
    const withRole = await cluster.roles();
    primary = withRole('leader');
    entry = withRole('replica');
    await cluster.sql(url(5000), 'CREATE TABLE stock AS SELECT generate_series(0, 9) AS id, 0 AS sold');
  });
  afterAll(() => cluster.remove());

  test("a dead application's transactions end, while live clients block each other on a lossy network", async () => {
    const holder = await openSession(cluster, url(6432, entry), sell(0));
    const waiter = cluster.onApp(['psql', '-X', url(5000, entry), '-c', sell(0)], { timeoutMs: 120_000 });
    // On each port, one statement replies after the machine has died, and one keeps running.
    const gate = await openSession(cluster, url(5432), 'SELECT pg_advisory_lock(1)');
    const doomed = [5432, 5000, 6432].flatMap((port) =>
      ['pg_advisory_xact_lock_shared(1)', 'pg_sleep(600)'].map((call) => ({ port, call })),
    );
    for (const [index, { port, call }] of doomed.entries()) {
      const psql = ['psql', '-X', url(port), '-c', `${sell(index + 1)}; SELECT ${call} AS doomed`];
      const options = { env: { PGPASSWORD: cluster.password }, timeoutMs: 120_000 };
      void run([...cluster.otherApp.launchPrefix, ...psql], options).catch(String);
    }
    await sessions("query ~ 'doomed'").toBe(6);
    await filterPackets(primary.host, { kind: 'from', address: cluster.otherApp.address, damage: {} });
    await gate.finish();
    cluster.network.setQuality(DISTANT_AND_LOSSY);
    await sessions("query ~ 'doomed'", 50_000).toBe(0);
    cluster.network.setQuality(BETWEEN_ZONES);
    expect(await holder.finish()).toBe('alive');
    expect(await waiter).toMatchObject({ code: 0 });
  });

  test('a host whose programs hang keeps its sessions, and loses them with its power', async () => {
    await openSession(cluster, url(6432, entry), sell(0));
    for (const port of [5000, 5000, 6432, 6432]) void cluster.sql(url(port, entry), sell(0)).catch(String);
    await sessions("wait_event_type = 'Lock'").toBe(4);
    for (const service of ['kornak', 'kornak-router', 'kornak-pgbouncer']) await entry.signal(service, 'SIGSTOP');
    await sleep(3_000);
    expect(await reports()).toBe('');
    await entry.cut();
    // TCP alone would need at least 15 s.
    await primary.sql(`SET statement_timeout = '10s'; ${sell(0)}; COMMIT`);
    await expect.poll(reports, { timeout: 5_000 }).toContain('sessions=5');
  });
});
