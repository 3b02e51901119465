// Splits PostgreSQL's log into entries, each with what the log tells about its session and its statement.
import type { LogFile } from './log-files.ts';
import { plainLines } from './log-messages.ts';
import { clientInPrefix, pidInPrefix, sessionInPrefix } from './plain-line.ts';
import { type LogRecord, recordsIn } from './structured-log.ts';
import type { Translator } from './translator.ts';

export interface LogEntry extends LogRecord {
  /** Only from a plain log, whose prefix may lack the names. */
  readonly pid?: number | undefined;
  /** It may be a part of a name that a client has sent. */
  readonly mayBeForged?: boolean;
}

const CONTINUATIONS = new Set(['DETAIL', 'HINT', 'QUERY', 'CONTEXT', 'STATEMENT', 'LOCATION', 'BACKTRACE']);

/** With a translator, the severities are in English, and so are the known messages of errors and crashes. `prefix` is from `forgeablePrefix`. */
export function entriesIn(
  text: string,
  format: LogFile['format'],
  translator?: Translator,
  prefix?: string,
): readonly LogEntry[] {
  const entries = format === 'stderr' ? plainEntries(text, translator, prefix) : recordsIn(text, format);
  return translator === undefined ? entries : entries.map((entry) => inEnglish(entry, translator));
}

function inEnglish(entry: LogEntry, translator: Translator): LogEntry {
  const severity = translator.severity(entry.severity);
  const isTranslated = severity !== 'LOG' || entry.text.includes('PID');
  return { ...entry, severity, text: isTranslated ? translator.message(entry.text) : entry.text };
}

/** A short statement can look forged, so it counts, but it does not replace an earlier one. */
function withPart(entry: LogEntry, part: 'statement' | 'context', text: string, mayBeForged: boolean): LogEntry {
  return mayBeForged && entry[part] !== undefined ? entry : { ...entry, [part]: text };
}

function sessionOf(prefix: string): Partial<LogEntry> {
  return { ...sessionInPrefix(prefix), client: clientInPrefix(prefix), pid: pidInPrefix(prefix) };
}

/** A message that can be read in two ways is left out, with the lines that continue it. */
function plainEntries(log: string, translator: Translator | undefined, forgeable?: string): readonly LogEntry[] {
  const entries: (LogEntry | undefined)[] = [];
  for (const { prefix, severity, text, isAmbiguous, mayBeForged } of plainLines(log, forgeable)) {
    const label = translator?.severity(severity) ?? severity;
    if (!CONTINUATIONS.has(label))
      entries.push(isAmbiguous ? undefined : { severity, text, mayBeForged, ...sessionOf(prefix) });
    else if (!isAmbiguous && (label === 'STATEMENT' || label === 'CONTEXT')) {
      const last = entries.pop();
      entries.push(last && withPart(last, label === 'STATEMENT' ? 'statement' : 'context', text, mayBeForged));
    }
  }
  return entries.filter((entry) => entry !== undefined);
}
