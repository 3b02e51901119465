// The primary has crashed under synchronous replication. A standby that has every commit can serve sooner than a
// restart with crash recovery.
import { unionOf } from '../../election/election.ts';
import { containsName } from '../../election/union.ts';
import type { ControlData } from '../../model/local-postgres.ts';
import type { PeerStatus } from '../../model/observation.ts';
import { known } from '../../model/seen.ts';
import { isNeverLeader } from '../../model/tags.ts';
import { waitsForStandby } from '../../sync/waiting-commits.ts';
import type { Context, HeldLease, Rule, Ruling } from '../context.ts';
import { controlOf, memberOf } from '../context.ts';
import { LIMITS } from '../limits.ts';
import { allowsHandover } from './handover.ts';
import { runningOthers } from '../leader/sync-task.ts';
import { leaderLine } from '../replica/leader-line.ts';
import { releaseStep } from '../lease/release.ts';
import { isStandbyClusterTerm } from '../standby-cluster/remote.ts';
import { HA_ERRORS } from '../../../errors/ha.ts';

interface Crash {
  readonly held: HeldLease;
  readonly control: ControlData;
  readonly goneMs: number;
  /** The synchronous standbys. Any `needed` of them can elect one that has every acknowledged commit. */
  readonly voters: readonly string[];
  readonly needed: number;
}

/** With `primary_start_timeout` 0, rule D20 applies instead: it releases the leader lock whenever another member could lead. */
function isWanted({ config, mem }: Context, control: ControlData): boolean {
  // A replaced primary has WAL that its successor lacks. Without pg_rewind, a restart is cheaper than a new base backup.
  const isRejoinCheap = config.usePgRewind && control.rewindable;
  return (
    config.primaryStartTimeoutMs > 0 &&
    config.failoverOnCrash &&
    isRejoinCheap &&
    waitsForStandby(mem.synchronousCommit)
  );
}

/** Whether failing over to a synchronous standby is preferred to crash recovery. */
export function prefersStandby(ctx: Context): boolean {
  const { data } = ctx.obs.postgres;
  const voters = ctx.view?.sync.value.voters ?? [];
  return data.kind === 'cluster' && voters.length > 0 && isWanted(ctx, data.control);
}

function crashed(ctx: Context): { readonly held: HeldLease; readonly control: ControlData } | undefined {
  const { held, mem } = ctx;
  const control = controlOf(ctx);
  if (control === undefined || held === undefined || ctx.paused || ctx.obs.job !== undefined) return undefined;
  const isOurs = mem.servingTerm === held.term && mem.switchover === undefined && !isStandbyClusterTerm(ctx);
  return isOurs && !mem.isBackendCrash ? { held, control } : undefined;
}

function crashOf(ctx: Context): Crash | undefined {
  const it = crashed(ctx);
  const { goneMs } = ctx.mem;
  if (it === undefined || goneMs === undefined || ctx.view === undefined || !isWanted(ctx, it.control))
    return undefined;
  const { leader, quorum } = ctx.view.sync.value;
  if (leader !== ctx.me || ctx.obs.unsettled.has('sync')) return undefined;
  const union = unionOf(ctx.view);
  const voters = ctx.view.members
    .map(({ name }) => name)
    .filter((name) => name !== ctx.me && containsName(union, name));
  return voters.length > quorum ? { ...it, goneMs, voters, needed: quorum + 1 } : undefined;
}

/** The member's status, if it has answered since the crash. */
function reportedSince(ctx: Context, name: string, sinceMs: number): PeerStatus | undefined {
  const answer = ctx.obs.peers.get(name);
  return answer?.kind === 'seen' && answer.atMs >= sinceMs ? answer.value : undefined;
}

/** The standby is running and has little WAL to replay. */
function isReady(ctx: Context, name: string, { goneMs, control }: Crash): boolean {
  const status = reportedSince(ctx, name, goneMs);
  const { receivedLsn, replayedLsn } = status ?? {};
  if (status === undefined || receivedLsn === undefined || replayedLsn === undefined) return false;
  if (status.state !== 'running' || status.role === 'primary') return false;
  return status.timeline === control.checkpointTimeline && receivedLsn - replayedLsn <= LIMITS.replayAheadBytes;
}

/** The standby is known to be able to acquire the leader lock within milliseconds. */
function mayTake(ctx: Context, name: string, crash: Crash): boolean {
  const data = memberOf(ctx, name)?.data;
  const status = reportedSince(ctx, name, crash.goneMs);
  if (data?.kornak === undefined || data.kornak.unfit !== undefined || status?.watchdogFailed === true) return false;
  return !isNeverLeader(status?.tags ?? data.tags);
}

function handOver(ctx: Context): Ruling | undefined {
  const crash = crashOf(ctx);
  if (crash === undefined) return undefined;
  const ready = crash.voters.filter((name) => isReady(ctx, name, crash));
  if (ready.length < crash.needed || !ready.some((name) => mayTake(ctx, name, crash))) return undefined;
  const holders = `${ready.join(', ')} ${ready.length > 1 ? 'have' : 'has'} every acknowledged commit`;
  const problem = HA_ERRORS.failoverAfterCrash();
  return {
    why: `PostgreSQL crashed and ${holders}; releasing the leader lock`,
    level: 'DEBUG',
    steps: [releaseStep(ctx, crash.held.term, undefined)],
    memory: { standAsideUntilMs: Math.max(ctx.mem.standAsideUntilMs, ctx.nowMs + LIMITS.crashAsideMs) },
    events: [
      {
        kind: 'postgres.crashed',
        text: problem.message,
        level: 'ERROR',
        problem,
        evidence: { reign: crash.held.term },
      },
      {
        kind: 'leader.released',
        text: `${ctx.me} is releasing the leader lock after the crash: ${holders}`,
        level: 'WARNING',
        evidence: { reign: crash.held.term, goneForMs: ctx.nowMs - crash.goneMs },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

function isAsking(ctx: Context, { goneMs, voters }: Crash): boolean {
  if (ctx.nowMs - goneMs >= LIMITS.crashAnswerMs) return false;
  return voters.some((name) => {
    const answer = ctx.obs.peers.get(name);
    return answer === undefined || (known(answer) !== undefined && reportedSince(ctx, name, goneMs) === undefined);
  });
}

/** The synchronous standbys to ask now whether they can take over. */
export function standbysToAsk(ctx: Context): readonly string[] {
  const crash = crashOf(ctx);
  return crash !== undefined && isAsking(ctx, crash) ? crash.voters : [];
}

function askStandbys(ctx: Context): Ruling | undefined {
  const probe = standbysToAsk(ctx);
  if (probe.length === 0) return undefined;
  return {
    why: `PostgreSQL crashed; checking whether a synchronous standby (${probe.join(', ')}) can take over`,
    level: 'DEBUG',
    probe,
    wakeInMs: LIMITS.paceMs,
  };
}

/** With `remote_only`, the standbys that the successor may use depend on its site. */
function mayBeNeededAsStandby(ctx: Context): boolean {
  const { synchronousCrossSite, synchronousNodeCount } = ctx.config;
  return synchronousCrossSite === 'remote_only' || runningOthers(ctx).length <= synchronousNodeCount;
}

/**
 * Crash recovery syncs the entire data directory, which slows down a promotion on a shared host or shared storage. It does not wait
 * if the successor needs this member as a synchronous standby.
 */
function awaitPromotion(ctx: Context): Ruling | undefined {
  const { mem, nowMs, view } = ctx;
  const control = controlOf(ctx);
  if (control === undefined || view === undefined || ctx.held !== undefined || mem.goneMs === undefined)
    return undefined;
  const leftMs = Math.min(mem.standAsideUntilMs, mem.goneMs + LIMITS.crashAsideMs) - nowMs;
  if (leftMs <= 0 || unionOf(view).length === 0 || !isWanted(ctx, control) || !allowsHandover(ctx)) return undefined;
  if (leaderLine(ctx) !== undefined || mayBeNeededAsStandby(ctx)) return undefined;
  return { why: 'waiting for a standby to be promoted before running crash recovery', wakeInMs: leftMs };
}

export const CRASH_RULES: readonly Rule[] = [
  { id: 'D12', title: 'hand over to a synchronous standby after a crash', match: handOver },
  { id: 'D13', title: 'check the synchronous standbys after a crash', match: askStandbys },
  { id: 'D32', title: 'stay down after a crash until the successor is promoted', match: awaitPromotion },
];
