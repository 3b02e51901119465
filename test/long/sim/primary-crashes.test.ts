// Invariant A6: after a crash of the primary, writes resume by the faster way.
import { describe, expect, test } from 'vitest';
import { withOnlyCrash } from '../../../sim/fault/primary-crashes.ts';
import type { Options } from '../../../sim/options.ts';
import { simulate } from '../../../sim/run.ts';

const CRASHES = [
  'short-recovery',
  'long-recovery',
  'standby-catches-up',
  'standby-stays-behind',
  'crashing-query',
] as const;

describe.for(['priority', 'quorum'])('%s mode', (mode) => {
  test.for(CRASHES)('%s', async (crash) => {
    const options = (chosen: Options): Options => ({ ...withOnlyCrash(chosen, crash), isQuorum: mode === 'quorum' });
    const mutant = { name: crash, without: 'nothing', options };
    for (const seed of [1, 2, 3]) {
      const { violation, disturbances } = await simulate({ seed, mutant, isControl: true });
      expect({ seed, violation, disturbances }).toEqual({ seed, violation: undefined, disturbances: 1 });
    }
  });
});
