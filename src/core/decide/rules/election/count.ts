import { slotNameOf } from '../../../basics/slot-name.ts';
import { type Contender, contenders } from '../../../election/contenders.ts';
import { elect, type ElectionResult } from '../../../election/election.ts';
import { bytesBehind, clusterTimeline, holdsEverything, isOnOldTimeline } from '../../../election/remembered.ts';
import { containsName, currentVotes, unionOf } from '../../../election/union.ts';
import type { ClusterView, Vote } from '../../../model/cluster.ts';
import { comparePositions, positionToText } from '../../../model/lsn.ts';
import type { PeerStatus } from '../../../model/observation.ts';
import type { Seen } from '../../../model/seen.ts';
import { failoverPriority, isNeverLeader } from '../../../model/tags.ts';
import { sizeText } from '../../../model/units.ts';
import { shortLeaseMs } from '../../../settings/leader-lease.ts';
import { takeOverOf } from '../../actions/take-over.ts';
import type { Context, Rule, Ruling } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { departedLeader, hasResigned, liveRivals } from '../../questions/election/rivals.ts';
import { formerLeader, positionOf, vacant, type Vacant } from '../../questions/election/vacant.ts';
import { failsafeListed } from '../../questions/lease/failsafe.ts';
import { lastLeaseMs } from '../../questions/lease/lease-length.ts';
import { leadsDespiteLoss } from '../../questions/wal/wal-state.ts';

function mayBeAlive({ obs }: Context, { view, suspicion }: Vacant): boolean {
  // A leader is suspected only if no WAL arrives from it.
  return suspicion === undefined && view.failover.value?.candidate === undefined && obs.vacancy?.manner !== 'released';
}

/**
 * `primary_race_backoff`: if WAL still arrives, the leader is alive and has only lost its lock. Without that evidence
 * there is no reason to wait.
 */
function holdBack(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const { primaryRaceBackoffMs, paused } = ctx.config;
  if (it === undefined || paused || it.waitedMs >= primaryRaceBackoffMs || !mayBeAlive(ctx, it)) return undefined;
  const { received } = ctx.mem;
  const isMoving = received !== undefined && ctx.nowMs - received.movedMs < LIMITS.streamingMs;
  if (!isMoving || it.standby.receiver?.status !== 'streaming') return undefined;
  return { why: 'wal position moved since last heart beat loop', wakeInMs: LIMITS.paceMs };
}

/** The text is Patroni's. The member still votes, because the WAL that it has matters to the election. */
function neverLead(ctx: Context): Ruling | undefined {
  if (vacant(ctx) === undefined || !isNeverLeader(ctx.obs.self.tags)) return undefined;
  return { why: 'following a different leader because I am not allowed to promote', wakeInMs: LIMITS.primaryQuietMs };
}

/**
 * This member has streamed from a leader and saw the last leader key disappear. Having seen the key is not enough: it
 * outlives a leader that went down in a power failure together with all other members.
 */
function sawLeaderEnd(ctx: Context, { view, suspicion }: Vacant): boolean {
  if (suspicion !== undefined) return true;
  const previous = ctx.obs.vacancy?.previous;
  return ctx.mem.hasStreamed && previous !== undefined && previous.term >= view.term.revision;
}

function isNamed(ctx: Context, view: ClusterView): boolean {
  return view.failover.value?.candidate === ctx.me;
}

/** The member's vote is not ahead of this one, or the member is reachable and can lead. A vote alone may outlive its owner. */
function isAccountedFor({ obs }: Context, { view, standby }: Vacant, name: string): boolean {
  const vote = currentVotes(view).find((each) => each.name === name);
  if (vote === undefined) return false;
  return comparePositions(vote.position, positionOf(standby)) <= 0 || obs.peers.get(name)?.kind !== 'unknown';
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
 * After a total outage, the first member to return may not have the most WAL. With synchronous replication the votes
 * decide. Without it, only the last leader certainly has everything, so the others wait `kornak.last_leader_wait` for it.
 */
function awaitLastLeader(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || unionOf(it.view).length > 0 || sawLeaderEnd(ctx, it) || isNamed(ctx, it.view))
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

/**
 * A member outside /sync may lack acknowledged commits. It leads only if an operator names it and no synchronous member
 * takes over.
 */
function outsider(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const union = it === undefined ? [] : unionOf(it.view);
  if (it === undefined || union.length === 0 || containsName(union, ctx.me)) return undefined;
  const why = `not acquiring the leader lock: this member is not one of the synchronous members (${union.join(', ')})`;
  const isOrdered = isNamed(ctx, it.view) && it.view.failover.value?.leader === undefined;
  if (!isOrdered) return { why, wakeInMs: LIMITS.primaryQuietMs };
  const leftMs = LIMITS.outsiderWaitMs - it.waitedMs;
  if (leftMs > 0)
    return {
      why: `${why}; the manual failover proceeds in ${Math.ceil(leftMs / 1000)} s unless one of them takes over`,
      wakeInMs: LIMITS.primaryQuietMs,
    };
  const mine = currentVotes(it.view).filter((vote) => vote.name === ctx.me);
  return take(ctx, it, {
    counted: mine,
    why: `manual failover; commits that exist only on ${union.join(', ')} are lost`,
  });
}

function lagging(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || unionOf(it.view).length > 0 || isNamed(ctx, it.view)) return undefined;
  const behind = bytesBehind(it.view, positionOf(it.standby));
  if (behind <= BigInt(ctx.config.maximumLagOnFailoverBytes) || leadsDespiteLoss(ctx)) return undefined;
  return {
    why: `not acquiring the leader lock: ${behind} bytes behind the leader's last known position, which exceeds maximum_lag_on_failover`,
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

function onOldTimeline(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  if (it === undefined || !ctx.config.checkTimeline || isNamed(ctx, it.view)) return undefined;
  const [own, cluster] = [it.standby.timeline, clusterTimeline(it.view)];
  if (!isOnOldTimeline(ctx.me, it.view, own)) return undefined;
  return {
    why: `not acquiring the leader lock: on timeline ${own} while the cluster is on timeline ${cluster}, and check_timeline is on`,
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/** An answer from before the leader key disappeared does not show which member is a primary now. A failed request still counts. */
function answersSince(ctx: Context, sinceMs: number): ReadonlyMap<string, Seen<PeerStatus>> {
  return new Map([...ctx.obs.peers].filter(([, answer]) => answer.kind === 'unknown' || answer.atMs >= sinceMs));
}

/** All members as candidates, as far as this member knows them. */
function fieldOf(ctx: Context, it: Vacant): readonly Contender[] {
  const { maximumLagOnFailoverBytes: maximumLagBytes, checkTimeline } = ctx.config;
  const self = { name: ctx.me, tags: ctx.obs.self.tags, position: positionOf(it.standby) };
  return contenders({ view: it.view, peers: answersSince(ctx, it.sinceMs), maximumLagBytes, checkTimeline, self });
}

/** Members in /failsafe that have not registered in etcd again after an outage. They could lead too. */
function notBackYet(ctx: Context, it: Vacant): readonly string[] {
  const known = new Set([formerLeader(ctx, it), ...it.view.members.map((member) => member.name)]);
  return [...(failsafeListed(ctx) ?? [])].filter((name) => !known.has(name));
}

function resultOf(ctx: Context, it: Vacant): ElectionResult {
  const { view, waitedMs, sinceMs } = it;
  const answers = answersSince(ctx, sinceMs);
  const former = departedLeader(ctx, it);
  const up = view.members.filter(
    ({ name, data }) =>
      data.state === 'running' &&
      data.role !== 'primary' &&
      name !== ctx.me &&
      name !== former &&
      answers.get(name)?.kind !== 'unknown',
  );
  const canVote = (name: string): boolean =>
    up.some((each) => each.name === name && each.data.kornak?.can.includes('pledge') === true);
  const names = up.map((member) => member.name);
  const field = fieldOf(ctx, it);
  const rivals = waitedMs < LIMITS.rivalWaitMs ? liveRivals(ctx, it, field) : [];
  return elect(
    view,
    {
      name: ctx.me,
      position: positionOf(it.standby),
      priority: failoverPriority(ctx.obs.self.tags),
      field,
      rivals,
      expected: [...names.filter(canVote), ...notBackYet(ctx, it)],
      unasked: names.filter((name) => !canVote(name) && answers.get(name) === undefined),
      named: view.failover.value?.candidate,
      leaving: view.failover.value?.leader,
    },
    {
      votesOver: waitedMs >= LIMITS.voteWaitMs,
      turnsOver: (best) => {
        const { better } = ctx.mem;
        // A former leader whose promotion failed stands aside, so its turn is not extended.
        if (better?.name !== best || (rivals.includes(best) && best !== formerLeader(ctx, it))) return 0;
        return Math.floor((ctx.nowMs - better.sinceMs) / betterWaitMs(ctx, it));
      },
    },
  );
}

/** After an outage, a returning candidate must first wait for the last leader's lease to expire. */
function betterWaitMs(ctx: Context, it: Vacant): number {
  const startWaitMs = unionOf(it.view).length > 0 ? shortLeaseMs(ctx.config) : lastLeaseMs(ctx, it.view);
  return sawLeaderEnd(ctx, it) ? LIMITS.betterWaitMs : LIMITS.betterWaitMs + startWaitMs;
}

function awaitVotes(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const result = it === undefined ? undefined : resultOf(ctx, it);
  if (result?.kind !== 'wait' || result.for !== 'votes') return undefined;
  return { why: `leader election: ${result.why}`, level: 'DEBUG', wakeInMs: LIMITS.paceMs };
}

function awaitBetter(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const result = it === undefined ? undefined : resultOf(ctx, it);
  if (result?.kind !== 'wait' || result.for !== 'better') return undefined;
  const { better } = ctx.mem;
  const since = better?.name === result.name ? better : { name: result.name, sinceMs: ctx.nowMs };
  return { why: result.why, memory: { better: since }, wakeInMs: LIMITS.paceMs };
}

function winElection(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const result = it === undefined ? undefined : resultOf(ctx, it);
  return it === undefined || result?.kind !== 'take' ? undefined : take(ctx, it, result);
}

function loseElection(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const result = it === undefined ? undefined : resultOf(ctx, it);
  if (result?.kind !== 'no') return undefined;
  return { why: `not acquiring the leader lock: ${result.why}`, wakeInMs: LIMITS.nudgeMs };
}

function take(
  ctx: Context,
  it: Vacant,
  { counted, why }: { readonly counted: readonly Vote[]; readonly why: string },
): Ruling {
  const takeOver = { ...takeOverOf(ctx, it.view, counted), revokes: it.suspicion?.term };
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
        text: `${ctx.me} is acquiring the leader lock${from}: ${why}${loss}`,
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

export const BACKOFF_RULES: readonly Rule[] = [
  { id: 'V05', title: 'delay the election while WAL still arrives', match: holdBack },
];

export const NEVER_LEAD_RULES: readonly Rule[] = [
  { id: 'V35', title: 'stay a replica because of the nofailover tag', match: neverLead },
];

export const OUTAGE_RULES: readonly Rule[] = [
  { id: 'V55', title: 'wait for the last leader after a total outage', match: awaitLastLeader },
];

export const RACE_RULES: readonly Rule[] = [
  { id: 'V65', title: 'leave the leader lock to the synchronous members', match: outsider },
  { id: 'V70', title: 'stay a replica: lag exceeds maximum_lag_on_failover', match: lagging },
  { id: 'V72', title: 'stay a replica: the timeline is outdated', match: onOldTimeline },
  { id: 'V76', title: 'wait for the votes of other members', match: awaitVotes },
  { id: 'V78', title: 'wait for a better candidate', match: awaitBetter },
  { id: 'V80', title: 'acquire the leader lock', match: winElection },
  { id: 'V85', title: 'stay a replica: too few votes, or another primary is running', match: loseElection },
];
