// n2 streams from n1, which retains no WAL. The leader retains plenty.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LONG_LEASE } from '../../support/cluster-fixtures.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { upstreamOf } from '../../support/slots-of.ts';

const LATE_MS = 90_000;
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await prepareCluster({
    members: ['n0', 'n1', 'n2'],
    dcs: { kornak: LONG_LEASE, postgresql: { use_slots: false, parameters: { wal_keep_size: '1GB' } } },
    more: (name) => ({ tags: name === 'n2' ? { replicatefrom: 'n1' } : {} }),
  });
  cluster.members[0]?.start();
  await cluster.primary();
  for (const member of cluster.members.slice(1)) member.start();
});
afterAll(() => cluster.stop());

async function streamsFrom(member: TestMember, upstream: TestMember): Promise<void> {
  const isSo = async (): Promise<boolean> =>
    (await upstreamOf(member)) === String(upstream.port) &&
    (await member.api('/patroni')).json['replication_state'] === 'streaming';
  await until(`${member.name} streams from ${upstream.name}`, isSo, LATE_MS);
}

test('a cascading replica streams from the leader instead of being cloned when its upstream has removed WAL', async () => {
  const [n0, n1, n2] = cluster.members as [TestMember, TestMember, TestMember];
  await streamsFrom(n2, n1);
  const [{ segment } = {}] = await n0.sql('select pg_walfile_name(pg_current_wal_lsn()) as segment');
  await n2.killNode();

  await n1.sql('alter system set wal_keep_size = 0');
  await n1.sql('select pg_reload_conf()');
  await n0.sql('create table if not exists written (n int)');
  await until('n1 has removed the segment, and the next ones', async () => {
    await n0.sql('insert into written values (1)');
    await n0.sql('select pg_switch_wal()');
    await n0.sql('checkpoint');
    await n1.sql('checkpoint');
    const [{ oldest } = {}] = await n1.sql("select min(name) as oldest from pg_ls_waldir() where name ~ '^[0-9A-F]+$'");
    return BigInt(`0x${String(oldest)}`) > BigInt(`0x${String(segment)}`) + 1n;
  });

  const before = await n2.log();
  n2.start();
  await until('n2 has it all', async () => (await n2.sql('select n from written')).length > 0, LATE_MS);
  await streamsFrom(n2, n1);
  const log = (await n2.log()).slice(before.length);
  expect(log).toContain('n1 has removed WAL that this member needs; streaming from leader n0');
  expect(log).not.toContain('n2 is being cloned');
}, 240_000);
