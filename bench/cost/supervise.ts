import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { killAll } from '../../src/local/process/processes.ts';
import { isAlive } from '../../src/system/process-table.ts';
import { BenchCluster } from '../cluster.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { PRODUCTS } from '../../src/local/cluster/product.ts';
import type { Journal } from '../journal.ts';
import { summarise, summaryToText } from '../summary.ts';

const LOOK_MS = 5;
const PATIENCE_MS = 30_000;
/** Long enough for the agent to renew the lease before it is killed. */
const SETTLE_MS = 2_000;

export interface SuperviseOrder {
  readonly runs: number;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

async function leads(node: Member): Promise<boolean> {
  return (await node.api('/primary').catch(() => undefined))?.status === 200;
}

async function serverStart(node: Member): Promise<unknown> {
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

/** The agent that the member's supervisor runs, if there is one at the moment. */
function supervisedPid({ agentPid }: Member): number | undefined {
  const pid = /\d+/.exec(readFileSync(`/proc/${agentPid}/task/${agentPid}/children`, 'latin1'))?.[0];
  return pid === undefined ? undefined : Number(pid);
}

async function killSupervised(member: Member): Promise<void> {
  const { supervisor, agent } = member.processes();
  await killAll(`the agent of ${member.name}`, () => [...supervisor, ...agent].filter(isAlive));
  await member.exited();
}

async function crash(leader: Member): Promise<{ readonly startedMs: number; readonly leadsMs: number }> {
  await momentOf('the agent leads', () => leads(leader));
  await sleep(SETTLE_MS);
  const before = await serverStart(leader);
  const killed = supervisedPid(leader);
  if (killed === undefined) throw new Error('the supervisor has no agent');
  const killedMs = performance.now();
  process.kill(killed, 'SIGKILL');
  const startedMs =
    (await momentOf('another agent runs', () => (supervisedPid(leader) ?? killed) !== killed)) - killedMs;
  const leadsMs = (await momentOf('it leads', () => leads(leader))) - killedMs;
  if ((await serverStart(leader)) !== before) throw new Error('PostgreSQL was not adopted: it has been started again');
  return { startedMs, leadsMs };
}

/** Times the restart after `kill -9` of the leader's agent. Each run has a new supervisor, to avoid its backoff. */
export async function measureSupervise({ runs, journal, say }: SuperviseOrder): Promise<void> {
  // A supervisor also starts between runs, which can take longer than a short lease.
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'on', dcs: { kornak: { leader_ttl: 10 } } });
  const times = [];
  try {
    cluster.startAll();
    const leader = await cluster.ready();
    await leader.killAgent();
    for (let run = 0; run < runs; run += 1) {
      leader.start(['--supervise']);
      const took = await crash(leader);
      await killSupervised(leader);
      times.push(took);
      journal.add('supervise', PRODUCTS.kornak, took);
    }
  } finally {
    await cluster.stop();
  }
  say(`started again: ${summaryToText(summarise(times.map(({ startedMs }) => startedMs)))}`);
  say(`/primary answers: ${summaryToText(summarise(times.map(({ leadsMs }) => leadsMs)))}`);
}
