// Ten published incidents under Vendure, and a healthy stretch. The reports and the recorded history go to build/results.
import { appendFile, cp, mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { connectionTo, Deployment } from '../../../lab/applications/deployment.ts';
import { nodeMissing } from '../../../lab/applications/install.ts';
import { VENDURE } from '../../../lab/applications/vendure.ts';
import { LoopDisk } from '../../../lab/faults/loop-disk.ts';
import { HARDWARE_OPTIONS, hardwareMissing } from '../../../lab/hardware/hardware.ts';
import type { LoadReport } from '../../../src/features/history/model.ts';
import { Directory } from '../../../src/features/history/store/directory.ts';
import { HistoryStore } from '../../../src/features/history/store/store.ts';
import { SLICE_MS } from '../../../src/features/history/tiers.ts';
import type { Slice } from '../../../src/features/history/usage.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { newClient } from '../../../src/local/writer/session.ts';
import { LONG_LEASE, ownCluster, START_MS_MAX } from '../../support/cluster-fixtures.ts';
import { type TestCluster, until } from '../../support/kornak-cluster.ts';
import { firstTrouble } from '../../support/mock-history.ts';
import { NEEDS_PROXIES, ownProxies } from '../../support/routing.ts';
import { Buyers, furnish, happen, nextSlice, type Period } from './open-shop.ts';
import { outcomeOf, PUBLISHED_INCIDENTS } from './published-incidents.ts';

const RESULTS = join(PACKAGE_ROOT, 'build/results/history-unseen');
const LOGIN = { user: 'vendure', database: 'vendure', password: 'shop-password' };
const HEALTHY_MS = 30_000;
/** If orders take this long, five buyers wait at a time. */
const QUEUED_MS = 4_000;
const IS_MISSING = NEEDS_PROXIES[0] || (nodeMissing() ?? hardwareMissing()) !== undefined;

/** Setup's parameters for statistics, and what the incidents need. */
const PARAMETERS = {
  shared_preload_libraries: 'pg_stat_statements',
  'pg_stat_statements.track_utility': 'off',
  track_io_timing: 'on',
  log_lock_waits: 'on',
  shared_buffers: '256MB',
  max_prepared_transactions: 5,
};

/** One member on a disk of its own, behind PgBouncer. The shop runs on the member's machine. */
async function startShop() {
  const dcs = { kornak: { ...LONG_LEASE, history: { enabled: true } }, postgresql: { parameters: PARAMETERS } };
  const cluster = await ownCluster({ ...HARDWARE_OPTIONS, members: ['pg1'], dcs, parameters: PARAMETERS });
  const member = cluster.member('pg1');
  const host = cluster.network.hosts[0];
  if (host === undefined) throw new Error('the cluster has no host');
  const disk = new LoopDisk(`${member.dir}.img`, dirname(member.dataDir), 'postgres', { sizeMiB: 3_000, isKept: true });
  const device = (await runChecked(['mountpoint', '-d', disk.path])).trim();
  cluster.startAll();
  await cluster.primary(START_MS_MAX);
  await member.sql('CREATE EXTENSION IF NOT EXISTS pg_stat_statements');
  await member.sql(`CREATE USER vendure PASSWORD '${LOGIN.password}'`);
  await member.sql('CREATE DATABASE vendure OWNER vendure');

  const proxies = await ownProxies(cluster);
  const labAddress = host.address.replace(/\d+$/, '254');
  await proxies.configure();
  await appendFile(proxies.pgbouncer.file, `listen_addr = 127.0.0.1,${labAddress}\n`);
  for (const program of [proxies.haproxy, proxies.pgbouncer, proxies.router]) await program.start();
  await until('the router reports both proxies', () => proxies.isHealthy(), START_MS_MAX);

  const dir = await mkdtemp(join(tmpdir(), 'kornak-vendure-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const connection = connectionTo(`${host.address}:${member.port}`, LOGIN, `${labAddress}:${proxies.ports.pgbouncer}`);
  const deployment = await Deployment.create(host, dir, connection);
  await VENDURE.install(deployment);
  const shop = await VENDURE.start(deployment, 'pooled');
  onTestFinished(() => shop.stop());
  await shop.request('first');

  const admin = newClient(member.target, { database: 'vendure', application_name: 'psql' });
  await admin.connect();
  const sql = (statements: string) => admin.query(statements);
  await furnish(PUBLISHED_INCIDENTS, sql);
  const stage = { deployment, sql, limitDisk: (limit: number) => host.group.limitDisk(device, limit) };
  return { cluster, shop, stage, login: { ...member.target, ...LOGIN } };
}

async function loadReport(cluster: TestCluster, ...flags: readonly string[]): Promise<LoadReport> {
  return JSON.parse((await cluster.ctl('stats', 'load', '--json', ...flags)).stdout) as LoadReport;
}

async function saveHistory({ dir }: TestCluster): Promise<void> {
  const history = (await readdir(dir, { recursive: true })).find((path) => /pg1.*features\/history$/.test(path));
  if (history !== undefined) await cp(join(dir, history), join(RESULTS, 'history'), { recursive: true });
}

/** An incident is too short for the alert, so its first slice is repeated for a minute, after the healthy stretch. */
async function replayedAlert(healthy: Period, incident: Period): Promise<string | undefined> {
  const store = new HistoryStore(new Directory(join(RESULTS, 'history')));
  const slices: Slice[] = [];
  for await (const slice of store.slices({ from_ms: healthy.from - HEALTHY_MS, to_ms: incident.to }, SLICE_MS)) {
    if (slice.at < healthy.to) slices.push(slice);
    if (slice.at === incident.from) slices.push(...Array.from({ length: 7 }, () => slice));
  }
  return firstTrouble(slices);
}

test.skipIf(IS_MISSING)('the history explains ten published incidents', { timeout: 900_000 }, async () => {
  await rm(RESULTS, { recursive: true, force: true });
  await mkdir(RESULTS, { recursive: true });
  const { cluster, shop, stage, login } = await startShop();
  onTestFinished(() => saveHistory(cluster));
  const buyers = new Buyers(shop);
  onTestFinished(() => buyers.stop());
  const periods = new Map<string, Period>();
  const record = async (name: string, period: Period): Promise<void> => {
    periods.set(name, period);
    const before = buyers.during({ from: 2 * period.from - period.to, to: period.from });
    const line = JSON.stringify({ name, ...period, before, during: buyers.during(period) });
    await appendFile(join(RESULTS, 'periods.jsonl'), `${line}\n`);
  };

  await sleep(3_000);
  const from = nextSlice() + HEALTHY_MS;
  await sleep(from + HEALTHY_MS - Date.now());
  await record('healthy', { from, to: from + HEALTHY_MS });
  for (const incident of PUBLISHED_INCIDENTS) await record(incident.name, await happen(incident, stage, login));
  await sleep(3_000);
  await buyers.stop();

  await saveHistory(cluster);
  for (const [name, period] of periods) {
    const { failed, meanMs } = buyers.during(period);
    const alert = await replayedAlert({ from, to: from + HEALTHY_MS }, period);
    await appendFile(join(RESULTS, 'alerts.jsonl'), `${JSON.stringify({ name, failed, meanMs, alert })}\n`);
    if (failed > 0 || meanMs >= QUEUED_MS) expect.soft(alert, name).toBeDefined();
    if (name === 'healthy') expect.soft(alert).toBeUndefined();
  }

  const outcomes: Record<string, string> = {};
  for (const [name, period] of periods) {
    const flags = ['--since', new Date(period.from).toISOString(), '--until', new Date(period.to).toISOString()];
    await writeFile(join(RESULTS, `${name}.txt`), (await cluster.ctl('stats', 'load', '--wide', ...flags)).stdout);
    const { verdict, findings } = await loadReport(cluster, ...flags);
    const incident = PUBLISHED_INCIDENTS.find((it) => it.name === name);
    expect.soft(verdict, name).not.toBeNull();
    if (incident === undefined) expect.soft(findings, name).toEqual([]);
    else outcomes[name] = outcomeOf(incident, findings);
  }
  const all = Object.values(outcomes);
  const message = JSON.stringify(outcomes, null, 2);
  expect(all, message).not.toContain('wrong cause');
  expect(all.filter((outcome) => outcome === 'named').length, message).toBeGreaterThanOrEqual(9);
});
