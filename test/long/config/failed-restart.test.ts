// Nothing tests ALTER SYSTEM, so it can still keep every member from starting.
import { expect, test } from 'vitest';
import { LONG_LEASE, ownCluster, startPair } from '../../support/cluster-fixtures.ts';

const STARTED = 'select pg_postmaster_start_time()::text';

test('a restart of all members stops at the first that does not start again', async () => {
  const cluster = await ownCluster({ members: ['a', 'b'], dcs: { kornak: LONG_LEASE } });
  await startPair(cluster);
  for (const member of cluster.members) await member.sql(`alter system set shared_preload_libraries = 'nothing'`);
  const second = cluster.member('b');
  const started = await second.sql(STARTED);

  const { code, stdout, stderr } = await second.ctl('restart', 'demo', '--force');
  expect(stdout).toContain('Failed: restart for member a, status code=503, (restart failed)');
  expect(stderr).toContain('KN2292: did not restart b');
  expect([code, await second.sql(STARTED)]).toEqual([1, started]);
  expect(await cluster.primary(90_000, cluster.member('a'))).toBe(second);
});
