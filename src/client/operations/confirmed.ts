// Compares a plan with the one that the operator has confirmed.

/** Setup asks on the operator's machine, and runs the command with --force on a node. This passes it the text that was shown. */
export const CONFIRMED_VARIABLE = 'KORNAK_CONFIRMED_PLAN';

/** A count, a size, or a duration such as `2 min 5 s`. */
const AMOUNT = /\d+(?:\.\d+)?(?: (?:bytes|[kMGTP]B|ms|s|min|h|d)(?: \d+ (?:s|min|h))?)?/;
/** A segment's name, or an LSN. */
const WAL_POSITION = /[\dA-F]{24}|[\dA-F]+\/[\dA-F]+/;
/** The digits in a name, a date or a backup's label are no figure. */
const FIGURE = new RegExp(`(?<![\\w-])(?:${WAL_POSITION.source}|${AMOUNT.source})(?![\\w-])`, 'g');

/** The lines of `current` that the operator has not seen. A figure may differ, because it changes while the operator reads. */
export function unconfirmedLines(current: readonly string[], confirmed: readonly string[]): readonly string[] {
  const seen = new Set(confirmed.map(withoutFigures));
  return current.filter((line) => !seen.has(withoutFigures(line)));
}

function withoutFigures(line: string): string {
  return line.replaceAll(FIGURE, '#');
}
