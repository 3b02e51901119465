// Phase 7 of an election: counts the votes with elect(), and decides whether this member waits, wins or loses.
import { type Contender, contenders } from '../../../election/contenders.ts';
import { elect, type ElectionResult } from '../../../election/election.ts';
import { syncSetOf } from '../../../election/sync-set.ts';
import type { PeerStatus } from '../../../model/observation.ts';
import type { Seen } from '../../../model/seen.ts';
import { failoverPriority } from '../../../model/tags.ts';
import { shortLeaseMs } from '../../../settings/leader-lease.ts';
import { acquireAsWinner } from '../../actions/take-over.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { failsafeListed } from '../../questions/election/grants.ts';
import { departedLeader, liveRivals } from '../../questions/election/rivals.ts';
import { formerLeader, positionOf, sawLeaderEnd, vacant, type Vacant } from '../../questions/election/vacant.ts';
import { lastLeaseMs } from '../../questions/lease/lease-length.ts';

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
  const canVote = (name: string): boolean => up.some((each) => each.name === name && each.data.kornak !== undefined);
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
  const startWaitMs = syncSetOf(it.view).length > 0 ? shortLeaseMs(ctx.config) : lastLeaseMs(ctx, it.view);
  return sawLeaderEnd(ctx, it) ? LIMITS.betterWaitMs : LIMITS.betterWaitMs + startWaitMs;
}

/** Rule V76. */
export function awaitVotes(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const result = it === undefined ? undefined : resultOf(ctx, it);
  if (result?.kind !== 'wait' || result.for !== 'votes') return undefined;
  return { why: `leader election: ${result.why}`, level: 'DEBUG', wakeInMs: LIMITS.paceMs };
}

/** Rule V78. */
export function awaitBetter(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const result = it === undefined ? undefined : resultOf(ctx, it);
  if (result?.kind !== 'wait' || result.for !== 'better') return undefined;
  const { better } = ctx.mem;
  const since = better?.name === result.name ? better : { name: result.name, sinceMs: ctx.nowMs };
  return { why: result.why, memory: { better: since }, wakeInMs: LIMITS.paceMs };
}

/** Rule V80. */
export function winElection(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const result = it === undefined ? undefined : resultOf(ctx, it);
  return it === undefined || result?.kind !== 'take' ? undefined : acquireAsWinner(ctx, it, result);
}

/** Rule V85. */
export function loseElection(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  const result = it === undefined ? undefined : resultOf(ctx, it);
  if (result?.kind !== 'no') return undefined;
  return { why: `not acquiring the leader lock: ${result.why}`, wakeInMs: LIMITS.nudgeMs };
}
