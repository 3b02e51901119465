// The bodies of dump requests. kornakctl and the REST API check them with the same functions.
import type { JsonRecord } from '../../core/model/json-record.ts';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { WrongUsage } from '../../system/refusal.ts';

export interface DumpRestoreRequest {
  /** Exactly one of `dump` and `file` is set. */
  readonly dump?: string | undefined;
  readonly file?: string | undefined;
  /** The database in the dump. A table is restored into the database with this name. */
  readonly database?: string | undefined;
  readonly table?: string | undefined;
  readonly as?: string | undefined;
  readonly roles?: boolean | undefined;
}

/** PostgreSQL would silently shorten a longer name. */
export const NAME_BYTES_MAX = 63;
const TEXT_FIELDS = new Set(['dump', 'file', 'database', 'table', 'as']);

const NAME_PART = '"(?:[^"]|"")+"|[^".]+';
const TABLE_NAME = new RegExp(`^(?:(${NAME_PART})\\.)?(${NAME_PART})$`);

/** Splits the new name of a table, and removes SQL quotes. Unquoted text keeps its case. */
export function splitTableName(text: string): { readonly schema: string | undefined; readonly name: string } {
  const [, schema, name] = TABLE_NAME.exec(text) ?? [];
  if (name === undefined) throw usageError(`${text} is not a table name; put a name with dots or quotes in SQL quotes`);
  const unquoted = (part: string): string => (part.startsWith('"') ? part.slice(1, -1).replaceAll('""', '"') : part);
  return { schema: schema && unquoted(schema), name: unquoted(name) };
}

export function usageError(reason: string): WrongUsage {
  return new WrongUsage(DUMP_ERRORS.usage({ reason }));
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && /^\P{Cc}+$/u.test(value);
}

export function checkedDatabases({ databases = [] }: JsonRecord): readonly string[] {
  if (!Array.isArray(databases) || !databases.every(isText)) throw usageError('databases must be a list of names');
  return databases;
}

export function checkedRestore(body: JsonRecord): DumpRestoreRequest {
  for (const [name, value] of Object.entries(body)) {
    const isValid = name === 'roles' ? typeof value === 'boolean' : TEXT_FIELDS.has(name) && isText(value);
    if (value !== undefined && !isValid) throw usageError(`"${name}" is unknown or has an invalid value`);
  }
  const conflict = conflictIn(body);
  if (conflict !== undefined) throw usageError(conflict);
  return body;
}

function newNameOf({ table, as }: DumpRestoreRequest): string {
  if (as === undefined) return '';
  return table === undefined ? as : splitTableName(as).name;
}

function conflictIn(request: DumpRestoreRequest): string | undefined {
  const { dump, file, database, table, roles } = request;
  if ((dump === undefined) === (file === undefined)) return 'give either --dump or --file';
  if (Buffer.byteLength(newNameOf(request)) > NAME_BYTES_MAX)
    return `the new name is longer than ${NAME_BYTES_MAX} bytes`;
  if (database === undefined && (table ?? dump) !== undefined) return '--database is required';
  if (file === undefined) return undefined;
  if (roles === true) return '--roles does not apply to --file';
  return file.startsWith('/') ? undefined : 'the file must have an absolute path';
}
