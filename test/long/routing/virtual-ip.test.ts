// When the virtual IP of the installed cluster moves, and when it stays.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { clearPacketFaults, filterPackets } from '../../../lab/faults/packet-filter.ts';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { until } from '../../../src/local/wait.ts';
import { openSession, roles } from './installed-clients.ts';

const ADDRESS = '10.0.0.100';

describe.skipIf(installedMissing())('the virtual IP', () => {
  let cluster: InstalledCluster;

  const logOf = (node: InstalledNode) => readFileSync(join(node.disk, 'log/kornak-keepalived.log'), 'utf8');
  /** How often each host has taken the address. */
  const takeovers = () => cluster.nodes.map((node) => logOf(node).split('Entering MASTER STATE').length - 1);
  const holder = () =>
    until('one host has the address', async () => {
      const [node, other] = await cluster.holdersOf(ADDRESS);
      return other === undefined && node;
    });
  const writes = () =>
    until('a write succeeds', async () => {
      const psql = ['psql', '-X', cluster.url(ADDRESS, 5000), '-c', 'INSERT INTO visits DEFAULT VALUES'];
      return (await cluster.onApp(psql, { timeoutMs: 1_000 })).code === 0;
    });

  /** Returns the primary, which then has the address or not, and the replicas. */
  async function arrange(isOnPrimary: boolean): ReturnType<typeof roles> {
    const [primary, ...replicas] = await roles(cluster);
    const others = isOnPrimary ? replicas : [primary];
    if (others.includes(await holder())) {
      for (const node of others) await node.stop('kornak-keepalived');
      await holder();
      for (const node of others) await node.start('kornak-keepalived');
    }
    const hasRoute = (node: InstalledNode) =>
      logOf(node)
        .match(/Stopped|priority from \d+ to \d+/g)
        ?.at(-1)
        ?.endsWith('200');
    await until('every host can take the address', () => cluster.nodes.every(hasRoute));
    await writes();
    return [primary, ...replicas];
  }

  async function cutOff(node: InstalledNode, peers: readonly InstalledNode[]): Promise<void> {
    const offset = logOf(node).length;
    for (const { address } of peers) await filterPackets(node.host, { kind: 'peer', address, manner: 'silence' });
    await until('it gives up the address', () => logOf(node).includes('Entering FAULT STATE', offset), 15_000);
  }

  beforeAll(async () => {
    cluster = await InstalledCluster.create(`proxy: {virtual_ip: ${ADDRESS}}`);
    await cluster.sql(cluster.url(cluster.at('pg1').address, 5000), 'CREATE TABLE visits ()');
  });
  afterEach(() => Promise.all(cluster.nodes.map(({ host }) => clearPacketFaults(host))));
  afterAll(() => cluster.remove());

  test('stays when a reload adds a check, as after an update', async () => {
    const [node] = await arrange(true);
    const before = takeovers();
    const file = '/etc/kornak/keepalived.conf';
    expect(before.some((count) => count > 0)).toBe(true);
    for (const edit of [`sed -i.new '/^vrrp_script connected/,/^}/d; /^ *connected/d'`, `cp ${file}.new`]) {
      await node.run(`${edit} ${file}`);
      await node.signal('kornak-keepalived', 'SIGHUP');
      await sleep(3_000);
    }
    expect(takeovers()).toEqual(before);
  });

  test('stays on a host whose agent and proxies are slow', async () => {
    const [node] = await arrange(true);
    const before = takeovers();
    const session = await openSession(cluster, cluster.url(ADDRESS, 6432));
    const pids = '$(cat /run/units/kornak{,-pgbouncer}.pid) $(pgrep -x haproxy)';
    await node.run(`kill -STOP ${pids}; sleep 15; kill -CONT ${pids}`);
    await writes();
    expect(await session.finish()).toBe('alive');
    expect(takeovers()).toEqual(before);
  });

  test.each([
    ['both other hosts', 2],
    ['only the primary', 1],
  ])('is given up by a replica that is cut off from %s', async (_, count) => {
    const [primary, replica, other] = await arrange(true);
    await cutOff(replica, [primary, other].slice(0, count));
    await writes();
    // A host that hears the replica resign may take the address.
    expect((await holder()).name).toBeOneOf(count === 2 ? [primary.name] : [primary.name, other.name]);
  });

  test('is given up by a primary that is cut off', async () => {
    const [primary, ...replicas] = await arrange(true);
    await cutOff(primary, replicas);
    await writes();
    expect((await holder()).name).not.toBe(primary.name);
  });

  test('stays during a switchover', async () => {
    const [primary] = await arrange(true);
    const before = takeovers();
    await primary.run('kornakctl switchover --force');
    await Promise.all([cluster.healthy(), sleep(6_000)]);
    expect(takeovers()).toEqual(before);
    // With hot_standby_feedback, the former primary's slots would otherwise hold back vacuum forever.
    const pinned = () => primary.sql('SELECT count(xmin) FROM pg_replication_slots');
    await expect.poll(pinned, { timeout: 30_000 }).toBe('0');
  });

  test("stays during another host's failover, even a slow one", async () => {
    const [primary, ...replicas] = await arrange(false);
    const before = takeovers();
    for (const node of replicas) await node.signal('kornak', 'SIGSTOP');
    await primary.cut();
    await sleep(14_000);
    for (const node of replicas) await node.signal('kornak', 'SIGCONT');
    await writes();
    expect(takeovers()).toEqual(before);
  });
});
