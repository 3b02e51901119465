// Decides whether and how a stopped PostgreSQL is started: as the primary under its lease, or else as a standby.
import { POSTGRES_ERRORS } from '../../../../errors/postgres.ts';
import type { Problem } from '../../../../errors/problem.ts';
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { isCrashed } from '../../../recovery/divergence.ts';
import { healing } from '../../actions/healing.ts';
import { leaveSyncForRepair } from '../../actions/leave-sync.ts';
import { releaseStep } from '../../actions/release.ts';
import { settingsGiven, settingsWith, syncNamesOfTerm } from '../../actions/settings.ts';
import { disposalOf, recloneBroken } from '../../actions/unrewindable.ts';
import { claimedTimeline, type Context, controlOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asDebug, asError, type Ruling, startJob } from '../../context/ruling.ts';
import { isStandbyClusterTerm, remoteText } from '../../context/standby-cluster.ts';
import { allowsHandover } from '../../questions/election/handover.ts';
import { isStartOverdue, startLimitText } from '../../questions/leader/start-overdue.ts';
import { isFailoverPossible, mayOthersLead } from '../../questions/members/could-lead.ts';
import { isVoter } from '../../questions/members/sync-standbys.ts';
import { awaitedNow } from '../../questions/replica/needed-standby.ts';
import { repairSource } from '../../questions/replica/repair-source.ts';
import { upstreamForStart } from '../../questions/replica/unchecked-wal.ts';
import { leaderToStartWith } from '../../questions/replica/whom-to-follow.ts';
import { isAdvancing } from '../../questions/server/progress.ts';

function startPrimary(ctx: Context, why: string): Ruling {
  const syncNames = syncNamesOfTerm(ctx);
  return {
    why,
    steps: [
      startJob(
        ctx,
        { kind: 'startPrimary', settings: settingsWith(ctx, syncNames) },
        Math.max(ctx.config.primaryStartTimeoutMs, LIMITS.takeUpMs),
      ),
    ],
    memory: { ...settingsGiven(ctx), syncNamesSet: syncNames, switchover: undefined },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule D10. A newly initialized cluster has never had a primary, so it starts without a new timeline. */
export function startNewCluster(ctx: Context): Ruling | undefined {
  const control = controlOf(ctx);
  if (control === undefined || ctx.held === undefined || ctx.nowMs < ctx.mem.holdOffMs) return undefined;
  const { data } = ctx.obs.postgres;
  // A former primary that was turned into a standby needs a promotion before it accepts writes again.
  if (isStandbyClusterTerm(ctx) || (data.kind === 'cluster' && data.standbySignal)) return undefined;
  const isFirstClaim = claimedTimeline(ctx) === control.checkpointTimeline && ctx.mem.servingTerm === undefined;
  if (!isFirstClaim || control.state !== 'shut down') return undefined;
  return startPrimary(ctx, 'starting the new cluster as primary');
}

/** Rule D20. */
export function restartCrashed(ctx: Context): Ruling | undefined {
  const { held, mem } = ctx;
  if (
    controlOf(ctx) === undefined ||
    held === undefined ||
    mem.servingTerm !== held.term ||
    mem.switchover !== undefined ||
    isStandbyClusterTerm(ctx)
  )
    return undefined;
  // Releasing the lock helps only if another member can be promoted.
  const isHopeless = mem.startTries >= LIMITS.startTries && isFailoverPossible(ctx);
  if (isHopeless || isStartOverdue(ctx)) {
    const problem = REPLICATION_ERRORS.primaryDidNotRestart({
      detail: ctx.obs.postgres.lastError ?? startLimitText(ctx),
    });
    return {
      ...asDebug(problem),
      steps: [releaseStep(ctx, held.term, undefined)],
      // Stay out of the next election, so that another member gets the lock.
      memory: { standAsideUntilMs: ctx.nowMs + LIMITS.unfitAsideMs, resignedTerm: held.term },
      events: [
        {
          kind: 'leader.released',
          text: `${ctx.me} is ${problem.message}`,
          level: 'ERROR',
          problem,
          evidence: { tries: mem.startTries },
        },
      ],
      wakeInMs: LIMITS.paceMs,
    };
  }
  if (ctx.nowMs < mem.holdOffMs) return { ...asError(startFailure(ctx)), wakeInMs: mem.holdOffMs - ctx.nowMs };
  if (mem.startTries > 0) return startPrimary(ctx, `starting PostgreSQL as primary again (try ${mem.startTries + 1})`);
  const problem = REPLICATION_ERRORS.primaryCrashed();
  const ruling = startPrimary(ctx, problem.message);
  return {
    ...ruling,
    ...asDebug(problem),
    events: [
      {
        kind: 'postgres.crashed',
        text: problem.message,
        level: 'ERROR',
        problem,
        evidence: { reign: held.term },
      },
    ],
  };
}

function startFailure({ obs }: Context): Problem {
  return REPLICATION_ERRORS.startFailed({ detail: obs.postgres.lastError ?? 'no error was reported' });
}

/** Rule D30. After a switchover, the old primary stays down until the candidate has the lock, so that it does not compete. */
export function awaitSuccessor(ctx: Context): Ruling | undefined {
  const releasedMs = ctx.mem.switchover?.releasedMs;
  if (controlOf(ctx) === undefined || releasedMs === undefined || ctx.held !== undefined || ctx.leader !== undefined)
    return undefined;
  if (ctx.nowMs - releasedMs > LIMITS.switchedAwayMs || !mayOthersLead(ctx)) return undefined;
  return { why: `waiting for ${ctx.mem.switchover?.candidate} to become the leader`, wakeInMs: LIMITS.primaryQuietMs };
}

function isCleanFormerPrimary(ctx: Context): boolean {
  return controlOf(ctx)?.state === 'shut down' && ctx.mem.role === 'primary' && !ctx.mem.crashRecovered;
}

/**
 * Rule D30. A former primary that shut down cleanly lets the waiting clients go first, because its start makes the new leader send WAL. It does
 * not wait if /sync lacks a standby without it.
 */
export function awaitFirstCommits(ctx: Context): Ruling | undefined {
  const { leader, view, mem, me } = ctx;
  if (!isCleanFormerPrimary(ctx) || !allowsHandover(ctx)) return undefined;
  if (leader === undefined || leader.name === me || view?.sync.value.leader !== leader.name) return undefined;
  if (view.sync.value.voters.filter((name) => name !== me).length < ctx.config.synchronousNodeCount) return undefined;
  const wakeInMs = (mem.termSeen?.sinceMs ?? -Infinity) + LIMITS.firstCommitsMs - ctx.nowMs;
  return wakeInMs > 0
    ? { why: `letting ${leader.name} serve its clients before rejoining`, level: 'DEBUG', wakeInMs }
    : undefined;
}

/** Rule D40. */
export function awaitRetry(ctx: Context): Ruling | undefined {
  if (controlOf(ctx) === undefined || ctx.nowMs >= ctx.mem.holdOffMs) return undefined;
  const { lastError } = ctx.obs.postgres;
  const wakeInMs = ctx.mem.holdOffMs - ctx.nowMs;
  if (ctx.mem.startTries > 0 && lastError !== undefined) return { ...asError(startFailure(ctx)), wakeInMs };
  const failure = ctx.mem.crashRecoveryFailure;
  if (failure !== undefined && ctx.mem.reclone === undefined)
    return { ...asDebug(failure.problem), ...healing(ctx, 'stream', failure.tries, failure.problem), wakeInMs };
  return { why: `waiting to retry after a failure: ${lastError ?? 'see "kornakctl events"'}`, wakeInMs };
}

/**
 * PostgreSQL itself keeps failing to recover the data, so it cannot be rewound. Other failures, such as a restore that an
 * operator has prepared in the directory, are no reason to replace it.
 */
function giveUpCrashRecovery(ctx: Context): Ruling | undefined {
  const failure = ctx.mem.crashRecoveryFailure;
  if (failure?.problem.code !== POSTGRES_ERRORS.crashRecoveryFailed.code || failure.tries < LIMITS.crashRecoveryTries)
    return undefined;
  if (repairSource(ctx)?.serves !== true) return undefined;
  // Without crash recovery the diverged WAL cannot be saved, so `hold` leaves the decision to an operator.
  if (disposalOf(ctx, ctx.config.usePgRewind ? 'failed' : 'unavailable') === 'keep' || ctx.config.divergence === 'hold')
    return undefined;
  return recloneBroken(failure.problem.message);
}

/** Rule D50. Retried until it succeeds or the data is replaced. Without it, nothing shows whether the data has diverged. */
export function recoverCrash(ctx: Context): Ruling | undefined {
  const control = controlOf(ctx);
  if (control === undefined || repairSource(ctx) === undefined || ctx.mem.crashRecovered) return undefined;
  const { data } = ctx.obs.postgres;
  // A base backup that has never been started ends where its backup_label says.
  if (!isCrashed(control) || (data.kind === 'cluster' && data.backupLabel === true)) return undefined;
  const cannotRecover = (ctx.mem.crashRecoveryFailure ?? ctx.mem.walLoss ?? ctx.obs.postgres.lostFiles) !== undefined;
  if (cannotRecover && ctx.mem.reclone !== undefined) return undefined;
  return (
    giveUpCrashRecovery(ctx) ?? {
      why: 'the former primary was not shut down cleanly; running crash recovery to find the end of its WAL',
      steps: [startJob(ctx, { kind: 'recoverCrash', ...awaitedNow(ctx) }, LIMITS.crashRecoveryMs)],
      wakeInMs: LIMITS.paceMs,
    }
  );
}

/**
 * Rule D70. A rewound standby needs the leader's WAL to become consistent. If it was started with no upstream or with a former
 * leader, it accepts no queries and a reload does not help, so it is stopped and started again.
 */
export function restartStuckStandby(ctx: Context): Ruling | undefined {
  const { postmaster, starting } = ctx.obs.postgres;
  // In maintenance mode, an operator may have just started it.
  if (ctx.paused || postmaster === undefined || !starting || ctx.mayWrite || ctx.held !== undefined) return undefined;
  const leader = leaderToStartWith(ctx)?.member;
  if (leader === undefined || leader === ctx.mem.startedFollowing || isAdvancing(ctx)) return undefined;
  if (ctx.nowMs - (ctx.mem.startingSinceMs ?? ctx.nowMs) <= LIMITS.startAloneMs) return undefined;
  return restartWithUpstream(ctx, `PostgreSQL cannot finish starting without WAL from the new leader ${leader}`);
}

function restartWithUpstream(ctx: Context, cause: string): Ruling {
  // I6: it may only be waiting for its restore_command, with diverged WAL still to come.
  if (isVoter(ctx) && upstreamForStart(ctx) === undefined) return leaveSyncForRepair(ctx, cause);
  const why = `${cause}; restarting it`;
  return {
    why,
    steps: [startJob(ctx, { kind: 'stop', mode: 'fast', checkpointFirst: false, why }, LIMITS.stopMs)],
    memory: { stuckStartTerm: ctx.leader?.term },
  };
}

/** Rule D70. */
export function startStandby(ctx: Context): Ruling | undefined {
  if (controlOf(ctx) === undefined) return undefined;
  const follow = upstreamForStart(ctx);
  const where = follow === undefined ? 'without an upstream' : `of ${follow.member}`;
  const needsLockRoom = ctx.mem.needsLockRoom && !ctx.mem.hasLockRoomFailed;
  const job = { kind: 'startStandby', follow, settings: settingsWith(ctx, undefined), ...awaitedNow(ctx) } as const;
  return {
    why: `starting PostgreSQL as a standby ${where}${needsLockRoom ? ", with twice the primary's max_locks_per_transaction" : ''}`,
    steps: [startJob(ctx, needsLockRoom ? { ...job, needsLockRoom } : job, LIMITS.startStandbyMs)],
    // The role is replica from now on, even before the server accepts connections.
    memory: {
      ...settingsGiven(ctx),
      syncNamesSet: undefined,
      role: 'replica',
      startedFollowing: follow?.member,
      remoteGiven: remoteText(follow),
    },
  };
}
