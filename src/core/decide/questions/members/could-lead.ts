// Whether another member could take over from this one, and which.
import { reindexBar } from '../../../election/reindex-bar.ts';
import { bytesBehind, clusterTimeline } from '../../../election/remembered.ts';
import { containsName, syncSetOf } from '../../../election/sync-set.ts';
import type { ClusterView, Member, MemberData } from '../../../model/cluster.ts';
import { drawbackOf, lacksWatchdog, needsReindex } from '../../../model/fitness.ts';
import { LSN_ZERO, type WalPosition } from '../../../model/lsn.ts';
import type { Unfit } from '../../../model/memory/server.ts';
import { known } from '../../../model/seen.ts';
import { isNeverLeader } from '../../../model/tags.ts';
import { type Context, memberOf, tagsOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { walFreeMiB } from '../server/unfit.ts';

/** Whether another member could take over now, so that stepping down would help. */
export function isFailoverPossible(ctx: Context): boolean {
  if (betterOff(ctx, { kind: 'hung', why: 'PostgreSQL is not serving' }).length > 0) return true;
  return [...ctx.obs.peers.keys()].some((name) => isClose(ctx, name));
}

/** Uses the member's latest answer, because its published position may be a `loop_wait` old. */
function isClose(ctx: Context, name: string): boolean {
  const { view } = ctx;
  const peer = ctx.obs.peers.get(name);
  const status = peer === undefined ? undefined : known(peer);
  // With synchronous replication, /sync decides which members may take over, whatever their positions.
  if (view === undefined || status?.receivedLsn === undefined || view.sync.value.leader !== undefined) return false;
  const data = memberOf(ctx, name)?.data;
  if (isNeverLeader(tagsOf(ctx, name)) || reportsObstacle(data)) return false;
  return isWithinLag(ctx, view, { timeline: status.timeline, lsn: status.receivedLsn });
}

function reportsObstacle(data: MemberData | undefined): boolean {
  return needsReindex(data) || lacksWatchdog(data) || data?.kornak?.unfit !== undefined;
}

/** The other running members, whose positions are worth requesting. */
export function membersToAsk(ctx: Context): readonly string[] {
  const others = (ctx.view?.members ?? []).filter(({ name, data }) => name !== ctx.me && data.state === 'running');
  return others.map(({ name }) => name);
}

/** Members that could be promoted, have published no health problem, and do not share this one. A last resort comes last. */
export function betterOff(ctx: Context, unfit: Unfit): readonly Member[] {
  const { view } = ctx;
  if (view === undefined) return [];
  const members = view.members.filter((member) => isFreeOf(ctx, unfit, member));
  const fit = members
    .filter((member) => couldLead(ctx, view, member) && hasRoom(ctx, unfit, member))
    .toSorted((a, b) => drawbackOf(a.data) - drawbackOf(b.data));
  const syncSet = syncSetOf(view);
  if (syncSet.length === 0) return fit;
  const isVoter = ({ name }: Member): boolean => syncSet.some((voter) => voter.toLowerCase() === name.toLowerCase());
  const voting = members.filter((member) => member.name !== ctx.me && isUp(view, member) && isVoter(member));
  return voting.length > view.sync.value.quorum ? fit.filter(isVoter) : [];
}

/** A member's key says nothing about WAL that it has yet to replay, so a leader needs an answer to its check. Patroni gives none. */
function isFreeOf({ held, mem, obs }: Context, { check }: Unfit, { data: { kornak } }: Member): boolean {
  if (check === undefined || held === undefined) return true;
  if (check === 'sessions' && obs.postgres.health.server.fault?.isInherited === true) return false;
  if (kornak === undefined) return true;
  return mem.askedCheck !== undefined && kornak.passedCheck === mem.askedCheck.id;
}

/** A reinit shows as `creating replica` from the request on, but a synchronous standby keeps running while it may be needed. */
function isUp({ sync }: ClusterView, { name, data: { state, xlogLocation } }: Member): boolean {
  if (state !== 'creating replica') return state === 'running';
  return xlogLocation !== undefined && containsName(sync.value.voters, name);
}

function couldLead(ctx: Context, view: ClusterView, member: Member): boolean {
  const { name, data } = member;
  if (name === ctx.me || !isUp(view, member) || ['primary', 'uninitialized'].includes(data.role)) return false;
  if (isNeverLeader(data.tags) || reportsObstacle(data)) return false;
  if (syncSetOf(view).length > 0 || streamsClosely(ctx, view, name)) return true;
  return isWithinLag(ctx, view, { timeline: data.timeline, lsn: data.xlogLocation });
}

/**
 * Uses pg_stat_replication, because a published position can be `loop_wait` old, which is far behind on a busy server.
 */
function streamsClosely(ctx: Context, view: ClusterView, name: string): boolean {
  const lsn = ctx.primary?.senders.find((sender) => sender.name === name && sender.state === 'streaming')?.flushLsn;
  return lsn !== undefined && isWithinLag(ctx, view, { timeline: ctx.primary?.timeline, lsn });
}

/** Takes the timeline into account: a diverged member may have a high LSN but little of this leader's WAL. */
function isWithinLag(
  { config }: Context,
  view: ClusterView,
  {
    timeline = clusterTimeline(view),
    lsn = LSN_ZERO,
  }: { readonly [Part in keyof WalPosition]: WalPosition[Part] | undefined },
): boolean {
  return bytesBehind(view, { timeline, lsn }) <= BigInt(config.maximumLagOnFailoverBytes);
}

/** If the disk is full, the other member must be known to have more free space. */
function hasRoom(ctx: Context, unfit: Unfit, { data }: Member): boolean {
  if (unfit.kind !== 'full') return true;
  const theirs = data.kornak?.walFreeMiB ?? 0;
  return theirs >= LIMITS.roomMiB && theirs > (walFreeMiB(ctx) ?? 0);
}

/** Whether etcd shows another running member that may acquire the leader lock, so that waiting for it makes sense. */
export function mayOthersLead({ view, me }: Context): boolean {
  if (view === undefined) return true;
  const syncSet = syncSetOf(view);
  return view.members.some(
    ({ name, data }) =>
      name !== me &&
      data.state === 'running' &&
      !isNeverLeader(data.tags) &&
      !lacksWatchdog(data) &&
      reindexBar(view, name, data) === undefined &&
      (syncSet.length === 0 || containsName(syncSet, name) || view.failover.value?.candidate === name),
  );
}
