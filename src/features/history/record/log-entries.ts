// Splits PostgreSQL's log into entries, each with what the log tells about its session and its statement.
import { recordFromJson, textField } from '../../../core/layout/fields.ts';
import type { LogFile } from '../../../postgres/access/logs/log-files.ts';
import { type LogMessage, messagesIn } from '../../../postgres/access/logs/log-messages.ts';

export interface LogEntry extends LogMessage {
  readonly user?: string | undefined;
  readonly application?: string | undefined;
  readonly statement?: string | undefined;
}

const CSV_START = /^(?=\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} [^,\s]+,)/m;
const CSV_FIELD = /(?:"((?:[^"]|"")*)"|([^,"]*))(?:,|$)/gy;
const CSV_COLUMN = { user: 1, statement: 19, application: 22 };
const CONTINUATIONS = new Set(['DETAIL', 'HINT', 'QUERY', 'CONTEXT', 'LOCATION']);

export function entriesIn(text: string, format: LogFile['format']): readonly LogEntry[] {
  if (format === 'stderr') return plainEntries(text);
  return text.split(format === 'csvlog' ? CSV_START : '\n').flatMap((record) => {
    const [message] = messagesIn(record, format);
    return message === undefined ? [] : [{ ...message, ...(format === 'csvlog' ? fromCsv : fromJson)(record) }];
  });
}

function fromCsv(record: string): Omit<LogEntry, keyof LogMessage> {
  const fields = [...record.trimEnd().matchAll(CSV_FIELD)].map(([, quoted, bare]) => quoted || bare || undefined);
  const { user, statement, application } = CSV_COLUMN;
  return { user: fields[user], statement: fields[statement], application: fields[application] };
}

function fromJson(line: string): Omit<LogEntry, keyof LogMessage> {
  const record = recordFromJson(line) ?? {};
  const [user, statement, application] = ['user', 'statement', 'application_name'].map((it) => textField(record, it));
  return { user, statement, application };
}

/** The user is known if log_line_prefix has `%u@%d`, as with setup and on Debian, or `user=%u`. */
function plainEntries(text: string): readonly LogEntry[] {
  const entries: LogEntry[] = [];
  // A line that starts with a tab continues a message, and must not be taken for a new one.
  for (const line of text.replaceAll(/\r?\n\t/g, ' ').split('\n')) {
    const [message] = messagesIn(line, 'stderr');
    if (message === undefined || CONTINUATIONS.has(message.severity)) continue;
    const last = message.severity === 'STATEMENT' ? entries.pop() : undefined;
    const [user] = /(?<=user=)[\w.-]+|[\w.-]+(?=@)/.exec(line.slice(0, line.length - message.text.length)) ?? [];
    entries.push(last === undefined ? { ...message, user } : { ...last, statement: message.text });
  }
  return entries;
}
