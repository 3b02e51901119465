// A fault of the primary's machine that stays must not cost the standbys their data or their place in /sync.
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { DatabaseFiles } from '../../../src/postgres/observe/storage/database-files.ts';
import { LONG_LEASE, shareCluster, startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

let cluster: TestCluster;

const parameters = { max_slot_wal_keep_size: '64MB', wal_keep_size: '16MB', max_wal_size: '64MB' };
shareCluster({ dcs: { synchronous_mode: true, kornak: LONG_LEASE, postgresql: { parameters } } }, async (started) => {
  cluster = started;
  await startMembers(cluster);
});

async function protectedPrimary(): Promise<TestMember> {
  const primary = await cluster.healthy(120_000);
  await cluster.synchronous();
  return primary;
}

async function oldCopies({ dataDir }: TestMember): Promise<readonly string[]> {
  return (await readdir(dirname(dataDir))).filter((name) => name.includes('.diverged-'));
}

test('databases that are created and dropped all the time are no lost files, but a deleted directory is', async () => {
  const primary = await protectedPrimary();
  let nowMs = 0;
  const files = new DatabaseFiles();
  const deadline = { clock: { bootMs: () => (nowMs += 60_000) } };
  const sql = { query: (text: string) => primary.sql(text) };
  const check = () => files.check(sql as never, deadline as never).then((result) => result?.lost);
  const findings = [await check()];
  const churn = { isDone: false };
  const createAndDrop = async (): Promise<void> => {
    for (let round = 0; round < 15; round += 1)
      for (const verb of ['create', 'drop']) await primary.sql(`${verb} database brief`, [], 30_000);
  };
  const churning = createAndDrop().finally(() => (churn.isDone = true));
  while (!churn.isDone) findings.push(await check());
  await churning;
  expect(findings.filter((finding) => finding !== undefined)).toEqual([]);

  await primary.sql('create database doomed', [], 30_000);
  const [row] = await primary.sql(`select oid from pg_database where datname = 'doomed'`);
  await rm(join(primary.dataDir, 'base', String(row?.['oid'])), { recursive: true });
  const successor = await cluster.primary(60_000, primary);
  expect(await primary.log()).toContain('KN8240');
  expect((await cluster.healthy(120_000)).name).toBe(successor.name);
  expect(await readdir(join(primary.dataDir, 'base', String(row?.['oid'])))).toContain('PG_VERSION');
});

test('a primary whose pg_hba.conf refuses both standbys hands over, and loses no commit', async () => {
  const primary = await protectedPrimary();
  const writer = await startWriter(cluster);
  // The agent would repair a file that it manages.
  const logged = (await primary.log()).length;
  const newLog = async () => (await primary.log()).slice(logged);
  await primary.edit({ postgresql: { pg_hba: null } });
  primary.signal('SIGHUP');
  await until('the change is applied', async () => /tested the settings[^]*applying the changed/.test(await newLog()));
  const file = join(primary.dataDir, 'pg_hba.conf');
  const rules = await readFile(file, 'utf8');
  await writeFile(file, rules.replaceAll(/^host +replication .*$/gm, ''));
  await primary.sql('checkpoint');
  // The crash of one process is followed by a restart in place, after which the standbys must log in again.
  const [walWriter] = await primary.sql(`select pid from pg_stat_activity where backend_type = 'walwriter'`);
  process.kill(Number(walWriter?.['pid']), 'SIGKILL');
  const successor = await cluster.primary(60_000, primary);
  await writer.acknowledges();
  expect(await newLog()).toContain('KN8241');
  expect((await cluster.healthy(120_000)).name).toBe(successor.name);
  expect(await writer.lost(), LOST_COMMIT).toEqual([]);
});

test('two standbys that lack WAL are cloned one after the other, and both recover', async () => {
  const primary = await protectedPrimary();
  const standbys = cluster.others(primary);
  const before = await Promise.all(standbys.map((member) => oldCopies(member)));
  for (const member of standbys) member.signal('SIGTERM');
  await Promise.all(standbys.map((member) => member.exited()));
  await primary.sql('create table filler (id int)', [], 60_000);
  for (let segment = 0; segment < 12; segment += 1)
    await primary.sql('insert into filler values (1); select pg_switch_wal(); checkpoint', [], 60_000);
  for (const member of standbys) member.start();
  const isCloned = async (member: TestMember, at: number) =>
    (await oldCopies(member)).length > (before[at]?.length ?? 0);
  const streams = async () =>
    (await primary.sql('select 1 from pg_stat_replication where flush_lsn is not null')).length;
  await until(
    'both have given up their data',
    async () => (await Promise.all(standbys.map((member, at) => isCloned(member, at)))).every(Boolean),
    180_000,
  );
  expect(await streams()).toBeGreaterThan(0);
  expect((await cluster.healthy(120_000)).name).toBe(primary.name);
});
