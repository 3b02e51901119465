// The stored formats that release 0.12.0 added or extended. The long tier restores its dumps, and resumes its imports and windows.
import { expect, test } from 'vitest';
import { decodeMember } from '../../../src/core/layout/member-key.ts';
import { isAlertName } from '../../../src/features/health/catalog.ts';
import { copyMark } from '../../../src/postgres/access/data/unfinished-mark.ts';
import { readLostFiles } from '../../../src/postgres/observe/storage/lost-files-record.ts';
import { released } from './released.ts';
import { directoryWith } from './stored-places.ts';

const stored = released('stored', '0.12.0') as Record<'member' | 'alertNames', string> & {
  files: Record<string, string>;
};

test("a member's concerns about its machine, its reloads and its watchdog", () => {
  const kinds = decodeMember(stored.member).value.kornak?.concerns?.map(({ kind }) => kind);
  expect(kinds).toEqual(['machine', 'reload', 'watchdog']);
});

test('a finding about lost files still counts', async () => {
  const stateDir = await directoryWith(stored.files);
  expect(await readLostFiles({ stateDir, runAs: undefined })).toMatchObject({
    detail: 'base was deleted',
    postmaster: { pid: 4711 },
  });
});

test.each([
  ['/srv/kornak/data', 'begun'],
  ['/srv/kornak/other', 'elsewhere'],
])('seen from %s, the unfinished clone in /srv/kornak/data is "%s"', async (dataDir, kind) => {
  const stateDir = await directoryWith(stored.files);
  expect(await copyMark({ stateDir, dataDir, runAs: undefined })).toEqual({ kind });
});

test('the ledger would keep the incidents of every alert', () => {
  expect(stored.alertNames.split(' ').filter((name) => !isAlertName(name))).toEqual([]);
});
