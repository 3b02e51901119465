// The history's SQL on each version of PostgreSQL, without an agent.
import { Client } from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import type { FeatureContext, LocalMember } from '../../../src/features/feature.ts';
import { sqlOn } from '../../../src/features/host/run-sql.ts';
import { Sampler } from '../../../src/features/history/record/sampler.ts';
import { SpaceKeeper } from '../../../src/features/history/record/space.ts';
import { Directory } from '../../../src/features/history/store/directory.ts';
import { HistoryStore } from '../../../src/features/history/store/store.ts';
import { until } from '../../../src/local/wait.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';

const ALWAYS = { from_ms: 0, to_ms: Infinity };

describeVersions([12, 13, 14, 15, 16, 17, 18, 19], 'the load history on PostgreSQL %i', (version) => {
  it('records waits, the head of a queue, calls, settings and sizes, and no value', async () => {
    const parameters = { archive_mode: 'off', autovacuum: 'off', shared_preload_libraries: 'pg_stat_statements' };
    const server = await LoneServer.start(version, undefined, parameters);
    await server.sql('create extension pg_stat_statements; create table orders (card text); create table stock ()');
    const member = {
      sql: sqlOn(
        { ...server.target, database: 'postgres', login: { username: 'postgres', password: undefined } },
        'test',
      ),
      config: () => ({ postgresql: { dataDir: server.dataDir }, kornak: { stateDir: server.dir }, log: {} }),
      status: () => ({ state: 'running', isLeader: true }),
    } as LocalMember;
    const logged: string[] = [];
    const context = {
      name: 'pg1',
      member,
      log: { log: (_: string, text: string) => logged.push(text) },
      metricsOf: () => [],
      keysOf: () => ({ list: () => [] }),
      operations: { list: () => [] },
      cluster: () => ({ journals: () => [] }),
    } as unknown as FeatureContext<'history'>;
    const session = async (application: string): Promise<Client> => {
      const client = new Client({ ...server.target, user: 'postgres', application_name: application });
      onTestFinished(() => client.end());
      await client.on('error', () => undefined).connect();
      return client;
    };
    const waitIn = async (application: string, statement: string): Promise<void> => {
      (await session(application)).query(statement).catch(() => undefined);
      const waits = `select from pg_stat_activity where application_name = '${application}' and wait_event_type in ('Lock', 'Timeout')`;
      await until(
        `${application} waits`,
        async () => (await member.sql({ timeoutMs: 5_000 }, (query) => query(waits))).length === 1,
      );
    };
    const store = new HistoryStore(new Directory(`${server.dir}/history`));
    const sampler = new Sampler(context, member, store);
    await new SpaceKeeper(context.log, member, store).measure(true);
    await sampler.finish(0);
    const dueMs = performance.now() + 1_100;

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
    await until('the counters are due', () => performance.now() > dueMs);
    await sampler.sample();
    const slice = await sampler.finish(10_000);
    const texts = await store.texts.all(ALWAYS);
    const usageOf = (text: string) =>
      slice.queries.find(({ key }) => key === texts.find((each) => each.text === text)?.key);

    expect(logged).toEqual([]);
    expect(slice).toMatchObject({
      waits: { Lock: 2_000, Other: 1_000 },
      blockers: [{ application: 'report', query: 'select ? from stock', waiting_query: 'ALTER TABLE', max_waiting: 2 }],
      charts: { lockWaits: { pg1: 2 } },
    });
    expect(usageOf('insert into orders values ($1)')).toMatchObject({ calls: 3, rows: 3 });
    expect(usageOf('CREATE ROLE')).toMatchObject({ calls: 1 });
    expect(usageOf('select pg_sleep(?), ?')?.waits).toEqual(version >= 14 ? { Other: 1_000 } : undefined);
    expect(JSON.stringify([slice, texts])).not.toContain('hunter2');
    expect(await store.marks.all(ALWAYS)).toMatchObject([{ mark: { text: 'work_mem = 9MB' } }]);
    expect((await store.sizes.all(ALWAYS))[0]?.tables[0]?.table).toBe('public.orders');
  });
});
