// In quorum mode, a replica that could not vote leaves /sync, so that the other one can still take over.
import { expect, onTestFinished, test } from 'vitest';
import { LONG_LEASE, ownCluster, START_MS_MAX, startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { settled } from '../../support/sync-cluster.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

async function quorumCluster(binDir?: string) {
  const kornak = { ...LONG_LEASE, require_standby: true, carry_logical_slots: binDir !== undefined };
  const postgresql = { parameters: { wal_level: 'logical' } };
  const cluster = await ownCluster({ dcs: { loop_wait: 2, synchronous_mode: 'quorum', postgresql, kornak } });
  if (binDir !== undefined)
    for (const member of cluster.members) await member.edit({ postgresql: { bin_dir: binDir } });
  const [leader, first, second] = (await startMembers(cluster)) as readonly [TestMember, TestMember, TestMember];
  await listed(cluster, leader, first, second);
  return { cluster, leader, first, second };
}

function listed(cluster: TestCluster, leader: TestMember, ...standbys: readonly TestMember[]): Promise<void> {
  const voters = standbys.map(({ name }) => name).toSorted();
  return settled(cluster, leader, { voters, quorum: voters.length - 1, names: `ANY 1 (${voters.join()})` });
}

/** Returns a function that lets the WAL receiver continue. */
async function stallReceiver(standby: TestMember): Promise<() => void> {
  const pid = Number((await standby.sql('select pid from pg_stat_wal_receiver'))[0]?.['pid']);
  let isStopped = process.kill(pid, 'SIGSTOP');
  const resume = (): void => {
    if (isStopped) process.kill(pid, 'SIGCONT');
    isStopped = false;
  };
  onTestFinished(resume);
  return resume;
}

test('a stalled voter and one with a hung agent leave /sync, and the other replica takes over', async () => {
  const { cluster, leader, first, second } = await quorumCluster();
  const writer = await startWriter(cluster);

  await first.killAgent();
  first.start();
  await until('the agent is back', async () => (await first.api('/quorum')).status === 200, START_MS_MAX);
  expect(await leader.log()).not.toContain('KN8222');

  const resume = await stallReceiver(first);
  await listed(cluster, leader, second);
  resume();
  await listed(cluster, leader, first, second);

  second.signal('SIGSTOP');
  try {
    await listed(cluster, leader, first);
    await writer.acknowledges();
    await leader.killNode();
    await until('the last voter is promoted', async () => (await first.isStandby()) === false, 15_000);
  } finally {
    second.signal('SIGCONT');
  }
  await writer.acknowledges(START_MS_MAX);
  expect(await writer.lost(), LOST_COMMIT).toEqual([]);
});

test.skipIf(binDirOf(18) === undefined)('a failover slot continues when a replica stalls or is lost', async () => {
  const { cluster, leader, first, second } = await quorumCluster(binDirOf(18));
  await leader.sql('create table orders (id int)');
  await leader.sql("select pg_create_logical_replication_slot('feed', 'test_decoding', failover => true)");
  // The function waits for every slot in synchronized_standby_slots.
  const delivers = async (id: number): Promise<void> => {
    await leader.sql(`insert into orders values (${id})`);
    const changes = "select data from pg_logical_slot_peek_changes('feed', null, null)";
    await until(`row ${id} is delivered`, async () => JSON.stringify(await leader.sql(changes)).includes(`:${id}"`));
  };
  expect(await leader.show('synchronized_standby_slots')).toBe([first.name, second.name].toSorted().join());

  const resume = await stallReceiver(first);
  await delivers(1);
  expect(await leader.show('synchronized_standby_slots')).toBe(second.name);
  resume();
  await listed(cluster, leader, first, second);

  await second.killNode();
  await delivers(2);
  expect(await leader.show('synchronized_standby_slots')).toBe(first.name);
});
