import { HA_ERRORS } from '../../../../errors/ha.ts';
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { reindexBar } from '../../../election/reindex-bar.ts';
import { bytesBehind, ledLast, wasPutBack } from '../../../election/remembered.ts';
import { containsName, currentVotes, unionOf } from '../../../election/union.ts';
import type { ClusterView, FailoverRequest, Vote } from '../../../model/cluster.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import { comparePositions, positionToText } from '../../../model/lsn.ts';
import type { Suspicion } from '../../../model/memory/election.ts';
import type { Readiness } from '../../../model/readiness.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import { sizeText } from '../../../model/units.ts';
import { type Context, type EventDraft, memberOf, type Rule, type Ruling, tagsOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { mayOthersLead } from '../../failover/may-others-lead.ts';
import { cutOffForElection } from '../../questions/election/may-win.ts';
import { unguardedLeader } from '../../questions/election/unguarded-leader.ts';
import { positionOf, vacant, type Vacant } from '../../questions/election/vacant.ts';
import { lastLeaseMs } from '../../questions/lease/lease-length.ts';
import { betterOff, storageBarsStart, unfitOf } from '../../questions/server/unfit.ts';
import { forcedCandidate, isStuckAtLostFiles, leadsDespiteLoss } from '../../questions/wal/wal-state.ts';
import { isSystemId } from '../bootstrap/identity.ts';
import { watchdogLacks } from '../lease/watchdog.ts';
import { KEEP_GRANT, NOT_LISTED } from './stay-out.ts';

/** A key that vanished while nothing watched its lease may have expired too. With votes, the cause does not matter. */
const GONE = { released: 'was released', expired: 'has expired', vanished: 'is gone' } as const;

/** The configuration must have no upstream either: while etcd is unreachable, a standby is restarted from its files. */
function isCutOff(ctx: Context, { receiverRuns, upstream }: StandbyStatus): boolean {
  return ctx.mem.isCutOff && !receiverRuns && upstream === undefined;
}

function cutOff(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || isCutOff(ctx, it.standby)) return undefined;
  const cause =
    it.suspicion === undefined ? 'the cluster has no leader' : `leader ${it.suspicion.leader} is unresponsive`;
  const event = it.suspicion === undefined ? goneEvent(ctx) : suspectedEvent(it.suspicion);
  return {
    why: `${cause}; stopping the WAL receiver so that the old primary cannot get further commits acknowledged`,
    level: 'DEBUG',
    steps: [cutOffForElection(ctx)],
    // After V07, the suspicion has already been reported.
    events: it.suspicion?.catchUp === undefined ? [event] : [],
    wakeInMs: LIMITS.paceMs,
  };
}

function goneEvent({ obs }: Context): EventDraft {
  const { previous, manner } = obs.vacancy ?? {};
  const whose = previous === undefined ? '' : ` of ${previous.name}`;
  return {
    kind: 'leader.gone',
    text: `the leader lock${whose} ${GONE[manner ?? 'vanished']}; starting a leader election`,
    evidence: { reign: previous?.term ?? null, manner: manner ?? null, leaseTtlMs: previous?.leaseTtlMs ?? null },
    level: manner === 'released' ? 'INFO' : 'WARNING',
  };
}

function suspectedEvent({ leader, term, why, sinceMs, heardMs }: Suspicion): EventDraft {
  return {
    kind: 'leader.suspected',
    text: `${why}; starting a leader election`,
    level: 'WARNING',
    evidence: { leader, reign: term, silentMs: Math.round(sinceMs - heardMs) },
  };
}

function learnPosition(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || it.standby.replayedAll) return undefined;
  return {
    why: 'replaying local WAL to find its end position before voting',
    level: 'DEBUG',
    wakeInMs: LIMITS.paceMs,
  };
}

/**
 * An election assumes that each member of /sync still has the WAL that it once had. A restored data directory can be
 * detected only on the last leader. Without synchronous replication, maximum_lag_on_failover applies to it as to any
 * other member.
 */
function dataRolledBack(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || unionOf(it.view).length === 0 || it.view.failover.value?.candidate === ctx.me)
    return undefined;
  if (leadsDespiteLoss(ctx) || (forcedCandidate(it.view) !== undefined && ctx.mem.walLoss !== undefined))
    return undefined;
  if (!wasPutBack(ctx.me, it.view, positionOf(it.standby))) return undefined;
  const problem = HA_ERRORS.dataRolledBack({ size: sizeText(bytesBehind(it.view, positionOf(it.standby))) });
  return { why: problem.message, level: 'ERROR', problem, wakeInMs: LIMITS.primaryQuietMs };
}

export function ownVote({
  view,
  standby,
}: Vacant): Pick<Vote, 'term' | 'position'> & { readonly readiness: Readiness } {
  const { receivedLsn, replayedLsn, replayStall, hasUnreadableWal = false } = standby;
  const isStalled = hasUnreadableWal || replayStall !== undefined;
  const readiness = { backlogBytes: Number(receivedLsn - replayedLsn), isStalled };
  return { term: view.term.revision, position: positionOf(standby), readiness };
}

/** The vote is not updated as replay advances: each write would fail the takeover that counts it. */
function vote(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined) return undefined;
  const { term, position, readiness } = ownVote(it);
  const current = currentVotes(it.view).find((item) => item.name === ctx.me);
  if (current !== undefined && comparePositions(current.position, position) === 0 && !ctx.obs.unsettled.has('vote'))
    return undefined;
  return {
    why: `leader election: stopped receiving WAL; voting with position ${positionToText(position)}`,
    steps: [{ kind: 'putVote', term, position, readiness }],
    memory: { vote: { term, position } },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Without a valid /sync, only the last leader certainly has every acknowledged commit. It rewrites /sync once it leads. */
function unreadableSync(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || !it.view.nonsense.some(({ key }) => key.endsWith('/sync'))) return undefined;
  const last = it.view.term.value?.name;
  if (last === ctx.me) return undefined;
  const problem = HA_ERRORS.syncKeyUnreadable({ lastLeader: last ?? 'the last leader' });
  return { why: problem.message, level: 'ERROR', problem, wakeInMs: LIMITS.primaryQuietMs };
}

/** How much longer the last leader's lease deadline may still run. */
function deadlineAheadMs(ctx: Context, it: Vacant): number {
  const { vacancy } = ctx.obs;
  if (ledLast(ctx.me, it.view)) return 0;
  const ttlMs = lastLeaseMs(ctx, it.view);
  if (vacancy === undefined) return it.sinceMs + ttlMs - ctx.nowMs;
  const { manner, previous, sinceMs } = vacancy;
  // A later term than the watched one has existed, and nothing else is known about it.
  if (previous !== undefined && previous.term < it.view.term.revision) {
    const seenMs = Math.max(ctx.mem.termSeen?.sinceMs ?? ctx.nowMs, sinceMs);
    return seenMs + ttlMs - ctx.nowMs;
  }
  if (manner !== 'vanished' || previous?.name === ctx.me) return 0;
  return sinceMs + Math.max(previous?.leaseTtlMs ?? 0, ttlMs) - ctx.nowMs;
}

/**
 * A member outside /sync leads only by manual failover. Votes then do not stop a frozen leader from acknowledging
 * commits later.
 */
function votesDecide(ctx: Context, view: ClusterView): boolean {
  const union = unionOf(view);
  return union.length > 0 && (containsName(union, ctx.me) || view.failover.value?.candidate !== ctx.me);
}

/** With asynchronous replication, the old leader may accept writes for as long as its lease could have lasted. */
function waitOutDeadline(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || votesDecide(ctx, it.view)) return undefined;
  const leftMs = deadlineAheadMs(ctx, it);
  if (leftMs <= 0) return undefined;
  return {
    why: `the leader lock disappeared for an unknown reason; waiting ${Math.ceil(leftMs / 1000)} s until the old leader's lease has certainly expired`,
    wakeInMs: Math.min(leftMs, LIMITS.primaryQuietMs),
  };
}

/** The WAL receiver has stopped and the vote is cast meanwhile, so only the takeover is left when the wait ends. */
function awaitRenewal(ctx: Context): Ruling | undefined {
  const suspicion = vacant(ctx)?.suspicion;
  if (suspicion?.isEarly !== true) return undefined;
  const why = `leader election: waiting for ${suspicion.leader} to renew its lease after etcd's election`;
  return { why, level: 'DEBUG', wakeInMs: LIMITS.paceMs };
}

function unknownCluster(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || isSystemId(it.view.initialize.value)) return undefined;
  return {
    why: 'the cluster has no leader, and /initialize in etcd has no system identifier',
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/** The requested candidate, for as long as it can be expected to acquire the leader lock. */
function namedCandidate(ctx: Context, request: FailoverRequest | undefined, waitedMs: number): string | undefined {
  const name = request?.candidate;
  if (name === undefined || name === ctx.me) return name;
  const able = memberOf(ctx, name)?.data.state === 'running' && !isNeverLeader(tagsOf(ctx, name));
  return able && waitedMs < LIMITS.namedCandidateWaitMs ? name : undefined;
}

/** Promotion needs writable storage. A slow or nearly full member is better than no leader, once the others have had their turn. */
function unfitNow(ctx: Context, waitedMs: number): string | undefined {
  const bars = storageBarsStart(ctx);
  if (bars !== undefined) return `cannot become the leader: ${bars.why}`;
  const unfit = unfitOf(ctx);
  if (unfit === undefined || waitedMs >= LIMITS.unfitAsideMs) return undefined;
  const [other] = betterOff(ctx, unfit);
  return other === undefined ? undefined : `${unfit.why}; leaving the leader lock to ${other.name}, which is healthier`;
}

/** A member that acquired the leader lock only to release it would repeatedly keep the others from it. */
function unableNow(ctx: Context, waitedMs: number): string | undefined {
  const { guard } = ctx.obs;
  if (guard.kind === 'unanswered') return `cannot become the leader because the guard does not answer: ${guard.why}`;
  const unfit = unfitNow(ctx, waitedMs);
  if (unfit !== undefined) return unfit;
  const lack = watchdogLacks(ctx);
  if (lack !== undefined) return HA_ERRORS.requiredWatchdogUnusable({ reason: lack }).message;
  const leftMs = ctx.mem.standAsideUntilMs - ctx.nowMs;
  return leftMs > 0 ? `leaving the leader lock to other members for ${Math.ceil(leftMs / 1000)} s` : undefined;
}

/** In maintenance mode only a requested candidate may lead. The other members only vote. */
function awaitNamed(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || !ctx.paused || it.view.failover.value?.candidate === ctx.me) return undefined;
  return {
    why: 'PAUSE: waiting for the requested candidate to acquire the leader lock',
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/** The vote keeps the received position. A lower one would let a member without the acknowledged commits win. */
function unreadableWal(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it?.standby.hasUnreadableWal !== true || mayLoseUnreplayed(ctx, it)) return undefined;
  if (it.waitedMs < LIMITS.voteWaitMs)
    return { why: 'waiting for replay to read the WAL that was received', level: 'DEBUG', wakeInMs: LIMITS.paceMs };
  const size = sizeText(it.standby.receivedLsn - it.standby.replayedLsn);
  const problem = REPLICATION_ERRORS.unreadableWalBarsPromotion({ size });
  return { why: problem.message, level: 'ERROR', problem, wakeInMs: LIMITS.primaryQuietMs };
}

function mayLoseUnreplayed(ctx: Context, { view, standby }: Vacant): boolean {
  const { me, config } = ctx;
  if (isStuckAtLostFiles(ctx, view)) return true;
  const request = view.failover.value;
  if (request?.candidate === me) return request.leader === undefined;
  const behind = bytesBehind(view, { timeline: standby.timeline, lsn: standby.replayedLsn });
  return unionOf(view).length === 0 && behind <= BigInt(config.maximumLagOnFailoverBytes);
}

function otherSortOrder(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || reindexBar(it.view, ctx.me, { kornak: ctx.obs.postgres.fitness }) === undefined)
    return undefined;
  const problem = REPLICATION_ERRORS.reindexBarsPromotion({ member: ctx.me });
  return { why: problem.message, level: 'WARNING', problem, wakeInMs: LIMITS.primaryQuietMs };
}

function standAside(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined) return undefined;
  const { waitedMs } = it;
  const why = unableNow(ctx, waitedMs);
  if (why !== undefined) return { why, wakeInMs: LIMITS.paceMs };
  const request = it.view.failover.value;
  const named = namedCandidate(ctx, request, waitedMs);
  if (named !== undefined && named !== ctx.me)
    return {
      why: `waiting for the requested candidate, ${named}, to acquire the leader lock`,
      wakeInMs: LIMITS.paceMs,
    };
  const leaving = request?.leader === ctx.me && waitedMs < LIMITS.switchedAwayMs;
  return leaving && mayOthersLead(ctx)
    ? {
        why: 'waiting for another member to acquire the leader lock after the switchover',
        level: 'DEBUG',
        wakeInMs: LIMITS.paceMs,
      }
    : undefined;
}

export const VACANT_RULES: readonly Rule[] = [
  KEEP_GRANT,
  { id: 'V10', title: 'stop the WAL receiver when the cluster has no leader', match: cutOff },
  { id: 'V20', title: 'replay local WAL before voting', match: learnPosition },
  { id: 'V25', title: 'do not vote with data that was restored to an earlier state', match: dataRolledBack },
  { id: 'V30', title: 'vote: publish the final WAL position', match: vote },
  { id: 'V40', title: 'hold no election without a system identifier', match: unknownCluster },
  { id: 'V45', title: 'wait for the last leader while /sync is invalid', match: unreadableSync },
  NOT_LISTED,
  { id: 'V46', title: 'wait for the requested candidate in maintenance mode', match: awaitNamed },
  {
    id: 'V48',
    title: 'do not take over while an unguarded last leader may acknowledge commits',
    match: unguardedLeader,
  },
  { id: 'V49', title: "give a suspected leader time to renew its lease after etcd's election", match: awaitRenewal },
  { id: 'V50', title: 'wait until the lease of a vanished leader has expired', match: waitOutDeadline },
  {
    id: 'V60',
    title: 'leave the leader lock to a requested or healthier member',
    match: (ctx) => unreadableWal(ctx) ?? otherSortOrder(ctx) ?? standAside(ctx),
  },
];
