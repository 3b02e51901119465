import type { ClusterView, Vote } from '../../src/core/model/cluster.ts';
import type { StandbyStatus } from '../../src/core/model/local-postgres.ts';
import { comparePositions } from '../../src/core/model/lsn.ts';
import type { Observation } from '../../src/core/model/observation.ts';
import { known } from '../../src/core/model/seen.ts';
import { isNeverLeader } from '../../src/core/model/tags.ts';
import { withElectionRace } from '../fault/election-races.ts';
import type { FaultKind } from '../fault/kinds.ts';
import type { Options } from '../options.ts';
import { withFaults } from './bias.ts';
import type { Mutant } from './mutant.ts';
import { withTxn } from './renewal-txn.ts';

/** Commits wait for one of two standbys, and the leader changes often. */
export function contested(options: Options, faults: Partial<Record<FaultKind, number>>): Options {
  return {
    ...withFaults(options, faults),
    isSynchronous: true,
    isQuorum: true,
    isStrict: false,
    memberCount: 3,
    synchronousNodeCount: 1,
    leaderBias: 0.6,
    thinkMs: 60,
    primaryRaceBackoffMs: 0,
  };
}

type MutateView = (view: ClusterView, standby: StandbyStatus, observation: Observation) => ClusterView;

/** Alters a standby's view of the cluster. */
export function ofStandbys(mutate: MutateView): NonNullable<Mutant['decide']> {
  return (decide) => (observation, memory) => {
    const { cluster, postgres } = observation;
    if (cluster.kind !== 'seen' || postgres.sql.kind !== 'seen' || postgres.sql.value.kind !== 'standby')
      return decide(observation, memory);
    const value = mutate(cluster.value, postgres.sql.value, observation);
    return decide({ ...observation, cluster: { ...cluster, value } }, memory);
  };
}

/** A vote that was never cast. With revision 0, the takeover checks that the key does not exist. */
function voteOf(view: ClusterView, name: string, standby: StandbyStatus): Vote {
  const position = { timeline: standby.timeline, lsn: standby.receivedLsn };
  return { name, term: view.term.revision, position, revision: 0 };
}

export const positionsAsVotes: Mutant = {
  name: 'positions-as-votes',
  without: 'real votes: every running member that is not ahead is counted as a voter',
  options: (options) => contested(options, { 'machine-freeze': 5, 'lease-revoked': 3, 'store-cut': 3, 'link-cut': 2 }),
  decide: ofStandbys((view, standby, { self }) => {
    if (view.leader !== undefined) return view;
    const reported = view.members.filter(
      ({ name, data }) =>
        name !== self.name &&
        data.state === 'running' &&
        (data.xlogLocation ?? 0n) <= standby.receivedLsn &&
        !view.votes.some((vote) => vote.name === name && vote.term === view.term.revision),
    );
    const others = view.votes.filter((vote) => !reported.some(({ name }) => name === vote.name));
    return { ...view, votes: [...others, ...reported.map(({ name }) => voteOf(view, name, standby))] };
  }),
};

export const streamedUnderVote: Mutant = {
  name: 'streamed-despite-vote',
  without: 'withdrawing a vote before streaming again',
  // The leader is briefly silent while one voter cannot vote. The other voter's vote remains, and the term continues.
  options: (options) => ({
    ...contested(options, { 'machine-freeze': 12, 'store-cut': 12 }),
    leaderBias: 0.4,
    leaderTtlMs: 10_000,
    faultEveryMs: 4000,
    faultLengthMs: 3000,
  }),
  decide: (decide) => (observation, memory) => {
    const { cluster, self } = observation;
    const decision = decide(observation, memory);
    if (cluster.kind !== 'seen' || !decision.plan.steps.some(({ kind }) => kind === 'withdrawVote')) return decision;
    const votes = cluster.value.votes.filter(({ name }) => name !== self.name);
    const seen = { ...cluster, value: { ...cluster.value, votes } };
    return decide({ ...observation, cluster: seen }, { ...memory, vote: undefined });
  },
};

export const withdrawnBlindly: Mutant = {
  name: 'withdrawn-without-comparing',
  without: 'the comparison of the leader key when a vote is withdrawn',
  options: (options) => withElectionRace(options, 'unseen-takeover'),
  store: (store) =>
    withTxn(store, (txn, budgetMs) => {
      const [first] = txn.success;
      const isWithdrawal = first?.kind === 'delete' && first.key.includes('/pledge/');
      return store.txn(isWithdrawal ? { ...txn, compares: [] } : txn, { budgetMs });
    }),
};

export const bestOfThoseWhoMay: Mutant = {
  name: 'best-of-those-who-may-lead',
  without: 'the positions of members that cannot become the leader',
  options: (options) => withElectionRace(options, 'barred-voter-ahead'),
  decide: ofStandbys((view, standby) => {
    const own = { timeline: standby.timeline, lsn: standby.receivedLsn };
    const mayNot = (name: string): boolean =>
      view.members.some((each) => each.name === name && isNeverLeader(each.data.tags));
    const votes = view.votes.map((vote) =>
      mayNot(vote.name) && comparePositions(vote.position, own) > 0 ? { ...vote, position: own } : vote,
    );
    return { ...view, votes };
  }),
};

export const handedOverWithoutQuorum: Mutant = {
  name: 'handover-without-quorum',
  without: 'the count of votes in a direct handover: any synchronous standby acquires a released lock alone',
  options: (options) => contested(options, { 'postgres-kill': 8, 'agent-stop': 8, 'link-cut': 8 }),
  decide: (decide) => (observation, memory) => {
    const alone = ofStandbys((view, _standby, { self }) => ({
      ...view,
      members: view.members.filter(({ name }) => name === self.name),
      votes: view.votes.filter(({ name }) => name === self.name),
      sync: { ...view.sync, value: { ...view.sync.value, quorum: 0 } },
    }))(decide)(observation, memory);
    const [step] = alone.plan.steps;
    const quorum = known(observation.cluster)?.sync.value.quorum ?? 0;
    if (alone.rule !== 'V28' || step?.kind !== 'takeKey') return decide(observation, memory);
    // Only the count is removed: /sync keeps its quorum.
    const sync = step.takeOver.sync && { ...step.takeOver.sync, quorum };
    return { ...alone, plan: { ...alone.plan, steps: [{ ...step, takeOver: { ...step.takeOver, sync } }] } };
  },
};
