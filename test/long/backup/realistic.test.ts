// The realistic database survives every way of getting it back.
import { describe, expect, test } from 'vitest';
import { repositoryOf } from '../../../lab/backup/repository.ts';
import { dropSubscriptions } from '../../../src/features/import/staging/staging.ts';
import { backupJson, backupsReady, hasPgBackRest, NEWEST_PGBACKREST } from '../../support/backups.ts';
import { LONG_LEASE, startMembers } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { withQuery } from '../../support/lone-server.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import {
  addTablespace,
  type Contents,
  contentsOf,
  createShop,
  inShop,
  SHOP,
  shopCluster,
  startPublisher,
} from '../../support/realistic-database.ts';
import { ctl, now, restore, scratchDirectory } from '../../support/restores.ts';

/** Returns the primary. */
async function expectContents(cluster: TestCluster, contents: Contents): Promise<TestMember> {
  const primary = await cluster.healthy();
  for (const member of cluster.members)
    await expect.poll(() => contentsOf(member), { timeout: 15_000 }).toEqual(contents);
  return primary;
}

describe.each([
  [15, 'pgbackrest', '2.41'],
  [18, NEWEST_PGBACKREST, '2.55'],
])('PostgreSQL %i with %s', (version, pgBackRest, needed) => {
  const isAvailable = process.getuid?.() === 0 && binDirOf(version) !== undefined && hasPgBackRest(pgBackRest, needed);

  test.skipIf(!isAvailable)(
    'a drill, a restore, its undo, a new cluster and a dump have equal contents',
    { timeout: 600_000 },
    async () => {
      const machines = { version, pgBackRest, disks: scratchDirectory() };
      const kornak = { ...LONG_LEASE, dump: { path: scratchDirectory(), schedule: 'off' } };
      const cluster = await shopCluster({ ...machines, dcs: { kornak } });
      const publisher = await startPublisher(version);
      const [leader] = await startMembers(cluster);
      await createShop(leader, publisher);
      await backupsReady(leader);
      expect(await backupJson(leader, 'create')).toMatchObject({ ok: true, notes: [] });
      await addTablespace(leader, `${machines.disks}/fast`);
      await inShop(leader, 'update purchases set customer = 1 where id % 3 = 0');
      const before = await contentsOf(leader);
      const target = await now(leader);

      const sql = await drillQueries(leader);
      await leader.api('/config', { method: 'PATCH', body: { kornak: { backup: { drill: { sql } } } } });
      expect(await backupJson(leader, 'drill')).toEqual(
        expect.objectContaining({ ok: true, amcheck: 'passed', queries: sql.length }),
      );

      await inShop(
        leader,
        'delete from readings; drop table visits; delete from receipts where n > 9; select lo_unlink(min(photo)) from customers',
      );
      const after = await contentsOf(leader);
      expect(after).not.toEqual(before);
      await restore(leader, '--to-time', target);
      await expectContents(cluster, before);

      await restore(leader, '--undo');
      const primary = await expectContents(cluster, after);

      const copy = await shopCluster({
        ...machines,
        scope: 'copy',
        members: ['x'],
        dcs: { kornak },
        backup: { repository: { path: repositoryOf(cluster) } },
      });
      const [x] = await startMembers(copy);
      await restore(x, '--from-cluster', 'demo', '--to-time', target);
      await publisher.sql('insert into prices values (11)');
      await until('production has the new price', async () => (await inShop(primary, 'table prices')).length === 11);
      await expectContents(copy, before);

      // A dump has no rows of a materialized view, so its restore refreshes it.
      await inShop(primary, 'refresh materialized view totals');
      const dumped = await contentsOf(primary);
      await ctl(primary, 'dump', 'create');
      await withQuery({ ...primary.target, database: SHOP }, (query) => dropSubscriptions(query, SHOP));
      await primary.sql(`drop database ${SHOP} with (force)`);
      await ctl(primary, 'dump', 'restore', '--database', SHOP, '--as', SHOP);
      await expectContents(cluster, { ...dumped, subscriptions: [] });
    },
  );
});

/** A drill deletes its copy, so its own queries compare the contents. */
async function drillQueries(primary: TestMember) {
  const queries = [];
  for (const table of ['customers', 'purchases', 'readings', 'visits', 'prices', 'receipts', 'pg_largeobject']) {
    const checksum = `select md5(string_agg(t::text, '' order by t::text)) as value from ${table} t`;
    queries.push({
      database: SHOP,
      sql: `select (${checksum}) = '${String((await inShop(primary, checksum))[0]?.['value'])}'`,
    });
  }
  return queries;
}
