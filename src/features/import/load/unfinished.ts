// Plain indexes and the contents of materialized views can be computed again, so a load is kept without them.
import { oneLineSql } from '../../../core/model/one-line-sql.ts';
import { DUMP_ERRORS } from '../../../errors/features/dump.ts';
import { Refusal } from '../../../system/refusal.ts';

export interface Unfinished {
  /** With its kind, such as "index public.orders_day". */
  readonly name: string;
  readonly reason: string;
  /** The statements that complete it. */
  readonly sql: string;
}

/** Throws Refusal if anything is unfinished. The error takes the place of the result, so it repeats the `notes`. */
export function assertFinished(
  outcome: string,
  unfinished: readonly Unfinished[],
  notes: readonly string[],
  problem = DUMP_ERRORS.incomplete,
): void {
  if (unfinished.length === 0) return;
  const lines = [
    ...unfinished.flatMap(({ name, reason, sql }) => [
      `-- ${name}: ${reason}`.replaceAll(/\s+/g, ' '),
      oneLineSql(sql),
    ]),
    ...notes.map((note) => `-- Note: ${note}`.replaceAll(/\s+/g, ' ')),
  ];
  throw new Refusal(problem({ outcome, objects: lines.map((line) => `\n    ${line}`).join('') }));
}
