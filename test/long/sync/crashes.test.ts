// A crashed primary restarts in place or hands over, whichever is faster, and stays protected either way.
import { expect, test } from 'vitest';
import { readKey } from '../../../lab/etcd/queries.ts';
import { argumentsOf } from '../../../src/local/process/processes.ts';
import { LONG_LEASE, shareCluster, startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { SECOND_PRIMARY } from '../../support/violations.ts';

let cluster: TestCluster;

// On a busy machine, even a short recovery can outlast the default health_timeout.
shareCluster({ dcs: { synchronous_mode: true, kornak: { ...LONG_LEASE, health_timeout: 15 } } }, async (started) => {
  cluster = started;
  await startMembers(cluster);
});

async function protectedPrimary(): Promise<TestMember> {
  const primary = await cluster.healthy(120_000);
  await cluster.synchronous();
  await primary.sql('checkpoint');
  return primary;
}

async function pidOf(member: TestMember, kind: string): Promise<number> {
  const ask = async () => (await member.sql('select pid from pg_stat_activity where backend_type = $1', [kind]))[0];
  return Number((await until(`${member.name} has a ${kind}`, ask))['pid']);
}

async function crashBackend(member: TestMember): Promise<void> {
  const before = await member.postgresPids();
  process.kill(await pidOf(member, 'walwriter'), 'SIGKILL');
  await until('the server has exited', async () => !(await member.postgresPids()).some((pid) => before.includes(pid)));
}

async function writeWal(primary: TestMember, mb: number): Promise<void> {
  const statement = `select count(pg_logical_emit_message(true, '', repeat('x', 100000))) from generate_series(1, $1)`;
  await primary.sql(statement, [mb * 10], 60_000);
}

test('restarts in place leave /sync unchanged, so the loss of the machine right afterwards is survived', async () => {
  const primary = await protectedPrimary();
  const writer = await startWriter(cluster);
  const syncKey = () => readKey(cluster.etcd, cluster.keyPath('sync'));
  const before = await syncKey();
  for (let round = 0; round < 2; round += 1) {
    await crashBackend(primary);
    await writer.acknowledges();
    expect(await syncKey()).toEqual(before);
  }
  await primary.killNode();
  await writer.acknowledges(60_000);
  expect(await writer.lost()).toEqual([]);
  primary.start();
});

test('a long recovery is handed over once, and the next crash restarts in place without costing a clone', async () => {
  const first = await protectedPrimary();
  const writer = await startWriter(cluster);
  const logged = (await first.log()).length;
  await writeWal(first, 150);
  await crashBackend(first);
  await until('the lock is released', async () => (await cluster.storeValue('leader')) !== first.name);
  // This stands in for a recovery that takes minutes.
  first.signal('SIGSTOP');
  const second = await cluster.primary(30_000, first);
  await writer.acknowledges();
  await cluster.synchronous();
  await second.sql('checkpoint');
  await writeWal(second, 150);
  await crashBackend(second);
  await writer.acknowledges();
  first.signal('SIGCONT');
  expect((await cluster.healthy(120_000)).name).toBe(second.name);
  expect(await writer.lost()).toEqual([]);
  expect((await first.log()).slice(logged)).not.toContain('bootstrapped from');
});

test('a running recovery is killed once the standby has caught up', async () => {
  const primary = await protectedPrimary();
  const writer = await startWriter(cluster);
  const replays = await Promise.all(cluster.others(primary).map((member) => pidOf(member, 'startup')));
  for (const pid of replays) process.kill(pid, 'SIGSTOP');
  await writeWal(primary, 50);
  await primary.sql('checkpoint');
  await primary.sql('create table bulk as select generate_series(1, 1000000)', [], 60_000);
  const before = await primary.postgresPids();
  await primary.killPostgres();
  const isRecovery = (pid: number) => !before.includes(pid) && argumentsOf(pid).join(' ').includes('startup');
  const recovery = await until('recovery runs', async () => (await primary.postgresPids()).find(isRecovery));
  process.kill(recovery, 'SIGSTOP');
  expect(await cluster.storeValue('leader')).toBe(primary.name);
  for (const pid of replays) process.kill(pid, 'SIGCONT');
  await until('the lock is released', async () => (await cluster.storeValue('leader')) !== primary.name);
  expect(await primary.postgresPids(), SECOND_PRIMARY).not.toContain(recovery);
  await writer.acknowledges();
  expect((await cluster.healthy(120_000)).name).not.toBe(primary.name);
  expect(await writer.lost()).toEqual([]);
});
