// Decides how the data of a stopped member is repaired if it cannot follow the leader: leave /sync, record what will be
// discarded, and then rewind or clone.
import { DAMAGED_WAL_ERRORS } from '../../../../errors/damaged-wal.ts';
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { missedPosition } from '../../../election/wal-evidence.ts';
import type { DivergenceCause } from '../../../model/divergence-record.ts';
import type { ControlData } from '../../../model/local-postgres.ts';
import { isFreshlyUpgraded } from '../../../model/restore.ts';
import { localEndOf } from '../../../recovery/divergence.ts';
import { healing } from '../../actions/healing.ts';
import { leaveSyncForRepair } from '../../actions/leave-sync.ts';
import { settingsWith } from '../../actions/settings.ts';
import {
  type Disposal,
  disposalForReclone,
  disposalOf,
  givesUpUnstartedRewind,
  keepForOperator,
  recloneBroken,
  type RewindProblem,
  setAsideStep,
} from '../../actions/unrewindable.ts';
import { type Context, controlOf, memberOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asError, type Ruling, startJob } from '../../context/ruling.ts';
import { leadsStandby } from '../../context/standby-cluster.ts';
import { isVoter } from '../../questions/members/sync-standbys.ts';
import { awaitedNow } from '../../questions/replica/needed-standby.ts';
import { recordedHere, type RepairSource, repairSource, suspicionOf } from '../../questions/replica/repair-source.ts';

/** The next step for a stopped member that cannot replicate with its current data. */
type Repair =
  | { readonly kind: 'wait'; readonly why: string }
  | {
      readonly kind: 'repair';
      readonly control: ControlData;
      readonly why: string;
      readonly cause: DivergenceCause;
      /** The entire data directory is replaced, not only the diverged part. */
      readonly replacesAll: boolean;
    };

/** Rule D52. Several starts have failed, and PostgreSQL reports that recovery is impossible. */
export function giveUpBroken(ctx: Context): Ruling | undefined {
  const { trouble } = ctx.obs.postgres;
  if (controlOf(ctx) === undefined || ctx.mem.reclone !== undefined || trouble?.kind !== 'broken') return undefined;
  if (repairSource(ctx)?.serves !== true || ctx.mem.startTries < LIMITS.startTries) return undefined;
  if (ctx.held !== undefined && !leadsStandby(ctx)) return undefined;
  return recloneBroken(trouble.text);
}

function pendingRepair(ctx: Context): Repair | undefined {
  const control = controlOf(ctx);
  const source = repairSource(ctx);
  const { mem } = ctx;
  if (control === undefined || source === undefined) return undefined;
  if (mem.reclone !== undefined) {
    const { cause, why } = mem.reclone;
    if (!source.serves) return { kind: 'wait', why: `${why}; waiting for ${source.name} to accept connections` };
    const replacesAll = cause !== 'refused';
    return { kind: 'repair', control, why, cause: cause === 'reinitialize' ? cause : 'reclone', replacesAll };
  }
  return divergedFrom(ctx, control, source);
}

function divergedFrom(ctx: Context, control: ControlData, source: RepairSource): Repair | undefined {
  if (isFreshlyUpgraded(ctx.view, control)) return undefined;
  const local = localEndOf(control);
  // The leader's server has confirmed that the data has not diverged.
  if (local === undefined || recordedHere(ctx)?.verdict === 'none') return undefined;
  const suspicion = suspicionOf(ctx, source, local);
  if (suspicion.kind === 'none') return undefined;
  if (suspicion.kind === 'wait') return suspicion;
  return { kind: 'repair', control, why: suspicion.why, cause: 'rewind', replacesAll: false };
}

/** Rule D53. */
export function waitForLeader(ctx: Context): Ruling | undefined {
  const it = pendingRepair(ctx);
  return it?.kind === 'wait' ? { why: it.why, wakeInMs: LIMITS.primaryQuietMs } : undefined;
}

/** A standby leader that must adopt the remote cluster's history deletes /sync, which no election needs any more. */
function giveUpSync(ctx: Context, term: number, because: string): Ruling | undefined {
  // The divergence is recorded first. If there is none, /sync stays until the remote cluster is being followed.
  if (recordedHere(ctx) === undefined) return undefined;
  return {
    why: `${because}; deleting /sync first`,
    steps: [{ kind: 'deleteSync', term, revision: ctx.view?.sync.revision ?? 0 }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule D54. */
export function leaveSync(ctx: Context): Ruling | undefined {
  const it = pendingRepair(ctx);
  // I7: while /sync lists this member, its data may be the only other copy of an acknowledged commit.
  if (it?.kind !== 'repair' || !isVoter(ctx)) return undefined;
  if (ctx.held !== undefined) return giveUpSync(ctx, ctx.held.term, it.why);
  return leaveSyncForRepair(ctx, it.why);
}

/** The local WAL is on a timeline that a winner left too early. */
function hasMissedWal({ view, mem }: Context, control: ControlData): boolean {
  const missed = view && missedPosition(view);
  return (
    missed !== undefined && mem.walLoss === undefined && localEndOf(control)?.position.timeline === missed.timeline
  );
}

/** Rule D55. Records the data that would be discarded, before any repair touches it. */
export function recordDivergence(ctx: Context): Ruling | undefined {
  const it = pendingRepair(ctx);
  if (it?.kind !== 'repair') return undefined;
  const recorded = recordedHere(ctx);
  const isDue = recorded?.isHeld === true && ctx.nowMs - recorded.atMs >= LIMITS.heldLookMs;
  if (recorded !== undefined && !isDue) return undefined;
  const from = repairSource(ctx)?.target;
  if (from === undefined) return { why: `${it.why}; the leader's address is unknown` };
  return {
    why: `${it.why}; checking for diverged WAL and saving it`,
    steps: [
      startJob(
        ctx,
        {
          kind: 'recordDivergence',
          from,
          cause: it.cause,
          reason: it.why,
          hold: ctx.config.divergence === 'hold',
          // I11: this WAL may be the only copy of commits that the winner should have had, so only an operator may
          // discard it.
          ...(it.cause !== 'reinitialize' && hasMissedWal(ctx, it.control) && { protect: true }),
          mayBeAcknowledged: ctx.config.synchronousMode === 'off' || ctx.config.standbyCluster !== undefined,
          ...awaitedNow(ctx),
        },
        LIMITS.recordMs,
      ),
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule D57. */
export function holdDiverged(ctx: Context): Ruling | undefined {
  const it = pendingRepair(ctx);
  const recorded = recordedHere(ctx);
  if (it?.kind !== 'repair' || recorded?.isHeld !== true) return undefined;
  const error =
    recorded.isProtected === true ? DAMAGED_WAL_ERRORS.divergenceProtected : REPLICATION_ERRORS.divergenceHeld;
  const problem = error({
    reason: it.why,
    member: ctx.me,
    id: recorded.id,
  });
  return { ...asError(problem), ...healing(ctx, 'rewind', 1, problem), wakeInMs: LIMITS.heldLookMs };
}

function rewindWhenReady(ctx: Context, because: string, id: string): Ruling {
  const source = repairSource(ctx);
  const from = source?.target;
  const tries = ctx.mem.rewindTries + 1;
  if (source?.isRewindReady !== true || from === undefined || mayLeaderCrashAgain(ctx)) {
    const why = `${because}; waiting for ${awaitedBeforeRewind(ctx)}`;
    return { why, level: 'DEBUG', ...healing(ctx, 'rewind', tries, why), wakeInMs: LIMITS.primaryQuietMs };
  }
  const given = { from, settings: settingsWith(ctx, undefined), record: id, ...awaitedNow(ctx) };
  const job = { kind: 'rewind', ...given, ...(source.isStandby ? { fromStandby: true as const } : {}) } as const;
  const why = `${because}; running pg_rewind`;
  return { why, ...healing(ctx, 'rewind', tries, because), steps: [startJob(ctx, job, LIMITS.rewindMs)] };
}

/** The leader's PostgreSQL has just crashed. Another crash would interrupt pg_rewind, and only a clone repairs that. */
function mayLeaderCrashAgain({ mem: { leaderCrashes }, nowMs }: Context): boolean {
  return leaderCrashes !== undefined && nowMs - leaderCrashes.firstMs < LIMITS.stableLeaderMaxMs;
}

function awaitedBeforeRewind(ctx: Context): string {
  return mayLeaderCrashAgain(ctx)
    ? `the leader to run for ${LIMITS.stableLeaderMs / 1000} s without a crash`
    : "the leader's checkpoint";
}

function obstacleToRewind(ctx: Context, control: ControlData): { problem: RewindProblem; why: string } | undefined {
  if (!ctx.config.usePgRewind) return { problem: 'unavailable', why: 'use_pg_rewind is off' };
  if (!control.rewindable) return { problem: 'unavailable', why: 'pg_rewind needs data checksums or wal_log_hints' };
  if (recordedHere(ctx)?.lacksChecksums === true)
    return { problem: 'unavailable', why: 'the leader has data checksums, and this member has none' };
  // pg_rewind would find nothing to do, and leave two histories with the same timeline ID.
  if (hasLeaderTimelineId(ctx, control))
    return { problem: 'failed', why: 'pg_rewind cannot repair a divergence within one timeline ID' };
  return ctx.mem.rewindTries < LIMITS.rewindTries ? undefined : { problem: 'failed', why: 'pg_rewind failed' };
}

function withoutRewind(ctx: Context, problem: RewindProblem, why: string, id: string): Ruling {
  const disposal = disposalOf(ctx, problem);
  return disposal === 'keep' ? keepForOperator(ctx, problem, why) : replaceData(ctx, why, id, disposal);
}

function hasLeaderTimelineId(ctx: Context, { state, checkpointTimeline }: ControlData): boolean {
  const source = repairSource(ctx);
  if (source === undefined || source.isRemote || state !== 'shut down') return false;
  return memberOf(ctx, source.name)?.data.timeline === checkpointTimeline;
}

function replaceData(ctx: Context, why: string, id: string, disposal: Disposal): Ruling {
  const text = `${why}; ${disposal === 'remove' ? 'removing' : 'moving aside'} the data directory to clone it again`;
  return {
    why: text,
    level: 'DEBUG',
    // If the move failed, its error stays published during the retries.
    ...healing(ctx, 'clone', ctx.mem.cloneTries + 1, ctx.mem.asideRefused ?? text),
    steps: [setAsideStep(ctx, { work: 'diverged', record: id }, disposal)],
  };
}

/** Rule D60. Runs pg_rewind if possible. Otherwise moves the data aside so that the member is cloned again. */
export function rewindOrClone(ctx: Context): Ruling | undefined {
  const it = pendingRepair(ctx);
  const recorded = recordedHere(ctx);
  // I7: without the record that D55 makes, the diverged WAL would be discarded without a trace.
  if (it?.kind !== 'repair' || recorded === undefined) return undefined;
  if (it.replacesAll) return replaceData(ctx, it.why, recorded.id, disposalForReclone(ctx));
  const obstacle = obstacleToRewind(ctx, it.control);
  if (obstacle !== undefined) return withoutRewind(ctx, obstacle.problem, `${it.why}; ${obstacle.why}`, recorded.id);
  if (givesUpUnstartedRewind(ctx))
    return replaceData(ctx, `${it.why}; pg_rewind could not be started`, recorded.id, 'moveAside');
  return rewindWhenReady(ctx, it.why, recorded.id);
}
