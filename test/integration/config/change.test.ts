import { expect, test } from 'vitest';
import { LONG_LEASE, shareCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';

let cluster: TestCluster;
let member: TestMember;

shareCluster({ members: ['a'], dcs: { loop_wait: 2, kornak: LONG_LEASE } }, async (created) => {
  cluster = created;
  [member] = await startMembers(cluster);
});

test('a change to the local file takes effect on SIGHUP', async () => {
  await member.edit({ postgresql: { parameters: { work_mem: '7MB' } } });
  member.signal('SIGHUP');
  await expect.poll(() => member.show('work_mem'), { timeout: 60_000, interval: 250 }).toBe('7MB');
});

test('a dynamic parameter that needs a restart is pending until kornakctl restart', async () => {
  expect(await cluster.ctl('edit-config', '--force', '-p', 'max_connections=120')).toMatchObject({ code: 0 });
  const isPending = async () => (await member.api('/patroni')).json['pending_restart'] === true;
  await until('a restart is pending', isPending, 60_000);
  expect(await member.show('max_connections')).toBe('100');
  expect(await cluster.ctl('restart', cluster.scope, member.name, '--force')).toMatchObject({ code: 0 });
  expect(await member.show('max_connections')).toBe('120');
  await until('no restart is pending', async () => !(await isPending()));
});
