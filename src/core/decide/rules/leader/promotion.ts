// Decides what a member does that has the leader lock but no serving primary: promote its standby, wait, or release the
// lock.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import { releaseStep } from '../../actions/release.ts';
import { hasNewSettings, initialSyncNames, settingsGiven, settingsWith } from '../../actions/settings.ts';
import { claimedTimeline, type Context, type HeldLease } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { type Ruling, startJob } from '../../context/ruling.ts';
import { leadsStandby } from '../../context/standby-cluster.ts';
import { surelyWritesNothing } from '../../questions/server/writes-nothing.ts';

/** Rule L10. etcd shows this member as leader, but this agent holds no lease and nothing here writes. Releasing lets the election begin. */
export function releaseStaleLock(ctx: Context): Ruling | undefined {
  const { leader, obs } = ctx;
  if (leader === undefined || leader.name !== ctx.me || obs.lease.kind !== 'none' || ctx.mayWrite) return undefined;
  // I1: a released lock is acquired at once, so a remaining backend could acknowledge writes beside the new primary.
  if (!surelyWritesNothing(ctx))
    return {
      why: 'waiting for the remaining PostgreSQL processes to exit before releasing a stale leader lock',
      wakeInMs: LIMITS.paceMs,
    };
  if (obs.guard.kind === 'unanswered')
    return {
      why: `cannot release a stale leader lock: the guard does not answer: ${obs.guard.why}`,
      level: 'WARNING',
      wakeInMs: LIMITS.primaryQuietMs,
    };
  return {
    why: 'etcd shows this member as leader, but it holds no lease and accepts no writes; releasing the leader lock',
    level: 'DEBUG',
    steps: [releaseStep(ctx, leader.term, undefined)],
    events: [
      {
        kind: 'leader.released',
        text: `${ctx.me} is releasing a stale leader lock from an earlier term`,
        evidence: { reign: leader.term },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule L15. A release with an unknown outcome may have succeeded. Another member may lead by now, so this one must not become a primary. */
export function releaseAgain(ctx: Context): Ruling | undefined {
  // I5: without this rule, L40 would promote this member although it may no longer hold the lock.
  if (ctx.held === undefined || ctx.mayWrite || !ctx.obs.unsettled.has('release')) return undefined;
  return {
    why: 'the outcome of releasing the leader lock is unknown; retrying',
    steps: [releaseStep(ctx, ctx.held.term, undefined)],
    wakeInMs: LIMITS.paceMs,
  };
}

/** A standby that holds the leader lock is promoted, except in a standby cluster. */
function toPromote(ctx: Context): { readonly held: HeldLease; readonly standby: StandbyStatus } | undefined {
  const { held, standby, config } = ctx;
  if (held === undefined || standby === undefined || config.standbyCluster !== undefined) return undefined;
  return { held, standby };
}

/** Rule L20. */
export function stopReceiver(ctx: Context): Ruling | undefined {
  const it = toPromote(ctx);
  if (it === undefined || (!it.standby.receiverRuns && it.standby.upstream === undefined)) return undefined;
  return {
    why: 'stopping the WAL receiver before promotion',
    level: 'DEBUG',
    steps: [startJob(ctx, { kind: 'cutOff', settings: settingsWith(ctx, undefined) }, LIMITS.cutOffMs)],
    wakeInMs: LIMITS.paceMs,
  };
}

/** A previous agent already promoted the server in this term. */
function isClaimUsed(ctx: Context): boolean {
  const timeline = claimedTimeline(ctx);
  return timeline !== undefined && ctx.standby !== undefined && ctx.standby.timeline >= timeline;
}

/** Rule L30. */
export function giveUpPromotion(ctx: Context): Ruling | undefined {
  const it = toPromote(ctx);
  if (it === undefined) return undefined;
  // I5: a second promotion would use a timeline number that is not reserved, which another member could use too.
  if (isClaimUsed(ctx)) {
    const why = 'the timeline reserved with the leader lock is already in use; releasing the lock to start a new term';
    return { why, steps: [releaseStep(ctx, it.held.term, undefined)], wakeInMs: LIMITS.paceMs };
  }
  if (ctx.mem.promoteTries < LIMITS.promoteTries) return undefined;
  const problem = HA_ERRORS.promotionAbandoned({ member: ctx.me, tries: ctx.mem.promoteTries });
  return {
    why: problem.message,
    level: 'DEBUG',
    steps: [releaseStep(ctx, it.held.term, undefined)],
    memory: { standAsideUntilMs: ctx.nowMs + LIMITS.holdOffMaxMs },
    events: [
      {
        kind: 'leader.released',
        text: problem.message,
        level: 'ERROR',
        problem,
        evidence: { tries: ctx.mem.promoteTries },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule L32. A failed pre_promote ends the term, because the script may allow another member. */
export function giveUpVetoed(ctx: Context): Ruling | undefined {
  const { mem } = ctx;
  const held = toPromote(ctx)?.held;
  if (held === undefined || mem.prePromoteRefused !== held.term) return undefined;
  const problem = HA_ERRORS.promotionVetoed({ member: ctx.me });
  return {
    why: problem.message,
    level: 'DEBUG',
    steps: [releaseStep(ctx, held.term, undefined)],
    memory: { standAsideUntilMs: ctx.nowMs + ctx.config.ttlMs },
    events: [
      {
        kind: 'leader.released',
        text: problem.message,
        level: 'ERROR',
        problem,
        evidence: { asideMs: ctx.config.ttlMs },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule L35. */
export function runPrePromote(ctx: Context): Ruling | undefined {
  const { mem, obs } = ctx;
  const held = toPromote(ctx)?.held;
  if (held === undefined || claimedTimeline(ctx) === undefined) return undefined;
  if (obs.self.hasPrePromote !== true || mem.prePromotedTerm === held.term) return undefined;
  return {
    why: 'acquired the leader lock; running the pre_promote script',
    steps: [startJob(ctx, { kind: 'prePromote' }, LIMITS.prePromoteMs)],
    wakeInMs: LIMITS.paceMs,
  };
}

/** A long replay is not interrupted. If it stalls, the lease is no longer renewed, which ends the job. */
function promoteWithinMs({ standby, config, paused }: Context): number {
  const isLong = standby !== undefined && standby.receivedLsn - standby.replayedLsn > LIMITS.replayAheadBytes;
  return isLong && !paused ? LIMITS.slowWorkMs : Math.max(config.primaryStartTimeoutMs, LIMITS.takeUpMs);
}

/** The term record of a manual failover expects no position. */
function mustReplayBacklog({ standby, view }: Context): boolean {
  return (
    standby !== undefined && standby.replayedLsn < standby.receivedLsn && view?.term.value?.wal?.expected !== undefined
  );
}

/** Rule L40. */
export function promote(ctx: Context): Ruling | undefined {
  const held = toPromote(ctx)?.held;
  const timeline = claimedTimeline(ctx);
  if (held === undefined || ctx.view === undefined || timeline === undefined) return undefined;
  const syncNames = initialSyncNames(ctx);
  const job = {
    kind: 'promote',
    term: held.term,
    aboveTimeline: timeline - 1,
    settings: settingsWith(ctx, syncNames),
    hasNewSettings: hasNewSettings(ctx),
    ...(ctx.mem.holds !== undefined && { holds: ctx.mem.holds }),
    ...(syncNames !== undefined && mustReplayBacklog(ctx) && { checksBacklog: true }),
  } as const;
  return {
    why: `acquired the leader lock; promoting PostgreSQL (timeline ${timeline} or later)`,
    steps: [startJob(ctx, job, promoteWithinMs(ctx))],
    memory: { ...settingsGiven(ctx), syncNamesSet: syncNames },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule L50. */
export function waitToServe(ctx: Context): Ruling | undefined {
  if (ctx.held === undefined || ctx.primary !== undefined || ctx.obs.postgres.postmaster === undefined)
    return undefined;
  if (leadsStandby(ctx)) return undefined;
  return {
    why: 'holding the leader lock; waiting for PostgreSQL to accept connections',
    level: 'DEBUG',
    wakeInMs: LIMITS.paceMs,
  };
}
