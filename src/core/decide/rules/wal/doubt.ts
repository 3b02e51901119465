// Decides what a member does in an election while its WAL is in doubt: it completes that WAL from the others before it
// votes (docs/adr/0040-elections-count-readable-wal.md).
import { DAMAGED_WAL_ERRORS } from '../../../../errors/damaged-wal.ts';
import { containsName, currentVotes, syncSetOf } from '../../../election/sync-set.ts';
import { lacksRecord } from '../../../election/wal-evidence.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import type { FollowTarget } from '../../../model/job.ts';
import { comparePositions, positionToText, type WalPosition } from '../../../model/lsn.ts';
import type { WalFetch } from '../../../model/memory/wal.ts';
import { sameUpstream } from '../../../topology/upstream.ts';
import { settingsWith } from '../../actions/settings.ts';
import { type Context, followTarget } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asError, type Ruling, startJob } from '../../context/ruling.ts';
import { mayStream } from '../../questions/election/own-vote.ts';
import { positionOf, vacant, type Vacant } from '../../questions/election/vacant.ts';
import { isVoter } from '../../questions/members/sync-standbys.ts';
import { awaitedMembers, sourcesBeyond, type WalSource } from '../../questions/wal/wal-sources.ts';
import {
  forcedCandidate,
  isInDoubt,
  isKeptAhead,
  isWalUnreadable,
  lossProblem,
  lossWaitMs,
  shortfallOf,
} from '../../questions/wal/wal-state.ts';

/** The last restartpoint of a standby that has been starting for long. */
function slowStartAt({ obs, mem, nowMs, mayWrite }: Context): WalPosition | undefined {
  const { data, starting } = obs.postgres;
  if (!starting || mayWrite || data.kind !== 'cluster' || data.control.state !== 'in archive recovery')
    return undefined;
  if (nowMs - (mem.startingSinceMs ?? nowMs) < LIMITS.startAloneMs || (mem.crashedWal ?? mem.walLoss) !== undefined)
    return undefined;
  return { timeline: data.control.checkpointTimeline, lsn: data.control.checkpointLsn };
}

function sourceForStart(ctx: Context, view: ClusterView): FollowTarget | undefined {
  const own = slowStartAt(ctx);
  if (own === undefined || ctx.paused || ctx.config.standbyCluster !== undefined || isKeptAhead(ctx)) return undefined;
  const [source] = isVoter(ctx) && mayStream(ctx) ? sourcesBeyond(ctx, { view, waitedMs: Infinity }, own) : [];
  const target = source && followTarget(ctx, source.name);
  return target && { ...target, slot: undefined };
}

/**
 * Rule K05. With damage before its minimum recovery point, a standby accepts no connections until it has that WAL again. The server keeps
 * running, so a replay that is merely long loses no time.
 */
export function fetchToStart(ctx: Context): Ruling | undefined {
  const {
    view,
    mem,
    obs: { job },
  } = ctx;
  if (view === undefined || view.leader !== undefined) return undefined;
  const follow = sourceForStart(ctx, view);
  const term = view.term.revision;
  if (follow === undefined || (mem.walFetch?.term === term && mem.walFetch.source === follow.member)) return undefined;
  const why = `PostgreSQL is still starting; letting it fetch missing WAL from ${follow.member}`;
  if (job !== undefined)
    return job.job.kind === 'startStandby' && !job.cancelled ? { why, steps: [{ kind: 'cancelJob', why }] } : undefined;
  return {
    why,
    steps: [
      startJob(
        ctx,
        { kind: 'follow', follow, settings: settingsWith(ctx, undefined), isStarting: true },
        LIMITS.followMs,
      ),
    ],
    memory: { startTries: 0, walFetch: { term, source: follow.member, sinceMs: ctx.nowMs, failed: [] } },
  };
}

function doubted(ctx: Context): Vacant | undefined {
  const it = vacant(ctx);
  if (it === undefined || ctx.paused || forcedCandidate(it.view) === ctx.me) return undefined;
  return it.standby.replayedAll && isInDoubt(ctx, it.view, it.standby) ? it : undefined;
}

function hasVoted({ me }: Context, { view }: Vacant): boolean {
  return currentVotes(view).some(({ name }) => name === me);
}

/** Sources that failed are tried again after a while. */
function fetchOf({ mem: { walFetch }, nowMs }: Context, { view }: Vacant): WalFetch {
  const term = view.term.revision;
  const isCurrent =
    walFetch?.term === term && (walFetch.source !== undefined || nowMs - walFetch.sinceMs < LIMITS.holdOffMaxMs);
  return isCurrent ? walFetch : { term, source: undefined, sinceMs: nowMs, failed: [] };
}

function bestSource(ctx: Context, it: Vacant): WalSource | undefined {
  const { failed } = fetchOf(ctx, it);
  return sourcesBeyond(ctx, it, positionOf(it.standby)).find(
    ({ name }) => !failed.includes(name) && followTarget(ctx, name) !== undefined,
  );
}

function waitAfterLoss(ctx: Context): Ruling | undefined {
  const { walLoss } = ctx.mem;
  if (walLoss === undefined || lossWaitMs(ctx) === 0) return undefined;
  return { ...asError(lossProblem(walLoss)), wakeInMs: LIMITS.primaryQuietMs };
}

function giveUpSource({ mem, nowMs }: Context, fetch: WalFetch, { name }: WalSource): Ruling | undefined {
  const movedMs = Math.max(fetch.sinceMs, mem.progress?.atMs ?? 0);
  if (fetch.source !== name || nowMs - movedMs < LIMITS.fetchStalledMs) return undefined;
  const walFetch = { ...fetch, source: undefined, sinceMs: nowMs, failed: [...fetch.failed, name] };
  return {
    why: `could not fetch WAL from ${name}; see the PostgreSQL log`,
    level: 'WARNING',
    memory: { walFetch },
    wakeInMs: 0,
  };
}

function streamFrom(ctx: Context, it: Vacant, { name, position }: WalSource): Ruling {
  const fetch = fetchOf(ctx, it);
  const target = followTarget(ctx, name);
  const isChosen = fetch.source === name;
  const isWaiting = isChosen && (sameUpstream(it.standby.upstream, target?.upstream) || ctx.nowMs < ctx.mem.holdOffMs);
  const follow = target && { ...target, slot: undefined };
  // While the leader key exists, arriving WAL would otherwise count as a sign of the leader's life.
  const catchUp = { source: name, lsn: position.lsn, sinceMs: ctx.nowMs };
  const suspicion = it.suspicion && { suspicion: { catchUp, ...it.suspicion } };
  return {
    why: `leader election: fetching WAL up to ${positionToText(position)} from ${name} before voting`,
    steps: isWaiting
      ? []
      : [startJob(ctx, { kind: 'follow', follow, settings: settingsWith(ctx, undefined) }, LIMITS.followMs)],
    memory: { ...suspicion, ...(!isChosen && { walFetch: { ...fetch, source: name, sinceMs: ctx.nowMs } }) },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule V09. A standby passes on no confirmations, so streaming from one cannot acknowledge a commit of the old primary. */
export function fetchWal(ctx: Context): Ruling | undefined {
  const it = doubted(ctx);
  if (it === undefined || waitAfterLoss(ctx) !== undefined) return undefined;
  if (hasVoted(ctx, it) && shortfallOf(ctx, it.view, it.standby) === undefined) return undefined;
  const source = bestSource(ctx, it);
  return source && (giveUpSource(ctx, fetchOf(ctx, it), source) ?? streamFrom(ctx, it, source));
}

/** Rule V22. PostgreSQL requests WAL again only after a restart. That also hides the damage, so a source must have all of it. */
export function restartToFetch(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || ctx.paused || ctx.leader !== undefined || !isVoter(ctx) || !isWalUnreadable(ctx))
    return undefined;
  const { timeline, replayedLsn } = it.standby;
  if (
    it.waitedMs < LIMITS.rivalWaitMs ||
    ctx.mem.refetchedLsn === replayedLsn ||
    forcedCandidate(it.view) !== undefined
  )
    return undefined;
  const [source] = sourcesBeyond(ctx, it, { timeline, lsn: replayedLsn });
  if (source === undefined || comparePositions(source.position, positionOf(it.standby)) < 0) return undefined;
  const why = `restarting PostgreSQL to fetch damaged WAL again from ${source.name}`;
  return {
    why,
    level: 'WARNING',
    steps: [startJob(ctx, { kind: 'stop', mode: 'fast', checkpointFirst: false, why }, LIMITS.stopMs)],
    memory: { refetchedLsn: replayedLsn },
  };
}

function waitWhileShort(ctx: Context, { view, standby }: Vacant): Ruling | undefined {
  const needed = shortfallOf(ctx, view, standby);
  if (needed === undefined) return undefined;
  const values = { end: positionToText(positionOf(standby)), needed: positionToText(needed) };
  return { ...asError(DAMAGED_WAL_ERRORS.confirmedWalMissing(values)), wakeInMs: LIMITS.nudgeMs };
}

function waitForPositions(ctx: Context, it: Vacant): Ruling | undefined {
  const source = bestSource(ctx, it);
  const names = source === undefined ? awaitedMembers(ctx, it) : [source.name];
  if (names.length === 0) return undefined;
  return {
    why: `leader election: PostgreSQL was restarted; waiting to compare its WAL with ${names.join(', ')}`,
    wakeInMs: LIMITS.paceMs,
  };
}

/** Another member of /sync has voted with that WAL. If it could not send it, it may need this member's vote to win. */
function isCovered({ me }: Context, { view }: Vacant, needed: WalPosition): boolean {
  return currentVotes(view).some(
    ({ name, position }) =>
      name !== me && containsName(syncSetOf(view), name) && comparePositions(position, needed) >= 0,
  );
}

/** A running member has later WAL and could not send it. Nothing shows that this member had not confirmed it before its restart. */
function waitForUnsent(ctx: Context, it: Vacant): Ruling | undefined {
  const own = positionOf(it.standby);
  const { failed } = fetchOf(ctx, it);
  const source = sourcesBeyond(ctx, it, own).find(
    ({ name, position }) => failed.includes(name) && lacksRecord(own, position),
  );
  if (source === undefined || isCovered(ctx, it, source.position)) return undefined;
  const values = { end: positionToText(own), member: source.name, position: positionToText(source.position) };
  return { ...asError(DAMAGED_WAL_ERRORS.laterWalUnsent(values)), wakeInMs: LIMITS.nudgeMs };
}

/** Rule V26. A vote below what this member has confirmed would let a candidate without those commits win. */
export function withholdVote(ctx: Context): Ruling | undefined {
  const it = doubted(ctx);
  if (it === undefined || forcedCandidate(it.view) !== undefined) return undefined;
  // I11: a member that lost WAL in a restart looks like any other. Only the positions of the others can show the loss
  // before its vote counts.
  const waiting =
    waitAfterLoss(ctx) ?? (hasVoted(ctx, it) ? undefined : (waitForPositions(ctx, it) ?? waitForUnsent(ctx, it)));
  if (waiting !== undefined) return waiting;
  const needed = shortfallOf(ctx, it.view, it.standby);
  return needed !== undefined && isCovered(ctx, it, needed) ? undefined : waitWhileShort(ctx, it);
}

/** Without synchronous replication a member with unreadable WAL may lead, but one that can read more goes first. */
function yieldToReadable(ctx: Context, it: Vacant): Ruling | undefined {
  const { hasUnreadableWal, timeline, replayedLsn } = it.standby;
  if (hasUnreadableWal !== true || it.waitedMs >= LIMITS.unfitAsideMs) return undefined;
  const [source] = sourcesBeyond(ctx, it, { timeline, lsn: replayedLsn });
  return (
    source && { why: `leaving the leader lock to ${source.name}, which can read more WAL`, wakeInMs: LIMITS.paceMs }
  );
}

/** Rule V62. */
export function stayReplica(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || forcedCandidate(it.view) === ctx.me) return undefined;
  if (isKeptAhead(ctx)) return asError(DAMAGED_WAL_ERRORS.aheadOfPrimary({ member: ctx.me }));
  return waitAfterLoss(ctx) ?? waitWhileShort(ctx, it) ?? yieldToReadable(ctx, it);
}
