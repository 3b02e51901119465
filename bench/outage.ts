// Measures the longest gap between acknowledged inserts during a complete etcd outage, with and without failsafe mode.
import { setTimeout as sleep } from 'node:timers/promises';
import { CountingWriter } from '../lab/writer/counting-writer.ts';
import { prepareCluster, type Cluster } from '../lab/cluster/cluster.ts';
import { type Summary, summarise, summaryToText } from './summary.ts';

interface Row {
  readonly mode: string;
  readonly outageS: number;
  readonly gap: Summary;
  readonly acknowledged: number;
  readonly lost: number;
}

async function once(cluster: Cluster, outageMs: number): Promise<{ gapMs: number; acks: number; lost: number }> {
  await cluster.streaming();
  await cluster.synchronous();
  const writer = new CountingWriter(cluster);
  await writer.start();
  await sleep(500 + Math.random() * 3_000);
  const startMs = performance.now();
  for (const member of cluster.etcd.members) member.freeze();
  await sleep(outageMs);
  await cluster.etcd.heal();
  await writer.acknowledges(120_000);
  await cluster.streaming();
  await writer.acknowledges(120_000);
  await writer.stop();
  return { gapMs: writer.outageMs(startMs), acks: writer.acknowledged.length, lost: (await writer.lost()).length };
}

/** Freezes etcd. That is the slowest outage to detect, because requests time out instead of being refused. */
export async function outage(runs: number, outageS: number): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const isFailsafe of [true, false]) {
    const cluster = await prepareCluster({
      etcdMembers: 1,
      dcs: { synchronous_mode: true, failsafe_mode: isFailsafe },
    });
    try {
      cluster.startAll();
      await cluster.streaming();
      const results: Awaited<ReturnType<typeof once>>[] = [];
      for (let run = 0; run < runs; run += 1) results.push(await once(cluster, outageS * 1_000));
      const row = {
        mode: `failsafe_mode ${isFailsafe ? 'on' : 'off'}`,
        outageS,
        gap: summarise(results.map(({ gapMs }) => gapMs)),
        acknowledged: results.reduce((sum, { acks }) => sum + acks, 0),
        lost: results.reduce((sum, { lost }) => sum + lost, 0),
      };
      rows.push(row);
      process.stdout.write(
        `${row.mode}, etcd frozen for ${outageS} s: longest gap ${summaryToText(row.gap)}; ${row.acknowledged} acknowledged, lost ${row.lost}\n`,
      );
    } finally {
      await cluster.stop();
    }
  }
  return rows;
}
