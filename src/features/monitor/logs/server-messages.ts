// Keeps only the server's own messages of PostgreSQL's log. Errors and statements repeat the values that clients have sent.
import { clientInPrefix, type PlainLine, splitPlainLine } from '../../../postgres/access/logs/plain-line.ts';
import type { LogEntry } from './logs.ts';

/** An ERROR is left out whoever has caused it, because those of background workers quote rows too. So is an unknown severity. */
const OWN_SEVERITY = /^(LOG|WARNING|FATAL|PANIC)$/;
const CONTINUATION = /^(DETAIL|HINT|CONTEXT|STATEMENT|QUERY|LOCATION|BACKTRACE)$/;
/** In every language, a logged statement follows a short label and a colon. */
const LOGGED_WORK = /^(?!(?:checkpoint|restartpoint) )\p{L}+(?: [^\s:]+)? ?: |^(?:execute|parse|bind|fastpath) [^:]*:/u;
/** Likewise for the statement of a crashed process, and for parameters. */
const QUOTING_DETAIL = /^(?!The failed archive command was)[^:]*: /;
const OWN_CONTEXT = /^(WAL redo|writing block|while (scanning|vacuuming|truncating)|automatic )/;
/** pgBackRest writes to the server's log when it archives or restores WAL. */
const ARCHIVER = /^(P\d\d +)?(INFO|WARN|ERROR): [^ ]/;

interface Line {
  readonly entry: LogEntry;
  readonly text: string;
  /** Undefined for a line without a severity. */
  readonly parts: PlainLine | undefined;
}

/** Takes the entries of one server's log, in their order. */
export function serverMessagesIn(entries: readonly LogEntry[]): readonly LogEntry[] {
  const messages: Line[][] = [];
  for (const line of entries.flatMap(linesOf)) {
    if (CONTINUATION.test(line.parts?.severity ?? '')) messages.at(-1)?.push(line);
    else messages.push([line]);
  }
  return messages
    .filter(isOwn)
    .flat()
    .filter(({ parts }) => parts?.severity !== 'DETAIL' || !QUOTING_DETAIL.test(parts.text))
    .map(({ entry, text }) => ({ ...entry, text }));
}

/** An indented line continues the one before it. At the start of an entry, it is not known what it continues. */
function linesOf(entry: LogEntry): readonly Line[] {
  return entry.text
    .split(/\n(?!\s)/)
    .filter((text) => !/^\s/.test(text))
    .map((text) => ({ entry, text, parts: splitPlainLine(text.split('\n', 1)[0] ?? '') }));
}

function isOwn([first, ...rest]: readonly Line[]): boolean {
  if (first?.parts === undefined) return rest.length === 0 && ARCHIVER.test(first?.text ?? '');
  const { prefix, severity, text } = first.parts;
  if (!OWN_SEVERITY.test(severity) || LOGGED_WORK.test(text)) return false;
  return (
    clientInPrefix(prefix) === undefined && !rest.some(({ parts }) => parts !== undefined && showsStatement(parts))
  );
}

/** A prefix may not show the session, but only a session has a statement or runs a function. */
function showsStatement({ severity, text }: PlainLine): boolean {
  return severity === 'CONTEXT' ? !OWN_CONTEXT.test(text) : severity === 'STATEMENT' || severity === 'QUERY';
}
