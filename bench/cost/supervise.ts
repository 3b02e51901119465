import { setTimeout as sleep } from 'node:timers/promises';
import { BenchCluster } from '../cluster/cluster.ts';
import type { Node } from '../cluster/node.ts';
import { PRODUCTS } from '../cluster/product.ts';
import type { Journal } from '../journal.ts';
import { summarise, summaryToText } from '../summary.ts';

const LOOK_MS = 5;
const PATIENCE_MS = 30_000;
/** The lease has been renewed by the agent that is to crash. */
const SETTLE_MS = 2_000;

export interface SuperviseOrder {
  readonly runs: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

async function leads(node: Node): Promise<boolean> {
  return (await node.api('/primary').catch(() => undefined))?.status === 200;
}

async function serverStart(node: Node): Promise<unknown> {
  return (await node.sql('select pg_postmaster_start_time()::text as at'))[0]?.['at'];
}

/** By `performance.now()`. */
async function momentOf(what: string, holds: () => boolean | Promise<boolean>): Promise<number> {
  const endMs = performance.now() + PATIENCE_MS;
  while (!(await holds())) {
    if (performance.now() > endMs) throw new Error(`not within ${PATIENCE_MS} ms: ${what}`);
    await sleep(LOOK_MS);
  }
  return performance.now();
}

async function crash(leader: Node): Promise<{ readonly startedMs: number; readonly leadsMs: number }> {
  await momentOf('the agent leads', () => leads(leader));
  await sleep(SETTLE_MS);
  const before = await serverStart(leader);
  const killed = leader.supervised();
  if (killed === undefined) throw new Error('the supervisor has no agent');
  const killedMs = performance.now();
  process.kill(killed, 'SIGKILL');
  const startedMs = (await momentOf('another agent runs', () => (leader.supervised() ?? killed) !== killed)) - killedMs;
  const leadsMs = (await momentOf('it leads', () => leads(leader))) - killedMs;
  if ((await serverStart(leader)) !== before) throw new Error('PostgreSQL was not adopted: it has been started again');
  return { startedMs, leadsMs };
}

/** From `kill -9` of the leader's agent to the next one, each time under a new supervisor: one waits longer with each crash in a row. */
export async function measureSupervise({ runs, journal, say }: SuperviseOrder): Promise<void> {
  // Between two runs a supervisor starts as well, which the usual lease does not always outlast.
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'on', dcs: { kornak: { leader_ttl: 10 } } });
  const times = [];
  try {
    cluster.startAll();
    const leader = await cluster.ready();
    await leader.killAgent();
    for (let run = 0; run < runs; run += 1) {
      leader.start(['--supervise']);
      const took = await crash(leader);
      await leader.killAgent();
      times.push(took);
      journal.add('supervise', PRODUCTS.kornak, took);
    }
  } finally {
    await cluster.stop();
  }
  say(`started again: ${summaryToText(summarise(times.map(({ startedMs }) => startedMs)))}`);
  say(`/primary answers: ${summaryToText(summarise(times.map(({ leadsMs }) => leadsMs)))}`);
}
