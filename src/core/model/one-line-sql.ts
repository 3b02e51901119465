// Advice is pasted from a terminal, so a control character in a name must neither show nor split its statement.
import { oneLine } from '../basics/one-line.ts';

const QUOTED = /"(?:[^"]|"")*"|\bE'(?:[^'\\]|''|\\.)*'|'(?:[^']|'')*'/gs;
/** The direction marks reorder the text around them. */
const UNPRINTABLE = /[\p{Cc}\u2028\u2029\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

/** The same statement without control characters. Names and strings that have one get SQL's escapes. It must have no comments. */
export function oneLineSql(sql: string): string {
  return oneLine(sql.replaceAll(QUOTED, withEscapes).replaceAll(/\s*\n\s*/g, ' '));
}

function withEscapes(quoted: string): string {
  if (quoted.search(UNPRINTABLE) < 0) return quoted;
  const escaped = (text: string, lead: string): string =>
    text.replaceAll(UNPRINTABLE, (character) => lead + character.charCodeAt(0).toString(16).padStart(4, '0'));
  if (quoted.startsWith('E')) return escaped(quoted, '\\u');
  const doubled = quoted.replaceAll('\\', '\\\\');
  return quoted.startsWith('"') ? `U&${escaped(doubled, '\\')}` : `E${escaped(doubled, '\\u')}`;
}
