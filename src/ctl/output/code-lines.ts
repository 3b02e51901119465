import { oneLine } from '../../core/basics/one-line.ts';
import type { Warning } from '../../errors/problem.ts';

/** From a member's response or event. Patroni sends neither field. */
export interface CodeAndHint {
  readonly code?: string | undefined;
  readonly hint?: string | undefined;
}

/** The lines to print below a member's message. */
export function codeLines({ code, hint }: CodeAndHint): readonly string[] {
  return Object.entries({ code, hint }).flatMap(([label, text]) =>
    text === undefined ? [] : [`  ${label}: ${oneLine(text)}`],
  );
}

export function warningText(warning: Warning): string {
  return [`Warning: ${oneLine(warning.message)}`, ...codeLines(warning)].join('\n');
}
