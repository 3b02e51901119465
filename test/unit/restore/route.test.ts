import { describe, expect, test } from 'vitest';
import { lsn } from '../../../src/core/model/lsn.ts';
import { KornakError } from '../../../src/errors/kornak-error.ts';
import { actionOf, requestOf } from '../../../src/features/restore/cli/flags.ts';
import type { Catalog, CatalogBackup } from '../../../src/features/restore/plan/catalog.ts';
import { routesTo, type RouteWish } from '../../../src/features/restore/plan/route.ts';
import { checkedRequest, type Target } from '../../../src/features/restore/request.ts';
import { segmentName } from '../../../src/postgres/access/formats/wal-segments.ts';
import type { RestoreFlags } from '../../../src/features/restore/commands.ts';

const SEGMENT = 16n << 20n;
const inSegment = (number: number, offset = 100n) => lsn(BigInt(number) * SEGMENT + offset);
/** Segment N is stored at minute N. */
const minute = (number: number): number => Date.UTC(2024, 0, 1) + number * 60_000;
const time = (number: number): Target => ({ kind: 'time', value: new Date(minute(number)).toISOString() });
const LATEST: Target = { kind: 'latest', value: '' };

function backup(label: string, timeline: number, segment: number): CatalogBackup {
  const startLsn = inSegment(segment);
  const stopLsn = inSegment(segment, 500n);
  return { label, timeline, startLsn, stopLsn, finishedMs: minute(segment), bytes: 1 };
}

/** Timeline 2 forks in segment 5. Timeline 1 continues to segment 7, with a backup that the cluster has left behind. */
function catalog(missing: readonly string[] = []): Catalog {
  const segments = ['1/2', '1/3', '1/4', '1/5', '1/6', '1/7', '2/5', '2/6', '2/7', '2/8', '2/9']
    .filter((each) => !missing.includes(each))
    .map((each) => each.split('/').map(Number))
    .map(([timeline = 0, number = 0]) => [segmentName(timeline, inSegment(number), SEGMENT), minute(number)] as const);
  return {
    systemId: '1',
    segmentBytes: SEGMENT,
    backups: [backup('old', 1, 2), backup('abandoned', 1, 6), backup('new', 2, 8)],
    segments: new Map(segments),
    highestTimeline: 2,
    historyTimes: [],
    histories: new Map([[2, [{ timeline: 1, lsn: inSegment(5), reason: '' }]]]),
  };
}

/** The result, or the error code. */
function outcome<T>(work: () => T): T | string {
  try {
    return work();
  } catch (error) {
    if (error instanceof KornakError) return error.problem.code;
    throw error;
  }
}

describe('choosing the backup', () => {
  test.each<[string, Target, Partial<RouteWish>, readonly string[], string]>([
    ['the newest before a time', time(8.5), {}, [], 'new'],
    ['none from an abandoned timeline', time(7), {}, [], 'old'],
    ['one from the requested timeline', time(6.5), { timeline: 1 }, [], 'abandoned'],
    ['by position', { kind: 'lsn', value: '0/8000100' }, {}, [], 'old'],
    ['by label', LATEST, { backup: 'old' }, [], 'old'],
    ['every one for a restore point', { kind: 'name', value: 'x' }, {}, [], 'new,old'],
    ['a second one within the last second of the first', time(8.001), {}, [], 'new,old'],
    ['a time before a gap', time(3), {}, ['1/4'], 'old'],
    ['a backup after a gap', LATEST, {}, ['1/4'], 'new'],
    ['a time that a running primary has not archived', time(12), { liveLsn: inSegment(11) }, [], 'new'],
    ['a time after a gap', time(6), {}, ['1/4'], 'KN0213'],
    ['a gap where the timeline changes', time(7), {}, ['2/5'], 'KN0213'],
    ['the end after a gap', LATEST, { backup: 'old' }, ['2/7'], 'KN0213'],
    ["a backup's own WAL is missing", LATEST, {}, ['2/8', '2/9'], 'KN0213'],
    ['a timeline without its history file', LATEST, { timeline: 3 }, [], 'KN0213'],
    ['a time before the first backup', time(1), {}, [], 'KN0211'],
    ['a time after the archive', time(12), {}, [], 'KN0212'],
    ['a time in the future', time(99), { liveLsn: inSegment(11) }, [], 'KN0212'],
    ['a position beyond the primary', { kind: 'lsn', value: '1/0' }, { liveLsn: inSegment(11) }, [], 'KN0212'],
    ['an unknown label', LATEST, { backup: 'other' }, [], 'KN0210'],
  ])('%s', (...[, target, more, missing, expected]) => {
    const wish = { target, timeline: 2, backup: undefined, liveLsn: undefined, nowMs: minute(20), ...more };
    expect(
      outcome(() =>
        routesTo(catalog(missing), wish)
          .map((route) => route.backup.label)
          .join(),
      ),
    ).toBe(expected);
  });
});

test('an empty repository is not reported as damaged', () => {
  const wish = { target: LATEST, timeline: 2, backup: undefined, liveLsn: undefined, nowMs: minute(20) };
  const damaged = [{ ...backup('old', 1, 2), isDamaged: true }];
  expect(() => routesTo({ ...catalog(), backups: [] }, wish)).toThrow(/none yet/);
  expect(() => routesTo({ ...catalog(), backups: damaged }, wish)).toThrow(/none that is intact/);
});

test('a backup that is known to be damaged is passed over', () => {
  const backups = [backup('old', 1, 2), { ...backup('new', 2, 8), isDamaged: true }];
  const wish = { target: LATEST, timeline: 2, backup: undefined, liveLsn: undefined, nowMs: minute(20) };
  expect(routesTo({ ...catalog(), backups }, wish)[0].backup.label).toBe('old');
});

test.each<[string, Target, Partial<RouteWish>, readonly string[], string]>([
  ['is passed over', LATEST, {}, [], 'old'],
  ['is used if it is named', LATEST, { backup: 'new' }, [], 'new'],
  ['is used if a gap follows the older one', LATEST, {}, ['1/4'], 'new'],
  ['is tried last for a restore point that may follow a gap', { kind: 'name', value: 'x' }, {}, ['1/4'], 'old,new'],
])('a backup with page errors %s', (...[, target, more, missing, expected]) => {
  const backups = [backup('old', 1, 2), { ...backup('new', 2, 8), hasPageErrors: true }];
  const wish = { target, timeline: 2, backup: undefined, liveLsn: undefined, nowMs: minute(20), ...more };
  const routes = routesTo({ ...catalog(missing), backups }, wish);
  expect(routes.map((route) => route.backup.label).join()).toBe(expected);
});

describe('requests', () => {
  test.each<RestoreFlags>([
    {},
    { latest: true, toXid: '7' },
    { toLsn: '12' },
    { toXid: '-1' },
    { toName: '' },
    { toName: 'x', exclusive: true },
    { latest: true, timeline: 'two' },
    { latest: true, port: '5433' },
    { latest: true, fromBasebackup: '/backup' },
    { resume: true, undo: true },
    { undo: true, toTime: 'now' },
    { resume: true, dryRun: true },
  ])('refuses the flags %j', (flags) => {
    expect(outcome(() => actionOf(flags) ?? requestOf(flags, new Date(), 'UTC'))).toBe('KN0201');
  });

  test('a misspelled field does not turn an inspection into a restore', () => {
    expect(outcome(() => checkedRequest({ target: LATEST, inpsect: true }))).toBe('KN0201');
  });
});
