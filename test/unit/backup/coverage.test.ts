import { expect, test } from 'vitest';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { lsn } from '../../../src/core/model/lsn.ts';
import { coverageOf, segmentBytesOf } from '../../../src/features/repository/coverage.ts';
import { missingFiles } from '../../../src/features/backup/archive/fill.ts';
import { slotTarget } from '../../../src/features/backup/archive/keep-wal.ts';
import {
  bestReplica,
  effectiveType,
  expiryRefusal,
  membersToAvoid,
  reasonForBackup,
} from '../../../src/features/backup/operations/choices.ts';
import { planDrill } from '../../../src/features/backup/operations/drill.ts';
import { fullBackupsToKeep } from '../../../src/features/backup/operations/retention.ts';
import { aBackup, aCatalog, at, segment, SEGMENT_BYTES, segments } from './a-catalog.ts';

const HISTORY = '00000002.history';
const OLD = aBackup('20240101-000000F', 2);
const NEW = aBackup('20240108-000000F', 9, { timeline: 2 });
const WITH_HOLE = [...segments(1, 2, 4), HISTORY, ...segments(2, 7, 10)];

test('the segment in which a timeline ends is needed only from the new timeline', () => {
  const { restorable, gaps } = coverageOf(aCatalog([OLD], [...segments(1, 2, 6), HISTORY, ...segments(2, 7, 10)], [7]));
  expect(gaps).toEqual([]);
  expect(restorable).toMatchObject([
    { from: '1970-01-01T00:00:03.000Z', to: '1970-01-01T00:10:00.000Z', to_lsn: '0/B000000' },
  ]);
});

test('segments that the old primary never archived end the range, until a new backup starts another', () => {
  const before = coverageOf(aCatalog([OLD], WITH_HOLE, [7]));
  expect(before.gaps).toEqual([{ first: segment(1, 5), last: segment(1, 6), files: 2, is_covered: false }]);
  expect(before.restorable).toMatchObject([{ to_lsn: '0/5000000' }]);
  expect(reasonForBackup(before)).toBe('gap');
  const after = coverageOf(aCatalog([OLD, NEW], WITH_HOLE, [7]));
  expect(after.gaps).toMatchObject([{ is_covered: true }]);
  expect(after.restorable.map(({ backups }) => backups)).toEqual([[OLD.label], [NEW.label]]);
  expect(reasonForBackup(after)).toBeUndefined();
});

test('what the old primary archived after the fork does not hide a missing segment of the new timeline', () => {
  const { gaps } = coverageOf(aCatalog([OLD], [...segments(1, 2, 12), HISTORY, segment(2, 8)], [7]));
  expect(gaps).toMatchObject([{ first: segment(2, 7), files: 1 }]);
});

test('a missing history file is a gap, and so is a missing last segment that the primary has archived', () => {
  const catalog = aCatalog([OLD], [...segments(1, 2, 6), segment(2, 7)], [7]);
  expect(coverageOf(catalog, { archivedLsn: at(9, 0) }).gaps.map(({ first }) => first)).toEqual([
    HISTORY,
    segment(2, 8),
  ]);
});

test('a waiting segment that a later one has overtaken is no gap, until the primary considers it archived', () => {
  const catalog = aCatalog([OLD], [...segments(1, 2, 4), segment(1, 7)]);
  const waiting = coverageOf(catalog, { archivedLsn: at(5, 0) });
  expect(waiting).toMatchObject({ gaps: [], restorable: [{ to_lsn: '0/5000000' }] });
  expect(reasonForBackup(waiting)).toBeUndefined();
  expect(coverageOf(catalog, { waitingFromLsn: at(5, 0) }).gaps).toEqual([]);
  expect(coverageOf(catalog, { archivedLsn: at(6, 0) }).gaps).toMatchObject([{ first: segment(1, 5), files: 1 }]);
});

test('WAL from before the oldest backup is not needed', () => {
  expect(coverageOf(aCatalog([aBackup('F', 5)], [segment(1, 1), segment(1, 5)])).gaps).toEqual([]);
  expect(coverageOf(aCatalog([], [segment(1, 1), segment(1, 5)]))).toMatchObject({ gaps: [], restorable: [] });
});

test.each([
  ['missing_wal', aBackup('B', 3, { stopSegment: segment(1, 5), stopLsn: at(5) }), []],
  ['damaged', aBackup('B', 3), ['B']],
  ['damaged', aBackup('B', 3, { references: ['A'] }), ['A']],
  ['missing_wal', aBackup('B', 3), [segment(1, 3)]],
  ['page_errors', aBackup('B', 3, { hasPageErrors: true }), []],
  ['other_timeline', aBackup('B', 8), []],
])('a backup that cannot be restored is %s, and starts no range', (state, backup, damaged) => {
  const coverage = coverageOf(aCatalog([backup], [...WITH_HOLE, segment(1, 8)], [7]), { damaged });
  expect(coverage).toMatchObject({ backups: [{ state }], restorable: [] });
});

test('the segment size follows from a position and the name of its segment', () => {
  const backup = aBackup('F', 2, { startLsn: lsn(0x1_0c00_0028n), startSegment: '000000010000000100000003' });
  expect(segmentBytesOf([backup])).toBe(64n << 20n);
});

test('the new primary looks for missing segments, and for the history of every timeline number since the oldest backup', () => {
  const catalog = { ...aCatalog([OLD], segments(1, 2, 4), [7]), timeline: 3 };
  expect(missingFiles(catalog, SEGMENT_BYTES, at(7, 0))).toEqual([HISTORY, '00000003.history', ...segments(1, 5, 6)]);
});

test.each([
  ['what is unarchived', { archivedLsn: lsn(700) }, 700],
  ['no more than the limit', { limitBytes: 100 }, 900],
  ['no more than half of the space', { freeBytes: 100 }, 500],
  ['nothing that it has not replayed', { archivedLsn: lsn(5_000) }, 1_000],
  ['its position if the archive is older', { archivedLsn: lsn(0) }, 100],
])('a replica keeps %s', (_, facts, expected) => {
  const usual = { position: lsn(1_000), slotLsn: lsn(100), archivedLsn: lsn(200), limitBytes: 1e6, freeBytes: 1e9 };
  expect(slotTarget({ ...usual, ...facts })).toBe(BigInt(expected));
});

test('a drill refuses to replay across a gap, and takes the latest backup even if it is damaged', () => {
  const catalog = aCatalog([OLD, NEW], WITH_HOLE, [7]);
  const inspection = { catalog, coverage: coverageOf(catalog, { damaged: [NEW.label] }) };
  expect(planDrill(inspection, undefined)).toEqual({ label: NEW.label, timeline: 2, last_segment: segment(2, 10) });
  expect(() => planDrill(inspection, OLD.label)).toThrow(segment(1, 5));
});

test('no backup builds on a damaged one, and the last good backup is never expired', () => {
  const catalog = aCatalog([OLD, NEW], WITH_HOLE, [7]);
  const sound = coverageOf(catalog).backups;
  const damaged = coverageOf(catalog, { damaged: [NEW.label] }).backups;
  expect([effectiveType('incr', sound), effectiveType('incr', damaged), effectiveType('diff', [])]).toEqual([
    'incr',
    'full',
    'full',
  ]);
  expect([undefined, OLD.label, NEW.label].map((label) => expiryRefusal(sound, label))).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
  const codes = [undefined, OLD.label, NEW.label, 'other'].map((label) => expiryRefusal(damaged, label)?.code);
  expect(codes).toEqual(['KN0147', 'KN0147', undefined, 'KN0127']);
});

test('a damaged full backup does not count for the retention', () => {
  const catalog = aCatalog(
    [2, 3, 4, 5].map((number) => aBackup(`F${number}`, number)),
    segments(1, 2, 5),
  );
  const kept = (...damaged: string[]): number => fullBackupsToKeep(coverageOf(catalog, { damaged }).backups, 2);
  expect([kept(), kept('F2'), kept('F4'), kept('F3', 'F4')]).toEqual([2, 2, 3, 4]);
});

test('a backup prefers an asynchronous replica that does not lag', () => {
  const sync = { name: 'a', lagBytes: 0, isSynchronous: true };
  const lagging = { name: 'b', lagBytes: 1e9, isSynchronous: false };
  expect(bestReplica([sync, lagging, { ...lagging, name: 'c', lagBytes: 1 }])).toBe('c');
  expect([bestReplica([sync, lagging]), bestReplica([lagging])]).toEqual(['a', undefined]);
});

test('a backup avoids a member that reports damage, and the one whose last backup had page errors', () => {
  const members = [
    { name: 'a', data: { kornak: { concerns: [{ kind: 'damage', detail: 'one page' }] } } },
    { name: 'b', data: {} },
  ] as const;
  const problem = BACKUP_ERRORS.pageErrors({ label: 'F', member: 'b' });
  expect(membersToAvoid(members, { member: 'b', problem })).toEqual(['a', 'b']);
  expect(membersToAvoid(members, { member: 'b', problem: BACKUP_ERRORS.noBackup() })).toEqual(['a']);
});

test('a backup avoids a delayed replica, but not one whose replay a query blocks for the moment', () => {
  const members = [
    { name: 'a', data: { kornak: { replayStall: 'delayed' } } },
    { name: 'b', data: { kornak: { replayStall: 'blocked' } } },
  ] as const;
  expect(membersToAvoid(members, undefined)).toEqual(['a']);
});
