// No member fails, but the machine and etcd are disturbed. Every failover is therefore a false one.
import { loadavg } from 'node:os';
import { relative } from 'node:path';
import { chainOf, keepLogs } from '../../chaos/evidence.ts';
import { logTime } from '../../chaos/round.ts';
import { type SyncMode, syncModeSettings } from '../../../../lab/cluster/member-config.ts';
import { raftTerm, readKey } from '../../../../lab/etcd/queries.ts';
import { AS_POSTGRES } from '../../../../src/local/process/postgres-account.ts';
import { CountingWriter } from '../../../../lab/writer/counting-writer.ts';
import {
  kornakCommand,
  prepareCluster,
  type TestCluster,
  type TestMember,
  until,
} from '../../../support/kornak-cluster.ts';
import { Disturber, type Done } from './disturb.ts';
import { disturbancesOf } from './disturbances.ts';
import { failsafeCount, type Incident, incidentsOf, type Sign, signsIn } from './false-failovers.ts';

export interface CalmOrder {
  readonly mode: SyncMode;
  readonly failsafe: boolean;
  readonly seed: number;
  readonly minutes: number;
  /** Ends the soak early. The result covers the time until then. */
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

export interface CalmResult {
  /** The actual duration. */
  readonly minutes: number;
  readonly done: Done;
  /** Elections that etcd held, by its own count. */
  readonly elections: number;
  readonly falseFailovers: number;
  /** How often the leader lost and reacquired the lock while PostgreSQL kept running. */
  readonly keyGone: number;
  /** How often failsafe mode became active. */
  readonly failsafe: number;
  readonly terms: number;
  readonly acknowledged: number;
  readonly lost: number;
  readonly longestGapMs: number;
  readonly load: number;
  /** The agents' log lines for each false failover. */
  readonly description: readonly string[];
  readonly kept?: string;
}

/** How much of the log before a false failover is shown. */
const BEFORE_MS = 12_000;
const HEALTHY_MS = 180_000;
const MINUTE_MS = 60_000;

async function startCluster({ mode, failsafe, say }: CalmOrder): Promise<TestCluster> {
  const cluster = await prepareCluster({
    inMemory: false,
    etcdMembers: 3,
    scope: 'calm',
    dcs: { ...syncModeSettings(mode), failsafe_mode: failsafe },
    // Only root can raise a priority.
    command:
      () =>
      (...args) => [...AS_POSTGRES, ...kornakCommand(...args)],
  });
  try {
    cluster.startAll();
    await cluster.streaming(2, HEALTHY_MS);
    if (mode !== 'off') await cluster.synchronous();
    say('three members stream');
    return cluster;
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}

export async function runCalm(order: CalmOrder): Promise<CalmResult> {
  const cluster = await startCluster(order);
  try {
    return await disturbed(cluster, order);
  } finally {
    await cluster.stop();
  }
}

/** A starved server may refuse connections for a while, which does not imply a restart. */
async function startOf(member: TestMember): Promise<string> {
  const ask = async (): Promise<string | undefined> => {
    const [row] = await member.sql('select pg_postmaster_start_time()::text as at');
    return row && String(row['at']);
  };
  return await until(`PostgreSQL of ${member.name} reports its start time`, ask, HEALTHY_MS);
}

async function startsOf({ members }: TestCluster): Promise<ReadonlyMap<string, string>> {
  return new Map(await Promise.all(members.map(async (member) => [member.name, await startOf(member)] as const)));
}

async function signsOf(cluster: TestCluster, sinceMs: number): Promise<readonly Sign[]> {
  const signs = await Promise.all(
    cluster.members.map(async (member) => signsIn(member.name, await member.log(), sinceMs)),
  );
  return signs.flat();
}

async function disturbed(cluster: TestCluster, order: CalmOrder): Promise<CalmResult> {
  const { seed, minutes, signal, mode, say } = order;
  const writer = new CountingWriter(cluster);
  await writer.start();
  const starts = await startsOf(cluster);
  const term = await readKey(cluster.etcd, cluster.keyPath('leader'));
  const raftTermBefore = await raftTerm(cluster.etcd);
  const beganMs = performance.now();
  const sinceMs = Date.now();
  const disturber = new Disturber(cluster.etcd, signal);
  await disturber.all(disturbancesOf(seed, minutes), minutes * MINUTE_MS);
  const tookMs = performance.now() - beganMs;
  const load = loadavg()[0] ?? 0;
  await cluster.etcd.heal();
  await cluster.streaming(2, HEALTHY_MS);
  await writer.acknowledges();
  await writer.stop();
  const logs = await Promise.all(cluster.members.map(async (member) => [member.name, await member.log()] as const));
  const after = await startsOf(cluster);
  const signs = await signsOf(cluster, sinceMs);
  const isReported = (name: string): boolean => signs.some(({ member, hasMoved }) => hasMoved && member === name);
  const restarts = [...starts]
    .filter(([name, at]) => after.get(name) !== at && !isReported(name))
    .map(([member]): Sign => ({ atMs: Date.now(), member, text: 'its PostgreSQL was started again', hasMoved: true }));
  const incidents = incidentsOf([...signs, ...restarts]);
  const failovers = incidents.filter(({ isFailover }) => isFailover);
  for (const incident of incidents) await tell(cluster, incident, say);
  const isBad = failovers.length > 0;
  const last = await readKey(cluster.etcd, cluster.keyPath('leader'));
  return {
    minutes: Math.round((tookMs / MINUTE_MS) * 10) / 10,
    done: disturber.done,
    elections: (await raftTerm(cluster.etcd)) - raftTermBefore,
    falseFailovers: failovers.length,
    keyGone: incidents.length - failovers.length,
    failsafe: logs.reduce((sum, [name, log]) => sum + failsafeCount(name, log, sinceMs), 0),
    terms: last?.revision === term?.revision ? 0 : 1,
    acknowledged: writer.acknowledged.length,
    lost: (await writer.lost()).length,
    longestGapMs: Math.round(writer.outageMs(beganMs)),
    load,
    description: failovers.map(reportedOf),
    ...(isBad ? { kept: relative('.', await keepLogs(`calm-${mode}-seed-${seed}`, cluster.members, {})) } : {}),
  };
}

function reportedOf({ atMs, signs }: Incident): string {
  return `${logTime(new Date(atMs))} ${signs.map(({ member, text }) => `${member} ${text}`).join(' / ')}`;
}

async function tell(cluster: TestCluster, incident: Incident, say: (line: string) => void): Promise<void> {
  say(`${incident.isFailover ? 'FALSE FAILOVER' : 'leader lock lost and reacquired'}: ${reportedOf(incident)}`);
  if (!incident.isFailover) return;
  for (const line of await chainOf(cluster.members, logTime(new Date(incident.atMs - BEFORE_MS)))) say(line);
}
