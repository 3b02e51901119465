import { expect, test } from 'vitest';
import { LONG_LEASE, ownCluster, START_MS_MAX, startMembers } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { recordsOf } from '../../support/operation-records.ts';
import { answers } from '../../support/sync-cluster.ts';

test('a standby cluster follows another cluster until it is promoted', async () => {
  const dcs = { loop_wait: 2, kornak: LONG_LEASE };
  const origin = await ownCluster({ members: ['origin'], scope: 'origin', dcs });
  const [source] = await startMembers(origin);
  const standby_cluster = { host: '127.0.0.1', port: source.port };
  const cluster = await ownCluster({ members: ['a'], dcs: { ...dcs, standby_cluster } });
  const member = cluster.member('a');
  member.start();
  await until(
    'it is the standby leader',
    async () => (await member.api('/standby-leader')).status === 200,
    START_MS_MAX,
  );
  await source.sql('create table replicated as select 1 as n');
  await until('the table reaches the standby cluster', () => member.sql('table replicated'));
  expect((await member.api('/primary')).status).toBe(503);

  const promote = () => cluster.ctl('promote-cluster', cluster.scope, '--force', '--require-source-stopped');
  await source.sql('alter role replicator set default_transaction_read_only = on');
  const refused = await promote();
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('KN2260')]);
  await origin.ctl('demote-cluster', origin.scope, '--force', '--host', '127.0.0.1', '--port', String(member.port));
  expect(JSON.parse((await member.api('/kornak/source')).text)).toEqual([{ ...standby_cluster, state: 'standby' }]);

  expect(await recordsOf(origin, 'cluster demotion')).toMatchObject([{ state: 'succeeded' }]);
  await source.killNode();
  expect(await promote()).toMatchObject({ code: 0 });
  expect(await recordsOf(cluster, 'cluster promotion')).toMatchObject([{ state: 'succeeded' }]);
  await answers(member, '/primary', 200);
  await member.sql('insert into replicated values (2)');
  expect(await member.sql('table replicated order by n')).toEqual([{ n: 1 }, { n: 2 }]);
});
