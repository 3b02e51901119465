import type { Observation } from '../../src/core/model/observation.ts';
import { withFaults } from './bias.ts';
import type { Mutant } from './mutant.ts';

/** Hides the granted TTL, both in the term record and in the lease polls. */
function unaware(observation: Observation): Observation {
  const { cluster, vacancy } = observation;
  if (cluster.kind !== 'seen' || cluster.value.term.value === undefined || vacancy === undefined) return observation;
  const term = { ...cluster.value.term, value: { ...cluster.value.term.value, grantedTtlMs: undefined } };
  return {
    ...observation,
    cluster: { ...cluster, value: { ...cluster.value, term } },
    vacancy: { ...vacancy, previous: vacancy.previous && { ...vacancy.previous, leaseTtlMs: 0 } },
  };
}

export const longLeaseUnheeded: Mutant = {
  name: 'long-lease-unheeded',
  without: 'the wait for the longer lease of an upgrade, after its key has vanished',
  options: (options) => ({
    ...withFaults(options, { 'key-deleted': 2 }),
    isSynchronous: false,
    watchdog: 'off',
    upgradesEveryMs: 10_000,
    leaderBias: 0.9,
  }),
  decide: (decide) => (observation, memory) => decide(unaware(observation), memory),
};
