// Breaks one cluster in the way that each alert describes, and then repairs it.
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { copyFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { currentRevision } from '../../../lab/etcd/queries.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { findServerOwner, giveTo } from '../../../src/local/process/postgres-account.ts';
import { alertsStatus, expectResolved, nextFiring, quickAlerts, quiet } from '../../support/alert-cluster.ts';
import { shareCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { startHttpReceiver } from '../../support/receivers.ts';

const http = await startHttpReceiver();
afterAll(() => http.close());

const alerts = quickAlerts(http, {
  heartbeat_url: `${http.url}/heartbeat`,
  heartbeat_interval: 1,
  collect_interval: 3,
  failover_window: 15,
  replica_lag: '1MB',
  slot_retention: '20MB',
  etcd_quota_percent: 10,
});
let cluster: TestCluster;
let primary: TestMember;
let replica: TestMember;

shareCluster(
  {
    dcs: {
      ttl: 20,
      loop_wait: 2,
      retry_timeout: 5,
      synchronous_mode: true,
      failsafe_mode: true,
      ignore_slots: [{ name: 'abandoned' }],
      kornak: { leader_ttl: 10 },
    },
    // etcd's file can grow by a multiple of what is written, so the quota is far above the threshold.
    etcdFlags: { 'quota-backend-bytes': String(64 * 2 ** 20) },
    // It runs in the data directory.
    parameters: { archive_mode: 'on', archive_command: 'test ! -e ../archive-is-down' },
    more: () => ({ kornak: { alerts } }),
  },
  async (started) => {
    cluster = started;
    await startMembers(cluster);
  },
);

beforeEach(async () => {
  primary = await cluster.healthy();
  [replica = primary] = cluster.others(primary);
  await cluster.synchronous();
  await quiet(...cluster.members);
  http.requests.length = 0;
});

async function writeWal(segments: number): Promise<void> {
  for (let count = 0; count < segments; count += 1)
    await primary.sql("select pg_logical_emit_message(true, 'test', 'x'), pg_switch_wal()");
}

async function expectCheck(code: number, text: string): Promise<void> {
  expect(await cluster.ctl('check')).toMatchObject({ code, stdout: expect.stringContaining(text) as string });
}

test('a healthy cluster sends only heartbeats', async () => {
  await until('many heartbeats arrive', () => http.requests.filter(({ path }) => path === '/heartbeat').length >= 9);
  expect(http.notifications()).toEqual([]);
  await expectCheck(0, 'OK - ');
  expect((await cluster.ctl('alerts', 'list')).stdout).toMatch(/^No alert is firing.\n/);
});

test('replica_lagging', async () => {
  const firing = nextFiring(http, 'replica_lagging', replica);
  // The agent would resume a paused replay.
  const [startup] = await replica.sql("select pid from pg_stat_activity where backend_type = 'startup'");
  const pid = Number(startup?.['pid']);
  process.kill(pid, 'SIGSTOP');
  await primary.sql("select pg_logical_emit_message(true, 'test', repeat('x', 3000000))");
  expect((await firing).summary).toContain(`behind ${primary.name}`);
  await expectCheck(1, `replica_lagging (${replica.name})`);
  process.kill(pid, 'SIGCONT');
  await expectResolved(http, await firing);
});

test('slot_retention, which a silence holds back until it ends', async () => {
  const { stdout } = await cluster.ctl('alerts', 'silence', 'slot_retention', '--for', '10m', '--reason', 'a test');
  const [, id = ''] = /^Silence (\w+): slot_retention until .* \(a test\)\n$/.exec(stdout) ?? [];
  const firing = nextFiring(http, 'slot_retention', primary);
  await primary.sql("select pg_create_physical_replication_slot('abandoned', true)");
  await writeWal(3);
  await until('another member lists the alert', async () =>
    (await alertsStatus(replica)).alerts.some((each) => each.alert === 'slot_retention' && each.is_silenced),
  );
  expect((await cluster.ctl('alerts', 'list')).stdout).toMatch(/^WARNING slot_retention on \w since .*, silenced/m);
  expect(http.notifications().filter(({ alert }) => alert === 'slot_retention')).toEqual([]);
  expect((await cluster.ctl('alerts', 'unsilence', id)).code).toBe(0);
  expect((await firing).summary).toContain('inactive slot abandoned retains');
  await primary.sql("select pg_drop_replication_slot('abandoned')");
  await expectResolved(http, await firing);
});

test('archiving_failing, which is retried while the receiver returns errors', async () => {
  const { respond } = http;
  onTestFinished(() => void (http.respond = respond));
  http.respond = (response) => response.writeHead(503).end('try later');
  const firing = nextFiring(http, 'archiving_failing', primary);
  const flag = join(primary.dir, 'archive-is-down');
  await writeFile(flag, '');
  await writeWal(1);
  expect((await firing).summary).toMatch(/^archiving of [0-9A-F]{24} failed/);
  expect(await cluster.ctl('alerts', 'test', '-m', 'a')).toMatchObject({
    code: 1,
    stdout: `FAILED  webhook (${http.url}) from a: HTTP 503: try later\n`,
  });
  const listed = (await cluster.ctl('alerts', 'list')).stdout;
  // The second notification is channel_failing, once that has fired.
  expect(listed).toMatch(/^\| webhook +\| a +\| .* \| failing +\| [12] /m);
  expect(listed).toContain('webhook on a: HTTP 503: try later');
  await expectCheck(2, 'archiving_failing');
  http.respond = respond;
  await rm(flag);
  await writeWal(1);
  await expectResolved(http, await firing);
  expect((await cluster.ctl('alerts', 'test')).stdout.match(/^ok /gm)).toHaveLength(3);
});

test('certificate_expiring, for PostgreSQL and the dashboard', async () => {
  const cert = join(replica.dir, 'server.crt');
  const key = join(replica.dir, 'server.key');
  const copy = join(replica.dir, 'dashboard.crt');
  const [port] = await freePorts(1);
  const issue = async (days: number): Promise<void> => {
    const request = [
      'req',
      '-x509',
      '-newkey',
      'ec',
      '-pkeyopt',
      'ec_paramgen_curve:P-256',
      '-nodes',
      '-subj',
      '/CN=test',
    ];
    execFileSync('openssl', [...request, '-days', String(days), '-keyout', key, '-out', cert], { stdio: 'pipe' });
    for (const path of [cert, key]) giveTo(findServerOwner(), path);
    await copyFile(cert, copy);
    await replica.edit({
      postgresql: { parameters: { ssl: 'on', ssl_cert_file: cert, ssl_key_file: key } },
      kornak: { dashboard: { listen: `127.0.0.1:${port}`, certfile: copy, keyfile: key } },
    });
    replica.signal('SIGHUP');
  };
  const firing = nextFiring(http, 'certificate_expiring', replica);
  await issue(3);
  await firing;
  await until('the alert names both certificates', async () => {
    const summary =
      (await alertsStatus(replica)).alerts.find(({ alert }) => alert === 'certificate_expiring')?.summary ?? '';
    const files = [`${cert} (ssl_cert_file)`, `${copy} (kornak.dashboard.certfile)`];
    return files.every((file) => summary.includes(`${file} on ${replica.name} expires in 2 d`));
  });
  await issue(365);
  await expectResolved(http, await firing);
});

test('etcd_quota', async () => {
  const [etcd] = cluster.etcd.members;
  const firing = nextFiring(http, 'etcd_quota');
  const key = Buffer.from('/filler').toString('base64');
  for (let count = 0; count < 8; count += 1)
    await etcd?.request('kv/put', { key, value: randomBytes(1e6).toString('base64') });
  expect((await firing).summary).toMatch(/^etcd uses \d+% of its quota$/);
  await etcd?.request('kv/deleterange', { key });
  await etcd?.request('kv/compaction', { revision: await currentRevision(cluster.etcd), physical: true });
  await etcd?.request('maintenance/defragment', {});
  await expectResolved(http, await firing);
});

test('etcd_unreachable, without "no primary" while failsafe mode keeps the primary running', async () => {
  const firing = nextFiring(http, 'etcd_unreachable');
  await cluster.etcd.stop();
  await firing;
  await expectCheck(2, 'etcd_unreachable');
  expect((await cluster.ctl('alerts', 'list')).stdout).toMatch(/^CRITICAL etcd_unreachable since/);
  await cluster.etcd.heal();
  await expectResolved(http, await firing);
  expect(http.notifications().filter(({ alert }) => alert === 'no_primary')).toEqual([]);
});

test('sync_degraded and member_down, which ends when the member returns or is forgotten', async () => {
  const replicas = cluster.others(primary);
  const degraded = nextFiring(http, 'sync_degraded');
  const down = Promise.all(replicas.map((member) => nextFiring(http, 'member_down', member)));
  await Promise.all(replicas.map((member) => (member.signal('SIGTERM'), member.exited())));
  expect((await degraded).summary).toContain('0 of 1 synchronous standbys; commits are stored only on the primary');
  const [first, second] = await down;
  expect((await cluster.ctl('alerts', 'forget', primary.name)).stderr).toContain('KN0507');
  expect((await cluster.ctl('alerts', 'forget', replica.name)).code).toBe(0);
  if (first !== undefined) await expectResolved(http, first);
  for (const member of replicas) member.start();
  for (const alert of [second, await degraded]) if (alert !== undefined) await expectResolved(http, alert);
});

test('multiple_primaries, while the second one has no agent and after that has returned', async () => {
  const firing = nextFiring(http, 'multiple_primaries');
  await cluster.ctl('pause', '--wait');
  replica.signal('SIGTERM');
  await replica.exited();
  await replica.sql('select pg_promote()');
  const names = [primary.name, replica.name].toSorted().join(' and ');
  expect(await firing).toMatchObject({
    severity: 'critical',
    summary: expect.stringContaining(`${names} run as primaries; ${primary.name} holds the leader lock`) as string,
    runbook: 'kornakctl alerts runbook multiple_primaries',
  });
  replica.start();
  await until('its agent reports a primary', async () =>
    (await replica.api('/patroni')).text.includes('"role": "primary"'),
  );
  await expectCheck(2, 'multiple_primaries');
  expect(http.notifications()).not.toContainEqual(
    expect.objectContaining({ id: (await firing).id, status: 'resolved' }),
  );
  await cluster.ctl('resume');
  await expectResolved(http, await firing);
});

test('failover, which a switchover does not cause', async () => {
  await cluster.ctl('switchover', '--force');
  const leader = await cluster.healthy();
  expect(leader).not.toBe(primary);
  await cluster.synchronous();
  const heartbeats = () => http.requests.filter(({ path }) => path === '/heartbeat').length;
  const before = heartbeats();
  await until('every member has evaluated the switchover', () => heartbeats() >= before + 9);
  expect(http.notifications().filter(({ alert }) => alert === 'failover')).toEqual([]);

  const firing = nextFiring(http, 'failover');
  await leader.killNode();
  const successor = await cluster.primary(60_000, leader);
  expect((await firing).summary).toContain(`${successor.name} took over from ${leader.name}`);
  leader.start();
  await expectResolved(http, await firing);
});
