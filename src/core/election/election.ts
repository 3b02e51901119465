import type { ClusterView, Vote } from '../model/cluster.ts';
import { comparePositions, positionToText, type WalPosition } from '../model/lsn.ts';
import type { Contender } from './contenders.ts';
import { electionOrder, precedence, type Ranked } from './order.ts';
import { hasPatroniReported } from './remembered.ts';
import { containsName, currentVotes, syncSetOf } from './sync-set.ts';

export interface Candidate {
  readonly name: string;
  readonly position: WalPosition;
  readonly priority: number;
  /** All members, including this one. */
  readonly field: readonly Contender[];
  /** Running members whose votes are worth waiting for. */
  readonly expected: readonly string[];
  /** Patroni members that have not answered since the leader key disappeared, and still may. */
  readonly unasked: readonly string[];
  /** Live members that may beat this one. Their positions are awaited even when the wait for the others is over. */
  readonly rivals?: readonly string[];
  /** The candidate that an operator requested. */
  readonly named: string | undefined;
  /** The leader that an operator is switching away from. It counts as a better candidate only if it has more WAL. */
  readonly leaving: string | undefined;
}

export type ElectionResult =
  /** Acquire the leader lock, conditional on the `counted` votes. */
  | { readonly kind: 'take'; readonly counted: readonly Vote[]; readonly why: string }
  /** Wait for a vote or a status from another member. */
  | { readonly kind: 'wait'; readonly for: 'votes'; readonly why: string }
  /** Wait for a better candidate. `name` is the best one; each candidate's turn is timed from the start of its turn. */
  | { readonly kind: 'wait'; readonly for: 'better'; readonly name: string; readonly why: string }
  | { readonly kind: 'no'; readonly why: string };

export interface ElectionTimers {
  /** The wait for the votes and answers of running members has timed out. */
  readonly votesOver: boolean;
  /** How many better candidates have used up their turn since `best` became the best one. */
  readonly turnsOver: (best: string) => number;
}

interface Race {
  readonly view: ClusterView;
  readonly me: Candidate;
  readonly mine: Vote;
  /** The other members' votes. With synchronous replication, only those of members in /sync. */
  readonly votes: readonly Vote[];
  /** Patroni members cannot vote, so their reported positions count instead. */
  readonly polled: readonly (Contender & { readonly position: WalPosition })[];
}

/** Whether this member acquires the free leader lock (docs/internals/safety.md). The caller has checked its tags and /sync. */
export function elect(view: ClusterView, me: Candidate, timers: ElectionTimers): ElectionResult {
  const mine = currentVotes(view).find((vote) => vote.name === me.name);
  if (mine === undefined)
    return { kind: 'wait', for: 'votes', why: "waiting for this member's vote to appear in etcd" };
  const race = raceOf(view, me, mine);
  const primary = me.field.find((each) => each.isPrimary && each.name !== me.name);
  if (primary !== undefined) return { kind: 'no', why: `${primary.name} is still running as primary` };

  const result = count(race);
  const isAskedFor = me.named === me.name;
  if (isAskedFor && result.kind === 'take') return result;
  const missing = missingOf(race, timers);
  if (missing.length > 0) return { kind: 'wait', for: 'votes', why: `waiting for the vote of ${missing.join(', ')}` };
  return (isAskedFor ? undefined : waitForBetter(race, timers)) ?? result;
}

/** If the best candidate does not take over, the second best gets the next turn, rather than the fastest. */
function waitForBetter(race: Race, timers: ElectionTimers): ElectionResult | undefined {
  const better = betterThanMe(race);
  const [best] = better;
  // I8: each turn ends, or a better candidate that never takes over would leave the cluster without a leader.
  const next = best && better[timers.turnsOver(best.name)];
  if (best === undefined || next === undefined) return undefined;
  return { kind: 'wait', for: 'better', name: best.name, why: precedence(next, ownRank(race)) };
}

function raceOf(view: ClusterView, me: Candidate, mine: Vote): Race {
  const syncSet = syncSetOf(view);
  const counts = (name: string): boolean => name !== me.name && (syncSet.length === 0 || containsName(syncSet, name));
  const polled = me.field.flatMap((each) =>
    each.position !== undefined && each.source === 'probe' && !each.canVote && counts(each.name)
      ? [{ ...each, position: each.position }]
      : [],
  );
  return { view, me, mine, votes: currentVotes(view).filter((vote) => counts(vote.name)), polled };
}

function missingOf({ view, me, votes, polled }: Race, { votesOver }: ElectionTimers): readonly string[] {
  const syncSet = syncSetOf(view);
  const awaited = new Set([...(votesOver ? [] : [...me.expected, ...me.unasked]), ...(me.rivals ?? [])]);
  const heard = new Set([me, ...votes, ...polled].map(({ name }) => name));
  const missing = [...awaited].filter((name) => !heard.has(name));
  return syncSet.length === 0 ? missing : missing.filter((name) => containsName(syncSet, name));
}

/** The readiness, the fitness and the site come from etcd, which is what the other members see. */
function ownRank({ me: { name, position, priority, field }, mine }: Race): Ranked {
  const { isLocal, isInRequestedSite, fitness } = field.find((each) => each.name === name) ?? {};
  return { name, position, priority, readiness: mine.readiness, isLocal, isInRequestedSite, fitness };
}

/** The eligible members that rank above this one, best first. */
function betterThanMe(race: Race): readonly Ranked[] {
  const { me, votes, polled } = race;
  const own = ownRank(race);
  const known = me.field.flatMap((each) => {
    const vote = votes.find((one) => one.name === each.name);
    const position = vote?.position ?? polled.find((one) => one.name === each.name)?.position;
    return position === undefined || each.bars.length > 0 ? [] : [{ ...each, position }];
  });
  const isLeft = (each: Ranked): boolean =>
    each.name === me.leaving && comparePositions(each.position, me.position) <= 0;
  const order = electionOrder([own, ...known]);
  return known.filter((each) => !isLeft(each) && order(each, own) < 0).toSorted(order);
}

/** A Patroni member promotes before it writes /sync. A standby whose member key has expired may be a Patroni member. */
function mayPatroniHaveLed(view: ClusterView, { field }: Candidate): boolean {
  const voters = field.filter((each) => each.isVoter);
  const isAllThere = syncSetOf(view).every((name) => voters.some((each) => containsName([each.name], name)));
  return voters.some((each) => !each.canVote) || (!isAllThere && hasPatroniReported(view));
}

function votesText(votes: number): string {
  return votes === 1 ? '1 vote' : `${votes} votes`;
}

function count({ view, me, mine, votes, polled }: Race): ElectionResult {
  const { sync } = view;
  const isNotAhead = ({ position }: { readonly position: WalPosition }): boolean =>
    comparePositions(position, me.position) <= 0;
  // I2, I5: a vote that is ahead must not fill the quorum. Its owner may be the only one of those members with an
  // acknowledged commit.
  const counted = [...votes.filter(isNotAhead), mine];
  if (syncSetOf(view).length === 0) {
    const ahead = [...votes, ...polled].filter((each) => !isNotAhead(each)).map((each) => each.name);
    const left = ahead.length === 0 ? '' : `; ${ahead.join(', ')} is ahead but has not taken over`;
    return {
      kind: 'take',
      counted,
      why: `best WAL position (${positionToText(me.position)}) of ${votesText(counted.length)}${left}`,
    };
  }
  // I2: each takeover by a Kornak member names its winner in /sync, so no other leader has acknowledged a commit since.
  // If a Patroni member may have led, its commits would be lost without the count below.
  if (sync.value.leader === me.name && !mayPatroniHaveLed(view, me))
    return {
      kind: 'take',
      counted,
      why: '/sync still names this member as the leader, so no other member has led since',
    };
  const agreeing = counted.length + polled.filter(isNotAhead).length;
  // I2: any `quorum + 1` members of the sync set include one with every acknowledged commit (I6). None of those counted
  // is ahead of this member, so it has them too. One fewer is not enough: with standbys a and b and quorum 1, a commit
  // may have reached only a, and b would lose it by winning on its own vote.
  const needed = sync.value.quorum + 1;
  const why = `${votesText(agreeing)} from synchronous members at or behind ${positionToText(me.position)}, ${needed} needed`;
  return agreeing < needed ? { kind: 'no', why } : { kind: 'take', counted, why };
}
