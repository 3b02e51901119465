// Invariant A5: a half-broken member is replaced in time, and nothing else changes.
import { describe, expect, test } from 'vitest';
import { withOnlyGrayFault } from '../../../sim/fault/gray-links.ts';
import type { Options } from '../../../sim/options.ts';
import { simulate } from '../../../sim/run.ts';

describe.for([
  { mode: 'priority', isQuorum: false, memberCount: 3 },
  { mode: 'quorum', isQuorum: true, memberCount: 3 },
  { mode: 'default', isQuorum: true, requiresStandby: true, memberCount: 3 },
  { mode: 'required priority', isQuorum: false, requiresStandby: true, memberCount: 3 },
  { mode: 'strict priority', isQuorum: false, isStrict: true, memberCount: 5 },
])('$mode mode with $memberCount members', (settings) => {
  test.for([
    'standby-loses-wal',
    'standby-agent-hangs',
    'standby-slow',
    'all-slow',
    'standby-disks-stall',
    'primary-loses-wal',
    'all-lose-wal',
  ] as const)('%s', async (fault) => {
    const options = (chosen: Options): Options => ({ ...withOnlyGrayFault(chosen, fault), ...settings });
    for (const seed of [1, 2]) {
      const { violation, disturbances } = await simulate({
        seed,
        mutant: { name: fault, without: 'nothing', options },
        isControl: true,
      });
      expect({ seed, violation, disturbances }).toEqual({ seed, violation: undefined, disturbances: 1 });
    }
  });
});
