// Phase 5 of an election: decides whether to wait because the old leader may still accept writes, or may return with
// more WAL.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import { slotNameOf } from '../../../basics/slot-name.ts';
import { bytesBehind, holdsEverything, ledLast } from '../../../election/remembered.ts';
import { containsName, currentVotes, syncSetOf } from '../../../election/sync-set.ts';
import type { ClusterView, UnguardedMark } from '../../../model/cluster.ts';
import type { RemoteServer } from '../../../model/inspection.ts';
import { comparePositions } from '../../../model/lsn.ts';
import { known } from '../../../model/seen.ts';
import { sizeText } from '../../../model/units.ts';
import { parseSyncNames } from '../../../sync/sync-names.ts';
import { waitsForStandby } from '../../../model/waiting-commits.ts';
import { sameUpstream } from '../../../topology/upstream.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { hasResigned } from '../../questions/election/rivals.ts';
import { addressToInspect, markedLastLeader } from '../../questions/election/unguarded-leader.ts';
import { isNamed, positionOf, sawLeaderEnd, vacant, type Vacant } from '../../questions/election/vacant.ts';
import { lastLeaseMs } from '../../questions/lease/lease-length.ts';
import { isOutsider } from '../../questions/wal/outsider.ts';

/** Undefined if the server cannot acknowledge a commit once a quorum of the voters has stopped streaming from it. */
function dangerOf(server: RemoteServer, { sync }: ClusterView): string | undefined {
  if (server.kind === 'down') return undefined;
  if (server.kind === 'unknown') return `it cannot be checked (${server.why})`;
  if (!waitsForStandby(server.synchronousCommit))
    return `it runs with synchronous_commit = ${server.synchronousCommit}`;
  const { voters, quorum } = sync.value;
  const { names, count } = parseSyncNames(server.syncNames);
  const votersPerCommit = count - names.filter((name) => !containsName(voters, name)).length;
  if (votersPerCommit >= Math.max(1, voters.length - quorum)) return undefined;
  return `it runs with synchronous_standby_names = '${server.syncNames}', which does not cover ${voters.join(', ')}`;
}

function refuse({ name }: UnguardedMark, danger: string): Ruling {
  const problem = HA_ERRORS.unguardedLastLeader({ member: name, danger });
  return { why: problem.message, level: 'ERROR', problem, wakeInMs: LIMITS.primaryQuietMs };
}

/** Rule V48. */
export function awaitUnguarded(ctx: Context): Ruling | undefined {
  // I9: the marker says that no guard will stop that server. Without this check it could acknowledge commits beside the
  // new primary.
  const it = markedLastLeader(ctx);
  if (it === undefined) return undefined;
  const address = addressToInspect(ctx, it);
  if (address.kind === 'failed') return refuse(it.mark, address.why);
  const { inspection } = ctx.obs;
  if (inspection === undefined || inspection.askedMs < it.sinceMs || !sameUpstream(inspection.address, address.value))
    return checking(it.mark);
  const danger = dangerOf(inspection.server, it.view);
  if (danger !== undefined) return refuse(it.mark, danger);
  return ctx.nowMs - inspection.askedMs > LIMITS.inspectionFreshMs ? checking(it.mark) : undefined;
}

function checking({ name }: UnguardedMark): Ruling {
  return {
    why: `checking whether PostgreSQL on ${name}, left unguarded in maintenance mode, can still acknowledge commits`,
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule V49. The WAL receiver has stopped and the vote is cast meanwhile, so only the takeover is left when the wait ends. */
export function awaitRenewal(ctx: Context): Ruling | undefined {
  const suspicion = vacant(ctx)?.suspicion;
  if (suspicion?.isEarly !== true) return undefined;
  const why = `leader election: waiting for ${suspicion.leader} to renew its lease after etcd's election`;
  return { why, level: 'DEBUG', wakeInMs: LIMITS.paceMs };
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
 * An outsider leads only by manual failover. Votes then do not stop a frozen leader from acknowledging
 * commits later.
 */
function votesDecide(ctx: Context, view: ClusterView): boolean {
  return syncSetOf(view).length > 0 && (!isOutsider(view, ctx.me) || view.failover.value?.candidate !== ctx.me);
}

/** Rule V50. With asynchronous replication, the old leader may accept writes for as long as its lease could have lasted. */
export function awaitLeaseExpiry(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || votesDecide(ctx, it.view)) return undefined;
  // I1: where no votes stop the old primary, only its deadline does. If this member took over before that, both
  // primaries could acknowledge writes.
  const leftMs = deadlineAheadMs(ctx, it);
  if (leftMs <= 0) return undefined;
  return {
    why: `the leader lock disappeared for an unknown reason; waiting ${Math.ceil(leftMs / 1000)} s until the old leader's lease has certainly expired`,
    wakeInMs: Math.min(leftMs, LIMITS.primaryQuietMs),
  };
}

/** The member's vote is not ahead of this one, or its PostgreSQL is not known to be down. A vote alone may outlive the server. */
function isAccountedFor({ obs }: Context, { view, standby }: Vacant, name: string): boolean {
  const vote = currentVotes(view).find((each) => each.name === name);
  if (vote === undefined) return false;
  if (comparePositions(vote.position, positionOf(standby)) <= 0) return true;
  const answer = obs.peers.get(name);
  return answer === undefined || known(answer)?.state === 'running';
}

function isWorthAwaiting(ctx: Context, it: Vacant, last: string): boolean {
  return (
    !holdsEverything(it.view, positionOf(it.standby)) && !isAccountedFor(ctx, it, last) && !hasResigned(ctx, it, last)
  );
}

/**
 * In failsafe mode Patroni never promotes a member that the last leader did not know, such as one just restored from a backup.
 * Kornak deletes /failsafe when it releases the lock, so a shortened wait must not apply to such a member.
 */
function lastLeaderWaitMs({ config, me }: Context, { failsafe, status }: ClusterView): number {
  const waitMs = config.lastLeaderWaitMs ?? config.primaryStartTimeoutMs;
  const wasKnown = Object.hasOwn(failsafe.value ?? {}, me) || Object.hasOwn(status.slots, slotNameOf(me));
  return wasKnown || !config.failsafeMode ? waitMs : Math.max(waitMs, config.primaryStartTimeoutMs);
}

/**
 * Rule V55. After a total outage, the first member to return may not have the most WAL. With synchronous replication the votes
 * decide. Without it, only the last leader certainly has everything, so the others wait `kornak.last_leader_wait` for it.
 */
export function awaitLastLeader(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || syncSetOf(it.view).length > 0 || sawLeaderEnd(ctx, it) || isNamed(ctx, it.view))
    return undefined;
  const last = it.view.term.value?.name;
  const leftMs = lastLeaderWaitMs(ctx, it.view) - it.waitedMs;
  if (last === undefined || last === ctx.me || leftMs <= 0) return undefined;
  if (!isWorthAwaiting(ctx, it, last)) return undefined;
  const votes = currentVotes(it.view).filter((vote) => vote.name !== last);
  const behind = [positionOf(it.standby), ...votes.map((vote) => vote.position)]
    .map((position) => bytesBehind(it.view, position))
    .reduce((least, each) => (each < least ? each : least));
  const what = behind > 0n ? `it has at least ${sizeText(behind)} of WAL` : 'it may have WAL';
  return {
    why:
      `waiting up to ${Math.ceil(leftMs / 1000)} s for the last leader, ${last}: ${what} that no running member has; ` +
      'start it, or run "kornakctl failover" to accept the loss',
    // Its turn as the better candidate must not run out while it is away.
    memory: { better: undefined },
    wakeInMs: Math.min(leftMs, LIMITS.primaryQuietMs),
  };
}
