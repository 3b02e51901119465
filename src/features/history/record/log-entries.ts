// Splits PostgreSQL's log into entries, each with what the log tells about its session and its statement.
import { recordFromJson, textField } from '../../../core/layout/fields.ts';
import type { LogFile } from '../../../postgres/access/logs/log-files.ts';
import { CSV_COLUMN, csvRecords, type LogMessage, plainLines } from '../../../postgres/access/logs/log-messages.ts';
import { type LoggedSession, sessionInPrefix } from '../../../postgres/access/logs/plain-line.ts';

export interface LogEntry extends LogMessage, LoggedSession {
  readonly application?: string | undefined;
  readonly statement?: string | undefined;
}

const CONTINUATIONS = new Set(['DETAIL', 'HINT', 'QUERY', 'CONTEXT', 'LOCATION', 'BACKTRACE']);

export function entriesIn(text: string, format: LogFile['format']): readonly LogEntry[] {
  if (format === 'stderr') return plainEntries(text);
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
    statement: field('statement'),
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
      statement: textField(record, 'statement'),
      application: textField(record, 'application_name'),
    },
  ];
}

function plainEntries(log: string): readonly LogEntry[] {
  const entries: LogEntry[] = [];
  for (const { prefix, severity, text } of plainLines(log)) {
    if (CONTINUATIONS.has(severity)) continue;
    const last = severity === 'STATEMENT' ? entries.pop() : undefined;
    entries.push(last === undefined ? { severity, text, ...sessionInPrefix(prefix) } : { ...last, statement: text });
  }
  return entries;
}
