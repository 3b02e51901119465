// Lists the affected objects for the operator. Pure.
import { firstFew } from '../../../core/basics/first-few.ts';

const LINES_MAX = 50;

/** Nothing if there are no lines. */
export function listed(heading: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [[heading, ...firstFew(lines, LINES_MAX)].join('\n  ')];
}
