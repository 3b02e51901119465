import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { HOSTED } from '../../../lab/import/hosted-database.ts';
import type { DumpRestored } from '../../../src/features/dump/status.ts';
import { nextFiring, quickAlerts } from '../../support/alert-cluster.ts';
import { LONG_LEASE, ownCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { startHosted } from '../../support/imports.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { valueAt } from '../../support/lone-server.ts';
import { clusterOn, flagsFor, lacksVersion, upgrade, versionOf } from '../../support/major-upgrade.ts';
import { useNextPostgres } from '../../support/postgres-versions.ts';
import { startHttpReceiver } from '../../support/receivers.ts';
import { ctl, scratchDirectory } from '../../support/restores.ts';
import { patchConfig } from '../../support/sync-cluster.ts';

useNextPostgres();

const GREEDY = "select length(repeat(repeat('x', 1000000), 160))";
/** Its index needs more temporary files than the limit allows. */
const ITEMS = `create table items as select md5(n::text)::uuid as id from generate_series(1, 100000) n;
  alter table items add primary key (id)`;

const failureOf = (work: Promise<unknown>) => work.then(() => 'none', String);
const inShop = ({ target }: TestMember, statement: string, database = 'shop') =>
  valueAt({ ...target, database }, statement);

async function expectLimited(member: TestMember): Promise<void> {
  await expect.poll(() => failureOf(member.sql(GREEDY)), { timeout: 30_000, interval: 1_000 }).toMatch(/out of memory/);
  expect(await failureOf(inShop(member, 'reindex table items'))).toMatch(/temp_file_limit/);
  expect(await inShop(member, 'select count(*) as value from items')).toBe('100000');
}

test.skipIf(lacksVersion(17))('an import, a dump, a crash recovery and an upgrade work under the limits', async () => {
  const dir = scratchDirectory();
  const dcs = {
    kornak: { ...LONG_LEASE, session_memory_limit: '150MB', dump: { path: dir } },
    postgresql: { parameters: { temp_file_limit: '100kB', maintenance_work_mem: '1MB' } },
  };
  const [cluster, hosted] = await Promise.all([clusterOn(15, { members: ['a'], dcs }), startHosted(15, ITEMS)]);
  const [primary] = await startMembers(cluster);
  writeFileSync(`${dir}/password`, HOSTED.password, { mode: 0o600 });
  await ctl(primary, 'database', 'create', 'shop', '--force');
  await ctl(
    primary,
    'import',
    '--from',
    hosted.url,
    '--database',
    'shop',
    '--password-file',
    `${dir}/password`,
    '--force',
  );
  await expectLimited(primary);

  await ctl(primary, 'dump', 'create');
  const { database } = JSON.parse(await ctl(primary, 'dump', 'restore', '--json')) as DumpRestored;
  await primary.killPostgres();
  await until('the server has recovered', async () => (await primary.isStandby()) === false, 60_000);
  expect(await inShop(primary, 'select count(*) as value from items', database)).toBe('100000');
  await expectLimited(primary);

  await cluster.healthy();
  await upgrade(primary, ...flagsFor(17));
  expect(await versionOf(cluster)).toBe(17);
  await expectLimited(primary);

  await inShop(primary, 'set temp_file_limit = -1; reindex table items');
  await patchConfig(primary, { kornak: { session_memory_limit: 'off' } });
  await until('the limit is lifted', () => primary.sql(GREEDY));
});

test('leaked locks raise a warning, and a primary whose lock table is full hands over', async () => {
  const http = await startHttpReceiver();
  onTestFinished(() => http.close());
  const cluster = await ownCluster({
    members: ['a', 'b'],
    dcs: { synchronous_mode: true, postgresql: { parameters: { max_connections: 100 } } },
    more: () => ({ kornak: { alerts: quickAlerts(http) } }),
  });
  const [primary] = await startMembers(cluster);
  await cluster.synchronous();
  const worker = primary.client(30_000);
  await worker.connect();
  onTestFinished(() => worker.end());
  const leak = (count: number) => worker.query(`select count(pg_advisory_lock(n)) from generate_series(1, ${count}) n`);
  const holder = `session ${(await worker.query<{ pid: number }>('select pg_backend_pid() as pid')).rows[0]?.pid} (user postgres`;

  await leak(7_000);
  expect((await nextFiring(http, 'lock_table_filling', primary)).summary).toContain(holder);
  await expect(leak(1e5)).rejects.toMatchObject({ code: '53200' });
  // Another session may have held an entry at that moment, and one free entry is enough for a login.
  const leaking = setInterval(() => void failureOf(leak(1e5)), 1_000);
  onTestFinished(() => clearInterval(leaking));
  expect((await nextFiring(http, 'failover')).summary).toContain(
    `out of shared memory: the lock table is full, and ${holder}`,
  );
  expect(await cluster.healthy()).not.toBe(primary);
});
