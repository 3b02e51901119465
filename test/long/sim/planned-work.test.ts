// Invariant A8: planned work never empties /sync while a spare replica streams, and does not wait for one that is frozen.
import { describe, expect, test } from 'vitest';
import { withOnlyPlannedWork } from '../../../sim/fault/planned-work.ts';
import type { Options } from '../../../sim/options.ts';
import { simulate } from '../../../sim/run.ts';
import { placed } from '../../../sim/sites.ts';

const sites = {
  members: placed('east', 'east', 'west'),
  policy: 'prefer_local',
  roundTripMs: 2,
  faults: 'none',
} as const;
const WORK = [
  'restart',
  'restart-both',
  'reinitialize',
  'shutdown',
  'switchover',
  'switchover-to-spare',
  'switchover-with-frozen-spare',
  'switchover-replaced',
  'switchover-with-frozen-leader',
  'restart-with-frozen-spare',
] as const;

describe.for([
  { mode: 'priority mode', seed: 1 },
  { mode: 'quorum mode', seed: 2, isQuorum: true },
  { mode: 'strict mode with sites', seed: 3, isStrict: true, sites },
  { mode: 'quorum mode with sites', seed: 4, isQuorum: true, sites },
])('$mode', (settings) => {
  test.for(WORK)('%s', async (work) => {
    const options = (chosen: Options): Options => ({ ...withOnlyPlannedWork(chosen, work), ...settings });
    const mutant = { name: work, without: 'nothing', options };
    const { violation, disturbances } = await simulate({ seed: settings.seed, mutant, isControl: true });
    expect({ violation, disturbances }).toEqual({ violation: undefined, disturbances: 1 });
  });
});
