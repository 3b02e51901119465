// Splits a line of a plain log into its prefix and its message, whatever log_line_prefix is.
import { isIP } from 'node:net';

export interface PlainLine {
  readonly prefix: string;
  readonly severity: string;
  readonly text: string;
  /**
   * Another severity follows. One of them is then in a client's name in the prefix, or in a value that the message repeats, and the
   * line does not show which.
   */
  readonly isAmbiguous: boolean;
}

/** A part that the log does not show is undefined. */
export interface LoggedSession {
  readonly user?: string | undefined;
  readonly database?: string | undefined;
  readonly address?: string | undefined;
}

/** Only this much of a line is searched, so a long statement costs no more than a short one. */
const HEAD_CHARS = 600;
/** Some translations end the severity with a space or a full-width colon. */
const LABEL = /(?<!\p{L})(\p{L}{1,32})\s?[:：] {2}/u;
/** No language has a lowercase Latin letter in a severity. */
const SEVERITY = /(?<!\p{L})[^\P{L}a-z]{1,32}\s?[:：] {2}/u;
/** The address of a client on the Unix socket. */
const LOCAL = '[local]';
/** log_error_verbosity adds it. */
const SQLSTATE = /^[0-9A-Z]{5}: /;

/** The severity is the first word with a colon and two spaces after it. Undefined if the line has none. */
export function splitPlainLine(line: string): PlainLine | undefined {
  const head = line.slice(0, HEAD_CHARS);
  const label = LABEL.exec(head);
  if (label === null) return undefined;
  const end = label.index + label[0].length;
  return {
    prefix: line.slice(0, label.index),
    severity: label[1] ?? '',
    text: line.slice(end).replace(SQLSTATE, ''),
    isAmbiguous: SEVERITY.test(head.slice(end)),
  };
}

/**
 * The other server's message in a text such as "could not start WAL streaming: ERROR:  ...". Undefined if the first severity follows
 * what may be the rest of a prefix, or if the same line has a second one.
 */
export function relayedMessage(text: string): string | undefined {
  const severity = SEVERITY.exec(text.slice(0, HEAD_CHARS));
  if (severity === null || !/^[^@=]*[:：] ?$/.test(text.slice(0, severity.index))) return undefined;
  const relayed = text.slice(severity.index + severity[0].length);
  const [firstLine = ''] = relayed.slice(0, HEAD_CHARS).split('\n');
  return SEVERITY.test(firstLine) ? undefined : relayed.replace(SQLSTATE, '');
}

/**
 * The client's address, if the prefix shows that a client's session wrote the line. Fixed text can name the server's own address, so
 * it must end the prefix, as setup's does, or come with a user.
 */
export function clientInPrefix(prefix: string): string | undefined {
  const { user, address } = sessionInPrefix(prefix);
  if (address === undefined) return undefined;
  const rest = prefix.slice(prefix.lastIndexOf(address) + address.length);
  return user !== undefined || /^(\(\d+\))? ?$/.test(rest) ? address : undefined;
}

/** It understands `[%p]`. */
export function pidInPrefix(prefix: string): number | undefined {
  const [, pid] = /\[(\d{1,9})\]/.exec(prefix) ?? [];
  return pid === undefined ? undefined : Number(pid);
}

function addressIn(prefix: string): string | undefined {
  if (prefix.includes(LOCAL)) return LOCAL;
  return prefix.split(/[\s,=()[\]]/).findLast((word) => /[.:]/.test(word) && isIP(word) !== 0);
}

/** It understands `%u@%d`, as on Debian, and `user=%u`, `db=%d`, `%h` and `%r`. */
export function sessionInPrefix(prefix: string): LoggedSession {
  const [, user] = /\buser=([^\s,[\]]*)/.exec(prefix) ?? [];
  const [, database] = /\bdb=([^\s,[\]]*)/.exec(prefix) ?? [];
  const address = addressIn(prefix);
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
