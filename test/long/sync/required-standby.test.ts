import { expect, onTestFinished, test } from 'vitest';
import { LONG_LEASE, ownCluster, START_MS_MAX, startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { settled, syncKey, waitsFor } from '../../support/sync-cluster.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

const PERMISSION = 'kornak/alone';
const MAX_CONNECTIONS = 25;

function requiringCluster(mode: true | 'quorum'): Promise<TestCluster> {
  const postgresql = { parameters: { max_connections: MAX_CONNECTIONS } };
  const dcs = { loop_wait: 2, synchronous_mode: mode, postgresql, kornak: { ...LONG_LEASE, require_standby: true } };
  // Failsafe mode would refuse a failover to a member that was absent.
  return ownCluster({ members: ['a', 'b', 'c'], dcs: { ...dcs, failsafe_mode: false } });
}

/** Takes every free connection with an insert. Each promise says whether its commit was acknowledged. */
async function fillWithWriters(primary: TestMember): Promise<readonly Promise<boolean>[]> {
  const inserts: Promise<boolean>[] = [];
  for (;;) {
    const client = primary.client(START_MS_MAX);
    client.on('error', () => undefined);
    try {
      await client.connect();
    } catch (error) {
      expect(error).toMatchObject({ code: '53300' });
      return inserts;
    }
    const insert = client.query('insert into orders values (1)').then(
      () => true,
      () => false,
    );
    inserts.push(insert.finally(() => void client.end()));
  }
}

async function awaitWaitingCommit(primary: TestMember): Promise<void> {
  const client = primary.client(START_MS_MAX);
  client.on('error', () => undefined);
  onTestFinished(() => client.end());
  await client.connect();
  client.query('insert into orders values (2)').catch(() => undefined);
  const waiting = "select from pg_stat_activity where wait_event = 'SyncRep'";
  await until('a commit waits', async () => (await primary.sql(waiting)).length > 0);
}

async function awaitAlarms(primary: TestMember, count: number): Promise<void> {
  const alarms = async (): Promise<number> => (await primary.log()).match(/ERROR: .*KN8501/g)?.length ?? 0;
  await until('the leader reports that commits wait', async () => (await alarms()) >= count);
}

test.each([true, 'quorum'] as const)(
  'with synchronous_mode %s, continue-alone releases a full server, and lasts until a standby is back',
  async (mode) => {
    const cluster = await requiringCluster(mode);
    const [a, b] = cluster.members as readonly [TestMember, TestMember];
    a.start();
    await cluster.primary(START_MS_MAX);
    await a.sql('create table orders (n int)');
    expect(await a.log()).toContain('commits have one copy until a standby streams');

    b.start();
    await cluster.synchronous(1, START_MS_MAX);
    expect(await cluster.storeValue(PERMISSION)).toBeUndefined();
    expect((await a.ctl('continue-alone', '--force')).stderr).toContain('KN8505');
    expect(await cluster.storeValue(PERMISSION)).toBeUndefined();

    await b.killNode();
    await awaitAlarms(a, 1);
    const inserts = await fillWithWriters(a);
    expect(await Promise.race([...inserts, Promise.resolve('all wait')])).toBe('all wait');
    expect((await a.ctl('continue-alone', '--force')).stdout).toContain('a continues alone');
    expect(new Set(await Promise.all(inserts))).toEqual(new Set([true]));

    b.start();
    await cluster.synchronous(1, START_MS_MAX);
    await b.killNode();
    await awaitAlarms(a, 2);
    await awaitWaitingCommit(a);
  },
);

test('a failover waits for the remaining replica, and only a forced one goes on alone', async () => {
  const cluster = await requiringCluster(true);
  const [first, ...replicas] = await startMembers(cluster);
  await cluster.synchronous();
  const writer = await startWriter(cluster);
  const synchronous = (await syncKey(cluster))?.sync_standby;
  const second = replicas.find(({ name }) => name === synchronous) as TestMember;
  const third = replicas.find((each) => each !== second) as TestMember;

  await first.killNode();
  expect(await cluster.primary(60_000)).toBe(second);
  await settled(cluster, second, { voters: [third.name], quorum: 0, names: third.name });
  await writer.acknowledges();
  expect(await writer.lost(), LOST_COMMIT).toEqual([]);
  expect(await cluster.storeValue(PERMISSION)).toBeUndefined();
  expect(await second.log()).not.toContain('synchronous_standby_names to none');

  const { stdout, stderr } = await third.ctl('failover', '--candidate', third.name, '--force');
  expect(stdout + stderr).toContain('Successfully failed over');
  await cluster.synchronous(1, START_MS_MAX);
  await until('the permission has ended', async () => (await cluster.storeValue(PERMISSION)) === undefined);

  // Without its only standby, the next primary serves only because an operator has asked for it.
  await settled(cluster, third, { voters: [second.name], quorum: 0, names: second.name });
  await second.shutDown();
  await third.killNode();
  first.start();
  await until('the former primary runs as a replica', async () => (await first.isStandby()) === true, START_MS_MAX);
  await until('the leader lock has expired', async () => (await cluster.storeValue('leader')) === undefined, 60_000);
  await until('it is running', async () => (await cluster.storeValue(`members/${first.name}`))?.includes('"running"'));
  const forced = await first.ctl('failover', '--candidate', first.name, '--force');
  expect(forced.stdout + forced.stderr).toContain('commits have one copy until a standby streams');
  await first.sql('create table alone (n int)');
  expect(await waitsFor(first)).toBe('');
});
