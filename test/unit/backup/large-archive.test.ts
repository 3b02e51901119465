// Which directories of an archive are listed, and what is concluded about the others.
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { directoryOf, timelineOf } from '../../../src/features/repository/archive-index.ts';
import { ArchiveScanner } from '../../../src/features/repository/archive-scanner.ts';
import { coverageOf, ownDirectoriesOf, runsOf, WalPath } from '../../../src/features/repository/coverage.ts';
import { type Archive, ListingFailure } from '../../../src/features/repository/pgbackrest/archive.ts';
import { firstUnchecked, routesTo } from '../../../src/features/restore/plan/route.ts';
import type { Target } from '../../../src/features/restore/request.ts';
import { NeededWal } from '../../../src/features/restore/source/needed-wal.ts';
import { catalogFrom } from '../../../src/features/restore/source/repository.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { realClock } from '../../support/real-clock.ts';
import { aBackup, aCatalog, segment, SEGMENT_BYTES, segments } from './a-catalog.ts';

const deadline = deadlineIn(realClock, 600_000);
const LATEST: Target = { kind: 'latest', value: '' };
const atSecond = (second: number): Target => ({ kind: 'time', value: new Date(second * 1000).toISOString() });

/** Segment N was stored at second N. With `fork`, timeline 2 begins there, and timeline 1 goes on beside it. */
function anArchive(count: number, backupsAt: readonly number[], fork?: number) {
  const contents = aCatalog(
    backupsAt.map((number) => aBackup(`F${number}`, number)),
    [],
    fork === undefined ? [] : [fork],
  );
  const state = { count, missing: new Set<string>(), listed: [] as string[], failing: new Set<string>() };
  const directoriesFrom = (timeline: number, first = Infinity) =>
    Array.from({ length: Math.ceil(state.count / 256) }, (_, high) => directoryOf(segment(timeline, high * 256))).slice(
      Math.floor(first / 256),
    );
  const filesIn = (directory: string) =>
    Array.from({ length: 256 }, (_, low) => Number.parseInt(directory.slice(8), 16) * 256 + low)
      .filter((number) => number < state.count && (timelineOf(directory) === 1 || number >= (fork ?? 0)))
      .map((number) => [segment(timelineOf(directory), number), number * 1000] as const)
      .filter(([name]) => !state.missing.has(name));
  const archive: Archive = {
    history: () => Promise.resolve(contents.history),
    list(directory) {
      state.listed.push(directory);
      if (state.failing.has(directory))
        return Promise.reject(new ListingFailure(BACKUP_ERRORS.repositorySlow({ repository: '', detail: '' })));
      if (directory !== '') return Promise.resolve({ directories: [], files: new Map(filesIn(directory)) });
      const files = new Map(fork === undefined ? [] : [['00000002.history', fork * 1000]]);
      return Promise.resolve({ directories: [...directoriesFrom(1, 0), ...directoriesFrom(2, fork)], files });
    },
  };
  const scanner = new ArchiveScanner();
  return Object.assign(state, {
    scanner,
    scan: async (catchesUp = false, by = scanner) =>
      coverageOf(await by.scan(archive, contents, { deadline, catchesUp })),
    recheckOwnWal: () => scanner.recheck(archive, ownDirectoriesOf(contents.backups), deadline),
    async plan(target: Target) {
      const { timeline } = contents;
      const wal = new NeededWal(archive, contents, await archive.list('', deadline), { target });
      const catalog = catalogFrom(await wal.read(timeline, deadline), undefined);
      const [route] = routesTo(catalog, { target, timeline, backup: undefined, liveLsn: undefined, nowMs: Infinity });
      return { ...route, unchecked: firstUnchecked({ catalog, timeline, route }, target), held: catalog.segments.size };
    },
  });
}

describe('a scan', () => {
  test.each([200_000, 2_000_000])(
    'of %i segments lists a few directories, and says what it left out',
    async (count) => {
      const archive = anArchive(count, [2, count - 5]);
      const { gaps, lastSegment, uncheckedSegments } = await archive.scan();
      expect({ gaps, lastSegment }).toEqual({ gaps: [], lastSegment: segment(1, count - 1) });
      expect(archive.listed.length).toBeLessThan(12);
      expect(uncheckedSegments).toBeGreaterThan(count - 12 * 256);
    },
  );

  test('continues where it was, also after a restart, and finds a later loss in turn', async () => {
    const archive = anArchive(24 * 256, [2]);
    await archive.scan();
    const restarted = new ArchiveScanner(archive.scanner.complete);
    await archive.scan(false, restarted);
    expect(await archive.scan(false, restarted)).toMatchObject({ uncheckedSegments: 0, gaps: [] });
    archive.missing.add(segment(1, 300));
    for (let scans = 0; scans < 2; scans += 1) await archive.scan(false, restarted);
    expect(await archive.scan(false, restarted)).toMatchObject({
      gaps: [{ first: segment(1, 300), files: 1 }],
      restorable: [{ to: atSecond(299).value }],
    });
    archive.missing.clear();
    expect((await archive.scan(false, restarted)).gaps).toEqual([]);
  });

  test('finds no gap where a busy archive used to end', async () => {
    const archive = anArchive(10_000, [2]);
    for (const more of [1, 300, 5_000, 0]) {
      expect(await archive.scan()).toMatchObject({ gaps: [], lastSegment: segment(1, archive.count - 1) });
      archive.count += more;
    }
  });

  test("passes an old directory that fails, but the check of a backup's own WAL does not", async () => {
    const archive = anArchive(10_000, [300, 9_000]);
    archive.failing.add(directoryOf(segment(1, 300)));
    expect((await archive.scan(true)).uncheckedSegments).toBe(512 - 300);
    expect(archive.scanner.problem?.code).toBe('KN0136');
    await expect(archive.recheckOwnWal()).rejects.toBeInstanceOf(ListingFailure);
    archive.failing.clear();
    archive.missing.add(segment(1, 9_000));
    await archive.recheckOwnWal();
    expect((await archive.scan()).backups.map(({ state }) => state)).toEqual(['ok', 'missing_wal']);
    expect(archive.scanner.problem).toBeUndefined();
  });
});

test('the index gives the same answer as looking up every segment', () => {
  const names = [1, 2, 3].flatMap((timeline) => segments(timeline, 250, 262));
  const some = fc.subarray(names);
  const forks = fc.array(fc.integer({ min: 250, max: 262 }), { maxLength: 2 });
  fc.assert(
    fc.property(some, some, forks, (files, damaged, ends) => {
      const catalog = aCatalog(
        [],
        files,
        ends.toSorted((a, b) => a - b),
      );
      const path = new WalPath(catalog, SEGMENT_BYTES);
      const found = runsOf(catalog.archived, path, { first: 252, last: 260 }, damaged).flatMap((run) =>
        Array.from({ length: run.last - run.first + 1 }, () => run.isPresent),
      );
      const wanted = Array.from({ length: 9 }, (_, index) => path.nameOf(252 + index));
      expect(found).toEqual(wanted.map((name) => files.includes(name) && !damaged.includes(name)));
    }),
  );
});

describe('the plan of a restore', () => {
  test.each([
    [LATEST, 'F1999000'],
    [atSecond(1_000), 'F2'],
    [{ kind: 'lsn', value: '3/0' } as const, 'F2'],
  ])('to %j lists only the WAL that it needs', async (target, label) => {
    const archive = anArchive(2_000_000, [2, 1_999_000]);
    expect(await archive.plan(target)).toMatchObject({ backup: { label }, gap: undefined, unchecked: undefined });
    expect(archive.listed.length).toBeLessThan(15);
  });

  test('refuses a target behind a gap, and accepts one before it', async () => {
    const archive = anArchive(10_000, [2]);
    archive.missing.add(segment(1, 1_024));
    await expect(archive.plan(atSecond(2_000))).rejects.toThrow(segment(1, 1_024));
    expect(await archive.plan(atSecond(1_000))).toMatchObject({ gap: segment(1, 1_024) });
  });

  test('keeps a limited number of segments in memory, and still knows where the WAL ends', async () => {
    const { held, unchecked, lastSegment } = await anArchive(2_000_000, [2]).plan(LATEST);
    expect(held).toBeLessThan(70_000);
    expect(unchecked).toBeDefined();
    expect(lastSegment).toBe(segment(1, 1_999_999));
  });

  test('goes on if the check for gaps fails, but never without the first segment of a timeline', async () => {
    const archive = anArchive(20_000, [2], 10_000);
    archive.failing.add(directoryOf(segment(1, 256)));
    expect(await archive.plan(LATEST)).toMatchObject({ unchecked: segment(1, 256), lastSegment: segment(2, 19_999) });
    archive.missing.add(segment(2, 10_000));
    await expect(archive.plan(LATEST)).rejects.toThrow(segment(2, 10_000));
  });
});
