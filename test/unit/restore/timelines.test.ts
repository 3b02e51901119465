import { expect, test } from 'vitest';
import { lsn } from '../../../src/core/model/lsn.ts';
import { kindPosition } from '../../../src/features/restore/copy/late-tablespaces.ts';
import type { Catalog } from '../../../src/features/restore/plan/catalog.ts';
import { discardedAt } from '../../../src/features/restore/plan/timelines.ts';
import { segmentName } from '../../../src/postgres/access/formats/wal-segments.ts';

const SEGMENT = 16n << 20n;
const iso = (time: string): string => `2024-01-16T${time}Z`;
const stored = (timeline: number, number: bigint, time: string) =>
  [segmentName(timeline, number * SEGMENT, SEGMENT), Date.parse(iso(time))] as const;

/** Timeline 2 began at 12:00, and 4 at 13:00. Timeline 4 left 1 in segment 5, for this reason. 3 is a placeholder. */
function catalog(reason: string): Catalog {
  return {
    systemId: '1',
    segmentBytes: SEGMENT,
    backups: [],
    segments: new Map([stored(1, 4n, '09:00'), stored(1, 5n, '11:00'), stored(1, 6n, '11:59'), stored(2, 4n, '12:59')]),
    highestTimeline: 4,
    histories: new Map([[4, [{ timeline: 1, lsn: lsn(5n * SEGMENT + 100n), reason }]]]),
    historyTimes: [
      [2, Date.parse(iso('12:00'))],
      [3, Date.parse(iso('12:10'))],
      [4, Date.parse(iso('13:00'))],
    ],
  };
}

const BY_TIME = 'before 2024-01-16 15:30:00.000500+05:30';
const BY_NAME = 'at restore point "early"';
const FAILOVER = 'no recovery target specified';

test.each([
  [BY_TIME, '10:00:00.000499', 'kept'],
  [BY_TIME, '10:00:00.000500', '1'],
  ['before 2024-01-16 10:00:00+00', '11:30:00', '1'],
  [BY_TIME, '12:30:00', '2'],
  [BY_TIME, '13:00:01', 'kept'],
  [BY_NAME, '10:30:00', 'perhaps 1'],
  [BY_NAME, '11:30:00', '1'],
  [FAILOVER, '11:30:00', '1'],
  [FAILOVER, '12:30:00', '2'],
])('after a fork "%s", the timeline to advise for %s is: %s', (reason, time, expected) => {
  const found = discardedAt(catalog(reason), 4, iso(time));
  const advice = /--timeline (\d+)/.exec(found?.problem.hint ?? '')?.[1] ?? 'kept';
  expect(found?.ifBeyond === undefined ? advice : `perhaps ${advice}`).toBe(expected);
});

test('a time before a failover that left no WAL behind is accepted', () => {
  const segments = new Map([stored(1, 4n, '09:00'), stored(1, 5n, '11:00')]);
  expect(discardedAt({ ...catalog(FAILOVER), segments }, 4, iso('11:30:00'))).toBeUndefined();
});

test("a timeline above the running primary's is never advised", () => {
  expect(discardedAt(catalog(FAILOVER), 1, iso('12:30:00'), true)).toBeUndefined();
  expect(discardedAt(catalog(FAILOVER), 1, iso('12:30:00'))?.problem.hint).toContain('--timeline 2');
});

test.each([
  ['12:20', '12:40', false],
  ['11:00', '12:40', true],
  ['12:01', '12:02', true],
])('if timeline 1 was archived at %s and %s, timeline 2 is advised for 12:30: %s', (first, second, isAdvised) => {
  const segments = new Map([stored(1, 4n, first), stored(1, 5n, second), stored(2, 4n, '12:59')]);
  expect(discardedAt({ ...catalog(FAILOVER), segments }, 4, iso('12:30:00')) !== undefined).toBe(isAdvised);
});

test('the timeline that was current is accepted', () => {
  expect(discardedAt(catalog(BY_TIME), 1, iso('11:30:00'))).toBeUndefined();
});

test.each([
  [8192n - 24n, 8192n - 8n],
  [8192n - 16n, 8192n + 24n],
  [SEGMENT - 8n, SEGMENT + 48n],
])('the kind of a WAL record at %i is at %i, after any page header', (record, expected) => {
  expect(kindPosition(lsn(record), { segmentBytes: SEGMENT, pageBytes: 8192n })).toBe(expected);
});
