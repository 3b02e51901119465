// Extracts messages from PostgreSQL's three log formats. The text may begin or end in the middle of a message.
import { recordFromJson, textField } from '../../../core/layout/fields.ts';
import { forgeableSpans } from './forged-lines.ts';
import type { LogFile } from './log-files.ts';
import { clientInPrefix, type PlainLine, relayedMessage, splitPlainLine } from './plain-line.ts';

export interface LogMessage {
  /** LOG, FATAL, DETAIL and so on, in the server's language. */
  readonly severity: string;
  readonly text: string;
  /** The client's address, or else its user, if the log shows that a client's session has written it. */
  readonly client?: string | undefined;
}

export const CSV_COLUMN = {
  user: 1,
  database: 2,
  address: 4,
  severity: 11,
  message: 13,
  detail: 14,
  context: 18,
  statement: 19,
  application: 22,
};
const CSV_START = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} [^,\s]{1,16},/gm;
const CSV_FIELD = /(?:"([^"]*(?:""[^"]*)*)"|([^,\n"]*))(,|\n|$)/y;
const CSV_FIELDS_MAX = 40;

/**
 * A plain line that can be read in two ways is left out, unless it has the form of a relayed error. So is one that may be forged, if
 * the result of `forgeablePrefix` is given.
 */
export function messagesIn(text: string, format: LogFile['format'], prefix?: string): readonly LogMessage[] {
  if (format === 'csvlog') return csvRecords(text).flatMap(fromCsv);
  if (format === 'jsonlog') return text.split('\n').flatMap(fromJson);
  return plainLines(text, prefix)
    .filter((line) => !line.mayBeForged && (!line.isAmbiguous || relayedMessage(line.text) !== undefined))
    .map((line) => ({ severity: line.severity, text: line.text, client: clientInPrefix(line.prefix) }));
}

/** A line that starts with a tab continues a message. It may be a client's text, so it never starts one. */
export function plainLines(text: string, prefix?: string): readonly (PlainLine & { readonly mayBeForged: boolean })[] {
  const spans = prefix === undefined ? [] : forgeableSpans(text, prefix);
  let offset = 0;
  return text.split(/\n(?!\t)/).flatMap((raw) => {
    const mayBeForged = spans.some((span) => span.start <= offset && offset < span.end);
    offset += raw.length + 1;
    const record = raw.replace(/\r$/, '');
    const end = record.indexOf('\n');
    const line = record.startsWith('\t') ? undefined : splitPlainLine(end < 0 ? record : record.slice(0, end));
    if (line === undefined) return [];
    const rest = end < 0 ? '' : record.slice(end).replaceAll('\n\t', '\n');
    return { ...line, text: line.text + rest, mayBeForged };
  });
}

function fromJson(line: string): readonly LogMessage[] {
  const record = recordFromJson(line) ?? {};
  const field = (name: string): string | undefined => textField(record, name);
  return withDetail(field('error_severity'), field('message'), field('detail'), field('remote_host') ?? field('user'));
}

function fromCsv(fields: readonly string[]): readonly LogMessage[] {
  const { severity, message, detail, address, user } = CSV_COLUMN;
  return withDetail(
    fields[severity],
    fields[message],
    fields[detail],
    fields[address]?.replace(/:\d+$/, '') || fields[user] || undefined,
  );
}

function withDetail(severity = '', message = '', detail = '', client?: string): readonly LogMessage[] {
  const all = [
    { severity, text: message, client },
    { severity: 'DETAIL', text: detail, client },
  ];
  return all.filter(({ text }) => text !== '');
}

export function csvRecords(text: string): readonly (readonly string[])[] {
  const records: (readonly string[])[] = [];
  const start = new RegExp(CSV_START);
  for (let match = start.exec(text); match !== null; match = start.exec(text)) {
    const record = csvRecordAt(text, match.index);
    if (record === undefined) continue;
    records.push(record.fields);
    start.lastIndex = record.end;
  }
  return records;
}

/** The server quotes its message, and doubles a client's quotes. So a line within a statement cannot pass for a record. */
function csvRecordAt(text: string, start: number): Readonly<{ fields: readonly string[]; end: number }> | undefined {
  const fields: string[] = [];
  CSV_FIELD.lastIndex = start;
  while (fields.length < CSV_FIELDS_MAX) {
    const [, quoted, bare = '', separator] = CSV_FIELD.exec(text) ?? [];
    if (separator === undefined || (fields.length === CSV_COLUMN.message && !/[^"]/.test(quoted ?? ''))) break;
    fields.push(quoted?.replaceAll('""', '"') ?? bare);
    if (separator !== ',') return fields.length > CSV_COLUMN.message ? { fields, end: CSV_FIELD.lastIndex } : undefined;
  }
  return undefined;
}
