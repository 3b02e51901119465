// What a cluster gets from a file that leaves things open, and what later changes cannot take from it by accident.
import { expect, test } from 'vitest';
import { LONG_LEASE, ownCluster, startMembers, startPair } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';

const UNSTATED = { bootstrap: { dcs: { synchronous_mode: null, kornak: LONG_LEASE }, initdb: null } };

test('a new cluster is synchronous, has checksums and trusts nobody, and a typing error does not change that', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'] });
  for (const member of cluster.members) await member.edit({ ...UNSTATED, postgresql: { pg_hba: null } });
  const { leader, replica } = await startPair(cluster);
  await until('the replica is synchronous', async () => (await replica.api('/sync')).status === 200);
  expect(await leader.sql('SHOW data_checksums')).toEqual([{ data_checksums: 'on' }]);
  expect(await leader.sql("SELECT line_number FROM pg_hba_file_rules WHERE auth_method = 'trust'")).toEqual([]);

  const refused = await leader.ctl('edit-config', '--force', '-s', 'synchronous_mode=ture');
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('must be on, off or quorum') });
  expect((await leader.api('/config', { method: 'PATCH', body: { synchronous_mode: 'ture' } })).status).toBe(400);
  expect((await leader.api('/config')).json).toMatchObject({ synchronous_mode: true });

  const tolerated = { primary_stop_timeout: 'soon', postgresql: { parameters: { max_connections: 'many' } } };
  expect((await leader.api('/config', { method: 'PATCH', body: tolerated })).status).toBe(200);
  expect(await leader.ctl('edit-config', '--force', '-s', 'loop_wait=5')).toMatchObject({ code: 0 });
  await until('the members have seen the bad values', async () => (await replica.log()).includes('many'));
  expect(await leader.ctl('edit-config', '--force', '-p', 'work_mem=5MB')).toMatchObject({ code: 0 });
});

test.each([
  ['names its own standbys', { postgresql: { parameters: { Synchronous_Standby_Names: '' } } }],
  ["asks for Patroni's default", { kornak: { synchronous_by_default: false } }],
])('synchronous mode stays off if the file %s', async (_, settings) => {
  const cluster = await ownCluster({ members: ['a'] });
  await cluster.member('a').edit({ ...UNSTATED, ...settings });
  const [leader] = await startMembers(cluster);
  expect((await leader.api('/config')).json).not.toHaveProperty('synchronous_mode');
});
