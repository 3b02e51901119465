// Each seed simulates ten minutes of faults followed by recovery. Safety is checked at every step, and the seeds must
// cover enough faults and rules to be meaningful.
import { beforeAll, describe, expect, test } from 'vitest';
import { RULES } from '../../../src/core/decide/rules/priority.ts';
import { PAUSED_PROGRAMS } from '../../../sim/fault/program-pauses.ts';
import type { Summary } from '../../../sim/summary.ts';
import { simulateSeeds } from '../../support/simulate-seeds.ts';
import { NEVER_SIMULATED, SELDOM_SIMULATED } from './never-simulated.ts';

const FIRST_SEEDS = 60;
/** 130 and 186 found bugs, and the others reach rare rules. */
const LATER_SEEDS = [66, 71, 73, 77, 80, 84, 85, 91, 130, 186, 212];
const SEEDS = FIRST_SEEDS + LATER_SEEDS.length;
const NO_TIMEOUT = 0;
const BATCH_SEEDS = 20;
const LAST_SEED = 500;

/** A change of timing moves a rare rule to other seeds. This prints them, for `LATER_SEEDS`. */
async function unreachedByFurtherSeeds(rules: readonly string[], first = FIRST_SEEDS + 1): Promise<readonly string[]> {
  if (rules.length === 0 || first > LAST_SEED) return rules;
  console.error(`no seed has reached ${rules.join(', ')}; trying ${BATCH_SEEDS} more from ${first}`);
  const { violations, undecided, firstSeeds } = await simulateSeeds(first, BATCH_SEEDS);
  expect({ violations, undecided }).toEqual({ violations: [], undecided: [] });
  for (const id of rules) if (id in firstSeeds) console.error(`rule ${id} is reached by seed ${firstSeeds[id]}`);
  return unreachedByFurtherSeeds(
    rules.filter((id) => !(id in firstSeeds)),
    first + BATCH_SEEDS,
  );
}

describe(`${SEEDS} seeds`, () => {
  let summary: Summary;
  beforeAll(async () => {
    summary = await simulateSeeds(1, FIRST_SEEDS, '--also', LATER_SEEDS.join());
  }, NO_TIMEOUT);

  test('break no invariant, and every cluster is healthy after its faults', () => {
    expect(summary.runs).toBe(SEEDS);
    expect(summary.violations).toEqual([]);
  });

  test.each([
    ['faults', 10],
    ['leaderChanges', 3],
    ['acknowledged', 1000],
    ['unknownOutcomes', 1],
    ['oneWayCuts', 1],
  ] as const)('have on average enough %s', (figure, least) => {
    expect(summary.perRun[figure]).toBeGreaterThanOrEqual(least);
  });

  test('pause the processes of one machine in every combination, and kill a guard', () => {
    const stood = Object.keys(summary.standstills);
    const combinations = new Set(stood.map((text) => text.split(',')[0]));
    expect(combinations.size).toBe(2 ** PAUSED_PROGRAMS.length - 1);
    expect(stood.some((text) => text.endsWith('guard killed'))).toBe(true);
  });

  test('have clocks that run at different rates, in about half of them', () => {
    expect(summary.withClockError).toBeGreaterThan(SEEDS / 3);
    expect(summary.withClockError).toBeLessThan((SEEDS * 2) / 3);
  });

  test('use only rules that the decision table lists for the situation', () => {
    expect(summary.undecided).toEqual([]);
  });

  test('make every rule decide at least once, with further seeds if needed', { timeout: NO_TIMEOUT }, async () => {
    const expected = RULES.map(({ id }) => id).filter((id) => !NEVER_SIMULATED.has(id) && !SELDOM_SIMULATED.has(id));
    expect(await unreachedByFurtherSeeds(expected.filter((id) => summary.rules[id] === undefined))).toEqual([]);
  });

  test('reach no rule that is listed as never simulated', () => {
    expect([...NEVER_SIMULATED.keys()].filter((id) => summary.rules[id] !== undefined)).toEqual([]);
  });
});
