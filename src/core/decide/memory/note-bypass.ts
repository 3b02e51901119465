// On the leader: which standbys their cascading replicas must bypass. If such a standby fails, the replicas behind it may be the
// only ones that can release the commits, and its member key would hide the failure from them until it expires.
import { holdsCommits } from '../../model/alone.ts';
import type { Member } from '../../model/cluster.ts';
import type { Bypass } from '../../model/healing.ts';
import type { PrimaryStatus } from '../../model/local-postgres.ts';
import { LSN_ZERO, type Lsn } from '../../model/lsn.ts';
import { suspects } from '../../sync/stalled.ts';
import { waitedLsn } from '../../sync/standbys.ts';
import { isSameName } from '../../sync/sync-names.ts';
import { whomToFollow } from '../../topology/whom-to-follow.ts';
import type { Context } from '../context/context.ts';
import { runningOthers } from '../questions/members/sync-standbys.ts';

/** The standbys need a moment to connect after a promotion or a restart. */
const GRACE_MS = 2_000;

/** Undefined unless the member streams from this primary. */
function confirmedLsn({ senders, sync }: PrimaryStatus, member: string): Lsn | undefined {
  const sender = senders.find(({ name, state }) => state === 'streaming' && isSameName(name, member));
  return sender && waitedLsn(sender, sync.synchronousCommit);
}

export function noteBypass(ctx: Context): Bypass | undefined {
  const { held, view, primary, mem, topology } = ctx;
  if (held === undefined) return undefined;
  if (view === undefined || primary === undefined) return mem.bypass;
  const cascading = topology.members.filter(({ data }) => data.tags?.['replicatefrom'] !== undefined);
  if (!holdsCommits(ctx.config, view) || (cascading.length === 0 && mem.bypass === undefined)) return undefined;
  return bypassNow(ctx, primary, cascading);
}

/** A standby is bypassed until it has caught up, because commits will wait for it once its replicas have returned. */
function bypassNow(ctx: Context, primary: PrimaryStatus, cascading: readonly Member[]): Bypass | undefined {
  const { mem, me, nowMs, topology } = ctx;
  const stalled = suspects(mem.syncWatch.stalls, nowMs);
  const confirms = (name: string): boolean =>
    confirmedLsn(primary, name) !== undefined && !stalled.some((each) => isSameName(each, name));
  const waitingSinceMs = runningOthers(ctx).some(({ name }) => confirms(name))
    ? undefined
    : (mem.bypass?.waitingSinceMs ?? nowMs);
  const isOverdue = nowMs - (waitingSinceMs ?? nowMs) >= GRACE_MS;
  const isBypassed = (upstream: string): boolean => {
    if (mem.bypass?.upstreams.includes(upstream) === true)
      return (confirmedLsn(primary, upstream) ?? LSN_ZERO) < mem.bypass.flushLsn;
    const replicas = cascading.filter(({ data }) => data.tags?.['replicatefrom'] === upstream);
    return !confirms(upstream) && replicas.some(({ name }) => isOverdue || confirms(name));
  };
  const upstreams = topology.members
    .map(({ name }) => name)
    .filter((name) => whomToFollow(topology, name) === me && isBypassed(name));
  if (upstreams.length === 0 && waitingSinceMs === undefined) return undefined;
  return { upstreams, waitingSinceMs, flushLsn: primary.flushLsn };
}
