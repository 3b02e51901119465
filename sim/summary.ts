import type { RunResult } from './run.ts';

/** Aggregated results of many runs. */
export interface Summary {
  readonly runs: number;
  readonly violations: readonly { readonly seed: number; readonly text: string }[];
  readonly perRun: Readonly<
    Record<
      | 'faults'
      | 'leaderChanges'
      | 'revocations'
      | 'acknowledged'
      | 'unknownOutcomes'
      | 'oneWayCuts'
      | 'lostAsynchronously'
      | 'excusedAfterThaw'
      | 'leftAlone'
      | 'acknowledgedByCancel'
      | 'healedInMs'
      | 'simulatedMs',
      number
    >
  >;
  readonly faults: Readonly<Record<string, number>>;
  /** Of the runs with a bad machine: how many ended in each way, and the longest wait for a commit that no exception covers. */
  readonly survival: { readonly outcomes: Readonly<Record<string, number>>; readonly longestOutageMs: number };
  /** Counts by the combination of processes that were paused together on one machine. */
  readonly standstills: Readonly<Record<string, number>>;
  /** Number of seeds in which the members' clocks run at different rates. */
  readonly withClockError: number;
  readonly rules: Readonly<Record<string, number>>;
  readonly situations: Readonly<Record<string, number>>;
  /** The `situation: rule` pairs that are missing from the decision table. */
  readonly undecided: readonly string[];
  /** The first seed that reaches each rule and each of those pairs. */
  readonly firstSeeds: Readonly<Record<string, number>>;
}

export function summarize(results: readonly RunResult[]): Summary {
  const mean = (of: (result: RunResult) => number): number =>
    results.reduce((sum, each) => sum + of(each), 0) / Math.max(1, results.length);
  const survivals = results.flatMap(({ survival, violation }) => (violation === undefined ? (survival ?? []) : []));
  return {
    runs: results.length,
    violations: results.flatMap(({ seed, violation }) =>
      violation === undefined ? [] : [{ seed, text: violation.text }],
    ),
    perRun: {
      faults: mean((each) => each.faultCount),
      leaderChanges: mean((each) => each.leaderChanges),
      revocations: mean((each) => each.revocations),
      acknowledged: mean((each) => each.acknowledged),
      unknownOutcomes: mean((each) => each.unknownOutcomes),
      oneWayCuts: mean((each) => each.oneWayCuts),
      lostAsynchronously: mean((each) => each.lostAsynchronously),
      excusedAfterThaw: mean((each) => each.excusedAfterThaw),
      leftAlone: mean((each) => each.leftAlone),
      acknowledgedByCancel: mean((each) => each.acknowledgedByCancel),
      healedInMs: mean((each) => each.healedInMs),
      simulatedMs: mean((each) => each.simulatedMs),
    },
    faults: totals(results.map((each) => each.survival?.faults ?? each.faults)),
    survival: {
      outcomes: totals(survivals.map(({ exception }) => new Map([[exception ?? 'served', 1]]))),
      longestOutageMs: survivals.reduce((most, { outageMs }) => Math.max(most, outageMs), 0),
    },
    standstills: totals(results.map((each) => each.standstills)),
    withClockError: results.filter((each) => each.clockRates.some((rate) => rate !== 1)).length,
    rules: totals(results.map((each) => each.rules)),
    situations: totals(results.map((each) => each.situations)),
    undecided: [...new Set(results.flatMap((each) => [...each.undecided]))].toSorted(),
    firstSeeds: Object.fromEntries(
      results
        .toReversed()
        .flatMap(({ seed, rules, undecided }) => [...rules.keys(), ...undecided].map((key) => [key, seed] as const)),
    ),
  };
}

function totals(counts: readonly ReadonlyMap<string, number>[]): Readonly<Record<string, number>> {
  const sums = new Map<string, number>();
  for (const each of counts) for (const [key, count] of each) sums.set(key, (sums.get(key) ?? 0) + count);
  return Object.fromEntries([...sums].toSorted(([a], [b]) => (a < b ? -1 : 1)));
}
