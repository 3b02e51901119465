import { expect, test } from 'vitest';
import type { Mutant } from '../../../sim/mutant/mutant.ts';
import type { Options } from '../../../sim/options.ts';
import { simulate } from '../../../sim/run.ts';

/** The only faults are repeated etcd outages, lasting seconds to minutes. */
function outages(isFailsafe: boolean): Mutant {
  const options = (chosen: Options): Options => ({
    ...chosen,
    memberCount: 3,
    isFailsafe,
    leaderTtlMs: 3_000,
    lossRate: 0,
    slowRate: 0,
    networkDelayMs: 0.6,
    lostAnswerRate: 0,
    behavior: { ...chosen.behavior, jobFailureRate: 0, cloneMsMax: 1_000 },
    faults: new Map([['store-outage', 1]]),
    faultEveryMs: 25_000,
    faultLengthMs: 20_000,
    faultyMs: 300_000,
  });
  return { name: 'outages', without: 'nothing', options };
}

const run = (seed: number, isFailsafe: boolean): ReturnType<typeof simulate> =>
  simulate({ seed, mutant: outages(isFailsafe), isControl: true });

test.each([1, 2, 3, 4, 5])('seed %i: failsafe mode keeps the primary through etcd outages', async (seed) => {
  const { violation, leaderChanges, rules, faultCount } = await run(seed, true);
  expect(violation).toBeUndefined();
  expect(faultCount).toBeGreaterThan(0);
  expect(leaderChanges).toBe(0);
  // The primary was neither killed nor restarted.
  expect(rules.get('F30')).toBeUndefined();
  expect(rules.get('F40')).toBeUndefined();
});

test('without failsafe mode the same outages stop the primary', async () => {
  const { violation, rules } = await run(1, false);
  expect(violation).toBeUndefined();
  expect(rules.get('F40')).toBeGreaterThan(0);
});
