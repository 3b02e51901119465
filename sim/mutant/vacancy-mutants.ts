import type { MemberData } from '../../src/core/model/cluster.ts';
import type { Observation } from '../../src/core/model/observation.ts';
import type { Plan, Step } from '../../src/core/model/plan.ts';
import { known } from '../../src/core/model/seen.ts';
import { withFaults } from './bias.ts';
import type { Mutant } from './mutant.ts';

export const takenAtOnce: Mutant = {
  name: 'vanished-key-taken-at-once',
  without: 'the wait for the deadline of a leader whose key vanished without a release',
  options: (options) => ({
    ...withFaults(options, { 'key-deleted-unseen': 8, 'key-deleted': 2, 'new-leader-cut': 2, 'store-cut': 2 }),
    memberCount: Math.max(3, options.memberCount),
    isSynchronous: false,
    isFailsafe: false,
    leaderBias: 0.9,
    leaderTtlMs: 6000,
    thinkMs: 60,
    faultEveryMs: 6000,
  }),
  decide: (decide) => (observation, memory) => decide(asIfExpired(observation), memory),
};

function asIfExpired(observation: Observation): Observation {
  const { vacancy } = observation;
  return vacancy?.manner === 'vanished' ? { ...observation, vacancy: { ...vacancy, manner: 'expired' } } : observation;
}

export const releasedFirst: Mutant = {
  name: 'key-released-first',
  without: 'stopping PostgreSQL before the leader lock is released',
  options: (options) => ({
    ...withFaults(options, { 'agent-stop': 4, switchover: 2 }),
    isSynchronous: false,
    leaderBias: 0.9,
    thinkMs: 40,
  }),
  decide: (decide) => (observation, memory) => {
    const decision = decide(observation, memory);
    return { ...decision, plan: withRelease(decision.plan, observation) };
  },
};

/** Releases the leader lock before stopping PostgreSQL. */
function withRelease(plan: Plan, { cluster, lease, self }: Observation): Plan {
  const isStop = plan.steps.some((step) => step.kind === 'startJob' && step.job.kind === 'stop');
  const own = known(cluster)?.members.find(({ name }) => name === self.name)?.data;
  if (!isStop || own === undefined || lease.kind !== 'held') return plan;
  const member: MemberData = { ...own, role: 'demoted', state: 'stopped' };
  const release: Step = { kind: 'releaseKey', term: lease.term, optime: undefined, timeline: undefined, member };
  return { ...plan, steps: [release, ...plan.steps] };
}
