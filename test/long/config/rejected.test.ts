// /config has a value that the members reject, as Patroni or an etcd client can store it.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ownCluster, START_MS_MAX, startMembers } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { waitsFor } from '../../support/sync-cluster.ts';

async function invalidate(cluster: TestCluster): Promise<void> {
  const config = JSON.parse(String(await cluster.storeValue('config')));
  const value = JSON.stringify({ ...config, synchronous_node_count: 0 });
  await cluster.etcd.members[0]?.request('kv/put', { key: btoa(cluster.keyPath('config')), value: btoa(value) });
}

function everyoneLogs({ members }: TestCluster, code: string): Promise<unknown> {
  const logs = (): Promise<string[]> => Promise.all(members.map((member) => member.log()));
  return until(
    `every member logs ${code}`,
    async () => (await logs()).every((log) => log.includes(code)),
    START_MS_MAX,
  );
}

function removeCopy({ dataDir }: TestMember): Promise<void> {
  return rm(join(dataDir, 'patroni.dynamic.json'));
}

test('members lead only with a valid version, which edit-config can restore without a leader', async () => {
  const dcs = { synchronous_mode: 'quorum', synchronous_mode_strict: true, ttl: 20, loop_wait: 2, retry_timeout: 5 };
  const cluster = await ownCluster({ dcs });
  const [first] = await startMembers(cluster);
  await cluster.synchronous(2, START_MS_MAX);
  await first.sql('create table kept as select 1 as id');
  await invalidate(cluster);
  await everyoneLogs(cluster, 'KN6003');

  await Promise.all(cluster.members.map((member) => member.killNode()));
  cluster.startAll();
  const leader = await cluster.streaming(2, START_MS_MAX);
  await cluster.synchronous(2, START_MS_MAX);
  expect(await waitsFor(leader)).toMatch(/^ANY 1/);

  for (const member of [...cluster.others(leader), leader]) {
    member.signal('SIGTERM');
    await member.exited(START_MS_MAX);
  }
  await Promise.all(cluster.members.map(removeCopy));
  cluster.startAll();
  await everyoneLogs(cluster, 'rule=V34');
  expect(await cluster.storeValue('leader')).toBeUndefined();
  expect((await leader.api('/patroni')).json['tags']).toEqual({ nofailover: true });
  expect((await leader.ctl('explain')).stdout).toMatch(/\/config is invalid \(.*synchronous_node_count/);

  const edit = await leader.ctl('edit-config', '--force', '-s', 'synchronous_node_count=1');
  expect(edit.stdout).toContain('Configuration changed');
  const last = await cluster.streaming(2, START_MS_MAX);
  expect(await last.sql('select id from kept')).toEqual([{ id: 1 }]);
  expect((await last.api('/cluster')).text).not.toContain('nofailover');
}, 300_000);
