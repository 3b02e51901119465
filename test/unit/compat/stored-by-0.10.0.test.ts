// The stored formats that release 0.10.0 added or extended. The long tier restores its dumps, and resumes its imports and windows.
import { describe, expect, test, vi } from 'vitest';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import { hasLostFiles } from '../../../src/core/model/fitness.ts';
import { recordAt } from '../../../src/features/backup/records.ts';
import { markStatements } from '../../../src/features/dump/refresh.ts';
import { isAlertName } from '../../../src/features/health/catalog.ts';
import { HISTORY_API } from '../../../src/features/history/api.ts';
import { PoolRefusals } from '../../../src/features/history/record/pool-refusals.ts';
import { parseRefusal } from '../../../src/features/history/refusals.ts';
import { memberLoad } from '../../../src/features/history/report/member-load.ts';
import { Directory } from '../../../src/features/history/store/directory.ts';
import { HistoryStore } from '../../../src/features/history/store/store.ts';
import { knownApplications } from '../../../src/features/history/trouble/watch.ts';
import { readRecords } from '../../../src/features/import/record.ts';
import { FOREIGN_KEY, FOREIGN_RECORD } from '../../../src/features/repository/foreign-record.ts';
import { readLostFiles } from '../../../src/postgres/observe/storage/lost-files-record.ts';
import { released } from './released.ts';
import { directoryWith, keysOf } from './stored-places.ts';

interface Stored extends Record<
  'member' | 'usual' | 'foreign' | 'refusals' | 'import' | 'stagingMark' | 'alertNames' | 'load',
  string
> {
  readonly files: Record<'lost-files.json', string>;
}

const { files, ...stored } = released('stored', '0.10.0') as Stored;
const WRITTEN_MS = Date.parse('2027-01-04T12:00:00Z');

describe('keys in etcd', () => {
  test('a member that has lost files', () => {
    const { value } = decodeMember(stored.member);
    expect(hasLostFiles(value)).toBe(true);
    expect(JSON.parse(encodeMember(value))).toMatchObject(JSON.parse(stored.member));
  });

  test('a new leader knows the applications, and since when one is silent', () => {
    expect(knownApplications(keysOf({ usual: stored.usual }))).toMatchObject([
      { key: 'web\tshop', pause: { since_ms: WRITTEN_MS, is_unexpected: true, work_before: 600 } },
    ]);
  });

  test("another server's timelines", () => {
    const record = FOREIGN_RECORD.parse(recordAt(keysOf({ foreign: stored.foreign }), FOREIGN_KEY));
    expect(record).toMatchObject({ system_id: '7726588132533181060', own: 2, timelines: [3, 10] });
  });

  test("a router's report of refused logins", () => {
    const report = { key: 'refusals/pg1', revision: 7, value: JSON.parse(stored.refusals) };
    const list = vi.fn().mockReturnValueOnce([]).mockReturnValue([report]);
    const refusals = new PoolRefusals({ keysOf: () => ({ list }) } as never);
    refusals.read();
    refusals.read();
    expect(Object.entries(refusals.take()).map(([key, count]) => [parseRefusal(key), count])).toEqual([
      [{ user: 'web', database: 'shop', address: '10.0.0.5', reason: 'password', pooler: 'pg1' }, 1],
    ]);
  });
});

test('a finding of lost files still counts', async () => {
  const { version: _, ...finding } = JSON.parse(files['lost-files.json']);
  expect(await readLostFiles({ stateDir: await directoryWith(files), runAs: undefined })).toMatchObject(finding);
});

test('the record of an unfinished import is not refused', async () => {
  const record = JSON.parse(stored.import);
  expect(await readRecords(() => Promise.resolve([{ record }]))).toEqual([JSON.parse(stored.import)]);
});

test('a staging copy has the comment by which a later restore recognizes it', () => {
  const source = { database: 'shop', stored: { dumped: { oid: '16387' } } };
  expect(markStatements({ database: 'staging', source, access: { isOwn: false }, request: {} } as never)).toEqual([
    stored.stagingMark,
  ]);
});

test("the load history's file gives the answer that the release gave", async () => {
  const steps = { from_ms: WRITTEN_MS, to_ms: WRITTEN_MS + 10_000, step_ms: 10_000 };
  const answer = JSON.parse(stored.load);
  expect(await memberLoad(new HistoryStore(new Directory(await directoryWith(files))), steps)).toMatchObject(answer);
  expect(HISTORY_API.load.response.parse(answer)).toEqual(answer);
});

test('the ledger would keep the incidents of every alert', () => {
  expect(stored.alertNames.split(' ').filter((name) => !isAlertName(name))).toEqual([]);
});
