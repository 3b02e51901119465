// Prints the times of the commands, and compares them with their targets.
import { table } from '../report/markdown.ts';
import type { Timing } from './timing.ts';

/** In the order in which they run. The dead node returns before the catalog grows. */
export const CONDITIONS = ['empty', 'dead', 'large'] as const;
export type Condition = (typeof CONDITIONS)[number];
const PLACES = ['node', 'operator'] as const;

export const LOGIN = 'ssh HOST true';
export const PATRONI_LIST = 'patronictl list';
export const PAGE = 'page: ';

export interface Result extends Timing {
  readonly name: string;
  readonly condition: Condition;
  readonly place: (typeof PLACES)[number];
}

interface Target {
  readonly title: string;
  readonly applies: (result: Result) => boolean;
  /** Undefined if the figure that it depends on was not measured. */
  readonly limitMs: (result: Result, like: (other: Partial<Result>) => Result | undefined) => number | undefined;
}

const TARGETS: readonly Target[] = [
  {
    title: `From the operator's machine: the time on a node, plus 1.5 times "${LOGIN}"`,
    applies: ({ place, condition }) => place === 'operator' && condition !== 'dead',
    limitMs(_, like) {
      const local = like({ place: 'node' });
      const login = like({ name: LOGIN });
      return local && login && local.ms + 1.5 * login.ms;
    },
  },
  {
    title: `On a node: half of "${PATRONI_LIST}"`,
    applies: ({ name, place }) => name === 'list' && place === 'node',
    limitMs(_, like) {
      const peer = like({ name: PATRONI_LIST });
      return peer && peer.ms / 2;
    },
  },
  {
    title: 'On the large cluster: five times the empty one, or more if the output grows more',
    applies: ({ condition, name }) => condition === 'large' && name !== LOGIN,
    limitMs({ bytes }, like) {
      const empty = like({ condition: 'empty' });
      return empty && empty.ms * Math.max(5, bytes / Math.max(1, empty.bytes));
    },
  },
  {
    title: 'With one node dead: 3 s longer',
    applies: ({ condition }) => condition === 'dead',
    limitMs(_, like) {
      const healthy = like({ condition: 'empty' });
      return healthy && healthy.ms + 3_000;
    },
  },
];

function seconds(ms: number): string {
  return (ms / 1000).toFixed(2);
}

function find(results: readonly Result[], wanted: Pick<Result, 'name' | 'condition' | 'place'>): Result | undefined {
  return results.find(
    ({ name, condition, place }) => name === wanted.name && condition === wanted.condition && place === wanted.place,
  );
}

function cellOf(result: Result | undefined): string {
  if (result === undefined) return '';
  const notes = [result.isPartial ? 'partial' : [], result.failure === undefined ? [] : 'failed'].flat();
  const worst = result.worstMs === result.ms ? [] : [`(${seconds(result.worstMs)})`];
  return [seconds(result.ms), ...worst, ...notes].join(' ');
}

export function timeTable(results: readonly Result[]): readonly string[] {
  const columns = CONDITIONS.filter((condition) => results.some((each) => each.condition === condition)).flatMap(
    (condition) => PLACES.map((place) => ({ condition, place })),
  );
  const rows = [...new Set(results.map(({ name }) => name))].map((name) => [
    name,
    ...columns.map((column) => cellOf(find(results, { ...column, name }))),
  ]);
  return table(['Seconds: median (worst)', ...columns.map(({ condition, place }) => `${condition}, ${place}`)], rows);
}

/** For each target, the results that miss it, or else the one that comes closest to its limit. */
export function targetLines(results: readonly Result[]): readonly string[] {
  return TARGETS.flatMap(({ title, applies, limitMs }) => {
    const judged = results
      .filter(applies)
      .flatMap((result) => {
        const limit = limitMs(result, (other) => find(results, { ...result, ...other }));
        return limit === undefined ? [] : [{ ...result, limit }];
      })
      .toSorted((a, b) => b.ms / b.limit - a.ms / a.limit);
    if (judged.length === 0) return [];
    const missed = judged.filter(({ ms, limit }) => ms > limit);
    const lines = (missed.length > 0 ? missed : judged.slice(0, 1)).map(
      ({ name, condition, place, ms, limit }) =>
        `  ${name} (${condition}, ${place}): ${seconds(ms)} s, with a limit of ${seconds(limit)} s`,
    );
    return [`${title}: ${judged.length - missed.length} of ${judged.length} are within it.`, ...lines];
  });
}
