import { bytesBehind } from '../../election/remembered.ts';
import { syncSetOf } from '../../election/sync-set.ts';
import { alonePermission } from '../../model/alone.ts';
import type { ClusterView, Vote, SyncState } from '../../model/cluster.ts';
import { positionToText } from '../../model/lsn.ts';
import type { TakeOver } from '../../model/plan.ts';
import { failoverPriority } from '../../model/tags.ts';
import { sizeText } from '../../model/units.ts';
import { parseSyncNames } from '../../sync/sync-names.ts';
import type { Context } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import type { Ruling } from '../context/ruling.ts';
import { nextTimeline } from '../questions/election/may-win.ts';
import { formerLeader, positionOf, type Vacant } from '../questions/election/vacant.ts';
import { wantedLeaseMs } from '../questions/lease/lease-length.ts';
import { evidenceCarriedOver, evidenceOfWinner } from '../questions/wal/record-evidence.ts';
import { isOutsider } from '../questions/wal/outsider.ts';

/** Keeps the same members and quorum, so that another member can take over if the winner fails at once. */
function syncOfNewTerm(view: ClusterView, me: string): SyncState | undefined {
  const syncSet = syncSetOf(view);
  if (syncSet.length === 0) return undefined;
  // I6: a leader that a manual failover chose without the votes of /sync may have diverged from those members. If they stayed
  // listed, one could win the next election without the commits of this term.
  if (isOutsider(view, me)) return { leader: me, voters: [], quorum: 0 };
  const voters = syncSet.filter((name) => name.toLowerCase() !== me.toLowerCase()).toSorted();
  return { leader: me, voters, quorum: view.sync.value.quorum };
}

/**
 * I13: a permission to acknowledge commits alone passes only to the next term of the same member, and only if that member has had no
 * synchronous standby since.
 */
function inheritedPermission(view: ClusterView, me: string): TakeOver['alone'] {
  if (view.alone === undefined) return undefined;
  return alonePermission(view)?.member === me && view.sync.value.voters.length === 0 ? undefined : 'ends';
}

/** The first takeover of a cluster. Its standbys do not exist yet, so the primary may acknowledge commits alone. */
export function firstTakeOver(ctx: Context, view: ClusterView, timeline: number): TakeOver {
  return { ...takeOverOf(ctx, view), timeline, ...(ctx.config.requireStandby && { alone: 'first start' }) };
}

/** An operator who forces a failover wants a primary that accepts writes, even if no standby is left. */
function isForcedFailover(ctx: Context, view: ClusterView): boolean {
  const request = view.failover.value;
  return request?.candidate === ctx.me && request.leader === undefined && willPromote(ctx);
}

/** A term in a standby cluster reserves no timeline, because it ends before any member is promoted (rule C25). */
function willPromote({ config, mayWrite }: Context): boolean {
  return config.standbyCluster === undefined || mayWrite;
}

/** Re-creates this member's leader key while PostgreSQL keeps running, with the same timeline and the same /sync. */
export function takeOverAgain(ctx: Context, view: ClusterView): TakeOver {
  const timeline = Math.max(view.term.value?.timeline ?? 0, ctx.primary?.timeline ?? 0);
  return {
    ...takeOverOf(ctx, view),
    sync: undefined,
    alone: undefined,
    timeline,
    from: view.term.value?.from,
    wal: evidenceCarriedOver(view),
    goesOn: true,
  };
}

/** The transaction compares the last leader's maintenance marker, whether or not it exists. */
function lastLeaderMark(view: ClusterView, me: string): TakeOver['lastLeaderMark'] {
  const last = view.term.value?.name;
  if (last === undefined || last === me) return undefined;
  return { name: last, revision: view.unguarded.find((mark) => mark.name === last)?.revision ?? 0 };
}

/** The takeover transaction for the current view, conditional on the `counted` votes. */
export function takeOverOf(ctx: Context, view: ClusterView, counted: readonly Vote[] = []): TakeOver {
  return {
    termRevision: view.term.revision,
    syncRevision: view.sync.revision,
    // I9: without this comparison, a takeover could succeed after maintenance mode has begun.
    configRevision: view.config.revision,
    failoverRevision: view.failover.revision,
    initializeRevision: view.initialize.revision,
    lastRevision: view.last.revision,
    // I2: a member whose vote was withdrawn may have confirmed more commits since, so the takeover must fail.
    votes: counted,
    sync: syncOfNewTerm(view, ctx.me),
    alone: inheritedPermission(view, ctx.me),
    timeline: willPromote(ctx) ? nextTimeline(ctx, view) : (view.term.value?.timeline ?? 0),
    leaderTtlMs: wantedLeaseMs(ctx),
    from: ctx.standby === undefined ? undefined : positionOf(ctx.standby),
    priority: failoverPriority(ctx.obs.self.tags),
    wal: evidenceOfWinner(ctx, view),
    lastLeaderMark: lastLeaderMark(view, ctx.me),
    // The leader of a standby cluster accepts no writes, so it needs no guard.
    unguarded: !willPromote(ctx),
  };
}

/** What the event of a takeover says about the permission that it writes. */
export function aloneNote({ config }: Context, { alone }: TakeOver): string {
  const isPermitted = alone !== undefined && alone !== 'ends' && !config.synchronousModeStrict;
  return isPermitted ? '; commits have one copy until a standby streams' : '';
}

export function acquireAsWinner(
  ctx: Context,
  it: Vacant,
  { counted, why }: { readonly counted: readonly Vote[]; readonly why: string },
): Ruling {
  const takeOver: TakeOver = {
    ...takeOverOf(ctx, it.view, counted),
    revokes: it.suspicion?.term,
    ...(ctx.config.requireStandby && isForcedFailover(ctx, it.view) && { alone: 'failover' }),
  };
  const from = it.suspicion === undefined ? '' : ` from ${it.suspicion.leader}`;
  const behind = bytesBehind(it.view, positionOf(it.standby));
  const loss = behind > 0n ? `; ${sizeText(behind)} behind the leader's last known position` : '';
  return {
    why: `acquiring the leader lock${from}: ${why}`,
    level: 'DEBUG',
    steps: [{ kind: 'takeKey', takeOver }],
    events: [
      {
        kind: 'leader.acquired',
        text: `${ctx.me} is acquiring the leader lock${from}: ${why}${loss}${aloneNote(ctx, takeOver)}`,
        evidence: {
          previous: formerLeader(ctx, it) ?? null,
          manner: it.suspicion === undefined ? (ctx.obs.vacancy?.manner ?? null) : 'revoked',
          vacantMs: it.waitedMs,
          pledges: counted.map((item) => `${item.name} ${positionToText(item.position)}`).join('; '),
          timeline: takeOver.timeline,
          behindBytes: behind.toString(),
        },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

/**
 * The /sync to write with the leader lock, or undefined to keep it. It is kept only if this member is the leader in
 * /sync and still waits for every standby in it. A server that an operator promoted or started differently has not
 * waited for them.
 */
export function syncOfPrimary(ctx: Context, { sync }: ClusterView): TakeOver['sync'] {
  const { leader, voters } = sync.value;
  if (leader === undefined) return undefined;
  const waitsFor = parseSyncNames(ctx.primary?.sync.names ?? '').names;
  const hasWaited = leader === ctx.me && voters.every((name) => waitsFor.includes(name));
  return hasWaited ? undefined : { leader: ctx.me, voters: [], quorum: 0 };
}
