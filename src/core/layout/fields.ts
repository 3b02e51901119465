// Reads individual fields of values in etcd. An invalid field is treated as absent.
import { isRecord, type JsonRecord } from '../basics/json-record.ts';
import { type Lsn, lsn } from '../model/lsn.ts';
import { parseJson } from './compact-json.ts';

/** WAL positions have 64 bits. */
const LSN_MAX = 0xffff_ffff_ffff_ffffn;

export function isList(value: unknown): value is readonly unknown[] {
  return Array.isArray(value);
}

/** Returns undefined if the text is not a JSON object. */
export function recordFromJson(text: string): JsonRecord | undefined {
  const parsed = parseJson(text);
  return parsed !== undefined && isRecord(parsed.value) ? parsed.value : undefined;
}

/** Reads only own properties, never inherited ones. */
export function fieldOf(record: JsonRecord, name: string): unknown {
  return Object.hasOwn(record, name) ? record[name] : undefined;
}

export function textField(record: JsonRecord, name: string): string | undefined {
  const value = fieldOf(record, name);
  return typeof value === 'string' && value !== '' ? value : undefined;
}

export function countField(record: JsonRecord, name: string): number | undefined {
  return countFrom(fieldOf(record, name));
}

/** Empty if the field is not an object. */
export function recordField(record: JsonRecord | undefined, name: string): JsonRecord {
  const value = record && fieldOf(record, name);
  return isRecord(value) ? value : {};
}

/** The objects in a list. */
export function recordsField(record: JsonRecord, name: string): readonly JsonRecord[] {
  const value = fieldOf(record, name);
  return isList(value) ? value.filter(isRecord) : [];
}

export function lsnField(record: JsonRecord, name: string): Lsn | undefined {
  return lsnFrom(fieldOf(record, name));
}

/** A non-negative safe integer. */
export function countFrom(value: unknown): number | undefined {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 ? value : undefined;
}

/** Higher than any real timeline, and low enough that later timelines still fit in PostgreSQL's 32 bits. */
const TIMELINE_MAX = 0x3fff_ffff;

/** Ignores a timeline so high that it would exhaust the available numbers. */
export function timelineFrom(value: unknown): number | undefined {
  const count = countFrom(value);
  return count !== undefined && count <= TIMELINE_MAX ? count : undefined;
}

/** A position in bytes. A JSON number that is too large to be exact is ignored. */
export function lsnFrom(value: unknown): Lsn | undefined {
  const count = countFrom(value);
  if (count !== undefined) return lsn(count);
  if (typeof value !== 'string' || !/^\d{1,20}$/.test(value)) return undefined;
  const read = BigInt(value);
  return read <= LSN_MAX ? lsn(read) : undefined;
}
