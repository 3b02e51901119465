// One member behind its proxies, with the default alert settings, a dashboard and the small shop. Several run side by side.
// The notifications and the recorded history go to build/results/outages.
import { appendFile, cp, mkdir, rm, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import type { Notification } from '../../../src/features/alerts/channels/notification.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { launch } from '../../../src/local/process/launch.ts';
import { holdsWithin } from '../../../src/local/wait.ts';
import { newClient } from '../../../src/local/writer/session.ts';
import { launchBrowser, logIn, newProfile, openPage, screenshot } from '../../support/browser.ts';
import { LONG_LEASE, ownCluster, START_MS_MAX } from '../../support/cluster-fixtures.ts';
import { dashboardCluster, dashboardUrl, PASSWORD } from '../../support/dashboard-cluster.ts';
import { until } from '../../support/kornak-cluster.ts';
import { startHttpReceiver } from '../../support/receivers.ts';
import { ownProxies } from '../../support/routing.ts';
import { type Outage, type Scene, scoreOf } from './outage.ts';
import { SHOP_SCHEMA, SmallShop } from './small-shop.ts';

const RESULTS = join(PACKAGE_ROOT, 'build/results/outages');
const LOGIN = { user: 'shop', database: 'shop', password: 'shop-password' };
/** As setup sets them. */
const PARAMETERS = {
  shared_preload_libraries: 'pg_stat_statements',
  'pg_stat_statements.track_utility': 'off',
  log_line_prefix: '%m [%p] %q%h ',
};
const CALM_MS = 70_000;
const NOTIFY_MS = 180_000;

export type Stage = Awaited<ReturnType<typeof startStage>>;

let opening: Promise<unknown> = Promise.resolve();

/** Stages open one after another, because several that start at once overload the machine. */
export function openStage(options: Omit<Outage, 'plant' | 'named'>): Promise<Stage> {
  const stage = opening.then(() => startStage(options));
  opening = Promise.allSettled([stage]);
  return stage;
}

async function startStage({ name, data = '', isDirect, pool }: Omit<Outage, 'plant' | 'named'>) {
  const http = await startHttpReceiver();
  const chat = await startHttpReceiver();
  for (const receiver of [http, chat]) onTestFinished(() => receiver.close());
  const channels = [{ webhook: { url: `${http.url}/hook` } }, { slack: { url: `${chat.url}/chat` } }];
  const cluster = await ownCluster({
    ...(await dashboardCluster({ alerts: { channels, disk_used_percent: 100 } })),
    members: ['pg1'],
    dcs: { synchronous_mode: false, kornak: LONG_LEASE, postgresql: { parameters: PARAMETERS } },
    parameters: PARAMETERS,
  });
  cluster.startAll();
  const member = await cluster.primary(START_MS_MAX);
  await member.sql('CREATE EXTENSION IF NOT EXISTS pg_stat_statements');
  await member.sql(`CREATE USER shop PASSWORD '${LOGIN.password}'`);
  await member.sql('CREATE DATABASE shop OWNER shop');
  const proxies = await ownProxies(cluster);
  await proxies.configure();
  await appendFile(proxies.pgbouncer.file, `logfile = ${proxies.pgbouncer.file}.refusals\n`);
  for (const program of [proxies.haproxy, proxies.pgbouncer, proxies.router]) await program.start();
  await until('the router reports both proxies', () => proxies.isHealthy(), START_MS_MAX);

  const end = new AbortController();
  onTestFinished(() => end.abort());
  const session: Scene['session'] = async (application_name) => {
    const client = newClient(
      { ...member.target, ...LOGIN },
      { database: 'shop', application_name, connectionTimeoutMillis: 30_000, query_timeout: 0 },
    );
    await client.connect();
    return client;
  };
  const repeat: Scene['repeat'] = (workers, work) => {
    const run = async (): Promise<void> => {
      while (!end.signal.aborted) await work().catch(() => sleep(100));
    };
    for (let worker = 0; worker < workers; worker += 1) void run();
  };
  await (await session('install')).query(`${SHOP_SCHEMA}; ${data}; ANALYZE customers, products, charges`);
  const login = { ...LOGIN, host: '127.0.0.1', port: isDirect ? member.port : proxies.ports.pgbouncer };
  const shop = new SmallShop({ ...login, ...pool }, end.signal);
  const fired = (): readonly Notification[] => http.notifications().filter(({ status }) => status === 'firing');
  const results = join(RESULTS, name.replaceAll(/\W+/g, '-'));
  await rm(results, { recursive: true, force: true });
  await mkdir(results, { recursive: true });
  onTestFinished(async () => {
    await cp(`${member.dataDir}.kornak/features/history`, join(results, 'history'), { recursive: true });
    await writeFile(join(results, 'sent.json'), JSON.stringify(fired(), null, 2));
  });
  return { name, cluster, member, login, shop, session, repeat, fired, chat, results };
}

/** Keeps every core busy with programs other than PostgreSQL. Returns the function that ends them. */
function occupyCpu(): () => void {
  const programs = Array.from({ length: 2 * availableParallelism() }, () =>
    launch({ command: ['sha256sum', '/dev/zero'], logFile: join(RESULTS, 'cpu.log'), orphanSignal: 'KILL' }),
  );
  return () => programs.forEach((program) => program.signal('SIGKILL'));
}

/** Plants each outage in a cluster of its own, all at the same time, and waits for `requests_failing`. */
export async function runOutages(outages: readonly Outage[], cpu: 'idle' | 'busy') {
  const staged = await Promise.all(outages.map(async (outage) => ({ outage, stage: await openStage(outage) })));
  await sleep(CALM_MS);
  const freeCpu = cpu === 'busy' ? occupyCpu() : undefined;
  const runs = staged.map(async ({ outage, stage }) => {
    const plantedMs = Date.now();
    const early = stage.fired().map(({ alert }) => alert);
    await outage.plant(stage);
    const find = () => stage.fired().find(({ alert }) => alert === 'requests_failing');
    await holdsWithin(() => find() !== undefined, NOTIFY_MS);
    const notification = find();
    const afterMs = Date.now() - plantedMs;
    const run = { score: scoreOf(outage, notification), plantedMs, afterMs, early, failed: stage.shop.failed };
    await writeFile(join(stage.results, 'run.json'), JSON.stringify(run));
    return { ...run, stage, notification };
  });
  const results = await Promise.all(runs).finally(freeCpu);
  await takePictures(staged.map(({ stage }) => stage));
  return results;
}

/** Only if KORNAK_TEST_SCREENSHOTS names a directory. */
export async function takePictures(stages: readonly Stage[]): Promise<void> {
  if (process.env['KORNAK_TEST_SCREENSHOTS'] === undefined) return;
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  for (const { name, member } of stages) {
    const page = await logIn(await newProfile(browser, []), await dashboardUrl(member), 'alice', PASSWORD);
    for (const title of ['Overview', 'Events'] as const) {
      await openPage(page, title);
      await screenshot(page, `${name} ${title}`.replaceAll(/\W+/g, '-'));
    }
    await page.close();
  }
}
