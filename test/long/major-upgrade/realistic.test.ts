// Three synchronous members with the realistic database go from 15 to 17 while clients write through PgBouncer.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { NEXT_POSTGRES } from '../../../lab/debian/postgresql.ts';
import { fill } from '../../../lab/writer/pgbench.ts';
import { UPGRADE_ERRORS } from '../../../src/errors/features/upgrade.ts';
import type { SqlTarget } from '../../../src/local/writer/session.ts';
import { backupJson, backupsReady, backupStatus, hasPgBackRest, NEWEST_PGBACKREST } from '../../support/backups.ts';
import { startMembers } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import {
  amcheck,
  expectSameRows,
  lacksVersion,
  portableContents,
  slotCopied,
  startConsumer,
  upgrade,
  versionOf,
} from '../../support/major-upgrade.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import {
  addTablespace,
  createShop,
  inShop,
  realisticParameters,
  SHOP,
  shopCluster,
  startPublisher,
} from '../../support/realistic-database.ts';
import { scratchDirectory } from '../../support/restores.ts';
import { NEEDS_PROXIES, ownProxies, startClients } from '../../support/routing.ts';

const { major, prefix } = NEXT_POSTGRES;
const TARGET = ['--to', String(major), '--bin-dir', `${prefix}/bin`];
const IS_AVAILABLE =
  process.getuid?.() === 0 &&
  !lacksVersion(15) &&
  existsSync(prefix) &&
  !NEEDS_PROXIES[0] &&
  hasPgBackRest(NEWEST_PGBACKREST, '2.55');

/** Returns a function that ends the run, and returns the number of its transactions. */
function startPgbench({ host, port, user, password }: SqlTarget): () => Promise<number> {
  const env = { PGHOST: host, PGPORT: String(port), PGUSER: user, PGPASSWORD: password };
  const child = spawn(
    `${binDirOf(15)}/pgbench`,
    ['--no-vacuum', '--client=4', '--jobs=4', '--rate=20', '--time=900', 'postgres'],
    { env },
  );
  onTestFinished(() => void child.kill());
  const ended = Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
  return async () => {
    // This is how its own timer ends it.
    child.kill('SIGALRM');
    const [stdout, stderr] = await ended;
    expect([child.exitCode, stderr]).toEqual([0, '']);
    expect(stdout).toContain('number of failed transactions: 0 ');
    return Number(/actually processed: (\d+)/.exec(stdout)?.[1]);
  };
}

test.skipIf(!IS_AVAILABLE)('no transaction fails, and nothing is lost', { timeout: 900_000 }, async () => {
  const disks = scratchDirectory();
  const parameters = { ...realisticParameters(15), shared_preload_libraries: 'pg_stat_statements' };
  const dcs = { synchronous_mode: true, postgresql: { use_pg_rewind: true, parameters } };
  const cluster = await shopCluster({
    members: ['a', 'b', 'c'],
    seed: false,
    pgBackRest: NEWEST_PGBACKREST,
    disks,
    dcs,
  });
  const [[primary], publisher] = await Promise.all([startMembers(cluster), startPublisher()]);
  const proxies = await ownProxies(cluster);
  await Promise.all([createShop(primary, publisher), fill(cluster, 1), proxies.start(), backupsReady(primary)]);
  await addTablespace(primary, `${disks}/fast`);
  for (const database of [SHOP, 'postgres']) await inShop(primary, 'create extension amcheck', database);

  const refused = (await primary.ctl('upgrade', '--force', ...TARGET)).stderr;
  expect(refused.match(/KN\d+/g), refused).toEqual([
    UPGRADE_ERRORS.refused.code,
    UPGRADE_ERRORS.subscriptions.code,
    UPGRADE_ERRORS.backup.code,
  ]);
  expect(await backupJson(primary, 'create')).toMatchObject({ ok: true });

  expect(await proxies.status()).toContainEqual(expect.objectContaining({ waitTimeoutSeconds: 120 }));
  const pooler = proxies.target('pgbouncer');
  const clients = await startClients(cluster, pooler);
  const table = `via_${pooler.port}`;
  const consumer = await startConsumer(primary, table);
  await slotCopied(cluster);
  const contents = await portableContents(primary);
  await cluster.synchronous();
  const logged = (await primary.log()).length;
  const stopPgbench = startPgbench(pooler);
  const { members = [], notes } = await upgrade(primary, ...TARGET, '--disable-subscriptions');
  await clients.served();
  await clients.stop();
  expect(await primary.sql('show wal_compression')).toEqual([{ wal_compression: 'lz4' }]);
  const transactions = await stopPgbench();
  expect([clients.failures, await clients.lost()]).toEqual([[], []]);
  expect((await primary.log()).slice(logged)).not.toMatch(/event=sync\.changed.* voters=""/);
  expect(members.map(({ action }) => action).toSorted()).toEqual(['link', 'link', 'upgrade']);
  expect(notes.join('\n')).toContain('ALTER EXTENSION pg_stat_statements UPDATE');
  expect(notes.join('\n')).not.toContain('failed');
  await expectSameRows(primary, consumer, table);

  await until('a full backup follows', async () => (await backupStatus(primary)).last_backup?.type === 'full', 90_000);
  expect((await backupStatus(primary)).listing).toMatchObject({
    gaps: [],
    before_upgrade: [{ postgresql_version: 15 }],
  });
  await slotCopied(cluster);
  expect(await versionOf(cluster)).toBe(major);
  for (const member of cluster.members) expect(await portableContents(member)).toEqual(contents);
  for (const database of [SHOP, 'postgres']) await amcheck(cluster, 15, database);
  expect(await inShop(primary, "select from pg_stats where tablename = 'visits'")).toHaveLength(1);

  await publisher.sql('insert into prices values (11)');
  for (const statement of ['truncate prices', ...(notes.join().match(/ALTER SUBSCRIPTION .*?;/g) ?? [])])
    await inShop(primary, statement);
  await expectSameRows(publisher, { target: { ...primary.target, database: SHOP } }, 'prices');

  await upgrade(primary, '--finish');
  await cluster.synchronous();
  await primary.killNode();
  const successor = await cluster.primary(60_000, primary);
  expect(await successor.sql('select count(*)::int from pgbench_history')).toEqual([{ count: transactions }]);
  expect(await inShop(successor, 'delete from receipts returning 1')).toHaveLength(500);
});
