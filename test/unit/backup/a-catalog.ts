import { lsn } from '../../../src/core/model/lsn.ts';
import { directoryOf, stretchesOf } from '../../../src/features/repository/archive-index.ts';
import type { Catalog } from '../../../src/features/repository/coverage.ts';
import type { Backup } from '../../../src/features/repository/pgbackrest/info.ts';
import { segmentName } from '../../../src/postgres/access/formats/wal-segments.ts';

export const SEGMENT_BYTES = 16n << 20n;

/** A position in a segment. */
export const at = (segment: number, offset = 40) => lsn(BigInt(segment) * SEGMENT_BYTES + BigInt(offset));
export const segment = (timeline: number, number: number): string => segmentName(timeline, at(number), SEGMENT_BYTES);

export function segments(timeline: number, first: number, last: number): readonly string[] {
  return Array.from({ length: last - first + 1 }, (_, index) => segment(timeline, first + index));
}

/** A backup within one segment, which finishes at second `number` of 1970. */
export function aBackup(label: string, number: number, more: Partial<Backup> = {}): Backup {
  const name = segment(more.timeline ?? 1, number);
  const wal = { timeline: 1, startLsn: at(number), stopLsn: at(number, 256), startSegment: name, stopSegment: name };
  const rest = { databaseBytes: 1, repositoryBytes: 1, hasPageErrors: false, tablespaceOids: [], references: [] };
  return { label, type: 'full', startedAtMs: 0, finishedAtMs: number * 1000, ...wal, ...rest, ...more };
}

/** Segment N was archived at minute N. */
export function storedTimes(files: readonly string[]): ReadonlyMap<string, number> {
  return new Map(files.map((name) => [name, Number.parseInt(name.slice(16), 16) * 60_000]));
}

/** `forks` has the segment in which each timeline ended. */
export function aCatalog(backups: readonly Backup[], files: readonly string[], forks: readonly number[] = []): Catalog {
  const timesOf = (isWanted: (name: string) => boolean) => storedTimes(files.filter(isWanted));
  const names = new Set(files.filter((name) => !name.endsWith('.history')).map(directoryOf));
  const archived = {
    histories: timesOf((name) => name.endsWith('.history')),
    directories: new Map([...names].map((each) => [each, stretchesOf(timesOf((name) => name.startsWith(each)))])),
  };
  const history = forks.map((number, index) => ({ timeline: index + 1, lsn: at(number, 4096), reason: '' }));
  const stanza = { systemId: '1', majorVersion: 15, archiveId: '15-1', isEncrypted: false };
  return { ...stanza, backups, archived, timeline: forks.length + 1, history };
}
