// What a table of statistics leaves out or only estimates, for kornakctl and the dashboard.
import { namesText } from '../../../core/basics/first-few.ts';
import type { StatsData, TableRow } from './stats.ts';

const NAMED_MAX = 5;

export function liveRows(
  { live_rows: count, live_rows_source: source }: TableRow,
  format: (count: number) => string = String,
): number | string {
  if (source === 'unknown') return source;
  return source === 'estimate' ? `~${format(count)}` : count;
}

export function tableNotes({ rows, skipped, database_count: count }: StatsData['tables']): readonly string[] {
  const late = skipped.filter((it) => it.is_out_of_time).map(({ database }) => database);
  const failed = skipped.filter((it) => it.is_out_of_time !== true);
  const sources = new Set(rows.map((row) => row.live_rows_source));
  return [
    sources.has('estimate') &&
      "~ marks the planner's estimate. This server has not counted those rows, as after a switchover or a restore.",
    sources.has('unknown') &&
      'A table with an unknown number of rows has not been analyzed. Run ANALYZE on the primary.',
    late.length > 0 &&
      `Read ${count - skipped.length} of ${count} databases within the time limit. Left out: ${namesText(late, NAMED_MAX)}. Choose one database to see its tables.`,
    ...failed.slice(0, NAMED_MAX).map(({ database, reason }) => `Database ${database} was skipped: ${reason}.`),
    failed.length > NAMED_MAX && `${failed.length - NAMED_MAX} more were skipped.`,
  ].filter((note) => note !== false);
}
