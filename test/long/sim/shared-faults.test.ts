// Invariant A10. The three seeds have priority, quorum and asynchronous replication.
import { expect, test } from 'vitest';
import { KEPT_PRIMARY_FAULTS, withLostStandby, withOnlySharedFault } from '../../../sim/fault/shared-faults.ts';
import { type Options, SHARED_FAULTS } from '../../../sim/options.ts';
import { simulate } from '../../../sim/run.ts';

test.for(SHARED_FAULTS)('the primary is replaced only if that helps: %s', async (fault) => {
  const mutant = { name: fault, without: 'nothing', options: (chosen: Options) => withOnlySharedFault(chosen, fault) };
  for (const seed of [1, 2, 3]) {
    const { violation, disturbances } = await simulate({ seed, mutant, isControl: true });
    expect({ seed, violation, disturbances }).toEqual({ seed, violation: undefined, disturbances: 1 });
  }
});

test.for([
  ...KEPT_PRIMARY_FAULTS.map((fault) => [fault, 'stays-down'] as const),
  ['refused-login', 'returns'] as const,
])('commits resume in %s, with a synchronous standby that %s', async ([fault, loss]) => {
  const mutant = {
    name: fault,
    without: 'nothing',
    options: (chosen: Options) => withLostStandby(chosen, fault, loss),
  };
  for (const seed of [1, 2, 3]) {
    const { violation, disturbances, undecided } = await simulate({ seed, mutant, isControl: true });
    expect([seed, violation, disturbances, ...undecided]).toEqual([seed, undefined, 1]);
  }
});
