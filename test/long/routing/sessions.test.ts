// The installed cluster while its primary never changes: mainly which sessions the proxies keep, and which they end.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { filterPackets } from '../../../lab/faults/packet-filter.ts';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import { etcdLeader, moveEtcdLeader } from '../../../lab/installed/etcd.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import type { RunResult } from '../../../src/local/process/run.ts';
import { until } from '../../../src/local/wait.ts';
import { HAPROXY_SOCKET } from '../../../src/setup/render/proxy-files.ts';
import { openSession, roles } from './installed-clients.ts';

/** Far more than the sockets' buffers hold. */
const LARGE_RESULT = `COPY (SELECT repeat('x', 1000) FROM generate_series(1, 100000)) TO STDOUT`;

/** One client address reaches one replica, so the test takes the other out of the proxy's read port for a moment. */
async function avoiding<Result>(
  replica: InstalledNode,
  proxy: InstalledNode,
  work: () => Promise<Result>,
): Promise<Result> {
  const send = `node -e 'process.stdin.pipe(net.connect("${HAPROXY_SOCKET}")).pipe(process.stdout)'`;
  const weigh = (weight: number) => proxy.run(send, `set weight replicas/${replica.name} ${weight}\n`);
  await weigh(0);
  try {
    return await work();
  } finally {
    await weigh(1);
  }
}

describe.skipIf(installedMissing())('sessions through the installed proxies', () => {
  let cluster: InstalledCluster;
  let primary: InstalledNode, first: InstalledNode, second: InstalledNode;
  let stoppedReaders: Promise<RunResult[]>;

  const url = (port: number, node = primary) => cluster.url(node.address, port);
  const readsGoTo = (...nodes: InstalledNode[]) => {
    const ask = (avoided: InstalledNode) =>
      avoiding(avoided, primary, () => cluster.sql(url(5001), 'SELECT inet_server_addr()'));
    const servers = async () => {
      const found = new Set([await ask(first), await ask(second)]);
      // The primary answers while the only current replica is avoided.
      if (found.size > 1) found.delete(primary.address);
      return found;
    };
    return expect.poll(servers, { timeout: 30_000, interval: 1_000 }).toEqual(new Set(nodes.map((it) => it.address)));
  };

  beforeAll(async () => {
    cluster = await InstalledCluster.create(
      'proxy: {max_read_lag: 4}\npostgresql: {parameters: {max_standby_streaming_delay: -1}}',
    );
    [primary, first, second] = await roles(cluster);
    await cluster.sql(url(5000), 'CREATE TABLE items AS SELECT generate_series(1, 9) AS id, 0 AS sold');
    for (const { address } of [first, second]) await cluster.sql(url(5000), `CREATE TABLE "${address}" ()`);
    const reader = ['bash', '--norc', '-c', 'psql -X "$0" -c "$1" | { sleep 120; wc -l; }'];
    stoppedReaders = Promise.all(
      [5432, 5000, 6432].map((port) => cluster.onApp([...reader, url(port), LARGE_RESULT], { timeoutMs: 200_000 })),
    );
  });
  afterAll(() => cluster.remove());

  // This comes first, because the agent moves the leadership after a healthy minute, and then not for ten minutes.
  test("etcd's leadership moves from the primary's machine to a replica's", async () => {
    const identity = () => primary.sql('SELECT pg_postmaster_start_time(), pg_is_in_recovery()');
    const before = await identity();
    await moveEtcdLeader(cluster.nodes, primary);
    const log = () => primary.run('grep -rh leadership /var/log');
    await expect.poll(log, { timeout: 200_000, interval: 1_000 }).toContain("moved etcd's leadership");
    const leader = await until('etcd has a leader', () => etcdLeader(cluster.nodes));
    expect((await cluster.members(primary)).find(({ name }) => name === leader.name)?.role).toBe('quorum_standby');
    expect(await identity()).toBe(before);
  });

  test('the agent, the guard and etcd have CPU priority, and PostgreSQL does not', async () => {
    const nice = (selection: string) => primary.run(`ps -o nice= ${selection} | sort -u`).then(Number);
    const normal = await nice('-p 1');
    expect(await nice('-L -p $(cat /run/units/kornak.pid)')).toBeLessThan(normal);
    expect(await nice('-p $(pgrep -u postgres -f guard)')).toBeLessThan(normal);
    expect(await nice('-L -C etcd')).toBeLessThan(normal);
    expect(await nice('-C postgres')).toBeGreaterThanOrEqual(0);
  });

  test("a slow statement is logged with its client's address, and without its values", async () => {
    const pgbench = ['pgbench', '-n', '-t1', '-Mextended', '-Dcard=private-value', '-f-', url(5000)];
    await cluster.onApp(pgbench, { input: 'SELECT pg_sleep(1), length(:card)' });
    const log = await primary.run('cat /var/lib/postgresql/*/shop.kornak/postgres.log');
    expect(log).toMatch(/\] [\d.]+ LOG: +duration.*length\(\$1\)/);
    expect(log).not.toContain('private-value');
  });

  test('sessions outlast agents that do not answer', async () => {
    await readsGoTo(first, second);
    const sessions = [];
    for (const port of [5000, 6432]) sessions.push(await openSession(cluster, url(port, first)));
    for (const node of [first, second])
      sessions.push(await avoiding(node, first, () => openSession(cluster, url(5001, first))));
    for (const node of [primary, second]) await node.signal('kornak', 'SIGSTOP');
    await sleep(15_000);
    for (const node of [primary, second]) await node.signal('kornak', 'SIGCONT');
    expect(await Promise.all(sessions.map((it) => it.finish()))).toEqual(sessions.map(() => 'alive'));
  });

  test('an idle primary is no lag', async () => {
    await sleep(3_000);
    for (const node of [first, second]) expect(await cluster.api(node, '/replica?stale=drain')).toContain('streaming');
  });

  test('a lagging replica keeps its sessions, and new ones go to the other, and then to the primary', async () => {
    await readsGoTo(first, second);
    // Each replica gets one report, which reads the table that is named after that replica.
    const report = `BEGIN; DO $$BEGIN EXECUTE format('TABLE %I', host(inet_server_addr())); END$$`;
    const sessions = [];
    for (const node of [first, second])
      sessions.push(await avoiding(node, primary, () => openSession(cluster, url(5001), report)));
    for (const [lagging, serving] of [
      [first, second],
      [second, primary],
    ] as const) {
      await cluster.sql(url(5000), `TRUNCATE "${lagging.address}"`);
      await readsGoTo(serving);
    }
    expect(await Promise.all(sessions.map((it) => it.finish()))).toEqual(['alive', 'alive']);
    await readsGoTo(first, second);
  });

  test('a replica that is cut off stops serving reads through its own proxy', async () => {
    const faults = await Promise.all(
      [primary, second].map(({ address }) => filterPackets(first.host, { kind: 'peer', address, manner: 'silence' })),
    );
    const read = () => cluster.sql(url(5001, first), 'SELECT 1').catch(String);
    await expect.poll(read, { timeout: 40_000, interval: 1_000 }).toContain('Connection refused');
    for (const remove of faults) await remove();
    await cluster.healthy();
  });

  test('the transactions of a dead proxy and of a dead client end within 30 s', async () => {
    const urls = [first, second].flatMap((node) => [url(5000, node), url(6432, node)]);
    for (const [index, each] of urls.entries())
      await openSession(cluster, each, `BEGIN; UPDATE items SET sold = 0 WHERE id = ${index + 1}`);
    // Keepalives apply once the last answer has been acknowledged.
    await sleep(500);
    const lockedRows = () => primary.sql('SELECT 9 - count(*) FROM (SELECT FROM items FOR UPDATE SKIP LOCKED) free');
    const remove = await filterPackets(second.host, { kind: 'peer', address: cluster.app.address, manner: 'silence' });
    expect(await lockedRows()).toBe('4');
    await first.cut();
    await until('no row is locked', async () => (await lockedRows()) === '0', 30_000);
    await Promise.all([remove(), first.boot()]);
  });

  test('a reader that stops for two minutes gets its whole result', async () => {
    for (const result of await stoppedReaders) expect(result).toMatchObject({ stdout: '100000\n', stderr: '' });
  });

  test('a report on a replica does not block replay', async () => {
    await cluster.healthy();
    const report = await openSession(cluster, url(5432, second), 'BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE items');
    await cluster.sql(url(5000), 'UPDATE items SET sold = 1; VACUUM items; UPDATE items SET sold = 7');
    await expect.poll(() => second.sql('SELECT min(sold) FROM items'), { timeout: 15_000 }).toBe('7');
    expect(await report.finish()).toBe('alive');
  });

  test("a silent primary's sessions are closed once the router has died", async () => {
    const session = await openSession(cluster, url(5000, second), 'BEGIN; LOCK items');
    const hasLock = async () => (await primary.sql(`SELECT 1 FROM pg_locks WHERE relation = 'items'::regclass`)) !== '';
    await filterPackets(second.host, { kind: 'ports', ports: [8008], manner: 'reset' });
    await sleep(8_000);
    expect(await hasLock()).toBe(true);
    await second.stop('kornak-router', 'SIGKILL');
    await expect.poll(hasLock, { timeout: 15_000, interval: 500 }).toBe(false);
    expect(await session.finish()).not.toBe('alive');
  });
});
