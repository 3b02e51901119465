// Splits PostgreSQL's log into entries, each with what the log tells about its session and its statement.
import { recordFromJson, textField } from '../../../core/layout/fields.ts';
import type { LogFile } from '../../../postgres/access/logs/log-files.ts';
import { CSV_COLUMN, csvRecords, type LogMessage, plainLines } from '../../../postgres/access/logs/log-messages.ts';
import {
  clientInPrefix,
  type LoggedSession,
  pidInPrefix,
  sessionInPrefix,
} from '../../../postgres/access/logs/plain-line.ts';
import type { Translator } from '../../../postgres/access/logs/translator.ts';

export interface LogEntry extends LogMessage, LoggedSession {
  /** Only from a plain log, whose prefix may lack the names. */
  readonly pid?: number | undefined;
  /** It may be a part of a name that a client has sent. */
  readonly mayBeForged?: boolean;
  readonly application?: string | undefined;
  readonly statement?: string | undefined;
  readonly context?: string | undefined;
}

const CONTINUATIONS = new Set(['DETAIL', 'HINT', 'QUERY', 'CONTEXT', 'STATEMENT', 'LOCATION', 'BACKTRACE']);

/** With a translator, the severities are in English, and so are the known messages of errors and crashes. `prefix` is from `forgeablePrefix`. */
export function entriesIn(
  text: string,
  format: LogFile['format'],
  translator?: Translator,
  prefix?: string,
): readonly LogEntry[] {
  const entries = format === 'stderr' ? plainEntries(text, translator, prefix) : structuredEntries(text, format);
  return translator === undefined ? entries : entries.map((entry) => inEnglish(entry, translator));
}

function inEnglish(entry: LogEntry, translator: Translator): LogEntry {
  const severity = translator.severity(entry.severity);
  const isTranslated = severity !== 'LOG' || entry.text.includes('PID');
  return { ...entry, severity, text: isTranslated ? translator.message(entry.text) : entry.text };
}

function structuredEntries(text: string, format: 'csvlog' | 'jsonlog'): readonly LogEntry[] {
  return format === 'csvlog' ? csvRecords(text).map(fromCsv) : text.split('\n').flatMap(fromJson);
}

function fromCsv(fields: readonly string[]): LogEntry {
  const field = (name: keyof typeof CSV_COLUMN): string | undefined => fields[CSV_COLUMN[name]] || undefined;
  return {
    severity: field('severity') ?? '',
    text: field('message') ?? '',
    user: field('user'),
    database: field('database'),
    address: field('address')?.replace(/:\d+$/, ''),
    client: field('address'),
    statement: field('statement'),
    context: field('context'),
    application: field('application'),
  };
}

function fromJson(line: string): readonly LogEntry[] {
  const record = recordFromJson(line) ?? {};
  const text = textField(record, 'message');
  if (text === undefined) return [];
  return [
    {
      severity: textField(record, 'error_severity') ?? '',
      text,
      user: textField(record, 'user'),
      database: textField(record, 'dbname'),
      address: textField(record, 'remote_host'),
      client: textField(record, 'remote_host'),
      statement: textField(record, 'statement'),
      context: textField(record, 'context'),
      application: textField(record, 'application_name'),
    },
  ];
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
