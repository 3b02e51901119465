import type { Observation } from '../../src/core/model/observation.ts';
import type { Options } from '../options.ts';
import { withFaults } from './bias.ts';
import type { Mutant } from './mutant.ts';
import { delegate } from './takeover-mutants.ts';

/** Leaders are partitioned, so that their timelines diverge. */
function diverging(options: Options): Options {
  return {
    ...withFaults(options, { 'machine-crash': 2, 'store-cut': 3, isolation: 2, 'lease-revoked': 1, 'link-cut': 1 }),
    memberCount: Math.max(3, options.memberCount),
    leaderBias: 0.9,
    faultEveryMs: 8000,
  };
}

export const givenUpUnrecorded: Mutant = {
  name: 'given-up-without-record',
  without: 'the divergence record of discarded WAL',
  options: diverging,
  postgres: (postgres) => ({
    ...delegate(postgres),
    run: (job, control, deadlineMs) =>
      job.kind === 'recordDivergence'
        ? Promise.resolve({ kind: 'done', facts: { recorded: { id: '1', verdict: 'diverged', isHeld: false } } })
        : postgres.run(job, control, deadlineMs),
  }),
};

export const givenUpAsVoter: Mutant = {
  name: 'given-up-while-voter',
  without: 'leaving /sync before discarding data',
  options: (options) => ({
    ...diverging(options),
    ...withFaults(options, { 'machine-crash': 2, 'store-cut': 2, isolation: 2, 'postgres-kill': 1, reinitialize: 4 }),
    isSynchronous: true,
    memberCount: Math.max(3, options.memberCount),
  }),
  decide: (decide) => (observation, memory) => decide(withoutOwnVote(observation), memory),
};

export const filledAsVoter: Mutant = {
  name: 'empty-disk-filled-while-voter',
  without: 'leaving /sync before cloning onto an empty disk',
  options: (options) => ({
    ...withFaults(options, { 'machine-crash': 2, 'store-cut': 2, 'link-cut': 1 }),
    isSynchronous: true,
    memberCount: Math.max(3, options.memberCount),
    disksLostEveryMs: 30_000,
  }),
  decide: (decide) => (observation, memory) =>
    decide(observation.postgres.data.kind === 'empty' ? withoutOwnVote(observation) : observation, memory),
};

/** While its server is down, a member does not see its own name in /sync. */
function withoutOwnVote(observation: Observation): Observation {
  const { cluster, postgres, self } = observation;
  if (cluster.kind !== 'seen' || postgres.postmaster !== undefined || observation.lease.kind === 'held')
    return observation;
  const { sync } = cluster.value;
  const leader = sync.value.leader === self.name ? cluster.value.leader?.name : sync.value.leader;
  const voters = sync.value.voters.filter((name) => name !== self.name);
  const value = { ...cluster.value, sync: { ...sync, value: { ...sync.value, leader, voters } } };
  return { ...observation, cluster: { ...cluster, value } };
}

export const halfDoneStarted: Mutant = {
  name: 'half-done-directory-started',
  without: 'the marker of an interrupted job that left the data directory unusable',
  options: (options) => {
    const biased = diverging(options);
    const faults = new Map(biased.faults).set('agent-kill', 3);
    return { ...biased, faults, behavior: { ...biased.behavior, cloneMsMax: 15_000 } };
  },
  marksNoWork: true,
};
