// Decodes csvlog and jsonlog. The text may begin or end in the middle of a record.
import { recordFromJson, textField } from '../../../core/layout/fields.ts';
import type { LoggedSession } from './plain-line.ts';

export interface LogRecord extends LoggedSession {
  /** LOG, FATAL and so on, in the server's language. */
  readonly severity: string;
  readonly text: string;
  /** The client's address, or else its user, if the log shows that a client's session has written it. */
  readonly client?: string | undefined;
  readonly application?: string | undefined;
  readonly detail?: string | undefined;
  readonly statement?: string | undefined;
  readonly context?: string | undefined;
}

/** Where each part is in the two formats. */
const FIELDS = {
  user: { column: 1, key: 'user' },
  database: { column: 2, key: 'dbname' },
  address: { column: 4, key: 'remote_host' },
  severity: { column: 11, key: 'error_severity' },
  message: { column: 13, key: 'message' },
  detail: { column: 14, key: 'detail' },
  context: { column: 18, key: 'context' },
  statement: { column: 19, key: 'statement' },
  application: { column: 22, key: 'application_name' },
};
const CSV_START = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} [^,\s]{1,16},/gm;
const CSV_FIELD = /(?:"([^"]*(?:""[^"]*)*)"|([^,\n"]*))(,|\n|$)/y;
const CSV_FIELDS_MAX = 40;

type Fields = (name: keyof typeof FIELDS) => string | undefined;

export function recordsIn(text: string, format: 'csvlog' | 'jsonlog'): readonly LogRecord[] {
  const all = format === 'csvlog' ? csvRecords(text).map(csvFields) : text.split('\n').map(jsonFields);
  return all.map(recordOf).filter((record) => record.text !== '');
}

function recordOf(field: Fields): LogRecord {
  return {
    severity: field('severity') ?? '',
    text: field('message') ?? '',
    user: field('user'),
    database: field('database'),
    address: field('address'),
    client: field('address') ?? field('user'),
    application: field('application'),
    detail: field('detail'),
    statement: field('statement'),
    context: field('context'),
  };
}

function jsonFields(line: string): Fields {
  const record = recordFromJson(line) ?? {};
  return (name) => textField(record, FIELDS[name].key);
}

/** The address has a port in this format. */
function csvFields(columns: readonly string[]): Fields {
  return (name) => {
    const value = columns[FIELDS[name].column];
    return (name === 'address' ? value?.replace(/:\d+$/, '') : value) || undefined;
  };
}

function csvRecords(text: string): readonly (readonly string[])[] {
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
    if (separator === undefined || (fields.length === FIELDS.message.column && !/[^"]/.test(quoted ?? ''))) break;
    fields.push(quoted?.replaceAll('""', '"') ?? bare);
    if (separator !== ',')
      return fields.length > FIELDS.message.column ? { fields, end: CSV_FIELD.lastIndex } : undefined;
  }
  return undefined;
}
