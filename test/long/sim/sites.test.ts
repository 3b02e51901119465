import { describe, expect, test } from 'vitest';
import { simulate } from '../../../sim/run.ts';
import { FIRST_SEED_WITH_SITES, withOnlySiteLosses } from '../../../sim/sites.ts';
import { simulateSeeds } from '../../support/simulate-seeds.ts';

test('clusters with sites break no invariant', async () => {
  expect(await simulateSeeds(FIRST_SEED_WITH_SITES, 20)).toMatchObject({ runs: 20, violations: [] });
});

describe.each([false, true])('quorum mode: %s', (isQuorum) => {
  function run(sites: object) {
    const options: typeof withOnlySiteLosses = (chosen) => {
      const calm = withOnlySiteLosses(chosen);
      return { ...calm, isQuorum, faultyMs: 300_000, ...(calm.sites && { sites: { ...calm.sites, ...sites } }) };
    };
    return simulate({
      seed: 1,
      mutant: { name: 'sites', without: 'nothing', options },
      isControl: true,
      isTraced: true,
    });
  }

  test('commits continue while any one site is lost, and the primary returns to the preferred site', async () => {
    const { violation, disturbances, rules } = await run({ preferred: 'east' });
    expect(violation).toBeUndefined();
    expect(disturbances).toBeGreaterThan(3);
    expect(rules.get('S10')).toBeGreaterThan(0);
  });

  test.each([30, 100, 200])('a round trip of %i ms changes neither the leader nor /sync', async (roundTripMs) => {
    const { violation, leaderChanges, trace } = await run({ roundTripMs, faults: 'none' });
    expect([violation, leaderChanges]).toEqual([undefined, 0]);
    const settled = trace.filter((line) => Number.parseFloat(line) > 60);
    expect(settled).not.toEqual([]);
    expect(settled.filter((line) => line.includes('/sync ='))).toEqual([]);
  });
});
