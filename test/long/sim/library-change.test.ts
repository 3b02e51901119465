// Invariant I12: a primary with another collation library is closed to background writers if it must be, and then opens.
import { describe, expect, test } from 'vitest';
import { withLibraryChange } from '../../../sim/fault/library-change.ts';
import type { Options } from '../../../sim/options.ts';
import { simulate } from '../../../sim/run.ts';

describe.for(['switchover', 'no-index', 'late-index', 'lost-wal'] as const)('%s', (name) => {
  test.for([1, 2, 3, 4])('seed %i', async (seed) => {
    const options = (chosen: Options): Options => ({ ...withLibraryChange(chosen, name), isStrict: seed === 4 });
    const result = await simulate({ seed, mutant: { name, without: 'nothing', options }, isControl: true });
    expect([result.violation, result.disturbances]).toEqual([undefined, 1]);
  });
});
