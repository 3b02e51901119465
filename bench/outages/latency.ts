// Measures how long a commit takes in each mode of replication, with pgbench behind the local proxy.
import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type SyncMode, syncModeSettings } from '../../lab/cluster/member-config.ts';
import type { InstalledNode } from '../../lab/installed/node.ts';
import { until } from '../../src/local/wait.ts';
import { quantile } from '../summary.ts';
import type { OpenShop } from './shop.ts';

export interface Latency {
  readonly mode: SyncMode;
  readonly commits: number;
  readonly medianMs: number;
  readonly p99Ms: number;
}

/** What `pg_stat_replication` shows in each mode. */
const SYNC_STATES: Readonly<Record<SyncMode, string>> = {
  quorum: 'quorum,quorum',
  on: 'async,sync',
  off: 'async,async',
};
const READ_STATES = "SELECT string_agg(sync_state, ',' ORDER BY sync_state) FROM pg_stat_replication";
const CHANGE_MS = 60_000;
/** The agents finish their own work on the change. */
const SETTLE_MS = 1_000;
const SECONDS = 5;

/** It stops the shop's clients for good, and leaves the cluster asynchronous. */
export async function measureLatencies(shop: OpenShop): Promise<readonly Latency[]> {
  const { lab } = shop;
  const primary = await lab.cluster.healthy();
  lab.stopClients();
  const latencies: Latency[] = [];
  for (const mode of Object.keys(SYNC_STATES) as SyncMode[]) {
    await changeMode(shop, primary, mode);
    const times = await timeCommits(shop, `commits_${mode}`);
    latencies.push({ mode, commits: times.length, medianMs: quantile(times, 0.5), p99Ms: quantile(times, 0.99) });
  }
  return latencies;
}

async function changeMode({ ctl }: OpenShop, primary: InstalledNode, mode: SyncMode): Promise<void> {
  await primary.run(`${ctl} edit-config --force --quiet --apply -`, JSON.stringify(syncModeSettings(mode)));
  const isInEffect = async (): Promise<boolean> => (await primary.sql(READ_STATES)) === SYNC_STATES[mode];
  await until(`synchronous_mode is ${mode}`, isInEffect, CHANGE_MS);
  await sleep(SETTLE_MS);
}

/** One client inserts one row in each transaction. */
async function timeCommits({ lab: { cluster }, url }: OpenShop, table: string): Promise<readonly number[]> {
  await cluster.sql(url, `CREATE TABLE ${table} (id bigserial PRIMARY KEY)`);
  const dir = await mkdtemp(join(cluster.dir, 'pgbench-'));
  await writeFile(join(dir, 'insert.sql'), `INSERT INTO ${table} DEFAULT VALUES`);
  // pgbench adds its process ID to the name of its log.
  const script = `cd "$0"; pgbench --no-vacuum --time=${SECONDS} --file=insert.sql --log "$1"; mv pgbench_log.* times`;
  const { code, stderr } = await cluster.onApp(['sh', '-ec', script, dir, url]);
  if (code !== 0) throw new Error(`pgbench failed: ${stderr}`);
  const lines = (await readFile(join(dir, 'times'), 'utf8')).trim().split('\n');
  const lost = lines.length - Number(await cluster.sql(url, `SELECT count(*) FROM ${table}`));
  if (lost > 0) throw new Error(`LOST ${lost} acknowledged rows`);
  return lines.map((line) => Number(line.split(' ')[2]) / 1_000);
}
