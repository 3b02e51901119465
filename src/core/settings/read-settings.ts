import { isRecord } from '../basics/json-record.ts';
import type { SettingProblem } from './setting-problem.ts';

export type SettingMap = Readonly<Record<string, unknown>>;

/** Timers cannot be set further ahead than 2^31 ms. */
const SECONDS_MAX = 2_000_000;

/** One map in the document, and the list that collects its problems. */
export interface SettingReader {
  readonly map: SettingMap;
  readonly path: readonly string[];
  readonly problems: SettingProblem[];
}

/** The reader for the map below `key`; empty where there is none. */
export function readerBelow(reader: SettingReader, key: string): SettingReader {
  const value = valueOf(reader, key);
  if (value !== undefined && value !== null && !isRecord(value)) note(reader, key, 'must be a map; ignored');
  return { map: isRecord(value) ? value : {}, path: [...reader.path, key], problems: reader.problems };
}

/** Reads only own keys, so that a document cannot reach Object.prototype. */
export function valueOf(reader: SettingReader, key: string): unknown {
  return Object.hasOwn(reader.map, key) ? reader.map[key] : undefined;
}

export function note(
  reader: SettingReader,
  key: string,
  reason: string,
  severity: SettingProblem['severity'] = 'warning',
): void {
  reader.problems.push({ path: [...reader.path, key], value: valueOf(reader, key), reason, severity });
}

export function cappedSeconds(reader: SettingReader, key: string, seconds: number): number {
  if (seconds > SECONDS_MAX) note(reader, key, `is above the maximum of ${SECONDS_MAX} s; ${SECONDS_MAX} is used`);
  return Math.min(seconds, SECONDS_MAX);
}
