// Validates the bodies of requests.
import { isRecord, type JsonRecord } from '../../core/model/json-record.ts';
import { BACKUP_ERRORS } from '../../errors/features/backup.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { BackupType } from './status.ts';

export class InvalidRequest extends KornakError {}

interface Field<Value> {
  readonly expected: string;
  readonly accepts: (value: unknown) => value is Value;
}

type Fields = Readonly<Record<string, Field<unknown>>>;
type Values<Table extends Fields> = {
  readonly [Name in keyof Table]: Table[Name] extends Field<infer Value> ? Value : never;
};

function matching<Value extends string = string>(pattern: RegExp, expected: string): Field<Value> {
  return { expected, accepts: (value): value is Value => typeof value === 'string' && pattern.test(value) };
}

export const TEXT = matching(/^[^\0]+$/, 'text');
export const TYPE = matching<BackupType>(/^(full|diff|incr)$/, 'full, diff or incr');
export const LABEL = matching(/^\d{8}-\d{6}F(_\d{8}-\d{6}[DI])?$/, 'the label of a backup, such as 20240116-010000F');
export const SEGMENT = matching(/^[0-9A-F]{24}$/, 'the name of a WAL segment');
export const FLAG: Field<boolean> = { expected: 'true or false', accepts: (value) => typeof value === 'boolean' };
export const COUNT: Field<number> = {
  expected: 'a whole number',
  accepts: (value): value is number => Number.isSafeInteger(value),
};
export const MAP: Field<JsonRecord> = { expected: 'an object', accepts: isRecord };
export const SEGMENTS: Field<readonly string[]> = {
  expected: 'a list of WAL segments',
  accepts: (value): value is readonly string[] => Array.isArray(value) && value.every((each) => SEGMENT.accepts(each)),
};

export function optional<Value>({ expected, accepts }: Field<Value>): Field<Value | undefined> {
  return { expected, accepts: (value): value is Value | undefined => value === undefined || accepts(value) };
}

/** An unknown field is an error: a mistyped `dry_run` must not expire anything. */
export function fieldsOf<Table extends Fields>(body: JsonRecord, table: Table): Values<Table> {
  const invalid = (detail: string): InvalidRequest => new InvalidRequest(BACKUP_ERRORS.invalidRequest({ detail }));
  const unknown = Object.keys(body).find((name) => !Object.hasOwn(table, name));
  if (unknown !== undefined)
    throw invalid(`unknown field "${unknown}"; expected ${Object.keys(table).join(', ') || 'none'}`);
  for (const [name, { expected, accepts }] of Object.entries(table))
    if (!accepts(body[name])) throw invalid(`${name} must be ${expected}`);
  return body as Values<Table>;
}
