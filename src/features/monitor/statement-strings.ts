// Hides the strings of a statement that mentions a password. SQL has too many ways to write one for a pattern to find the right string.
import { HIDDEN } from '../../core/settings/mask.ts';
import { sqlTokens } from '../../postgres/access/sql/without-literals.ts';

const MENTION = /passw|passphrase|pwd|(?<![a-z])(?:pg|db)?pass(?![a-z])/i;
const HIDDEN_STRING = `'${HIDDEN}'`;
/** What PostgreSQL writes before a statement, or a part of one, in its log. In other languages, only the statement's first word tells. */
const LOGGED_STATEMENT =
  /\b(?:statement|query|query text|was running|process \d{1,10}|(?:execute|parse|bind) [^\n]{1,130}?): |\b(?:statement|expression|assignment|near) "| {2}(?:\S{1,30} ?: )?(?:select|with|insert|update|delete|call|copy|create|alter|set)\s/i;
/** A quote, or the value of SET, which needs none. */
const FIRST_VALUE = /'|\$(?:[^\s\d$][^\s$]{0,999})?\$|(?<=(?:pass|pwd)\w{0,63}"?\s{1,9}to\s{1,9})\S/i;

export function mentionsPassword(text: string): boolean {
  return MENTION.test(text);
}

/** It stops where the end of a string is unclear, as in truncated text. */
export function withoutStrings(statement: string): string {
  let [shown, last, beforeLast] = ['', '', ''];
  for (const { kind, text } of sqlTokens(statement)) {
    if (kind === 'comment') shown += /['"$]/.test(text) || mentionsPassword(text) ? `/* ${HIDDEN} */` : text;
    else if (text.trim() === '') shown += text;
    else {
      // SET takes a name or a number for its value. Elsewhere, a value in double quotes is a common mistake.
      const isValue = /^(to|=)$/i.test(last)
        ? mentionsPassword(beforeLast) && !/^(\$\d|[^\p{L}\d_"])/u.test(text)
        : /^"?password"?$/i.test(last) && text.startsWith('"');
      shown += kind === 'string' || kind === 'unclear' || isValue ? HIDDEN_STRING : text;
      [beforeLast, last] = [last, text];
    }
  }
  return shown;
}

export function quotesStatement(logEntry: string): boolean {
  return LOGGED_STATEMENT.test(logEntry);
}

/** Ends a log entry at its statement's first value. The text around a statement has quotes too, so the end of a string is unknown. */
export function untilFirstValue(logEntry: string): string {
  const start = Math.max(0, logEntry.search(LOGGED_STATEMENT));
  const offset = logEntry.slice(start).search(FIRST_VALUE);
  return offset < 0 ? logEntry : `${logEntry.slice(0, start + offset)}${HIDDEN_STRING} ...`;
}
