// Raises the conditions that an application feels, many at once on one cluster, and clears them. The tests build on each other.
import { appendFile, copyFile, cp, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { proxiesFor } from '../../../lab/proxy/cluster-proxies.ts';
import type { ConditionName } from '../../../src/features/health/catalog.ts';
import { PGBOUNCER_DEFAULTS } from '../../../src/features/routing/pgbouncer/config.ts';
import { DEBIAN_BIN_DIR } from '../../../src/local/cluster/product.ts';
import type { Proxies } from '../../../src/local/proxy/proxies.ts';
import { missingProxies } from '../../../src/local/proxy/proxy-program.ts';
import { holdsWithin } from '../../../src/local/wait.ts';
import { newClient, type SqlTarget } from '../../../src/local/writer/session.ts';
import { alertsStatus, quickAlerts, quiet } from '../../support/alert-cluster.ts';
import {
  backupJson,
  backupsReady,
  HAS_PGBACKREST,
  repositoryFiles,
  useSmallSegments,
  writeSegments,
} from '../../support/backups.ts';
import { LONG_LEASE, START_MS_MAX } from '../../support/cluster-fixtures.ts';
import { Doctor } from '../../support/doctor.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { startHttpReceiver } from '../../support/receivers.ts';

/** The agents compare collations only every 30 s. */
const WITHIN_MS = 60_000;
const http = await startHttpReceiver();
const alerts = quickAlerts(http, {
  delay: 1,
  collect_interval: 2,
  lock_queue_age: 2,
  idle_transaction: 3,
  long_transaction: 5,
  pool_wait: 2,
  replica_lag: '2MB',
});
const clients: Client[] = [];
let cluster: TestCluster;
let primary: TestMember;
let replica: TestMember;
let proxies: Proxies;

afterAll(() => http.close());

async function connect(target: SqlTarget, database = 'postgres'): Promise<Client> {
  const client = newClient(target, { database, application_name: 'shop', connectionTimeoutMillis: WITHIN_MS });
  await client.connect();
  clients.push(client);
  return client;
}

async function disconnectAll(): Promise<void> {
  await Promise.all(clients.splice(0).map((client) => client.end()));
}

/** The summaries of the alerts that the receiver knows as firing. */
function firing(): Readonly<Record<string, string>> {
  const all = http.notifications();
  const open = all.filter(({ id }) => !all.some((other) => other.id === id && other.status === 'resolved'));
  return Object.fromEntries(open.map(({ alert, summary }) => [alert, summary]));
}

async function expectFiring(expected: Partial<Record<ConditionName, RegExp>>): Promise<void> {
  await holdsWithin(() => Object.keys(expected).every((alert) => alert in firing()), WITHIN_MS);
  for (const [alert, text] of Object.entries(expected)) expect.soft(firing()[alert] ?? '', alert).toMatch(text);
}

async function expectAllResolved(): Promise<void> {
  await holdsWithin(() => Object.keys(firing()).length === 0, WITHIN_MS);
  expect(firing(), JSON.stringify((await alertsStatus(primary)).alerts)).toEqual({});
}

async function expectDoctor(...ids: readonly string[]): Promise<void> {
  const { findings } = await new Doctor(primary.file).report();
  expect.soft(findings.map(({ id }) => id)).toEqual(expect.arrayContaining([...ids]));
}

describe.skipIf(!HAS_PGBACKREST || missingProxies().length > 0)('a cluster with backups and proxies', () => {
  beforeAll(async () => {
    const parameters = { max_connections: PGBOUNCER_DEFAULTS.poolSize + 20, max_prepared_transactions: 2 };
    cluster = await prepareCluster({
      members: ['a', 'b'],
      dcs: { loop_wait: 2, kornak: LONG_LEASE, postgresql: { parameters } },
      parameters: { autovacuum: 'off', max_standby_streaming_delay: -1 },
      more: () => ({ kornak: { alerts } }),
    });
    primary = cluster.member('a');
    replica = cluster.member('b');
    await useSmallSegments(cluster);
    await bootstrapWithBackups(cluster);
    await cp(DEBIAN_BIN_DIR, join(replica.dir, 'programs'), { recursive: true });
    await replica.edit({ postgresql: { bin_dir: join(replica.dir, 'programs') } });
    primary.start();
    await cluster.primary(START_MS_MAX);
    await primary.sql('create table orders as select 1 as n; create table reports ()');
    replica.start();
    proxies = await proxiesFor(cluster);
    await Promise.all([proxies.start(), cluster.streaming(1, START_MS_MAX)]);
    await backupsReady(primary);
    await quiet(primary);
  });

  afterAll(async () => {
    await disconnectAll();
    await proxies.stop();
    await cluster.stop();
  });

  test('a backup raises nothing', async () => {
    http.requests.length = 0;
    expect(await backupJson(primary, 'create')).toMatchObject({ ok: true });
    // Its WAL switches exceed this cluster's small threshold for lag.
    const sent = http.notifications().filter(({ alert }) => !['replica_lagging', 'no_candidate'].includes(alert));
    expect(sent).toEqual([]);
  });

  test('one idle transaction fills the pool, and then even the reserved connections are used', async () => {
    const blocker = await connect(primary.target);
    await blocker.query(`begin; insert into reports default values; prepare transaction 'order-7'`);
    await blocker.query('begin; update orders set n = 2');
    const pooled = Array.from({ length: PGBOUNCER_DEFAULTS.poolSize + 2 }, () => connect(proxies.target('pgbouncer')));
    const updates = Promise.allSettled(
      (await Promise.all(pooled)).map((client) => client.query('update orders set n = 3')),
    );
    await expectFiring({ lock_queue: /behind session \d+ \(idle in transaction, .*application shop/ });
    for (let refusals = 0; refusals < 5;)
      refusals += await connect(primary.target).then(
        () => 0,
        () => 1,
      );
    await expectFiring({
      connections_exhausted: /a refuses new clients.* 1 idle in a transaction/,
      connections_high: /connections/,
      idle_transaction: /application shop/,
      long_transaction: /application shop/,
      prepared_transaction: /order-7/,
      pool_queue: /clients wait in PgBouncer on proxy/,
    });
    await expectDoctor(
      'connections-exhausted',
      'lock-queue',
      'idle-transaction',
      'long-transaction',
      'prepared-transaction',
      'pool-queue',
    );
    expect.soft(await primary.ctl('check')).toMatchObject({ code: 2 });
    await until('the metric is set', async () =>
      /^kornak_alert_firing\{.*"lock_queue".*\} 1$/m.test((await primary.api('/metrics')).text),
    );
    await blocker.query('rollback');
    await blocker.query(`rollback prepared 'order-7'`);
    await updates;
    await disconnectAll();
    await expectAllResolved();
  });

  test('damage, old IDs, changed software, a dead proxy and a replica that cannot take over', async () => {
    const [backupFile = ''] = await repositoryFiles(cluster, /backup\/.*F\/(?:bundle\/1$|pg_data\/global\/pg_control)/);
    const intact = await readFile(backupFile);
    await writeFile(backupFile, Buffer.alloc(intact.length));
    const verified = backupJson(primary, 'verify');

    await primary.sql(
      `create database old template template0 strategy file_copy locale_provider icu icu_locale 'en' collation_version '1.1'`,
    );
    const old = await connect(primary.target, 'old');
    await old.query('create table damaged ()');
    const { rows } = await old.query<{ path: string }>(`select pg_relation_filepath('damaged') as path`);
    await appendFile(join(primary.dataDir, rows[0]?.path ?? ''), Buffer.alloc(8192, 1));
    await expect(old.query('table damaged')).rejects.toMatchObject({ code: 'XX001' });
    await old.query('select pg_stat_force_next_flush()');
    // IDs are compared modulo 2^32, so these are 1.9 and 1.2 billion in the past.
    await old.query(
      `update pg_database set datfrozenxid = '2394967296', datminmxid = '3094967296' where datname = 'old'`,
    );

    const binary = join(replica.dir, 'programs/postgres');
    await copyFile(binary, `${binary}.new`);
    await rename(`${binary}.new`, binary);
    await replica.sql(`alter system set archive_command = 'true'`);
    await proxies.haproxy.kill();
    const report = await connect(replica.target);
    await report.query('begin; table reports');
    await primary.sql('truncate reports');
    await writeSegments(primary, 4);
    await verified;

    await expectFiring({
      verify_failed: /wrong checksums/,
      collation_mismatch: /database old were built with 1\.1/,
      checksum_failure: /database old/,
      wraparound: /55% of its multixact IDs/,
      wraparound_imminent: /88% of its transaction IDs/,
      outdated_binary: /PostgreSQL on b/,
      member_cannot_archive: /archive_command/,
      proxy_failing: /HAProxy on proxy/,
      no_candidate: /b: /,
    });
    await until('the reason is known', async () =>
      (await alertsStatus(primary)).alerts.some(({ summary }) => summary.includes('b: replay is blocked')),
    );
    await expectDoctor(
      'backup-problem',
      'collation-mismatch',
      'checksum-failure',
      'wraparound-imminent',
      'outdated-binary',
      'proxy-failing',
      'no-candidate',
    );

    await report.query('rollback');
    await writeFile(backupFile, intact);
    for (const sql of [
      'drop table damaged',
      'select pg_stat_reset()',
      'vacuum',
      'alter database old refresh collation version',
    ])
      await old.query(sql);
    await replica.sql('alter system reset archive_command');
    await disconnectAll();
    await Promise.all([
      proxies.haproxy.start(),
      backupJson(primary, 'verify'),
      replica.api('/restart', { method: 'POST', body: {} }),
    ]);
    // The primary has replaced the damaged backup by itself, with one that may contain the damaged page.
    await cluster.streaming(1);
    expect(await backupJson(primary, 'create')).toMatchObject({ ok: true });
    await expectAllResolved();
  });

  test('proxies that do not answer are a warning', async () => {
    const both = [proxies.haproxy, proxies.pgbouncer];
    for (const proxy of both) proxy.signal('SIGSTOP');
    await expectFiring({ proxy_offline: /did not answer in 2 s/ });
    expect.soft(await primary.ctl('check')).toMatchObject({ code: 1 });
    for (const proxy of both) proxy.signal('SIGCONT');
    await expectAllResolved();
  });

  test('a router that is gone', async () => {
    await proxies.router.kill();
    await expectFiring({ proxy_offline: /no longer being updated/ });
    await proxies.router.start();
    await expectAllResolved();
  });
});
