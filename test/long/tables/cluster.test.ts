// Slow trouble, advice and the analysis after a switchover, as an operator sees them.
import { afterAll, expect, test } from 'vitest';
import type { Advice } from '../../../src/features/tables/api.ts';
import { readCrashes } from '../../../src/postgres/observe/health/crash-record.ts';
import { quickAlerts } from '../../support/alert-cluster.ts';
import { LONG_LEASE, shareCluster, START_MS_MAX } from '../../support/cluster-fixtures.ts';
import { Doctor } from '../../support/doctor.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { startHttpReceiver } from '../../support/receivers.ts';

const WITHIN_MS = 60_000;
const http = await startHttpReceiver();
afterAll(() => http.close());

let cluster: TestCluster;

shareCluster(
  {
    members: ['a', 'b'],
    dcs: { kornak: LONG_LEASE },
    parameters: { autovacuum: 'on', autovacuum_naptime: '1d' },
    more: () => ({ kornak: { alerts: quickAlerts(http, { collect_interval: 3 }) } }),
  },
  async (started) => {
    cluster = started;
    cluster.startAll();
    await cluster.streaming(1, START_MS_MAX);
  },
);

test('a used-up sequence and an invalid index notify, and the printed commands cure them', async () => {
  const primary = await cluster.primary();
  const notified = (status: string) =>
    until(
      `both alerts are ${status}`,
      () =>
        ['sequence_limit_imminent', 'invalid_index'].every((alert) =>
          http.notifications().some((each) => each.alert === alert && each.status === status),
        ),
      WITHIN_MS,
    );
  await primary.sql(
    `create table orders (id serial, n int); select setval('orders_id_seq', 2147483645); insert into orders (n) values (1), (1)`,
  );
  await expect(primary.sql('create unique index concurrently on orders (n)')).rejects.toThrow('unique');
  const doctor = new Doctor(primary.file);
  const index = await doctor.finds('invalid-index');
  const sequence = await doctor.finds('sequence-limit-imminent');
  await notified('firing');
  await primary.sql('delete from orders');
  await doctor.follow(index);
  await primary.sql(/and run "(.*)"$/.exec(sequence.fix)?.[1] ?? '');
  await primary.sql('insert into orders (n) values (1)');
  await doctor.findsNo('sequence-limit-imminent');
  await notified('resolved');
});

async function switchAndCount(from: TestMember, rows: number): Promise<TestMember> {
  const next = cluster.member(from.name === 'a' ? 'b' : 'a');
  expect(await cluster.ctl('switchover', '--candidate', next.name, '--force')).toMatchObject({ code: 0 });
  const counted = `select from pg_stat_user_tables where relname = 'carts' and n_live_tup = ${rows} and n_dead_tup > 0`;
  await until('the new primary has counters', async () => (await next.sql(counted)).length === 1, WITHIN_MS);
  return next;
}

test('each new primary counts the dead rows, also one that has old counters', async () => {
  const first = await cluster.primary();
  await first.sql('create table carts as select generate_series(1, 1000) n; analyze carts');
  await first.sql('delete from carts where n > 500');
  const second = await switchAndCount(first, 500);
  await second.sql('delete from carts where n > 100');
  await switchAndCount(second, 100);
});

test('a table that crashes ANALYZE does so once, until a person retries it', async () => {
  const first = await cluster.primary();
  const harmless = `create or replace function shape(int) returns int language plpgsql immutable as 'begin return $1; end'`;
  await first.sql(
    `${harmless}; create table cold as select generate_series(1, 1000) n; create index on cold (shape(n))`,
  );
  await first.sql(`create or replace function shape(int) returns int language internal immutable strict as 'textlen'`);
  await first.sql('delete from carts where n > 50');
  const second = cluster.members.find((each) => each !== first)?.name ?? '';
  expect(await cluster.ctl('switchover', '--candidate', second, '--force')).toMatchObject({ code: 0 });
  const sent = (status: string) =>
    until(
      `the alert is ${status}`,
      () => http.notifications().find((each) => each.alert === 'work_suspended' && each.status === status),
      WITHIN_MS,
    );
  const { summary } = await sent('firing');
  expect(summary).toContain('ANALYZE of public.cold in database postgres');
  const analyzed = (member: TestMember, table: string) =>
    until(
      `${table} is analyzed`,
      async () =>
        (await member.sql(`select from pg_stat_user_tables where relname = '${table}' and last_analyze is not null`))
          .length === 1,
      WITHIN_MS,
    );
  // The table that has never been analyzed would come first in each pass.
  for (const rows of [20, 10]) {
    const primary = await cluster.streaming(1, WITHIN_MS);
    await primary.sql(`delete from carts where n > ${rows}`);
    await switchAndCount(primary, rows);
  }
  const crashes = await Promise.all(cluster.members.map(({ dataDir }) => readCrashes(`${dataDir}.kornak`)));
  expect(crashes.flat().map(({ statement }) => statement)).toEqual(['ANALYZE']);
  const primary = await cluster.primary();
  await primary.sql(harmless);
  expect(await cluster.ctl('alerts', 'retry', 'typo')).toMatchObject({ code: 1 });
  expect(await cluster.ctl('alerts', 'retry', /ID (\w+)/.exec(summary)?.[1] ?? '')).toMatchObject({ code: 0 });
  await analyzed(primary, 'cold');
  await sent('resolved');
}, 240_000);

async function advice(): Promise<Advice> {
  return JSON.parse((await cluster.ctl('stats', 'advice', '--json', '--unused-for', '1s')).stdout) as Advice;
}

test('advice names an unused index only while every member answers', async () => {
  const primary = await cluster.primary();
  await primary.sql('create table visits as select generate_series(1, 60000) n; create index idle on visits (n)');
  await until(
    'it is unused',
    async () => (await advice()).rows.some(({ index }) => index === 'public.idle'),
    WITHIN_MS,
  );
  expect((await cluster.ctl('stats', 'advice', '--unused-for', '1s')).stdout).toContain(
    'DROP INDEX CONCURRENTLY public.idle;',
  );
  expect(await cluster.ctl('stats', 'advice', '--database', 'typo')).toMatchObject({ code: 1 });
  await cluster.members.find((each) => each !== primary)?.shutDown();
  expect(await advice()).toMatchObject({
    members: [primary.name],
    rows: [],
    notes: [expect.stringContaining('not shown')],
  });
});
