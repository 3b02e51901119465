import { oneLine } from '../../core/basics/one-line.ts';

/** A spreadsheet would evaluate it. A negative number is only a number. */
const FORMULA = /^(?!-\d+(?:\.\d+)?(?:e[+-]?\d+)?$)\s*[=+\-@]/;

/** One line for each row, quoted as in RFC 4180. An apostrophe in front keeps a formula as text. */
export function csvText(rows: readonly (readonly string[])[]): string {
  return rows.map((row) => row.map(csvField).join(',')).join('\n');
}

function csvField(value: string): string {
  const text = (FORMULA.test(value) ? "'" : '') + oneLine(value);
  return /[",;]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
