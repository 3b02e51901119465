// One round: start writers on every member, inject the scheduled faults, undo them, wait for recovery and check the data.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '../../../lab/cluster/cluster.ts';
import type { SyncMode } from '../../../lab/cluster/member-config.ts';
import type { Member } from '../../../src/local/cluster/member.ts';
import { until } from '../../../src/local/wait.ts';
import { Ledger } from '../../../src/local/writer/ledger.ts';
import { faultToText, type PlannedFault, scheduleOf } from './schedule.ts';
import { strike } from './strike.ts';
import { longestSilence, type Overlap, overlapsOf } from './verdict.ts';
import { MemberWriter } from './writer.ts';
import { missingRows } from '../../../src/local/writer/missing-rows.ts';

export interface RoundResult {
  readonly seed: number;
  readonly faults: readonly string[];
  readonly acknowledged: number;
  /** Acknowledged, but missing on the primary after recovery. */
  readonly lost: readonly number[];
  readonly overlaps: readonly Overlap[];
  readonly outageMs: number;
  /** When the last fault was undone, as a log timestamp. */
  readonly healedAt: string;
  /** From the end of the last fault until the cluster is healthy. */
  readonly wholeMs: number;
  readonly hasCloned: boolean;
  /** Differences between the members' rows. Empty if all are equal. */
  readonly unequal: readonly string[];
}

const HEALTHY_MS_MAX = 120_000;
const CALM_MS = 300;
const RUNNING_INSERTS = "select from pg_stat_activity where query like 'insert into chaos%'";

/** The timestamp format of the agents' logs. */
export function logTime(at: Date): string {
  return new Date(at.getTime() - at.getTimezoneOffset() * 60_000)
    .toISOString()
    .slice(0, 23)
    .replace('T', ' ')
    .replace('.', ',');
}

async function inject(cluster: Cluster, fault: PlannedFault, mode: SyncMode, beganMs: number): Promise<string> {
  await sleep(Math.max(0, beganMs + fault.atMs - performance.now()));
  const { victim, undo } = await strike(cluster, fault, mode);
  await sleep(fault.lengthMs);
  await undo();
  return `${faultToText(fault)} (${victim})`;
}

/** Resumes stopped processes and restarts agents that have exited. */
async function repair(cluster: Cluster): Promise<void> {
  await cluster.etcd.heal();
  for (const member of cluster.members) {
    await member.thaw();
    if (member.exitCode !== undefined) member.start();
  }
}

async function idsOf(member: Member, round: number): Promise<ReadonlySet<number>> {
  const rows = await member.sql('select id from chaos where round = $1', [round]);
  return new Set(rows.map((row) => Number(row['id'])));
}

async function caughtUp(primary: Member, standby: Member): Promise<void> {
  const lsn = String((await primary.sql('select pg_current_wal_lsn()::text as lsn'))[0]?.['lsn']);
  await until(
    `${standby.name} has replayed ${lsn}`,
    async () =>
      (await standby.sql('select pg_last_wal_replay_lsn() >= $1::pg_lsn as there', [lsn]))[0]?.['there'] === true,
    30_000,
  );
}

async function unequalMembers(cluster: Cluster, primary: Member): Promise<readonly string[]> {
  const digest =
    'select md5(coalesce(string_agg(id::text, $1 order by id), $1)) as digest, count(*)::int as n from chaos';
  const truth = (await primary.sql(digest, [',']))[0];
  const unequal: string[] = [];
  for (const member of cluster.others(primary)) {
    await caughtUp(primary, member);
    const its = (await member.sql(digest, [',']))[0];
    if (its?.['digest'] !== truth?.['digest'])
      unequal.push(`${member.name} has ${String(its?.['n'])} rows, ${primary.name} ${String(truth?.['n'])}`);
  }
  return unequal;
}

/** An abandoned insert may commit between the two reads, so only a lasting difference counts. */
async function lastinglyUnequal(cluster: Cluster, primary: Member): Promise<readonly string[]> {
  const first = await unequalMembers(cluster, primary);
  if (first.length === 0) return first;
  process.stdout.write(`first comparison: ${first.join('; ')}\n`);
  await until('no insert is running', async () => (await primary.sql(RUNNING_INSERTS)).length === 0, 30_000);
  return unequalMembers(cluster, primary);
}

async function logSizes(cluster: Cluster): Promise<ReadonlyMap<Member, number>> {
  return new Map(
    await Promise.all(cluster.members.map(async (member) => [member, (await member.log()).length] as const)),
  );
}

async function hasClonedSince(cluster: Cluster, sizes: ReadonlyMap<Member, number>): Promise<boolean> {
  const logs = await Promise.all(
    cluster.members.map(async (member) => (await member.log()).slice(sizes.get(member) ?? 0)),
  );
  return logs.some((log) => /member\.cloned|bootstrapped from/.test(log));
}

export interface RoundOrder {
  readonly seed: number;
  /** The number of this round within its cluster. */
  readonly round: number;
  readonly mode: SyncMode;
  /** Ids that no earlier round has used. */
  readonly ids: () => number;
}

export async function runRound(cluster: Cluster, how: RoundOrder): Promise<RoundResult> {
  const { seed, round, mode, ids } = how;
  const ledger = new Ledger({ nextId: ids });
  const writers = cluster.members.map((member) => new MemberWriter(member, round, ledger));
  const sizes = await logSizes(cluster);
  for (const writer of writers) writer.start();
  const beganMs = performance.now();
  try {
    await until('the first insert is acknowledged', () => ledger.count > 0, 30_000);
    const faults = await Promise.all(scheduleOf(seed).map((fault) => inject(cluster, fault, mode, beganMs)));
    await repair(cluster);
    const healedMs = performance.now();
    const healedAt = logTime(new Date());
    const primary = await cluster.healthy(HEALTHY_MS_MAX);
    const wholeMs = performance.now() - healedMs;
    await sleep(CALM_MS);
    await Promise.all(writers.map((writer) => writer.stop()));
    const all = ledger.entries;
    const held = await idsOf(primary, round);
    return {
      seed,
      faults,
      acknowledged: all.length,
      lost: missingRows(
        all.map(({ id }) => id),
        held,
      ),
      overlaps: overlapsOf(all, held),
      outageMs: longestSilence(all, beganMs, performance.now()).ms,
      healedAt,
      wholeMs,
      hasCloned: await hasClonedSince(cluster, sizes),
      unequal: await lastinglyUnequal(cluster, primary),
    };
  } finally {
    await Promise.all(writers.map((writer) => writer.stop()));
  }
}
