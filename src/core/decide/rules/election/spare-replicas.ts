// Keeps the replicas outside /sync from diverging when a silent leader is replaced (docs/availability/pauses.md). One that is ahead of the
// winner would need a rewind, just when the new primary needs it as its synchronous standby.
import type { ClusterView, Member } from '../../../model/cluster.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import { comparePositions, positionToText } from '../../../model/lsn.ts';
import type { CatchUp, Suspicion } from '../../../model/memory/election.ts';
import { sameUpstream } from '../../../topology/upstream.ts';
import { settingsWith } from '../../actions/settings.ts';
import { type Context, followTarget } from '../../context/context.ts';
import { LIMITS, RELOADS_UPSTREAM } from '../../context/limits.ts';
import { type Ruling, startJob } from '../../context/ruling.ts';
import { mayStream } from '../../questions/election/own-vote.ts';
import { vacant, type Vacant } from '../../questions/election/vacant.ts';
import { isSpare } from '../../questions/members/sync-standbys.ts';
import type { WalSource } from '../../questions/wal/wal-sources.ts';

/** A replica that has received WAL more recently knows that the leader is alive. */
const SILENT_MS = 300;
/** From the suspicion on, the vote waits this long for the other replicas to disconnect. */
const DISCONNECT_MS = 200;
const CATCH_UP_MS = 750;
const CATCH_UP_POLL_MS = 40;
/** PostgreSQL changes its upstream only after it has replayed what it has. */
const BACKLOG_BYTES_MAX = 1_048_576n;
/** A standby's key can outlive its suspicion, so a replica stays disconnected for at most this long. */
const DISCONNECTED_MS = 3_000;

/** The running replicas outside /sync that streamed from this leader until it fell silent. Any other may have a different history. */
function sparesOf({ mem: { streamingPeers }, leader }: Context, view: ClusterView): readonly Member[] {
  if (streamingPeers === undefined || streamingPeers.term !== leader?.term) return [];
  const peers = view.members.filter(({ name }) => streamingPeers.names.includes(name) && isSpare(view, name));
  return peers.filter(({ data }) => data.state === 'running' && data.kornak !== undefined);
}

/** A replica publishes its final position together with the end of its stream. */
function awaitDisconnection(ctx: Context, { view, waitedMs }: Vacant): Ruling | undefined {
  const streaming = sparesOf(ctx, view).find(({ data }) => data.replicationState === 'streaming');
  if (streaming === undefined || waitedMs >= DISCONNECT_MS) return undefined;
  const why = `leader election: waiting for ${streaming.name} to disconnect from the leader`;
  return { why, level: 'DEBUG', wakeInMs: Math.ceil(DISCONNECT_MS - waitedMs) };
}

function canCatchUp({ serverVersion, receivedLsn, replayedLsn, replayStall }: StandbyStatus): boolean {
  return (
    serverVersion >= RELOADS_UPSTREAM && replayStall === undefined && receivedLsn - replayedLsn <= BACKLOG_BYTES_MAX
  );
}

/** The most advanced replica within reach. Streaming overwrites the current segment, so one with doubtful WAL is no source. */
function spareAhead(ctx: Context, { view, standby }: Vacant): WalSource | undefined {
  const ahead = sparesOf(ctx, view).flatMap(({ name, data: { timeline, receiveLsn: lsn, kornak } }) => {
    if (lsn === undefined || timeline !== standby.timeline || (kornak?.wal ?? kornak?.unfit) !== undefined) return [];
    const aheadBytes = lsn - standby.receivedLsn;
    return aheadBytes > 0n && aheadBytes <= LIMITS.replayAheadBytes ? [{ name, position: { timeline, lsn } }] : [];
  });
  return ahead.toSorted((a, b) => comparePositions(b.position, a.position))[0];
}

function awaitCatchUp(
  { nowMs }: Context,
  standby: StandbyStatus,
  { source, lsn, sinceMs }: CatchUp,
): Ruling | undefined {
  if (standby.receivedLsn >= lsn || nowMs - sinceMs >= CATCH_UP_MS) return undefined;
  return { why: `leader election: waiting for WAL from ${source}`, level: 'DEBUG', wakeInMs: CATCH_UP_POLL_MS };
}

/** Rule V07. Streams from a replica that is ahead, once for each suspicion. This member has not voted, so it has no position to keep. */
export function catchUpWithSpare(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it?.suspicion?.isSilent !== true || !mayStream(ctx)) return undefined;
  const { suspicion, standby } = it;
  if (suspicion.catchUp !== undefined) return awaitCatchUp(ctx, standby, suspicion.catchUp);
  // V10 comes first, so that all members disconnect at the same time.
  if (!ctx.mem.isCutOff || standby.upstream !== undefined) return undefined;
  return awaitDisconnection(ctx, it) ?? startCatchUp(ctx, it, suspicion);
}

function startCatchUp(ctx: Context, it: Vacant, suspicion: Suspicion): Ruling | undefined {
  const source = canCatchUp(it.standby) ? spareAhead(ctx, it) : undefined;
  const target = source && followTarget(ctx, source.name);
  if (source === undefined || target === undefined) return undefined;
  const job = {
    kind: 'follow',
    follow: { ...target, slot: undefined },
    settings: settingsWith(ctx, undefined),
  } as const;
  const catchUp = { source: source.name, lsn: source.position.lsn, sinceMs: ctx.nowMs };
  return {
    why: `leader election: fetching WAL up to ${positionToText(source.position)} from ${source.name}, so that it needs no rewind`,
    steps: [startJob(ctx, job, LIMITS.followMs)],
    memory: { suspicion: { ...suspicion, catchUp } },
    wakeInMs: CATCH_UP_POLL_MS,
  };
}

function isUpstreamSilent(ctx: Context, leader: string, { upstream, receiver, serverVersion }: StandbyStatus): boolean {
  if (serverVersion < RELOADS_UPSTREAM || !sameUpstream(upstream, followTarget(ctx, leader)?.upstream)) return false;
  return (receiver?.lastMessageAgeMs ?? Infinity) >= SILENT_MS;
}

/** Rule R12. A leader that was only paused sends more WAL when it resumes, before it learns that it has been replaced. */
export function leaveSuspectedLeader(ctx: Context): Ruling | undefined {
  const { leader, standby, mem, nowMs } = ctx;
  const leftMs = (mem.suspicionReportedMs ?? -Infinity) + DISCONNECTED_MS - nowMs;
  if (leader === undefined || standby === undefined || leftMs <= 0) return undefined;
  const why = `a synchronous standby suspects leader ${leader.name}; receiving no WAL until the election ends`;
  if (standby.upstream === undefined) return { why, wakeInMs: leftMs };
  if (!isUpstreamSilent(ctx, leader.name, standby)) return undefined;
  const steps = [startJob(ctx, { kind: 'cutOff', settings: settingsWith(ctx, undefined) }, LIMITS.cutOffMs)];
  return { why, steps, wakeInMs: LIMITS.paceMs };
}
