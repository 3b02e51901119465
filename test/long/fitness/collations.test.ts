// Hosts get a C library with another version and another sort order, in the planned order and in others. Each test builds on the previous one.
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { newClient } from '../../../src/local/writer/session.ts';
import { LONG_LEASE } from '../../support/cluster-fixtures.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';

/** Swedish sorts "ä" after "z". */
const ORDERS = { old: 'en_US', new: 'sv_SE' } as const;
const KEYS = `SELECT letter || n FROM unnest('{a,ä,b,z}'::text[]) letter, generate_series(1, 500) n`;
const dir = mkdtempSync(join(tmpdir(), 'kornak-libc-'));
let cluster: TestCluster;
let [a, b, c] = [] as unknown as [TestMember, TestMember, TestMember];

function createLibraries(): void {
  chmodSync(dir, 0o755);
  for (const [name, source] of Object.entries(ORDERS)) {
    mkdirSync(join(dir, name));
    execFileSync('localedef', ['-i', source, '-f', 'UTF-8', join(dir, name, 'en_US.UTF-8')]);
  }
  const [path = ''] = /\/\S+\/libc\.so\.6/.exec(readFileSync('/proc/self/maps', 'utf8')) ?? [];
  const renumbered = readFileSync(path, 'latin1').replaceAll(/(?<!GLIBC_)2\.\d\d\0/g, '2.99\0');
  writeFileSync(join(dir, 'new/libc.so.6'), renumbered, 'latin1');
}

function install({ name }: TestMember, library: keyof typeof ORDERS): void {
  rmSync(join(dir, name), { force: true });
  symlinkSync(library, join(dir, name));
}

function start(member: TestMember, library: keyof typeof ORDERS): void {
  install(member, library);
  member.start([], ['env', `LOCPATH=${join(dir, member.name)}`, `LD_LIBRARY_PATH=${join(dir, member.name)}`]);
}

async function stop(member: TestMember): Promise<void> {
  member.signal('SIGTERM');
  await member.exited();
}

async function inShop(member: TestMember, sql: string, login = {}): Promise<void> {
  const client = newClient(member.target, { database: 'shop', ...login });
  try {
    await client.connect();
    await client.query(sql);
  } finally {
    await client.end();
  }
}

const APP = { user: 'the "app"', password: 'shop-password' };
const insertAgain = (member: TestMember): Promise<void> =>
  inShop(member, `BEGIN READ WRITE; INSERT INTO names ${KEYS} ON CONFLICT DO NOTHING; COMMIT`, APP);
const keyOf = async ({ name }: TestMember): Promise<string> => (await cluster.storeValue(`members/${name}`)) ?? '';
const publishes = (member: TestMember, text: RegExp) =>
  until(`${member.name} publishes ${text}`, async () => text.test(await keyOf(member)), 45_000);
const readStatus = async (member: TestMember): Promise<number> => (await member.api('/replica')).status;
const servesReads = (member: TestMember) =>
  until(`${member.name} serves reads`, async () => (await readStatus(member)) === 200);

/** The processes that start subscriptions, and the shop's scheduled jobs. */
async function launchers(member: TestMember): Promise<number> {
  const rows = await member.sql(`SELECT FROM pg_stat_activity
    WHERE backend_type = 'logical replication launcher' OR backend_type = 'pg_cron launcher' AND datname = 'shop'`);
  return rows.length;
}

/** Tries to insert duplicates until the member lets the application write. */
async function opensIntact(member: TestMember): Promise<void> {
  await until(
    `${member.name} accepts writes`,
    () =>
      insertAgain(member).then(
        () => true,
        () => false,
      ),
    45_000,
  );
  await inShop(
    member,
    `SELECT bt_index_check('names_pkey', true); DO $$BEGIN ASSERT (SELECT count(*) FROM names) = 2000; END$$`,
  );
}

beforeAll(async () => {
  createLibraries();
  const postgresql = { parameters: { shared_preload_libraries: 'pg_cron', 'cron.database_name': 'shop' } };
  cluster = await prepareCluster({
    dcs: { postgresql, kornak: LONG_LEASE, synchronous_mode: true, failsafe_mode: false },
  });
  a = cluster.member('a');
  b = cluster.member('b');
  c = cluster.member('c');
  start(a, 'old');
  await cluster.primary();
  await a.sql(`CREATE ROLE "the ""app""" LOGIN PASSWORD '${APP.password}'`);
  await a.sql(`CREATE DATABASE shop TEMPLATE template0 LOCALE 'en_US.UTF-8' OWNER "the ""app"""`);
  await inShop(a, 'CREATE EXTENSION amcheck');
  await inShop(a, `CREATE TABLE names (name text PRIMARY KEY); INSERT INTO names ${KEYS}`, APP);
  // This saves the wait for the next periodic check.
  await cluster.ctl('restart', cluster.scope, 'a', '--force');
  start(b, 'old');
  start(c, 'new');
  await cluster.streaming();
}, 120_000);
beforeEach(({ onTestFailed }) => onTestFailed(async () => console.error(await cluster.lastWords())));
afterAll(async () => {
  await cluster.stop();
  rmSync(dir, { recursive: true });
});

test('a replica that is cloned to a new host serves no reads, and is not synchronous', async () => {
  await publishes(c, /"reindex"/);
  await expect(inShop(c, `SELECT bt_index_check('names_pkey')`)).rejects.toMatchObject({ code: 'XX002' });
  await servesReads(b);
  expect(await readStatus(c)).toBe(503);
  await until('b is synchronous', async () => (await b.api('/sync')).status === 200);
});

test('a primary that restarts on a new library hands over to a matching replica', async () => {
  install(a, 'new');
  await cluster.ctl('restart', cluster.scope, 'a', '--force');
  await expect(insertAgain(a)).rejects.toThrow(/./);
  await opensIntact(b);
  await cluster.streaming();
  await cluster.synchronous();
  expect(await a.log()).not.toContain('rebuilt unique index');
});

test('new hosts are not promoted unless one is named', async () => {
  expect((await cluster.ctl('switchover', '--force')).stdout).toContain('Switchover failed');
  await stop(b);
  await until('both decline', async () => (await a.log()).includes('KN8235') && (await c.log()).includes('KN8235'));
  expect(await cluster.findPrimary()).toBeUndefined();
  start(b, 'old');
  await opensIntact(b);
  await cluster.streaming();
  await cluster.synchronous();
});

test('a new primary that cannot begin the rebuild hands back', async () => {
  await inShop(
    b,
    `CREATE TABLE parts (name text) PARTITION BY RANGE (name); CREATE TABLE rest PARTITION OF parts DEFAULT;
    CREATE TABLE early PARTITION OF parts FOR VALUES FROM ('a') TO ('m'); INSERT INTO parts VALUES ('ä')`,
  );
  const { stdout, stderr } = await cluster.ctl('switchover', '--candidate', 'c', '--force');
  expect(stdout + stderr).toContain('KN8234');
  await until('c names the cause', async () => (await c.log()).includes('public.early has rows'));
  await opensIntact(b);
  await inShop(b, 'DROP TABLE parts');
  await cluster.streaming();
  await cluster.synchronous();
});

test('a failed rebuild keeps the primary closed, also under a new agent, and continues after the repair', async () => {
  await inShop(
    b,
    `CREATE TABLE few AS SELECT unnest('{ä,z}'::text[]) AS name; CREATE UNIQUE INDEX clash ON few ((name < 'm'))`,
  );
  await cluster.ctl('switchover', '--candidate', 'c', '--force');
  await publishes(c, /DROP INDEX public.clash/);
  expect(await launchers(c)).toBe(0);
  c.signal('SIGUSR2');
  await c.exited();
  start(c, 'new');
  await until('the new agent has tried', async () => (await c.log()).split('KN8236').length > 3);
  await expect(insertAgain(c)).rejects.toMatchObject({ code: '28000' });
  await expect(inShop(c, 'DELETE FROM names')).rejects.toMatchObject({ code: '25006' });
  expect([await readStatus(a), await readStatus(b)]).toEqual([503, 503]);
  await inShop(c, `BEGIN READ WRITE; DELETE FROM few WHERE name = 'z'; COMMIT`);
  await opensIntact(c);
  expect((await c.log()).match(/rebuilt unique index public.names_pkey/g)).toHaveLength(1);
  await until('the launchers run', async () => (await launchers(c).catch(() => 0)) === 2);
  await servesReads(a);
  expect(await readStatus(b)).toBe(503);
});

test('a cluster whose hosts all change at once starts and repairs itself', async () => {
  for (const member of [b, a, c]) await stop(member);
  for (const member of [a, b, c]) start(member, 'old');
  await opensIntact(c);
  await Promise.all([a, b].map(servesReads));
});

test('with no affected index, a host with another library takes over without a restart', async () => {
  await inShop(c, 'DROP TABLE few; ALTER TABLE names DROP CONSTRAINT names_pkey');
  for (const member of [a, b]) await stop(member);
  start(a, 'new');
  await publishes(a, /2\.99 on this host/);
  await servesReads(a);
  await until('a is synchronous', async () => (await a.api('/sync')).status === 200);
  const startedAt = await a.sql('SELECT pg_postmaster_start_time()');
  await stop(c);
  await until(
    'a has recorded its version',
    async () =>
      (await a.sql(`SELECT FROM pg_database WHERE datname = 'shop' AND datcollversion = '2.99'`)).length === 1,
    45_000,
  );
  await inShop(a, 'DELETE FROM names WHERE false', APP);
  expect(await a.sql('SELECT pg_postmaster_start_time()')).toEqual(startedAt);
});

test('an index from the last moment is found at the promotion', async () => {
  start(c, 'old');
  await publishes(c, /2\.99 is recorded/);
  await servesReads(c);
  await until('c is synchronous', async () => (await c.api('/sync')).status === 200);
  const offset = (await a.log()).length;
  await inShop(a, 'ALTER TABLE names ADD PRIMARY KEY (name)');
  await cluster.ctl('switchover', '--candidate', 'c', '--force');
  await opensIntact(c);
  await publishes(a, /"reindex"/);
  await publishes(c, /sort_libraries/);
  expect((await a.log()).slice(offset)).not.toContain('no longer need a rebuild');
  await stop(a);
  for (const member of [a, b]) start(member, 'old');
  await cluster.streaming();
  await Promise.all([a, b].map(servesReads));
});

test('an outdated version in the catalogs stops nothing while no library changes', async () => {
  await c.sql(`UPDATE pg_database SET datcollversion = '2.17' WHERE datname = 'shop'`);
  const offsets = await Promise.all(cluster.members.map(async (member) => (await member.log()).length));
  await cluster.ctl('restart', cluster.scope, '--force');
  for (const [index, member] of cluster.members.entries()) {
    await publishes(member, /2\.17 is recorded/);
    expect((await member.log()).slice(offsets[index])).not.toContain('KN8234');
  }
  await insertAgain(await cluster.primary());
});
