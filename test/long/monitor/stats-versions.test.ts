// Every statistics view on every supported version of PostgreSQL, on a primary and on a standby.
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { LocalConfig } from '../../../src/config/local-config.ts';
import type { LocalMember } from '../../../src/features/feature.ts';
import { STATS_VIEWS, TABLE_SORTS } from '../../../src/features/monitor/choices.ts';
import { postgresFacts } from '../../../src/features/health/facts/postgres-facts.ts';
import { collectStats, serverOf } from '../../../src/features/monitor/stats/collect-stats.ts';
import { createStatementsExtension } from '../../../src/features/monitor/stats/statements.ts';
import { until } from '../../../src/local/wait.ts';
import { withConnection } from '../../../src/postgres/access/sql/sql-connection.ts';
import { localPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf, describeVersions, SUPPORTED_VERSIONS } from '../../support/postgres-versions.ts';
import { realClock } from '../../support/real-clock.ts';

const settings = {
  ...SETTINGS,
  parameters: {
    ...SETTINGS.parameters,
    shared_preload_libraries: 'pg_stat_statements',
    archive_mode: 'on',
    archive_command: 'false',
    autovacuum: 'off',
  },
};
const ODD_DATABASE = `sh'op "2"`;

function localMember({ options }: PostgresMember): LocalMember {
  const sql: LocalMember['sql'] = ({ timeoutMs, database = 'postgres' }, work) => {
    const deadline = deadlineIn(realClock, timeoutMs);
    return withConnection({ ...localPlace(options), database }, 'test', deadline, (connection) =>
      work((text, values = []) => connection.query({ text, values: [...values] }, deadline)),
    );
  };
  return { sql, config: () => ({ name: options.memberName }) as LocalConfig } as LocalMember;
}

describeVersions(SUPPORTED_VERSIONS, 'statistics on PostgreSQL %i', (version) => {
  const binDir = binDirOf(version) ?? '';
  let bench: PostgresBench;
  let primary: PostgresMember;
  let [a, b] = [] as unknown as [LocalMember, LocalMember];

  beforeAll(async () => {
    bench = new PostgresBench();
    primary = await bench.member('a', { binDir });
    await primary.done({ kind: 'bootstrap', settings });
    await primary.done({ kind: 'startPrimary', settings });
    const standby = await bench.member('b', { binDir });
    await primary.server.createSlot('b', 5_000);
    await standby.done({ kind: 'clone', from: primary.asTarget('b'), settings });
    await standby.done({ kind: 'startStandby', follow: primary.asTarget('b'), settings });
    await standby.streams();
    a = localMember(primary);
    b = localMember(standby);
    await primary.sql(
      'create table small as select 1 as n',
      'create table big as select generate_series(1, 20000) as n',
      'delete from small',
      `create database "${ODD_DATABASE.replaceAll('"', '""')}"`,
    );
  });
  afterAll(() => bench.close());

  it('shows replication, slots, WAL and a failing archiver', async () => {
    expect((await collectStats(a, 'replication', {})).rows).toMatchObject([
      { state: 'streaming', replay_lag_bytes: expect.any(Number) as number },
    ]);
    expect((await collectStats(b, 'replication', {})).receiver).toMatchObject({ status: 'streaming', slot_name: 'b' });
    expect((await collectStats(a, 'slots', {})).rows).toMatchObject([
      { name: 'b', is_active: true, wal_status: 'reserved' },
    ]);
    await primary.sql('select pg_switch_wal()');
    await until(
      'the archiver fails',
      async () => (await a.sql({ timeoutMs: 5_000 }, postgresFacts)).archiver.is_failing,
    );
    const [files] = await primary.sql('select sum(size)::float8 as bytes from pg_ls_waldir()');
    expect((await collectStats(a, 'wal', {})).directory_bytes).toBeGreaterThanOrEqual(Number(files?.['bytes']));
    expect((await b.sql({ timeoutMs: 5_000 }, postgresFacts)).archiver).toMatchObject({
      is_enabled: false,
      is_failing: false,
    });
  });

  it('ranks tables, with the counts of pg_stat_user_tables', async () => {
    await until('the counts arrive', async () => (await collectStats(a, 'tables', {})).rows[0]?.dead_rows === 1);
    const first = async (sort: string) =>
      (await collectStats(a, 'tables', { sort, limit: 1 })).rows.map(({ table }) => table);
    for (const sort of TABLE_SORTS)
      expect([sort, await first(sort)]).toEqual([sort, [['dead', 'scans'].includes(sort) ? 'small' : 'big']]);
    const { rows, table_count: count } = await collectStats(a, 'tables', { sort: 'name' });
    expect(count).toBe(2);
    expect(rows).toMatchObject(
      await primary.sql(`select relname as table, n_tup_ins::int as inserted, n_tup_del::int as deleted, n_live_tup::int as live_rows,
        pg_total_relation_size(relid)::int as total_bytes from pg_stat_user_tables order by 1`),
    );
    expect((await collectStats(a, 'tables', { database: ODD_DATABASE })).rows).toEqual([]);
    await expect(collectStats(a, 'tables', { database: 'nope' })).rejects.toMatchObject({
      problem: { code: 'KN0604' },
    });
  });

  it('names the blocker of a lock, and does not wait for the locked table', async () => {
    const holder = await primary.connect();
    const waiter = await primary.connect();
    await holder.query('begin; lock table big');
    const waiting = waiter.query(`select count(*) from big /* password 'hunter2' */`);
    onTestFinished(async () => {
      await holder.end();
      await waiting;
      await waiter.end();
    });
    await until('it waits', async () => (await collectStats(a, 'locks', {})).waiting_count === 1);
    const [first, second] = (await collectStats(a, 'locks', {})).rows;
    expect(first).toMatchObject({ state: 'idle in transaction', blocked_by: [] });
    expect(second).toMatchObject({ blocked_by: [first?.pid], mode: 'AccessShareLock', target: 'relation public.big' });
    expect(second?.query).not.toContain('hunter2');
    expect(await collectStats(a, 'connections', {})).toMatchObject({ idle_in_transaction: 1, waiting_for_lock: 1 });
    expect((await collectStats(a, 'tables', { sort: 'name' })).rows[0]).toMatchObject({
      table: 'big',
      total_bytes: null,
    });
  });

  it('shows the slowest query once the extension exists, and answers every view on the standby', async () => {
    await expect(collectStats(a, 'queries', {})).rejects.toMatchObject({ problem: { code: 'KN0605' } });
    await serverOf(a).sql(createStatementsExtension);
    await primary.sql('select pg_stat_statements_reset()', 'select pg_sleep(0.5)');
    const { rows } = await collectStats(a, 'queries', {});
    expect(rows.find(({ query }) => query === 'select pg_sleep($1)')?.mean_ms).toBeGreaterThanOrEqual(500);
    expect(rows.map(({ mean_ms: ms }) => ms)).toEqual(rows.map(({ mean_ms: ms }) => ms).toSorted((x, y) => y - x));
    await until('the standby has it', () => collectStats(b, 'queries', {}).catch(() => undefined));
    for (const view of STATS_VIEWS) expect(await collectStats(b, view, {})).toMatchObject({ view, member: 'b' });
  });

  it.for(['kornak_probe', 'kornak_pgbouncer', 'shop'])(
    'lists a query of %s only if that is an application',
    async (role) => {
      await primary.sql(`create role ${role}`, `set role ${role}; select now(); reset role`);
      const isListed = async (all: boolean) =>
        (await collectStats(a, 'queries', { all, limit: 200 })).rows.some(({ user }) => user === role);
      expect(await isListed(true)).toBe(true);
      expect(await isListed(false)).toBe(role === 'shop');
    },
  );

  it('reads an extension that was not updated after an upgrade', async () => {
    await primary.sql(
      'drop extension if exists pg_stat_statements',
      `create extension pg_stat_statements version '1.7'`,
    );
    expect((await collectStats(a, 'queries', { sort: 'total' })).rows).not.toEqual([]);
  });
});
