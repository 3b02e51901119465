// The history's SQL on each version of PostgreSQL, without an agent.
import { Client } from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import type { FeatureContext, LocalMember } from '../../../src/features/feature.ts';
import { sqlOn } from '../../../src/features/host/run-sql.ts';
import { Sampler } from '../../../src/features/history/record/sampler.ts';
import { SpaceKeeper } from '../../../src/features/history/record/space.ts';
import { Directory } from '../../../src/features/history/store/directory.ts';
import { HistoryStore } from '../../../src/features/history/store/store.ts';
import type { Slice } from '../../../src/features/history/usage.ts';
import { describeStatement } from '../../../src/features/history/explain/next-step.ts';
import { statementStats } from '../../../src/features/monitor/stats/statements.ts';
import { proxyId } from '../../../src/features/routing/records.ts';
import { reportOf, sliceOf, START } from '../../support/mock-history.ts';
import { until } from '../../../src/local/wait.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';

const ALWAYS = { from_ms: 0, to_ms: Infinity };

async function recordingServer(version: number) {
  const parameters = {
    archive_mode: 'off',
    autovacuum: 'off',
    shared_preload_libraries: 'pg_stat_statements',
    logging_collector: 'on',
  };
  const server = await LoneServer.start(version, undefined, parameters);
  await server.sql('create extension pg_stat_statements; create table orders (card text); create table stock ()');
  const member = {
    sql: sqlOn(
      { ...server.target, database: 'postgres', login: { username: 'postgres', password: undefined } },
      'test',
    ),
    config: () => ({ postgresql: { dataDir: server.dataDir }, kornak: { stateDir: server.dir }, log: {} }),
    dataDir: server.dataDir,
    stateDir: server.dir,
    status: () => ({ state: 'running', isLeader: true }),
  } as LocalMember;
  const pool = { waiting: 0 };
  const logged: string[] = [];
  const context = {
    name: 'pg1',
    member,
    log: { log: (_: string, text: string) => logged.push(text) },
    metricsOf: () => [],
    keysOf: () => ({ list: (prefix: string) => routingKeys(prefix, pool.waiting) }),
    operations: { list: () => [] },
    cluster: () => ({ journals: () => [] }),
  } as unknown as FeatureContext<'history'>;
  const session = async (application: string): Promise<Client> => {
    const client = new Client({ ...server.target, user: 'postgres', application_name: application });
    onTestFinished(() => client.end());
    await client.on('error', () => undefined).connect();
    return client;
  };
  const store = new HistoryStore(new Directory(`${server.dir}/history`));
  return { server, member, context, logged, pool, session, store, sampler: new Sampler(context, member, store) };
}

/** What the router of one PgBouncer has put in etcd. */
function routingKeys(prefix: string, waiting: number) {
  const proxy = { kind: 'pgbouncer', router: 'lb1', address: 'lb1:6432' } as const;
  return prefix === 'online/' ? [{ key: `online/${proxyId(proxy)}` }] : [{ value: { version: 1, ...proxy, waiting } }];
}

/** pg_stat_statements is read at most once a second. */
async function nextSlice(sampler: Sampler, at: number): Promise<Slice> {
  const dueMs = performance.now() + 1_100;
  await until('the counters are due', () => performance.now() > dueMs);
  await sampler.sample();
  return (await sampler.finish(at)).slice;
}

describeVersions([12, 13, 14, 15, 16, 17, 18, 19], 'the load history on PostgreSQL %i', (version) => {
  it('records waits, the head of a queue, calls, settings and sizes, and no value', async () => {
    const { member, context, logged, session, store, sampler } = await recordingServer(version);
    const waitIn = async (application: string, statement: string): Promise<void> => {
      (await session(application)).query(statement).catch(() => undefined);
      const waits = `select from pg_stat_activity where application_name = '${application}' and wait_event_type in ('Lock', 'Timeout')`;
      await until(
        `${application} waits`,
        async () => (await member.sql({ timeoutMs: 5_000 }, (query) => query(waits))).length === 1,
      );
    };
    await new SpaceKeeper(context.log, member, store).measure(true);
    await sampler.finish(0);

    const report = await session('report');
    for (const statement of [
      ...Array.from({ length: 3 }, () => "insert into orders /* hunter2 */ values ('hunter2')"),
      "create role app password 'hunter2'",
      "alter system set work_mem = '9MB'",
      'select pg_reload_conf()',
      'begin',
      "select 'hunter2' from stock",
    ])
      await report.query(statement);
    await waitIn('migrate', "alter table stock add note text default 'hunter2'");
    await waitIn('shop', 'select from stock');
    await waitIn('job', "select pg_sleep(600), 'hunter2'");
    const slice = await nextSlice(sampler, 10_000);
    expect((await nextSlice(sampler, 20_000)).blockers[0]?.held_ms).toBeGreaterThan(1_000);
    const texts = await store.texts.all(ALWAYS);
    const usageOf = (text: string) =>
      slice.queries.find(({ key }) => key === texts.find((each) => each.text === text)?.key);

    expect(logged).toEqual([]);
    expect(slice).toMatchObject({
      waits: { Lock: 2_000, Other: 1_000 },
      blockers: [{ application: 'report', query: 'select ? from stock', waiting_query: 'ALTER TABLE', max_waiting: 2 }],
      charts: { lockWaits: { pg1: 2 } },
      details: { counts: { request_ms: 3_000, blocked_ms: 2_000 } },
    });
    expect(usageOf('insert into orders values ($1)')).toMatchObject({ calls: 3, rows: 3 });
    expect(usageOf('CREATE ROLE')).toMatchObject({ calls: 1 });
    expect(usageOf('select pg_sleep(?), ?')?.waits).toEqual(version >= 14 ? { Other: 1_000 } : undefined);
    expect(JSON.stringify([slice, texts])).not.toContain('hunter2');
    expect(await store.marks.all(ALWAYS)).toMatchObject([{ mark: { text: 'work_mem = 9MB' } }]);
    expect((await store.sizes.all(ALWAYS))[0]?.tables[0]?.table).toBe('public.orders');
  });

  it('gives lists of 300 lengths one row, in the history and in the current statistics, and counts no call twice', async () => {
    const { server, member, logged, session, store, sampler } = await recordingServer(version);
    const orm = await session('orm');
    const list = (length: number, item: string): string => Array.from({ length }, () => item).join(', ');
    const callsIn = async ({ queries }: Slice): Promise<Record<string, number>> => {
      const texts = await store.texts.all(ALWAYS);
      const rows = queries.map(
        ({ key, calls }) => [texts.find((each) => each.key === key)?.text ?? '', calls] as const,
      );
      const kinds = rows.flatMap(([text, calls]) =>
        text.includes('orders') ? [[text.slice(0, 6), calls] as const] : [],
      );
      expect(new Map(kinds).size).toBe(kinds.length);
      return Object.fromEntries(kinds);
    };
    // An open transaction keeps the sampler at its full pace.
    await (await session('busy')).query('begin');
    await nextSlice(sampler, 0);
    for (let length = 2; length < 302; length += 1) {
      await orm.query(`/* request ${length} */ select from orders where card in (${list(length, "'x'")}) limit 1`);
      if (length < 42) await orm.query(`insert into orders values ${list(length, "('y')")}`);
    }
    expect(await callsIn(await nextSlice(sampler, 10_000))).toEqual({ select: 300, insert: 40 });
    const request = { limit: 2, sort: 'calls', database: undefined, all: false };
    const { rows } = await member.sql({ timeoutMs: 20_000 }, (query) => statementStats(query, 'pg1', 'calls', request));
    expect(rows).toMatchObject([
      { calls: 300, query: expect.stringMatching(/^select from orders where card in \(\$1.{0,12}\) limit \$\d+$/) },
      { calls: 40, variants: 40, query: 'insert into orders values ($1) /*, ... */' },
    ]);

    const older = "drop extension pg_stat_statements; create extension pg_stat_statements version '1.8'";
    for (const change of [
      ...(version >= 14 ? [older, 'alter extension pg_stat_statements update'] : []),
      'select pg_stat_statements_reset()',
    ]) {
      await server.sql(change);
      expect(await callsIn(await nextSlice(sampler, 20_000)), change).toEqual({});
    }
    await orm.query("select from orders where card in ('a', 'b', 'c') limit 1");
    expect(await callsIn(await nextSlice(sampler, 30_000))).toEqual({ select: 1 });
    expect(logged).toEqual([]);
  });

  it('names the application that holds the pool, and counts logins, temporary files and errors', async () => {
    const { logged, pool, session, sampler } = await recordingServer(version);
    await nextSlice(sampler, 0);
    const client = await session('shop');
    await client.query("set work_mem = '64kB'; select count(*) from (select generate_series(1, 50000) order by 1) s");
    await client.query('alter table orders add check (length(card) < 3)');
    await expect(client.query("insert into orders\nvalues ('hunter2')")).rejects.toThrow('violates');
    await expect(client.query("select 'O'hunter2 x'")).rejects.toThrow('unterminated');
    await client.end();
    for (let count = 0; count < 3; count += 1) await (await session('mailer')).query('begin; select from stock');
    pool.waiting = 40;
    const slices: Slice[] = [];
    const recorded = () => JSON.stringify(slices);
    await until('the counters have arrived', async () => {
      slices.push(await nextSlice(sampler, START));
      return ['temp_bytes', '"constraint":1'].every((text) => recorded().includes(text));
    });
    expect(recorded()).not.toContain('insert into orders');
    expect(recorded()).not.toContain('hunter2');
    const report = await reportOf({ pg1: [sliceOf(START - 10_000, []), ...slices] });
    expect(report.findings[0]).toMatchObject({
      kind: 'pool',
      summary: expect.stringMatching(/while the application mailer held [\d.]+ connections in idle transactions/),
      query: 'BEGIN; select from stock',
    });
    expect(Object.keys(report.applications)).toContain('mailer');
    expect((report.rates.logins_per_s ?? 0) > 0).toBe(version >= 14);
    expect(logged).toEqual([]);
  });

  it('prints an EXPLAIN that works, with the tables and their indexes', async () => {
    const { server, member, session } = await recordingServer(version);
    await server.sql(`create role app; create schema sales authorization app;
      create table sales."Items" (id int primary key, name varchar(20), at timestamptz, tags jsonb);
      create index by_name on sales."Items" (lower(name)); alter table sales."Items" owner to app; grant all on orders to app`);
    const app = await session('app');
    await app.query('set role app; set search_path = sales, public');
    const queries = [
      `select name::varchar(9), count(1) from "Items" i, orders o where i.id in (1, 2, 3) and name <> 'hunter2' group by 1 order by 2, 1 limit 5`,
      `/* hunter2 */ select extract(epoch from at) from "Items" where at > now() - interval '1 day' and at < date '2030-01-01' and tags ? 'a'`,
      `select json_build_object('id', id), concat(name, 'x') from orders join "Items" on name = card where lower(name) like 'a%' and id > -1`,
      `update "Items" set name = 'x' where id = any (array[1, 2]) returning id`,
      `insert into "Items" (id, name) values (1, 'a'), (2, 'b') on conflict do nothing`,
    ];
    for (const query of queries) {
      await server.sql('select pg_stat_statements_reset()');
      await app.query(query);
      const [entry] = await member.sql({ timeoutMs: 5_000 }, (run) =>
        run(`select queryid from public.pg_stat_statements where query ~ 'Items' and userid = 'app'::regrole`),
      );
      const step = await describeStatement(member, `${String(entry?.['queryid'])}/postgres`, undefined);
      const psql = await session('psql');
      const plans = [];
      for (const statement of step.explain)
        plans.push(await psql.query(statement).catch((error: Error) => expect.fail(`${error.message}: ${statement}`)));
      expect(JSON.stringify(plans), query).toMatch(/cost=/);
      expect(step.explain.join()).not.toContain('hunter2');
      expect(step.tables).toContainEqual(
        expect.objectContaining({
          name: 'sales."Items"',
          indexes: ['sales."Items_pkey": UNIQUE btree (id)', 'sales.by_name: btree (lower((name)::text))'],
        }),
      );
    }
  });
});
