// What backups, the WAL archive and restores have stored in etcd, in the repository and on a member.
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ARCHIVE_NOTES } from '../../../src/config/features/backup-commands.ts';
import { SavedScan } from '../../../src/features/backup/archive/saved-scan.ts';
import { expiryObstacle, nextKeptList } from '../../../src/features/backup/keeping/kept-list.ts';
import type { RepositorySetup } from '../../../src/features/backup/member/repository-setup.ts';
import {
  changeState,
  damagedIn,
  hasFailedDrill,
  recordAt,
  stamped,
  stateOf,
} from '../../../src/features/backup/records.ts';
import { decodeSettings } from '../../../src/features/backup/saved-settings.ts';
import { ArchiveScanner } from '../../../src/features/repository/archive-scanner.ts';
import type { Contents } from '../../../src/features/repository/coverage.ts';
import { FOREIGN_KEY, FOREIGN_RECORD } from '../../../src/features/repository/foreign-record.ts';
import { keepingFromText, keepReasons, MARKS_ANNOTATION } from '../../../src/features/repository/marks.ts';
import { readRecord } from '../../../src/features/restore/records.ts';
import { passwordStatements } from '../../../src/features/restore/run/passwords.ts';
import { listedTimelines } from '../../../src/postgres/access/wal/archive-notes.ts';
import { readBacklog } from '../../../src/postgres/access/wal/backlog-record.ts';
import { markedTimelines } from '../../../src/postgres/access/wal/foreign-timelines.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { realClock } from '../../support/real-clock.ts';
import { directoryWith, keysOf, storedBy } from './stored.ts';

describe('stored by 0.4.0', () => {
  const stored = storedBy('0.4.0');

  test("the cluster file in a backup's annotation", () => {
    expect(decodeSettings(stored.annotation)).toMatchObject({
      file: { cluster: 'shop', nodes: { pg1: '10.0.0.11' } },
      config: { synchronous_mode: true },
      isSecond: true,
    });
  });
});

describe('stored by 0.5.0', () => {
  const stored = storedBy('0.5.0');

  test('a scan of the archive starts from the saved index', async () => {
    const dir = await directoryWith(stored.files);
    const recheck = vi.spyOn(ArchiveScanner.prototype, 'recheck');
    onTestFinished(() => recheck.mockRestore());
    const setup = { id: '/mnt/backups shop', context: { dir }, repository: () => ({}) } as unknown as RepositorySetup;
    const contents = { systemId: '7', archiveId: '15-1', backups: [] } as unknown as Contents;
    const deadline = deadlineIn(realClock, 60_000);
    await new SavedScan(setup).recheck(contents, [], deadline);
    const scanner = recheck.mock.contexts[0] as ArchiveScanner;

    // The archive has grown by more directories than one scan lists, so only the index can describe the first.
    const directories = Array.from({ length: 15 }, (_, index) =>
      `000000010000000${(index + 1).toString(16)}`.toUpperCase(),
    );
    const archive = { list: () => Promise.resolve({ directories, files: new Map() }), history: vi.fn() };
    const { archived } = await scanner.scan(archive, contents, { deadline, timeline: 1 });
    expect(archived.directories.get('0000000100000001')).toEqual([[0, 255, 1_798_624_800_000, 1_798_625_055_000]]);
  });
});

describe('stored by 0.7.0', () => {
  const stored = storedBy('0.7.0');

  test('an unfinished restore sets the passwords that it has kept', async () => {
    const dir = await directoryWith(stored.files);
    const journal = await readRecord({ context: { dir } } as Parameters<typeof readRecord>[0], 'journal');
    expect(passwordStatements(journal?.passwords).slice(-2)).toEqual([
      expect.stringMatching(/c2FsdA==.*'app'/),
      expect.stringMatching(/NULL.*'reports'/),
    ]);
  });
});

describe('stored by 0.8.0', () => {
  const stored = storedBy('0.8.0');

  test('the results of backups, verifications and drills survive the next write', async () => {
    const keys = keysOf(stored.backup);
    const repository = '/mnt/backups shop';
    await changeState(keys, repository, (state) => stamped(state, 'kept_verified', ['20261225-020000F']));
    expect(stateOf(keys, repository)).toEqual(JSON.parse(stored.backup.state));
    expect(damagedIn(stateOf(keys, repository))).toEqual(['20261218-020000F', '20270101-120000F']);
    expect(recordAt(keys, 'archive')?.clone_from).toBe('20261225-020000F');
  });

  test('the timelines in the archive', async () => {
    const dir = await directoryWith(stored.files);
    expect(await listedTimelines(join(dir, ARCHIVE_NOTES.timelines))).toEqual([2, 10]);
  });
});

describe('stored by 0.9.0', () => {
  const stored = storedBy('0.9.0');
  const WRITTEN_MS = Date.parse('2027-01-03T12:00:00Z');

  describe('kept backups', () => {
    const repository = '/mnt/backups shop';
    const backups = Object.entries(stored.marks).map(([label, text]) => ({ label, keeping: keepingFromText(text) }));
    const keptAt = (day: string): readonly string[] => [...keepReasons(backups, Date.parse(day)).keys()].toSorted();

    test('their annotations keep them until the same dates', () => {
      expect(MARKS_ANNOTATION).toBe('kornak-keep');
      expect(backups.map(({ keeping }) => keeping)).toEqual(
        Object.values(stored.marks).map((text) => JSON.parse(text)),
      );
      expect(keptAt('2033-12-31')).toEqual(['20261101-020000F', '20261225-020000F']);
      expect(keptAt('2034-01-02')).toEqual(['20261225-020000F']);
    });

    test('their list in etcd matches the annotations, and shows a loss', () => {
      const { kept = [] } = stateOf(keysOf({ state: stored.backup }), repository);
      expect(nextKeptList(kept, backups, WRITTEN_MS)).toEqual(kept);
      expect(expiryObstacle(kept, backups, WRITTEN_MS)).toBeUndefined();
      expect(expiryObstacle(kept, backups.slice(1), WRITTEN_MS)?.message).toContain('20261101-020000F');
    });

    test('the results of their drills survive the next write', async () => {
      const keys = keysOf({ state: stored.backup });
      await changeState(keys, repository, { has_backups: true });
      const state = stateOf(keys, repository);
      expect(state).toEqual(JSON.parse(stored.backup));
      expect(backups.filter(({ label }) => hasFailedDrill(state, label))).toMatchObject([
        { label: '20261101-020000F' },
      ]);
    });
  });

  describe('notes about the archive', () => {
    test("a former primary's unarchived WAL", async () => {
      const dir = await directoryWith(stored.files);
      // A loss is shown only for a day.
      const now = vi.spyOn(Date, 'now').mockReturnValue(WRITTEN_MS);
      const backlog = await readBacklog(dir).finally(() => now.mockRestore());
      expect(backlog).toEqual(JSON.parse(stored.files['archive-backlog.json']));
    });

    test("another server's timeline, and the name of the note that the release's restore_command reads", async () => {
      const foreign = join(await directoryWith(stored.files), ARCHIVE_NOTES.foreign);
      expect(await markedTimelines({ foreign } as Parameters<typeof markedTimelines>[0])).toEqual([10]);
      expect(Object.keys(stored.files)).toContain(ARCHIVE_NOTES.leader);
    });
  });
});

describe('stored by 0.10.0', () => {
  const stored = storedBy('0.10.0');

  test("another server's timelines", () => {
    const record = FOREIGN_RECORD.parse(recordAt(keysOf({ foreign: stored.foreign }), FOREIGN_KEY));
    expect(record).toMatchObject({ system_id: '7726588132533181060', own: 2, timelines: [3, 10] });
  });
});
