// Sessions and the statistics of large installations, on a server without an agent.
import { Client } from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import type { LocalConfig } from '../../../src/config/local-config.ts';
import { MONITOR_ERRORS } from '../../../src/errors/features/monitor.ts';
import { activityCounters } from '../../../src/features/history/record/counters.ts';
import type { FeatureEvent, LocalMember } from '../../../src/features/feature.ts';
import { postgresFacts } from '../../../src/features/health/facts/postgres-facts.ts';
import { listSessions, signalSession } from '../../../src/features/monitor/sessions/local-sessions.ts';
import type { SessionAction, SignalRequest, TreeSession } from '../../../src/features/monitor/sessions/sessions.ts';
import { collectStats, serverOf } from '../../../src/features/monitor/stats/collect-stats.ts';
import { tableNotes } from '../../../src/features/monitor/stats/notes.ts';
import { createStatementsExtension } from '../../../src/features/monitor/stats/statements.ts';
import { until } from '../../../src/local/wait.ts';
import { withConnection } from '../../../src/postgres/access/sql/sql-connection.ts';
import { STATUS_QUERY } from '../../../src/postgres/observe/status/status-query.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { realClock } from '../../support/real-clock.ts';

async function start(version: number, parameters: Readonly<Record<string, string>> = {}) {
  const server = await LoneServer.start(version, undefined, { archive_mode: 'off', autovacuum: 'off', ...parameters });
  const sql: LocalMember['sql'] = ({ timeoutMs, database = 'postgres', asWalSender }, work) => {
    const deadline = deadlineIn(realClock, timeoutMs);
    const place = { ...server.target, database, login: { username: 'postgres', password: undefined } };
    return withConnection(
      asWalSender === true ? { ...place, replication: 'database' } : place,
      'test',
      deadline,
      (connection) => work((text, values = []) => connection.query({ text, values: [...values] }, deadline)),
    );
  };
  const config = { name: 'pg1', postgresql: { dataDir: server.dataDir }, kornak: { stateDir: server.dir }, log: {} };
  const member = { sql, config: () => config as LocalConfig } as LocalMember;
  const events: FeatureEvent[] = [];
  /** Resolves to `ok` or the SQLSTATE. The session stays open. */
  const run = async (application: string, statement: string): Promise<unknown> => {
    const client = new Client({ ...server.target, user: 'postgres', application_name: application });
    onTestFinished(() => client.end());
    client.on('error', () => undefined);
    return client
      .connect()
      .then(() => client.query(statement))
      .then(
        () => 'ok',
        (error: { code?: string }) => error.code,
      );
  };
  const find = (isWanted: (row: TreeSession) => boolean) =>
    until('the session appears', async () => (await listSessions(member, {})).rows.find(isWanted));
  const signal = (action: SessionAction, { pid, started_at: at }: TreeSession, more: Partial<SignalRequest> = {}) =>
    signalSession(member, { action, pid, started_at: at ?? '', caller: 'alice', ...more }, (event) =>
      events.push(event),
    );
  return { server, member, events, run, find, signal };
}

function refusal(name: keyof typeof MONITOR_ERRORS): object {
  return { problem: { code: MONITOR_ERRORS[name].code } };
}

const EARLIER = '2020-01-01T00:00:00.000000Z';

// Version 14 marks tables that were never analyzed, and 17 renamed the checkpointer's counters.
describeVersions([13, 14, 17, 19], 'PostgreSQL %i', (version) => {
  it('finds and ends a blocker while even the reserved connections are taken', async () => {
    const { server, member, events, run, find, signal } = await start(version, { max_connections: '12' });
    await server.sql('create table orders ()');
    await run('report', `begin; select from orders /* password 'hunter2' */`);
    const migration = run('migration', 'alter table orders add note text');
    await find(({ depth }) => depth === 1);
    await until('all connections are in use', async () => {
      void run('shop', 'select from orders');
      return (await listSessions(member, {})).waiting_for_lock === 11;
    });
    expect(await run('late', 'select')).toBe('53300');
    const list = await listSessions(member, { limit: 3, database: 'postgres' });
    expect(list).toMatchObject({ total: 12, max_connections: 12, omitted_count: 9 });
    expect(list.rows).toMatchObject([
      { application: 'report', depth: 0, blocking_count: 11, state: 'idle in transaction' },
      { application: 'migration', depth: 1, lock: { mode: 'AccessExclusiveLock', target: 'relation public.orders' } },
      { application: 'shop', depth: 2 },
    ]);
    expect(JSON.stringify(list)).not.toContain('hunter2');

    const blocker = await find(({ depth }) => depth === 0);
    await expect(signal('end', blocker, { started_at: EARLIER })).rejects.toMatchObject(refusal('noSuchSession'));
    await expect(signal('cancel', blocker)).rejects.toMatchObject(refusal('noRunningQuery'));
    expect(await signal('end', blocker)).toEqual({ has_stopped: true });
    expect(await migration).toBe('ok');
    expect(events).toMatchObject([{ kind: 'session.ended', evidence: { requested_by: 'alice' } }]);
    expect(JSON.stringify(events)).not.toContain('orders');
  });

  it('cancels only the query that was shown, and protects a commit that waits for a standby', async () => {
    const parameters = {
      synchronous_standby_names: 'absent',
      synchronous_commit: 'local',
      max_prepared_transactions: '1',
    };
    const { server, member, run, find, signal } = await start(version, parameters);
    await server.sql('create table orders ()');
    await server.sql(`begin; lock orders; prepare transaction 'forgotten'`);
    const reading = run('shop', 'select from orders');
    const waiter = await find(({ depth }) => depth === 1);
    const prepared = await find(({ depth }) => depth === 0);
    expect(prepared).toMatchObject({ pid: 0, blocking_count: 1, query: `'forgotten' in postgres` });
    await expect(signal('end', prepared)).rejects.toMatchObject(refusal('preparedTransaction'));
    await expect(signal('cancel', waiter, { query_started_at: EARLIER })).rejects.toMatchObject(
      refusal('sessionChanged'),
    );
    expect(await signal('cancel', waiter)).toEqual({ has_stopped: true });
    expect(await reading).toBe('57014');

    const commit = run('shop', 'set synchronous_commit = on; create table paid ()');
    const committer = await find((row) => row.waits_for_standby);
    const counters = await activityCounters(member);
    expect(counters.waits).toEqual({ SyncRep: 1 });
    expect(counters.blocks_hit).toBeGreaterThan(0);
    expect(counters.disk_used_percent).toBeGreaterThan(0);
    for (const action of ['cancel', 'end'] as const)
      await expect(signal(action, committer)).rejects.toMatchObject(refusal('waitsForStandby'));
    await signal('cancel', committer, { allow_unreplicated: true });
    expect(await commit).toBe('ok');
  });

  it("estimates the rows that the server has not counted, and leaves out Kornak's queries", async () => {
    const { server, member } = await start(version, { shared_preload_libraries: 'pg_stat_statements' });
    const tables = async () =>
      (await collectStats(member, 'tables', { sort: 'live' })).rows.map((row) => [
        row.table,
        row.live_rows,
        row.live_rows_source,
      ]);
    await server.sql(
      'create table orders as select generate_series(1, 5000); create table empty (); create table fresh as select 1',
    );
    await expect.poll(tables, { timeout: 30_000 }).toContainEqual(['orders', 5000, 'counter']);
    await server.sql('analyze orders');
    await server.sql('select pg_stat_reset()');
    await server.sql('insert into orders values (1)');
    await expect.poll(tables, { timeout: 30_000 }).toEqual([
      ['orders', 5000, 'estimate'],
      ['empty', 0, 'counter'],
      ['fresh', 0, 'unknown'],
    ]);

    await serverOf(member).sql(createStatementsExtension);
    await server.sql('select pg_stat_statements_reset()');
    await member.sql({ timeoutMs: 10_000 }, (query) => query(STATUS_QUERY).then(() => postgresFacts(query)));
    await server.sql('select count(*) from orders');
    expect((await collectStats(member, 'queries', {})).rows).toMatchObject([{ query: 'select count(*) from orders' }]);
    expect(JSON.stringify(await collectStats(member, 'queries', { all: true }))).toContain('pg_is_in_recovery');
    expect((await collectStats(member, 'queries', { database: 'template1' })).rows).toEqual([]);
  });
});

describeVersions([18], 'many databases on PostgreSQL %i', (version) => {
  it('reads the largest of 40 databases first, and names those that it left out', async () => {
    const { server, member } = await start(version);
    for (let number = 100; number < 139; number += 1)
      await server.sql(`create database tenant${number} strategy file_copy`);
    await server.sql('create table orders as select generate_series(1, 100000)', 'tenant138');
    expect(await collectStats(member, 'tables', {})).toMatchObject({
      database_count: 40,
      rows: [{ table: 'orders' }],
    });

    // Each database takes so long that no machine reads them all.
    const slow: LocalMember = {
      ...member,
      sql: (options, work) => member.sql(options, (query) => query('select pg_sleep(1)').then(() => work(query))),
    };
    const stats = await collectStats(slow, 'tables', {});
    expect(stats.rows).toMatchObject([{ database: 'tenant138' }]);
    expect(tableNotes(stats)).toEqual([expect.stringMatching(/^Read \d+ of 40 databases.*tenant\d+ and \d+ more/)]);
  });
});
