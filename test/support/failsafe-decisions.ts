// Decisions of a member in a cluster of a, b and c in failsafe mode.
import { decide } from '../../src/core/decide/decide.ts';
import type { ClusterView } from '../../src/core/model/cluster.ts';
import type { Memory } from '../../src/core/model/memory.ts';
import type { Observation } from '../../src/core/model/observation.ts';
import type { Decision, FailsafeCall } from '../../src/core/model/plan.ts';
import { config, memory, NOW_MS, observation } from './core-builders.ts';

/** A /failsafe that lists all members. */
export const FAILSAFE = {
  a: 'http://a:8008/patroni',
  b: 'http://b:8008/patroni',
  c: 'http://c:8008/patroni',
};

/** The memory of a leader with no pending work. */
export const SERVING = { servingTerm: 10, checkpointTerm: 10, historyTerm: 10, statusAtMs: NOW_MS } as const;

export function decided(
  obs: Partial<Omit<Observation, 'cluster'>> & { cluster?: Observation['cluster'] | ClusterView },
  mem: Partial<Memory> = {},
): Decision {
  return decide(observation(obs), memory({ lastConfig: config({ failsafe_mode: true }), ...mem }));
}

/** The members from which the lease keeper requests grants, if any. */
export function callOf({ plan }: Decision): FailsafeCall | undefined {
  return plan.verdict.kind === 'renew' ? plan.verdict.failsafe : undefined;
}
