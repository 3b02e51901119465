// After a crash of the primary: whether a handover to a synchronous standby is safe, and faster than recovery in place
// (docs/adr/0018-switchover-and-crash-failover.md).
import { containsName, syncSetOf } from '../../../election/sync-set.ts';
import type { MemberData } from '../../../model/cluster.ts';
import { isWorseThan } from '../../../model/fitness.ts';
import type { ControlData } from '../../../model/local-postgres.ts';
import { maxLsn } from '../../../model/lsn.ts';
import type { Crash } from '../../../model/memory/crash.ts';
import type { PeerStatus } from '../../../model/observation.ts';
import { known } from '../../../model/seen.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import { waitsForStandby } from '../../../model/waiting-commits.ts';
import { type Context, controlOf, type HeldLease, memberOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { isStandbyClusterTerm } from '../../context/standby-cluster.ts';

/** A crash after which the standbys could take over without losing a commit. */
export interface CrashChoice {
  readonly held: HeldLease;
  readonly control: ControlData;
  readonly crash: Crash;
  /** The synchronous standbys. Any `needed` of them can elect one that has every acknowledged commit. */
  readonly voters: readonly string[];
  readonly needed: number;
}

/** With `primary_start_timeout` 0, rule D20 applies instead: it releases the lock whenever another member could lead. */
export function isHandoverEnabled({ config, mem }: Context, control: ControlData): boolean {
  // A replaced primary has WAL that its successor lacks. Without pg_rewind, a restart is cheaper than a new base backup.
  const isRejoinCheap = config.usePgRewind && control.rewindable && mem.fullPageWrites;
  return (
    config.primaryStartTimeoutMs > 0 &&
    config.failoverOnCrash &&
    isRejoinCheap &&
    waitsForStandby(mem.synchronousCommit)
  );
}

/**
 * Whether the previous primary is still on its way back. The query that crashed it may crash every server, and each
 * further handover would take one more standby away. A restarted agent recognizes that member by its role.
 */
function isFormerPrimaryRejoining({ view, mem, me }: Context): boolean {
  const others = (view?.members ?? []).filter(({ name }) => name !== me);
  return others.some(({ name, data }) => name === mem.formerPrimary || data.role === 'demoted');
}

/** Whether a synchronous standby is preferred to a long recovery that PostgreSQL began by itself. */
export function prefersStandby(ctx: Context): boolean {
  const { data } = ctx.obs.postgres;
  const voters = ctx.view?.sync.value.voters ?? [];
  if (data.kind !== 'cluster' || voters.every((name) => servesWorse(ctx, memberOf(ctx, name)?.data))) return false;
  return isHandoverEnabled(ctx, data.control) && !isFormerPrimaryRejoining(ctx);
}

function synchronousStandbys({ view, obs, me }: Context): Pick<CrashChoice, 'voters' | 'needed'> | undefined {
  if (view?.sync.value.leader !== me || obs.unsettled.has('sync')) return undefined;
  const syncSet = syncSetOf(view);
  const voters = view.members.map(({ name }) => name).filter((name) => name !== me && containsName(syncSet, name));
  const needed = view.sync.value.quorum + 1;
  return voters.length >= needed ? { voters, needed } : undefined;
}

/** Returns undefined if the primary has not crashed, or must recover in place. */
export function crashChoice(ctx: Context): CrashChoice | undefined {
  const { held } = ctx;
  const { crash } = ctx.mem;
  const { data } = ctx.obs.postgres;
  if (crash === undefined || held === undefined || data.kind !== 'cluster' || ctx.paused) return undefined;
  if (isStandbyClusterTerm(ctx) || !isHandoverEnabled(ctx, data.control)) return undefined;
  if (crash.isBackend && isFormerPrimaryRejoining(ctx)) return undefined;
  const standbys = synchronousStandbys(ctx);
  return standbys && { held, control: data.control, crash, ...standbys };
}

/** The member's status, if it has answered since PostgreSQL last went down. */
function reportedStatus({ obs, mem }: Context, name: string, { crash }: CrashChoice): PeerStatus | undefined {
  const answer = obs.peers.get(name);
  return answer?.kind === 'seen' && answer.atMs >= (mem.goneMs ?? crash.sinceMs) ? answer.value : undefined;
}

/** The WAL that recovery in place has yet to replay. A standby can know a later end of the WAL than this agent does. */
export function recoveryBytes(ctx: Context, choice: CrashChoice): number {
  const { redoLsn } = choice.control;
  const received = choice.voters.map((name) => reportedStatus(ctx, name, choice)?.receivedLsn ?? redoLsn);
  const end = [redoLsn, ...received].reduce((a, b) => maxLsn(a, b), ctx.mem.flushed?.lsn ?? redoLsn);
  const { work, starting } = ctx.obs.postgres;
  const replayedPercent = starting ? (work?.percent ?? 0) : 0;
  return Math.round(Number(end - redoLsn) * (1 - replayedPercent / 100));
}

/**
 * The largest backlog with which a standby should take over; negative if none should. After the crash of a backend the
 * machine is probably healthy, so the handover must save enough to be worth a rewind. That no longer holds once the
 * restart has failed or proved slow, as it does when it syncs a million files.
 */
function backlogLimitBytes(ctx: Context, choice: CrashChoice): number {
  const { isBackend, sinceMs } = choice.crash;
  const isRestartPreferred = isBackend && ctx.mem.startTries === 0 && ctx.nowMs - sinceMs <= ctx.config.healthTimeoutMs;
  return recoveryBytes(ctx, choice) + (isRestartPreferred ? -LIMITS.shortRecoveryBytes : LIMITS.restartCostBytes);
}

/** The WAL that a standby has yet to replay; Infinity unless it is known to be running on the primary's timeline. */
export function backlogBytes(ctx: Context, name: string, choice: CrashChoice): number {
  const status = reportedStatus(ctx, name, choice);
  if (status?.receivedLsn === undefined || status.replayedLsn === undefined) return Infinity;
  if (status.state !== 'running' || status.role === 'primary') return Infinity;
  if (status.timeline !== choice.control.checkpointTimeline) return Infinity;
  return Math.max(0, Number(status.receivedLsn - status.replayedLsn));
}

/** The standby is known to be able to acquire the leader lock within milliseconds. */
function mayTake(ctx: Context, name: string, choice: CrashChoice): boolean {
  const data = memberOf(ctx, name)?.data;
  const status = reportedStatus(ctx, name, choice);
  if (data?.kornak === undefined || data.kornak.unfit !== undefined || status?.watchdogFailed === true) return false;
  return !isNeverLeader(status?.tags ?? data.tags) && !servesWorse(ctx, data);
}

/** A restart is better than a successor with damaged pages, another collation or a missing library. */
function servesWorse(ctx: Context, data: MemberData | undefined): boolean {
  return isWorseThan(data, memberOf(ctx, ctx.me)?.data);
}

/** The standbys that would accept writes sooner than this member. Empty unless they can hold an election. */
export function fasterStandbys(ctx: Context, choice: CrashChoice): readonly string[] {
  const limitBytes = backlogLimitBytes(ctx, choice);
  const faster = choice.voters.filter((name) => backlogBytes(ctx, name, choice) <= limitBytes);
  return faster.length >= choice.needed && faster.some((name) => mayTake(ctx, name, choice)) ? faster : [];
}

export function isDownAndIdle(ctx: Context): boolean {
  return controlOf(ctx) !== undefined && ctx.obs.job === undefined;
}

/** The work towards a restart in place that is running now. */
export function restartWork({ obs: { job, postgres } }: Context): 'check' | 'recovery' | undefined {
  if (job === undefined || job.cancelled) return undefined;
  if (job.job.kind === 'checkWal') return 'check';
  return job.job.kind === 'startPrimary' && postgres.starting ? 'recovery' : undefined;
}

/** The synchronous standbys, while the choice waits for their first answers. */
export function awaitedStandbys(ctx: Context): readonly string[] {
  const choice = crashChoice(ctx);
  if (choice === undefined || !isDownAndIdle(ctx) || backlogLimitBytes(ctx, choice) < 0) return [];
  if (ctx.nowMs - (ctx.mem.goneMs ?? -Infinity) >= LIMITS.crashAnswerMs) return [];
  const isAwaited = (name: string): boolean => {
    const answer = ctx.obs.peers.get(name);
    return answer === undefined || (known(answer) !== undefined && reportedStatus(ctx, name, choice) === undefined);
  };
  return choice.voters.some((name) => isAwaited(name)) ? choice.voters : [];
}
