// Splits a line of a plain log into its prefix and its message, whatever log_line_prefix is.
import { isIP } from 'node:net';

export interface PlainLine {
  readonly prefix: string;
  readonly severity: string;
  readonly text: string;
}

/** A part that the log does not show is undefined. */
export interface LoggedSession {
  readonly user?: string | undefined;
  readonly database?: string | undefined;
  readonly address?: string | undefined;
}

interface Label {
  readonly severity: string;
  readonly start: number;
  readonly end: number;
}

/** Only this much of a line is searched, so a long statement costs no more than a short one. */
const HEAD_CHARS = 600;
const NAME_CHARS = 63;
const ADDRESS_CHARS = 56;
/** Some translations end the severity with a space or a full-width colon. */
const LABEL = /(?<!\p{L})(\p{L}{1,32})\s?[:：] {2}/gu;
/** log_error_verbosity adds it. */
const SQLSTATE = /^[0-9A-Z]{5}: /;

/**
 * The severity is the first word with a colon and two spaces after it, unless that is a part of a name in the prefix.
 * Undefined if the line has no severity, or does not show which one is the server's.
 */
export function splitPlainLine(line: string): PlainLine | undefined {
  const head = line.slice(0, HEAD_CHARS);
  let label = labelFrom(head, 0);
  // The prefix has two names that a client may choose freely: the user and the database.
  for (let names = 0; label !== undefined && names < 2; names += 1) {
    const nameEnd: number | undefined = head.includes('  ', label.end) ? endOfQuotedName(head, label) : undefined;
    const own: Label | undefined = nameEnd === undefined ? undefined : labelFrom(head, nameEnd);
    if (own === undefined) break;
    label = own;
  }
  if (label === undefined || isAmbiguous(head, label)) return undefined;
  const text = line.slice(label.end).replace(SQLSTATE, '');
  return { prefix: line.slice(0, label.start), severity: label.severity, text };
}

function labelFrom(head: string, from: number): Label | undefined {
  LABEL.lastIndex = from;
  const match = LABEL.exec(head);
  return match === null ? undefined : { severity: match[1] ?? '', start: match.index, end: LABEL.lastIndex };
}

/** The message about a refused login quotes the name, so the same text appears twice: in the prefix, and between quotes. */
function endOfQuotedName(head: string, { start, end }: Label): number | undefined {
  const label = head.slice(start, end);
  for (let copy = head.indexOf(label, end); copy >= 0; copy = head.indexOf(label, copy + 1)) {
    let [before, after] = [0, label.length];
    while (before < NAME_CHARS && head[start - before - 1] === head[copy - before - 1]) before += 1;
    while (after < NAME_CHARS && head[start + after] === head[copy + after]) after += 1;
    const isQuoted = /["«»]/.test(head.charAt(copy - before - 1)) && /^\s?["«»]/.test(head.slice(copy + after));
    if (isQuoted && /^([@,/\]]| ?db=)/.test(head.slice(start + after))) return start + after;
  }
  return undefined;
}

/**
 * Whether an address and another label follow. With `%u@%d %h`, `label` is then a part of the database's name. With `%u@%d`, the other
 * label is a part of a client's value. The line is the same in both cases.
 */
function isAmbiguous(head: string, label: Label): boolean {
  const at = head.includes('  ', label.end) ? head.lastIndexOf('@', label.start) : -1;
  if (at < 0 || hasAddress(head.slice(0, label.start).split(' '))) return false;
  const last = at + NAME_CHARS + ADDRESS_CHARS;
  for (let next = labelFrom(head, label.end); next && next.start <= last; next = labelFrom(head, next.end))
    if (hasAddress(head.slice(at, next.start).split(' ').slice(-2))) return true;
  return false;
}

function hasAddress(words: readonly string[]): boolean {
  return words.some((word) => word === '[local]' || isIP(word.replace(/\(\d+\)$/, '')) !== 0);
}

/** It understands `%u@%d`, as with setup and on Debian, and `user=%u`, `db=%d`, `%h` and `%r`. */
export function sessionInPrefix(prefix: string): LoggedSession {
  const [, user] = /\buser=([^\s,[\]]*)/.exec(prefix) ?? [];
  const [, database] = /\bdb=([^\s,[\]]*)/.exec(prefix) ?? [];
  const address = prefix.split(/[\s,=()[\]]/).findLast((word) => /[.:]/.test(word) && isIP(word) !== 0);
  if (user !== undefined && database !== undefined)
    return { user: user || undefined, database: database || undefined, address };
  // A user's name may be an email address, so the last @ is the separator.
  const names = prefix.split(/[\s,=()[\]:|]/).find((word) => word.includes('@')) ?? '';
  const at = names.lastIndexOf('@');
  return {
    user: names.slice(0, Math.max(0, at)) || user || undefined,
    database: names.slice(at + 1) || database || undefined,
    address,
  };
}
