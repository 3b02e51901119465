// Measures what a checksum pass at the default rate costs pgbench. The feature host is stopped and continued in turn during one
// pass. Short periods cancel the machine's drift, which is larger than the cost.
import { setTimeout as sleep } from 'node:timers/promises';
import { featureHostPid } from '../../lab/cluster/many-files.ts';
import { fill } from '../../lab/writer/pgbench.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { PRODUCTS } from '../../src/local/cluster/product.ts';
import { until } from '../../src/local/wait.ts';
import { BenchCluster } from '../cluster.ts';
import { startPgbench } from '../pgbench.ts';
import type { CostOrder } from './order.ts';

/** Transactions a second in two consecutive periods. */
interface Pair {
  readonly stopped: number;
  readonly reading: number;
}

/** Gives the pass enough to read for the whole run. */
const SECONDS_PER_SCALE = 3;
const PERIOD_MS = 1_100;
const PAIRS_MIN = 10;

export async function measureChecksums({ seconds, journal, say }: CostOrder): Promise<void> {
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'off', members: 1, etcdMembers: 1 });
  try {
    cluster.startAll();
    const primary = await cluster.ready();
    await fill(cluster, Math.ceil(seconds / SECONDS_PER_SCALE));
    await primary.sql('checkpoint', [], 120_000);
    await primary.api('/config', { method: 'PATCH', body: { kornak: { checksums: { interval: 6 } } } });
    const status = async () => (await primary.api('/kornak/checksums/status')).json;
    await until('a pass runs', async () => typeof (await status())['reading'] === 'string', 60_000);
    const load = startPgbench(primary.target, seconds + 3, ['--client=8', '--jobs=2']);
    const [pairs] = await Promise.all([pairsOf(primary, seconds), load.result]);
    if (pairs.length < PAIRS_MIN) throw new Error('the run was too short: use --seconds 150');
    const last = await status();
    if (typeof last['reading'] !== 'string' || JSON.stringify(last).includes('verified_ms'))
      throw new Error('the pass did not last for the whole run');
    const tps = mean(pairs.map(({ stopped }) => stopped));
    const costs = pairs.map(({ stopped, reading }) => (100 * (stopped - reading)) / tps);
    const costPercent = mean(costs);
    const standardError = Math.sqrt(mean(costs.map((cost) => (cost - costPercent) ** 2)) / (costs.length - 1));
    journal.add('checksums', PRODUCTS.kornak, { seconds, costPercent, standardError, pairs });
    say(`${pairs.length} pairs of periods, with ${tps.toFixed(0)} tps while the pass is stopped`);
    say(`the pass costs ${costPercent.toFixed(1)} %, with a standard error of ${standardError.toFixed(1)}`);
  } finally {
    await cluster.stop();
  }
}

async function pairsOf(member: Member, seconds: number): Promise<readonly Pair[]> {
  const pid = featureHostPid(member);
  const client = member.client(30_000);
  await client.connect();
  const sample = async (): Promise<{ readonly xid: number; readonly atMs: number }> => {
    const { rows } = await client.query<{ xid: string }>('select txid_snapshot_xmax(txid_current_snapshot()) as xid');
    return { xid: Number(rows[0]?.xid), atMs: performance.now() };
  };
  const tpsAfter = async (signal: NodeJS.Signals): Promise<number> => {
    const start = await sample();
    process.kill(pid, signal);
    await sleep(PERIOD_MS);
    const end = await sample();
    return (1_000 * (end.xid - start.xid)) / (end.atMs - start.atMs);
  };
  const pairs: Pair[] = [];
  try {
    for (const endMs = performance.now() + seconds * 1_000; performance.now() < endMs;)
      pairs.push({ stopped: await tpsAfter('SIGSTOP'), reading: await tpsAfter('SIGCONT') });
    // pgbench is still connecting during the first pair.
    return pairs.slice(1);
  } finally {
    process.kill(pid, 'SIGCONT');
    await client.end();
  }
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
