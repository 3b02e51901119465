// The ways to stack the load.
import { type LoadPoint, type LoadReport, type PeriodQuery, WAIT_NAMES } from '../../../src/features/history/model.ts';
import { total } from '../../../src/features/history/series.ts';

export const STACKS = [
  ['waits', 'By wait'],
  ['queries', 'By query'],
  ['members', 'By member'],
] as const;
export type Stack = (typeof STACKS)[number][0];

export interface Layer {
  readonly label: string;
  readonly color: string;
  readonly sessionsAt: (point: LoadPoint) => number;
}

const COLORS = 6;
const ROUNDING = 0.005;

function colorAt(index: number): string {
  return `var(--series-${index % COLORS})`;
}

export function queryLabel(row: PeriodQuery): string {
  return row.query ?? `Query ID ${row.query_id}, whose text was not recorded`;
}

/** From the bottom up, without the empty ones. */
export function layersOf({ points, queries, members }: LoadReport, stack: Stack): readonly Layer[] {
  const labels = {
    waits: Object.entries(WAIT_NAMES),
    queries: queries.slice(0, COLORS - 1).map((row) => [row.key, queryLabel(row)] as const),
    members: members
      .map(({ name }) => name)
      .toSorted()
      .map((name) => [name, name] as const),
  };
  const layers = labels[stack].map(([key, label], index): Layer => ({
    label,
    color: colorAt(index),
    sessionsAt: (point) => point[stack][key] ?? 0,
  }));
  const rest = (point: LoadPoint): number => Math.max(0, total(point.waits) - total(point.queries));
  if (stack === 'queries') layers.push({ label: 'Other', color: colorAt(COLORS - 1), sessionsAt: rest });
  return layers.filter(({ sessionsAt }) => points.some((point) => sessionsAt(point) > ROUNDING));
}
