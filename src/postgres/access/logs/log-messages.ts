// Extracts messages from PostgreSQL's three log formats.
import { recordFromJson, textField } from '../../../core/layout/fields.ts';
import type { LogFile } from './log-files.ts';

export interface LogMessage {
  /** LOG, FATAL, DETAIL and so on, in the server's language. */
  readonly severity: string;
  readonly text: string;
}

const CSV_START = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} [^,\s]+,/m;
const CSV_FIELD = /(?:"((?:[^"]|"")*)"|([^,\n"]*))(,|\n|$)/y;
const CSV_COLUMN = { severity: 11, message: 13, detail: 14 };

/** The text may begin or end in the middle of a message. */
export function messagesIn(text: string, format: LogFile['format']): readonly LogMessage[] {
  if (format === 'csvlog') return csvRecords(text).flatMap(fromCsv);
  return text.split('\n').flatMap(format === 'jsonlog' ? fromJson : fromPlain);
}

/** log_line_prefix may be anything, but the severity is the first word with a colon and two spaces after it. */
function fromPlain(line: string): readonly LogMessage[] {
  // Some translations end the severity with a space or a full-width colon. log_error_verbosity adds the SQLSTATE.
  const [, severity, text] = /(?<!\p{L})(\p{L}+) ?[:：] {2}(?:[0-9A-Z]{5}: )?(.*)$/u.exec(line) ?? [];
  return severity === undefined || text === undefined ? [] : [{ severity, text }];
}

function fromJson(line: string): readonly LogMessage[] {
  const record = recordFromJson(line) ?? {};
  return withDetail(textField(record, 'error_severity'), textField(record, 'message'), textField(record, 'detail'));
}

function fromCsv(fields: readonly string[]): readonly LogMessage[] {
  return withDetail(fields[CSV_COLUMN.severity], fields[CSV_COLUMN.message], fields[CSV_COLUMN.detail]);
}

function withDetail(severity = '', message = '', detail = ''): readonly LogMessage[] {
  const all = [
    { severity, text: message },
    { severity: 'DETAIL', text: detail },
  ];
  return all.filter(({ text }) => text !== '');
}

function csvRecords(text: string): readonly (readonly string[])[] {
  const records: string[][] = [];
  const field = new RegExp(CSV_FIELD);
  field.lastIndex = text.search(CSV_START);
  if (field.lastIndex < 0) return [];
  let fields: string[] = [];
  for (let match = field.exec(text); match !== null; match = match[3] === '' ? null : field.exec(text)) {
    fields.push(match[1]?.replaceAll('""', '"') ?? match[2] ?? '');
    if (match[3] === ',') continue;
    records.push(fields);
    fields = [];
  }
  return records;
}
