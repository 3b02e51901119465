// Slow trouble, advice and the analysis after a promotion, on a primary and a standby without agents. The tests build on each other.
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { LocalMember } from '../../../src/features/feature.ts';
import { holderFacts } from '../../../src/features/health/facts/holders.ts';
import { SchemaScan } from '../../../src/features/health/facts/schema-scan.ts';
import { sqlOn } from '../../../src/features/host/run-sql.ts';
import { diagnose } from '../../../src/features/monitor/doctor/diagnose.ts';
import { advise } from '../../../src/features/tables/advice/advise.ts';
import { readUsage } from '../../../src/features/tables/advice/usage.ts';
import { AnalyzePass } from '../../../src/features/tables/analyze/pass.ts';
import { dueTables } from '../../../src/features/tables/analyze/session.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { until } from '../../../src/local/wait.ts';
import { localPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { crashBreaker } from '../../support/crash-breaker.ts';
import { inSchema, snapshotAfter } from '../../support/health-cases.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf, describeVersions } from '../../support/postgres-versions.ts';

const WITHIN_MS = 30_000;
const parameters = {
  autovacuum: 'on',
  autovacuum_naptime: '1d',
  hot_standby_feedback: 'on',
  wal_level: 'logical',
  wal_keep_size: '256MB',
};
const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, ...parameters } };
/** It sleeps only in the session of a pass. */
const SLOW_TABLE = `create function public.slow(int) returns int immutable language plpgsql as $$
  begin perform pg_sleep(600) where current_setting('application_name') = 'Kornak analyze'; return $1; end $$;
  create table public.slow as select 1 as n; create index on public.slow (public.slow(n))`;

function local({ options }: PostgresMember): LocalMember {
  const status = () => ({ isPrimary: true });
  return {
    sql: sqlOn(localPlace(options), 'test'),
    breaker: crashBreaker().breaker,
    dataDir: options.dataDir,
    status,
  } as LocalMember;
}

/** A session that has run `sql`, and lasts until the end of the test. */
async function session(server: PostgresMember, sql: string) {
  const client = await server.connect();
  client.on('error', () => undefined);
  const pid = (await client.query<{ pid: number }>('select pg_backend_pid() as pid')).rows[0]?.pid;
  onTestFinished(() =>
    untilRows(server, `select pg_terminate_backend(pid) from pg_stat_activity where pid = ${pid}`, 0),
  );
  await client.query(sql);
  return { client, pid };
}

async function untilRows(server: PostgresMember, select: string, count = 1): Promise<void> {
  await until(`${select} has ${count} rows`, async () => (await server.sql(select)).length === count, WITHIN_MS);
}

const holdersOn = (server: PostgresMember) =>
  local(server).sql({ timeoutMs: WITHIN_MS }, (query) => holderFacts(query, server));
const passOn = (server: PostgresMember) => new AnalyzePass(local(server), new AbortController().signal);
const dueOn = async (server: PostgresMember) => (await dueTables(local(server), 'postgres')).map(({ name }) => name);

describeVersions([13, 19], 'tables on PostgreSQL %i', (version) => {
  let bench: PostgresBench;
  let a: PostgresMember;
  let b: PostgresMember;

  beforeAll(async () => {
    bench = new PostgresBench();
    const binDir = binDirOf(version) ?? '';
    a = await bench.member('a', { binDir });
    b = await bench.member('b', { binDir });
    await a.done({ kind: 'bootstrap', settings });
    await a.done({ kind: 'startPrimary', settings });
    await b.done({ kind: 'clone', from: a.asTarget(undefined), settings });
    await b.done({ kind: 'startStandby', follow: a.asTarget(undefined), settings });
    await b.streams();
  });
  afterAll(() => bench.close());

  async function replayed(): Promise<void> {
    const [row] = await a.sql(
      `select pg_logical_emit_message(true, '', '')`,
      'select pg_current_wal_lsn()::text as lsn',
    );
    await untilRows(b, `select where pg_last_wal_replay_lsn() >= '${String(row?.['lsn'])}'`);
  }

  async function scanned() {
    const scan = new SchemaScan(local(a));
    await scan.refresh('fresh', WITHIN_MS);
    expect(scan.facts).toMatchObject({ unchecked: [] });
    return { sequences: [], invalid_indexes: [], ...scan.facts };
  }

  /** Runs the statements that doctor prints, and those in its commands as a shell would pass them. */
  async function followDoctor(): Promise<void> {
    const kornakctl = 'kornakctl() { while [ "$1" != --command ]; do shift; done; printf %s "$2"; }';
    for (const { fix, commands } of diagnose(snapshotAfter(inSchema(await scanned()))).findings) {
      expect(commands.join('')).not.toContain('ALTER TABLE');
      const [, statements] = /and run "(.*)"$/.exec(fix) ?? [];
      await a.sql(statements ?? (await runChecked(['sh', '-c', `${kornakctl}; ${commands.join('')}`])));
    }
    expect(await scanned()).toMatchObject({ sequences: [], invalid_indexes: [] });
  }

  it('finds the sequences that run out, and widens them', async () => {
    await a.sql(`create domain code as int; create domain subcode as code;
      create table "It's" (id serial primary key); create table ident (id int generated always as identity);
      create sequence wide; create table narrow (id subcode default nextval('wide'));
      create table parent (id bigserial primary key); create table child (parent int references parent);
      create table parts (id serial, day int) partition by list (day); create table part partition of parts default;
      create table roomy (id bigserial); create sequence ring as int cycle; create table ringed (id int default nextval('ring'));
      create sequence spread; create table shards (id smallint default nextval('spread') % 16);
      create sequence retired as int; comment on sequence retired is 'Unused. kornak:ignore';
      select setval(seqrelid, 2100000000) from pg_sequence;
      create sequence down as smallint increment -1; create sequence ticket maxvalue 100; create sequence untouched;
      create sequence signed minvalue -1000000 maxvalue 100 start 1;
      select setval('down', -30000), setval('ticket', 80), nextval('signed')`);
    await session(a, `create temporary sequence private maxvalue 2; select setval('private', 2)`);
    await session(a, 'begin; drop sequence untouched; lock shards');
    const { sequences } = await scanned();
    expect(Object.fromEntries(sequences.map((each) => [each.name, each.columns.map(({ table }) => table)]))).toEqual({
      [`public."It's_id_seq"`]: [`public."It's"`],
      'public.ident_id_seq': ['public.ident'],
      'public.wide': ['public.narrow'],
      'public.parent_id_seq': ['public.child'],
      'public.parts_id_seq': ['public.parts'],
      'public.down': [],
      'public.ticket': [],
    });
    await followDoctor();
  });

  it('finds an invalid index once nobody builds or drops it, and repairs it', async () => {
    await a.sql(
      'create table users (n int primary key); create index old on users (n); create index on only parts (id)',
    );
    const writer = await session(a, 'begin; insert into users values (1)');
    const { client, pid } = await session(a, 'select');
    const statements = [
      'create unique index concurrently once on users (n)',
      'reindex index concurrently users_pkey',
      'drop index concurrently old',
    ];
    const names = ['public.once', 'public.users_pkey_ccnew', 'public.old'];
    const invalid = async () => (await scanned()).invalid_indexes.map(({ name }) => name);
    for (const [at, statement] of statements.entries()) {
      const running = client.query(statement).catch(() => undefined);
      await untilRows(a, `select from pg_stat_activity where pid = ${pid} and wait_event = 'virtualxid'`);
      expect(await invalid()).not.toContain(names[at]);
      await a.sql(`select pg_cancel_backend(${pid})`);
      await running;
      expect(await invalid()).toContain(names[at]);
    }
    await writer.client.query('commit');
    await followDoctor();
  });

  it('names the transaction on a replica and the slot that hold back vacuum', async () => {
    await a.sql(`select pg_create_logical_replication_slot('feed', 'pgoutput')`);
    onTestFinished(async () => void (await a.sql(`select pg_drop_replication_slot('feed')`)));
    await session(b, `set application_name = 'pg_dump'; begin isolation level repeatable read; select 1`);
    await session(b, 'begin; select 1');
    const { pid } = await session(b, 'begin isolation level repeatable read; select 1');
    await a.sql('delete from users');
    await replayed();
    expect(await holdersOn(b)).toMatchObject({ oldest_snapshot: { pid }, idle_snapshot: { pid }, horizons: [] });
    await holdersOn(a);
    expect((await holdersOn(a)).horizons.find(({ name }) => name === 'feed')?.unchanged_seconds).toBeGreaterThan(0);
  });

  it('names a listener that does not read', async () => {
    const { client, pid } = await session(a, 'listen news');
    client.connection.stream.pause();
    await a.sql(`select count(pg_notify('news', n || repeat('.', 7000))) from generate_series(1, 3000) n`);
    await until('it is stuck', async () => (await holdersOn(a)).notify_queue.stuck_listener?.pid === pid);
    expect((await holdersOn(a)).notify_queue.bytes).toBeGreaterThan(2 ** 20);
    client.connection.stream.resume();
    await until('the queue is empty', async () => (await holdersOn(a)).notify_queue.bytes < 2 ** 16);
  });

  it('advises from the counters of both servers', async () => {
    await a.sql(
      'drop schema public cascade; create schema public',
      `create table orders (id int primary key, buyer int, a int, b int, c int, d int) with (fillfactor = 10);
       insert into orders select n, n, n, n, n, n from generate_series(1, 20000) n;
       alter table orders add foreign key (buyer) references orders not valid;
       create index twin on orders (id); create unique index strict on orders (id); create index reverse on orders (id desc);
       create index sum1 on orders ((a + 1)) where b in (1, 2); create index sum2 on orders   ((a + 1)) where b in (1, 2);
       create index sum3 on orders ((a + 2)) where b in (1, 2);
       create index by_buyer on orders (buyer) with (fillfactor = 10); create index idle on orders (c) with (fillfactor = 10);
       create index reports on orders (d) with (fillfactor = 10);
       create unlogged table cache as select generate_series(1, 10000) n; create index on cache (n) with (fillfactor = 10);
       create table days (n int, m int) partition by hash (n);
       create table day0 partition of days for values with (modulus 2, remainder 0);
       create table day1 partition of days for values with (modulus 2, remainder 1);
       insert into days select n, n from generate_series(1, 10000) n;
       create index days_n on days (n) with (fillfactor = 10); create index days_m on days (m) with (fillfactor = 10);
       create table logs as select n, repeat('.', 1000) as line from generate_series(1, 9000) n; delete from logs where n % 10 > 0`,
      'vacuum analyze orders, days, logs',
    );
    await replayed();
    const scans = 'do $$ begin for i in 1..60 loop perform from orders where a = -i; end loop; end $$';
    await a.sql(scans);
    await b.sql(scans, 'select * from orders where d = 5', 'select * from days where n = 5');
    for (const server of [a, b]) await untilRows(server, `select from pg_stat_user_tables where seq_scan >= 60`);
    await untilRows(b, 'select from pg_stat_user_indexes where idx_scan > 0', 2);
    const migration = await session(a, 'begin; lock orders, days, logs');
    const usages = [await readUsage(local(a), 'a'), await readUsage(local(b), 'b')];
    await migration.client.query('commit');
    const { rows, notes } = advise({ usages, gaps: [] }, { unusedSeconds: 0, limit: 20 });
    expect(notes).toEqual([]);
    expect(rows.map(({ kind, table, index }) => `${kind} ${index ?? table}`)).toEqual([
      'scanned_table public.orders',
      'duplicate_index public.twin',
      'duplicate_index public.sum2',
      'unused_index public.idle',
      'unused_index public.days_m',
      'dead_space public.logs',
    ]);
    const kinds = (change: object, unusedSeconds = 0) =>
      advise({ usages, gaps: [], ...change }, { unusedSeconds, limit: 1 }).rows.map(({ kind }) => kind);
    expect(kinds({}, 3_600)).toEqual(['scanned_table', 'duplicate_index', 'dead_space']);
    expect(kinds({ gaps: ['c is down'] })).toEqual(['scanned_table', 'dead_space']);
    expect(kinds({ usages: [...usages, { ...usages[1], databases: [] }] })).toEqual(['scanned_table', 'dead_space']);
    expect(kinds({ usages: usages.map((each) => ({ ...each, is_primary: false })) })).toEqual([
      'scanned_table',
      'dead_space',
    ]);
    await a.sql(...rows.flatMap(({ sql }) => sql ?? []));
  });

  it('restores the counters after a promotion, and returns to a table that was locked', async () => {
    await a.sql(
      `drop schema public cascade; create schema public; create table empty (n int);
       create table manual with (autovacuum_enabled = off) as select 1 as n;
       create table frozen with (autovacuum_analyze_threshold = 2e9) as select 1 as n;
       create table scaled with (autovacuum_analyze_scale_factor = 100) as select 1 as n; analyze scaled;
       create table "Carts;" with (autovacuum_analyze_threshold = 60, autovacuum_analyze_scale_factor = 0) as select generate_series(1, 1000) n; create table locked as select 1 as n`,
      'analyze "Carts;"',
      'delete from "Carts;" where n > 100',
    );
    await replayed();
    await b.sql('select pg_promote()');
    const { client } = await session(b, 'begin; lock locked');
    const pass = passOn(b);
    expect(await dueOn(b)).toEqual(['public.locked', 'public."Carts;"']);
    expect(await pass.round(() => true)).toEqual([expect.stringContaining('public.locked')]);
    await untilRows(b, `select from pg_stat_user_tables where relname = 'Carts;' and n_dead_tup = 900`);
    await client.query('commit');
    expect(await pass.round(() => true)).toEqual([]);
    expect([pass.tended, await dueOn(b)]).toEqual([2, []]);
  });

  it('continues with the next table after losing its session', async () => {
    await b.sql(`${SLOW_TABLE}; create table later as select 1 as n; create index on later (n)`);
    const round = passOn(b).round(() => true);
    await untilRows(b, `select pg_terminate_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'`);
    expect(await round).toHaveLength(1);
    expect(await dueOn(b)).toEqual(['public.slow']);
    await b.sql('drop table slow');
  });

  it('gives way to a migration, an index build, an operation and DROP DATABASE', async () => {
    await b.sql('create database shop');
    const inShop = (text: string) => local(b).sql({ database: 'shop', timeoutMs: WITHIN_MS }, (query) => query(text));
    await inShop(`${SLOW_TABLE}; create table public.other (n int)`);
    let isCalm = true;
    const rivals = [
      () => inShop('alter table public.slow add m int'),
      () => inShop('create index concurrently on public.other (n)'),
      () => Promise.resolve((isCalm = false)),
      () => b.sql('drop database shop'),
    ];
    const mayContinue = (): boolean => isCalm;
    for (const rival of rivals) {
      isCalm = true;
      const round = passOn(b).round(mayContinue);
      await untilRows(b, `select from pg_stat_activity where wait_event = 'PgSleep'`);
      await rival();
      expect(await round).not.toEqual([]);
      await untilRows(b, `select from pg_stat_activity where application_name = 'Kornak analyze'`, 0);
    }
  });
});
