// The other members as sources of WAL for one whose own WAL is in doubt.
import { slotNameOf } from '../../../basics/slot-name.ts';
import { probedPosition } from '../../../election/contenders.ts';
import { clusterTimeline } from '../../../election/remembered.ts';
import { currentVotes, syncSetOf } from '../../../election/sync-set.ts';
import type { ClusterView, Member } from '../../../model/cluster.ts';
import { comparePositions, type WalPosition } from '../../../model/lsn.ts';
import { known } from '../../../model/seen.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { formerLeader, type Vacant } from '../election/vacant.ts';
import { absentMembers } from './wal-state.ts';

export interface WalSource {
  readonly name: string;
  readonly position: WalPosition;
}

/** The end of a member's readable WAL. A status may show less while it is replaying, but Patroni reports nothing else. */
function reportedEnd(ctx: Context, view: ClusterView, { name, data }: Member): WalPosition | undefined {
  if (data.kornak === undefined) return probedEnd(ctx, name);
  return data.kornak.wal?.end ?? currentVotes(view).find((vote) => vote.name === name)?.position;
}

function probedEnd({ obs }: Context, name: string): WalPosition | undefined {
  const answer = obs.peers.get(name);
  const status = answer && known(answer);
  return status?.role === 'replica' ? probedPosition(status) : undefined;
}

function isSilent({ obs }: Context, name: string): boolean {
  const answer = obs.peers.get(name);
  return answer?.kind === 'unknown' && answer.hasAgentAnswered !== true;
}

/** How long an election may wait for the position of a member that has a key. */
function waitLimitMs(ctx: Context, name: string): number {
  const answer = ctx.obs.peers.get(name);
  if (answer?.isAdvancing === true) return Math.max(LIMITS.startingWalMs, ctx.config.primaryStartTimeoutMs);
  return isSilent(ctx, name) ? 0 : LIMITS.startingWalMs;
}

function isComingBack({ obs }: Context, name: string): boolean {
  const answer = obs.peers.get(name);
  return answer?.kind === 'seen' || answer?.isAdvancing === true;
}

/** The members whose positions are still worth waiting for. */
export function awaitedMembers(ctx: Context, it: Vacant): readonly string[] {
  const { view, waitedMs } = it;
  const unheard = view.members
    .filter((member) => member.name !== ctx.me && mayReport(member) && reportedEnd(ctx, view, member) === undefined)
    .map(({ name }) => name);
  const awaitsAbsent = waitedMs < LIMITS.absentWalMs && syncSetOf(view).length > 1;
  const awaited = awaitsAbsent
    ? [...unheard, ...absentMembers(ctx, view)]
    : unheard.filter((name) => waitedMs < waitLimitMs(ctx, name));
  // A leader that was seen to fail is not expected back, unless it answers or is recovering.
  const failed = ctx.mem.hasStreamed ? formerLeader(ctx, it) : undefined;
  if (failed === undefined || (it.suspicion === undefined && isComingBack(ctx, failed))) return awaited;
  return awaited.filter((name) => slotNameOf(name) !== slotNameOf(failed));
}

function mayReport({ data }: Member): boolean {
  return data.role !== 'uninitialized' && !data.state.endsWith('failed') && data.kornak?.wal === undefined;
}

/** The running standbys that have more of the cluster's history than `own`, the most advanced first. */
export function sourcesBeyond(
  ctx: Context,
  it: Pick<Vacant, 'view' | 'waitedMs'>,
  own: WalPosition,
): readonly WalSource[] {
  const { view } = it;
  const sources = view.members.flatMap((member) => {
    const { name } = member;
    const position = reportedEnd(ctx, view, member) ?? probedEnd(ctx, name);
    if (name === ctx.me || position === undefined || !canSend(member)) return [];
    if (isSilent(ctx, name) && it.waitedMs >= LIMITS.absentWalMs) return [];
    return continues(view, own, position) ? [{ name, position }] : [];
  });
  return sources.toSorted((a, b) => comparePositions(b.position, a.position));
}

/** Streaming overwrites the current segment, so a member whose files are known to be damaged is no source. */
function canSend({ data }: Member): boolean {
  const report = data.kornak?.wal;
  // A server can report its end just before its start job ends. It is no longer awaited then, so it must count here.
  const isUp = data.state === 'running' || (report !== undefined && ['starting', 'restarting'].includes(data.state));
  return isUp && data.role === 'replica' && (report?.state ?? 'unverified') === 'unverified';
}

function continues(view: ClusterView, own: WalPosition, other: WalPosition): boolean {
  if (comparePositions(other, own) <= 0 || other.lsn <= own.lsn || other.timeline < clusterTimeline(view)) return false;
  const fork = view.history.value?.find(({ timeline }) => timeline === own.timeline);
  return fork === undefined || own.lsn <= fork.lsn;
}
