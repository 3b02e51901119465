// The stored formats that release 0.9.0 added or extended. The long tier restores its dumps, and resumes its imports and windows.
import { mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { ARCHIVE_NOTES } from '../../../src/config/features/backup-commands.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import { decodeLast, encodeLast } from '../../../src/core/layout/own-keys.ts';
import { PREPARATION_CAPABILITY } from '../../../src/core/operations/leader-change.ts';
import { operationsOf } from '../../../src/core/operations/record.ts';
import { KEEPS_BACKUPS_CAPABILITY } from '../../../src/core/config-change/kept-backups.ts';
import { expiryObstacle, nextRoster } from '../../../src/features/backup/keeping/roster.ts';
import { changeState, hasFailedDrill, stateOf } from '../../../src/features/backup/records.ts';
import { decodePages } from '../../../src/features/cache/page-set.ts';
import { listDumps } from '../../../src/features/dump/directory.ts';
import { STAND_IN, WITHOUT_LOGIN, WITHOUT_RIGHTS } from '../../../src/features/dump/roles.ts';
import { DUMP_LISTING } from '../../../src/features/dump/status.ts';
import type { Context } from '../../../src/features/dump/tools.ts';
import { isAlertName } from '../../../src/features/health/catalog.ts';
import { HISTORY_API } from '../../../src/features/history/api.ts';
import { errorKindNamed } from '../../../src/features/history/error-kinds.ts';
import { memberLoad } from '../../../src/features/history/report/member-load.ts';
import { Directory } from '../../../src/features/history/store/directory.ts';
import { HistoryStore } from '../../../src/features/history/store/store.ts';
import { TroubleWatch } from '../../../src/features/history/trouble/watch.ts';
import { keepingFromText, keepReasons, MARKS_ANNOTATION } from '../../../src/features/repository/marks.ts';
import { readBacklog } from '../../../src/postgres/access/wal/backlog-record.ts';
import { markedTimelines } from '../../../src/postgres/access/wal/foreign-timelines.ts';
import { WINDOW_SETTINGS } from '../../../src/setup/render/window-files.ts';
import { sliceOf } from '../../support/mock-history.ts';
import { decode } from '../setup/fixtures.ts';
import { released } from './released.ts';
import { directoryWith, keysOf } from './stored-places.ts';

interface Stored extends Record<
  'member' | 'last' | 'backup' | 'usual' | 'pages' | 'alertNames' | 'spec' | 'load',
  string
> {
  readonly marks: Record<string, string>;
  readonly operations: Record<string, string>;
  readonly roleComments: readonly string[];
  readonly files: Record<`${'archive-backlog' | 'manifest' | 'window'}.json` | 'cluster.yml', string>;
}

const { files, ...stored } = released('stored', '0.9.0') as Stored;
const WRITTEN_MS = Date.parse('2027-01-03T12:00:00Z');

describe('keys in etcd', () => {
  test('a standby that receives WAL although it rejects its agent, and its capabilities', () => {
    const { value } = decodeMember(stored.member);
    expect(value.kornak?.receivesWal).toBe(true);
    expect(value.kornak?.can).toEqual(expect.arrayContaining([PREPARATION_CAPABILITY, KEEPS_BACKUPS_CAPABILITY]));
    expect(JSON.parse(encodeMember(value))).toMatchObject(JSON.parse(stored.member));
  });

  test("a leader's final position, with the checkpoint before its WAL switch", () => {
    const { value } = decodeLast(stored.last);
    expect(value).toMatchObject({ lsn: 0x700_0000n, final: true, checkpoint: 0x600_0028n });
    expect(value && encodeLast(value)).toBe(stored.last);
  });

  test("the records of a change of marks, and of a switchover with its preparation's warnings", () => {
    const keys = Object.entries(stored.operations).map(([key, value]) => ({ key, value, modRevision: 1 }));
    const records = Object.values(stored.operations).map((text) => JSON.parse(text) as unknown);
    expect(operationsOf(keys as never, keysFor('service', 'batman'))).toEqual(records.toReversed());
  });

  test('a new leader judges its load by what was usual, and continues the trouble', async () => {
    const explain = vi.fn().mockResolvedValue({});
    const watch = new TroubleWatch({ keys: keysOf({ usual: stored.usual }), log: { log: vi.fn() }, explain });
    const details = { counts: { ms: 10_000, transactions: 6_000, rollbacks: 5_400 }, errors: { file: 5_400 } };
    for (let index = 10; index < 17; index += 1)
      await watch.take(sliceOf(WRITTEN_MS + index * 10_000, [], { details }), { refusals: {}, messages: {} });
    expect(watch.trouble).toMatchObject({ since_ms: WRITTEN_MS });
  });
});

describe('kept backups', () => {
  const repository = '/mnt/backups shop';
  const backups = Object.entries(stored.marks).map(([label, text]) => ({ label, keeping: keepingFromText(text) }));
  const keptAt = (day: string): readonly string[] => [...keepReasons(backups, Date.parse(day)).keys()].toSorted();

  test('their annotations keep them until the same dates', () => {
    expect(MARKS_ANNOTATION).toBe('kornak-keep');
    expect(backups.map(({ keeping }) => keeping)).toEqual(Object.values(stored.marks).map((text) => JSON.parse(text)));
    expect(keptAt('2033-12-31')).toEqual(['20261101-020000F', '20261225-020000F']);
    expect(keptAt('2034-01-02')).toEqual(['20261225-020000F']);
  });

  test('their list in etcd matches the annotations, and shows a loss', () => {
    const { kept = [] } = stateOf(keysOf({ state: stored.backup }), repository);
    expect(nextRoster(kept, backups, WRITTEN_MS)).toEqual(kept);
    expect(expiryObstacle(kept, backups, WRITTEN_MS)).toBeUndefined();
    expect(expiryObstacle(kept, backups.slice(1), WRITTEN_MS)?.message).toContain('20261101-020000F');
  });

  test('the results of their drills survive the next write', async () => {
    const keys = keysOf({ state: stored.backup });
    await changeState(keys, repository, { has_backups: true });
    const state = stateOf(keys, repository);
    expect(state).toEqual(JSON.parse(stored.backup));
    expect(backups.filter(({ label }) => hasFailedDrill(state, label))).toMatchObject([{ label: '20261101-020000F' }]);
  });
});

describe('notes about the archive', () => {
  test("a former primary's unarchived WAL", async () => {
    const dir = await directoryWith(files);
    // A loss is shown only for a day.
    const now = vi.spyOn(Date, 'now').mockReturnValue(WRITTEN_MS);
    const backlog = await readBacklog(dir).finally(() => now.mockRestore());
    expect(backlog).toEqual(JSON.parse(files['archive-backlog.json']));
  });

  test("another server's timeline, and the name of the note that the release's restore_command reads", async () => {
    const foreign = join(await directoryWith(files), ARCHIVE_NOTES.foreign);
    expect(await markedTimelines({ foreign } as Parameters<typeof markedTimelines>[0])).toEqual([10]);
    expect(Object.keys(files)).toContain(ARCHIVE_NOTES.leader);
  });
});

describe('dumps', () => {
  test("a manifest keeps its system identifier, and each database's OID and grants", async () => {
    const path = await directoryWith(files);
    const { version: _, ...dump } = JSON.parse(files['manifest.json']);
    await mkdir(join(path, 'shop', dump.id), { recursive: true });
    await rename(join(path, 'manifest.json'), join(path, 'shop', dump.id, 'manifest.json'));
    const listing = await listDumps({ scope: 'shop', settings: () => ({ path }) } as unknown as Context);
    expect(DUMP_LISTING.parse(listing).dumps).toEqual([dump]);
  });

  test('the roles that a restore has created are still recognized by their comments', () => {
    expect([STAND_IN, WITHOUT_LOGIN, WITHOUT_RIGHTS]).toEqual(stored.roleComments);
  });
});

test("the load history's files give the answer that the release gave, and its kinds of errors are known", async () => {
  const steps = { from_ms: WRITTEN_MS, to_ms: WRITTEN_MS + 10_000, step_ms: 10_000 };
  const answer = JSON.parse(stored.load);
  expect(await memberLoad(new HistoryStore(new Directory(await directoryWith(files))), steps)).toMatchObject(answer);
  expect(HISTORY_API.load.response.parse(answer)).toEqual(answer);
  for (const kind of Object.keys(answer.usage.details.errors))
    expect(errorKindNamed(kind)).not.toEqual(errorKindNamed('other'));
});

test("a primary's list of cached pages", () => {
  expect(decodePages(stored.pages)).toEqual([0, 7, 8, 1_000]);
});

test('the ledger would keep the incidents of every alert', () => {
  expect(stored.alertNames.split(' ').filter((name) => !isAlertName(name))).toEqual([]);
});

test('a cluster file means the same, and its window still does not prepare', () => {
  expect(decode(files['cluster.yml'])).toMatchObject(JSON.parse(stored.spec));
  expect(WINDOW_SETTINGS.parse(JSON.parse(files['window.json']))).toEqual(JSON.parse(files['window.json']));
});
