// Hides the strings of a statement that mentions a password or another secret. SQL has too many ways to write one for a pattern to find the right string.
import { HIDDEN } from '../../../core/settings/mask.ts';
import { sqlTokens } from './without-literals.ts';

const PASSWORD = /passw|passphrase|pwd|(?<![a-z])(?:pg|db)?pass(?![a-z])/i;
const OTHER_SECRET = /(?:secret|token|_key)\b/i;
/** In these, a word without quotes is a column, as in a join on `date_key`. */
const QUERY = /\b(?:select|update|delete|merge)\s/i;
const HIDDEN_STRING = `'${HIDDEN}'`;
/** What PostgreSQL writes before a statement, or a part of one, in its log. In other languages, only the statement's first word tells. */
const LOGGED_STATEMENT =
  /\b(?:statement|query|query text|was running|process \d{1,10}|(?:execute|parse|bind) [^\n]{1,130}?): |\b(?:statement|expression|assignment|near) "| {2}(?:\S{1,30} ?: )?(?:select|with|insert|update|delete|call|copy|create|alter|set)\s/i;
/** A quote, or the value of SET, which needs none. */
const FIRST_VALUE =
  /'|\$(?:[^\s\d$][^\s$]{0,999})?\$|(?<=(?:(?:pass|pwd)\w{0,63}|secret|token|_key)"?\s{1,9}to\s{1,9})\S|(?<=\bset\s{1,9}[\w."]{1,130}_key"?\s{0,9}=\s{0,9})\S/i;
/** The end of a text that stops within a list of values. */
const IN_VALUES = /\b(?:values|crypt)\s*\((?:[^()]|\([^()]*\))*$/i;
const VALUES_CHARS = 2_000;

export function mentionsSecret(text: string): boolean {
  return PASSWORD.test(text) || OTHER_SECRET.test(text);
}

/** It stops where the end of a string is unclear, as in truncated text. */
export function withoutStrings(statement: string): string {
  const isQuery = QUERY.test(statement);
  let shown = '';
  let last = '';
  let beforeLast = '';
  let end = 0;
  for (const { kind, text } of sqlTokens(statement)) {
    end += text.length;
    if (kind === 'comment') shown += /['"$]/.test(text) || mentionsSecret(text) ? `/* ${HIDDEN} */` : text;
    else if (text.trim() === '') shown += text;
    else {
      const mayBeColumn = isQuery && (/^[\p{L}_]/u.test(text) || statement[end] === '.');
      const isValue = isSecretValue([beforeLast, last, text], mayBeColumn);
      shown += kind === 'string' || kind === 'unclear' || isValue ? HIDDEN_STRING : text;
      beforeLast = last;
      last = text;
    }
  }
  return shown;
}

/** Whether the last of three tokens is a secret's value. SET takes a name or a number for its value. Elsewhere, a value in double quotes is a common mistake. */
function isSecretValue([name, operator, text]: readonly [string, string, string], mayBeColumn: boolean): boolean {
  if (!/^(to|=)$/i.test(operator)) return /^"?password"?$/i.test(operator) && text.startsWith('"');
  return (mayBeColumn ? PASSWORD.test(name) : mentionsSecret(name)) && !/^(\$\d|[^\p{L}\d_"])/u.test(text);
}

/** Whether the statement has this word in double quotes where a secret belongs. */
export function hasQuotedSecret(statement: string, word: string): boolean {
  const quoted = `"${word}"`;
  const at = statement.indexOf(quoted);
  if (at < 0 || !mentionsSecret(statement)) return false;
  const count = (text: string): number => text.split(quoted).length;
  const before = statement.slice(Math.max(0, at - VALUES_CHARS), at);
  return IN_VALUES.test(before) || count(withoutStrings(statement)) < count(statement);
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
