// The leader's key can be gone when maintenance mode ends. Mixed faults seldom arrange that.
import { expect, test } from 'vitest';
import { simulate } from '../../../sim/run.ts';

const SEEDS_MAX = 20;
const FAULTS = new Map([
  ['pause', 3],
  ['agent-kill', 2],
  ['lease-revoked', 1],
]);
const mutant = {
  name: 'maintenance',
  without: 'nothing',
  options: (chosen) => ({ ...chosen, memberCount: 3, faults: FAULTS, faultEveryMs: 8000, thinkMs: 150 }),
};

test('the replicas wait for an unguarded primary (V48), which acquires the lock again (Y88)', async () => {
  let unused = ['V48', 'Y88'];
  for (let seed = 1; seed <= SEEDS_MAX && unused.length > 0; seed++) {
    const { violation, rules } = await simulate({ seed, mutant, isControl: true });
    expect({ seed, violation }).toEqual({ seed, violation: undefined });
    unused = unused.filter((id) => !rules.has(id));
  }
  expect(unused).toEqual([]);
});

test('a paused standby cluster gets its leader back (Y78), which is not promoted in that term', async () => {
  const options: typeof mutant.options = (chosen) => ({ ...mutant.options(chosen), keepsStandbyPeriods: true });
  let acquisitions = 0;
  // These seeds have periods as a standby cluster.
  for (let seed = 3; seed < 8 * SEEDS_MAX && acquisitions < 5; seed += 8) {
    const { violation, rules, undecided } = await simulate({ seed, mutant: { ...mutant, options }, isControl: true });
    expect({ seed, violation, undecided }).toEqual({ seed, violation: undefined, undecided: new Set() });
    acquisitions += rules.get('Y78') ?? 0;
  }
  expect(acquisitions).toBeGreaterThan(0);
});
