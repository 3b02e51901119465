// What `kornakctl restore --table` prints.
import { GIB } from '../../../core/basics/magnitudes.ts';
import { oneLineSql } from '../../../core/model/one-line-sql.ts';
import { durationText, sizeText } from '../../../core/model/units.ts';
import type { TablesPlan, TablesRestored } from '../tables.ts';
import { type Row, rows, sourceRows } from './texts.ts';

export function tablesPlanLines(plan: TablesPlan, isExclusive: boolean): readonly string[] {
  const { database, copy, tables, sequence_margin: margin } = plan;
  const sequences = `skip every value that other tables refer to, and ${margin.toLocaleString('en-US')} more (at most a tenth of what is left)`;
  return [
    `Restore tables into database ${database}; cluster ${copy.cluster} keeps running`,
    ...rows([
      ...tables.map((table): Row => ['Table', tableText(table)]),
      ...sourceRows(copy, isExclusive),
      ['Sequences', tables.some(({ as }) => as === null) && sequences],
      ['Space', spaceText(plan)],
      ['Time', timeText(plan)],
      ...[...copy.notes, ...plan.notes].map((note): Row => ['Note', note]),
    ]),
  ];
}

function tableText({ table, as, bytes, is_unlogged: isUnlogged }: TablesPlan['tables'][number]): string {
  if (as === null)
    return `${table} is gone; it returns with the views, foreign keys, policies and triggers that needed it at the target`;
  const kind = isUnlogged ? ', which is unlogged because a publication would include it' : '';
  return `${table} ${bytes === null ? 'is gone' : 'exists and is not changed'}; its old rows arrive in ${as}${kind}`;
}

/** Undefined if the size of a table is unknown. */
function totalBytes({ tables }: TablesPlan): number | undefined {
  return tables.some(({ bytes }) => bytes === null) ? undefined : tables.reduce((sum, it) => sum + (it.bytes ?? 0), 0);
}

function spaceText(plan: TablesPlan): string {
  const { backup, member } = plan.copy;
  const bytes = totalBytes(plan);
  const size = bytes === undefined ? 'the former size of the tables' : `about ${sizeText(bytes)}`;
  return `${sizeText(backup.bytes)} on ${member} for a temporary copy of all databases, and ${size} on every member`;
}

function timeText(plan: TablesPlan): string {
  const about = (ms: number): string => `about ${durationText(Math.max(1_000, Number(ms.toPrecision(1))))}`;
  const bytes = totalBytes(plan);
  const basis = plan.is_from_drill ? 'like the last drill' : 'a guess, because no drill has measured it';
  const load =
    bytes === undefined
      ? `${about(plan.load_ms_per_gb)} for each GB of the tables`
      : `${about((plan.load_ms_per_gb * bytes) / GIB)} for the tables`;
  return `${about(plan.copy_ms)} for the copy (${basis}), and ${load}`;
}

export function tablesRestoredLines(result: TablesRestored): readonly string[] {
  const { database, stopped, tables, dependents, notes } = result;
  const repairs = tables.flatMap(({ insert_missing: sql }) => (sql === undefined ? [] : `  ${oneLineSql(sql)}`));
  const copies = tables.flatMap(({ as }) => as ?? []).join(', ');
  return [
    ...tables.map(
      ({ table, as, rows: count }) =>
        `Restored ${table}${as === null ? '' : ` as ${as}`} in database ${database} (rows: ${count}).`,
    ),
    ...dependents.map((name) => `Restored ${name}.`),
    `Recovery stopped ${stopped}.`,
    ...notes.map((note) => `Note: ${note}`),
    ...(repairs.length === 0 ? [] : ['To put back every row that was deleted since then:', ...repairs]),
    ...(copies === ''
      ? []
      : [`See docs/backup/undo-a-mistake.md for other repairs. When you are done: DROP TABLE ${copies};`]),
  ];
}
