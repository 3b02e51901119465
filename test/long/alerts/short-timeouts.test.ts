// Clients that give up quickly and try again, on real servers and a real PgBouncer.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, type ClientConfig } from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { serverFacts } from '../../../src/features/health/facts/collect.ts';
import { PgbouncerDriver } from '../../../src/features/routing/pgbouncer/driver.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { until } from '../../../src/local/wait.ts';
import { withConnection } from '../../../src/postgres/access/sql/sql-connection.ts';
import { localPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { healthyView, NOW_MS, type Parts, verdictFor } from '../../support/alert-builders.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf, describeVersions } from '../../support/postgres-versions.ts';
import { realClock } from '../../support/real-clock.ts';
import { NEEDS_PROXIES } from '../../support/routing.ts';
import { DriverRig } from '../routing/driver-rig.ts';

const settings = { ...SETTINGS, pgHba: ['host all all 127.0.0.1/32 trust', 'host replication all 127.0.0.1/32 trust'] };
const LOGIN = { host: '127.0.0.1', user: 'postgres', database: 'postgres' };
const QUEUE_ALERTS = new Set(['lock_queue', 'pool_queue', 'commits_blocked']);

function newClient(config: ClientConfig): Client {
  return new Client({ ...LOGIN, ...config }).on('error', () => undefined);
}

/** Each client repeats the statement until the test ends, and connects again after an error. */
function repeat(count: number, config: ClientConfig, sql: string): void {
  const end = new AbortController();
  const open = new Set<Client>();
  const work = async (client: Client): Promise<void> => {
    await client.connect();
    while (!end.signal.aborted) await client.query(sql);
  };
  const retry = async (): Promise<void> => {
    while (!end.signal.aborted) {
      const client = newClient(config);
      open.add(client);
      await work(client).catch(() => sleep(10));
      await client.end();
      open.delete(client);
    }
  };
  for (let started = 0; started < count; started += 1) void retry();
  onTestFinished(async () => {
    end.abort();
    await Promise.all([...open].map((client) => client.end()));
  });
}

/** Leaves the transaction open until the test ends. */
async function hold(port: number, sql: string): Promise<void> {
  const client = newClient({ port, application_name: 'report' });
  onTestFinished(() => client.end());
  await client.connect();
  await client.query(`begin; ${sql}`);
}

function alertsFor(parts: Parts): string {
  const { findings } = verdictFor(parts, { lock_queue_age: 3, pool_wait: 2 });
  return findings.flatMap(({ alert, summary }) => (QUEUE_ALERTS.has(alert) ? `${alert}: ${summary}` : [])).join('\n');
}

async function read({ options }: PostgresMember) {
  const deadline = deadlineIn(realClock, 20_000);
  const facts = await withConnection(localPlace(options), 'test', deadline, (connection) =>
    serverFacts((text, values = []) => connection.query({ text, values: [...values] }, deadline), options),
  );
  expect(facts.query_errors).toEqual([]);
  const own = { member: 'a', clock_ms: NOW_MS, disks: [], certificates: [], ...facts };
  return { ...facts.workload, alerts: alertsFor({ servers: [own] }) };
}

function expectAlerts(get: () => Promise<{ readonly alerts: string }>) {
  return expect.poll(async () => (await get()).alerts, { timeout: 40_000, interval: 1_000 });
}

describeVersions([13, 15, 19], 'PostgreSQL %i', (version) => {
  let bench: PostgresBench;
  let primary: PostgresMember;
  let standby: PostgresMember;
  let port: number;

  beforeAll(async () => {
    bench = new PostgresBench();
    const programs = { binDir: binDirOf(version) ?? '' };
    primary = await bench.member('a', programs);
    standby = await bench.member('b', programs);
    ({ port } = primary.options);
    await primary.done({ kind: 'bootstrap', settings });
    await primary.done({ kind: 'startPrimary', settings });
    await primary.sql('create table stock as select 1 as n', 'create table orders ()', 'create table prices ()');
    await primary.server.createSlot('b', 5_000);
    await standby.done({ kind: 'clone', from: primary.asTarget('b'), settings });
    await standby.done({ kind: 'startStandby', follow: primary.asTarget('b'), settings });
    await primary.sql(`alter system set synchronous_standby_names = 'ANY 1 (*)'`, 'select pg_reload_conf()');
  });
  afterAll(() => bench.close());

  it('counts the short waits behind a migration, and not those for a busy row', async () => {
    repeat(12, { port }, 'update stock set n = n + 1; select pg_sleep(0.01)');
    await hold(port, 'table orders');
    repeat(1, { port }, 'begin; lock orders; rollback');
    await until('the report is old, and the row is busy', async () => {
      const { alerts, lock_queues: queues, oldest_transaction: oldest } = await read(primary);
      expect.soft(alerts).toBe('');
      return (oldest?.transaction_seconds ?? 0) > 6 && (queues?.[0]?.waiting ?? 0) >= 5;
    });
    expect((await read(primary)).lock_queue).toMatchObject({ waiting: 1, blocker: { application: 'report' } });
    repeat(6, { port, statement_timeout: 500 }, 'table orders');
    await expectAlerts(() => read(primary)).toMatch(/^lock_queue: [5-7] sessions .*application report\)$/);
  });

  it('counts the waiters for more rows than it follows', async () => {
    await primary.sql('create table items as select generate_series(1, 35) as id');
    await hold(port, 'delete from items');
    for (let id = 1; id <= 35; id += 1) repeat(2, { port }, `delete from items where id = ${id}`);
    await expectAlerts(() => read(primary)).toMatch(/^lock_queue: 70 sessions/);
  });

  it('counts the short waits behind replay', async () => {
    await hold(port, 'lock prices; select pg_switch_wal()');
    repeat(10, { port: standby.options.port, statement_timeout: 900 }, 'table prices');
    await expectAlerts(() => read(standby)).toMatch(/^lock_queue: .*WAL replay$/);
  });

  it('finds a stuck standby although every commit is cancelled', async () => {
    const pid = Number((await standby.sql('select pid from pg_stat_wal_receiver'))[0]?.['pid']);
    repeat(4, { port }, 'insert into orders default values; select pg_sleep(0.01)');
    const oldest = `pg_stat_activity where wait_event = 'SyncRep' order by query_start limit 1`;
    repeat(1, { port }, `select pg_cancel_backend((select pid from ${oldest})), pg_sleep(0.2)`);
    process.kill(pid, 'SIGSTOP');
    try {
      await expectAlerts(() => read(primary)).toMatch(/^commits_blocked: .*no commit has been confirmed/);
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await expectAlerts(() => read(primary)).toBe('');
  });
});

/** A pool of two connections. */
async function startPool(waitTimeout: number) {
  const bench = new PostgresBench();
  const rig = new DriverRig();
  const [port = 0] = await freePorts(1);
  onTestFinished(() => bench.close());
  const server = await bench.primary('a', settings);
  const file = join(rig.dir, 'pgbouncer.ini');
  const users = join(rig.dir, 'users');
  writeFileSync(users, '"postgres" ""\n');
  const lines = [
    `[databases]\npostgres = host=127.0.0.1 port=${server.options.port} pool_size=2 pool_mode=transaction`,
    `[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = ${port}\nunix_socket_dir =\nmax_client_conn = 900`,
    `auth_type = trust\nauth_file = ${users}\nadmin_users = postgres\nquery_wait_timeout = ${waitTimeout}\n`,
  ];
  writeFileSync(file, lines.join('\n'));
  await rig.start({ name: 'pgbouncer', file, port });
  const login = { host: LOGIN.host, port, username: 'postgres', password: undefined, databasesFile: undefined };
  const driver = new PgbouncerDriver(login, rig.context);
  onTestFinished(() => driver.close());
  const report = async () => {
    const proxy = { ...driver.identity, ...(await driver.sync()), state: 'ok' } as const;
    return { ...proxy, alerts: alertsFor({ view: healthyView(), routing: { primary: 'a', proxies: [proxy] } }) };
  };
  return { port, report };
}

describe.skipIf(NEEDS_PROXIES[0])('a pool', () => {
  it.each([
    ['PgBouncer drops them', 1, {}],
    ['they disconnect', 120, { query_timeout: 800 }],
  ])('that is occupied has a queue of clients, although %s', async (_, waitTimeout, config) => {
    const { port, report } = await startPool(waitTimeout);
    await Promise.all([hold(port, 'select'), hold(port, 'select')]);
    repeat(5, { port, ...config }, 'select');
    await expectAlerts(report).toMatch(/^pool_queue: /);
  });

  it('that was left paused has one too', async () => {
    const { port, report } = await startPool(1);
    const first = newClient({ port });
    const admin = newClient({ port, database: 'pgbouncer' });
    await Promise.all([first.connect(), admin.connect()]);
    await admin.query('PAUSE');
    await Promise.all([first.end(), admin.end()]);
    repeat(5, { port }, 'select');
    await expectAlerts(report).toMatch(/^pool_queue: /);
  });

  it('that is busy raises nothing while its queue moves', async () => {
    const { port, report } = await startPool(1);
    repeat(8, { port }, 'select pg_sleep(0.02)');
    await until('clients wait', async () => ((await report()).waiting ?? 0) > 0);
    // The router reads the queue every 5 s.
    for (let second = 0; second < 11; second += 1) {
      expect(await sleep(1_000).then(report)).toMatchObject({ alerts: '', stalledSeconds: undefined });
    }
  });
});
