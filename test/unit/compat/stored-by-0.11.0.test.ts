// The stored formats that release 0.11.0 added or extended. The long tier restores its dumps, and resumes its imports and windows.
import { expect, test } from 'vitest';
import { decodeMember } from '../../../src/core/layout/member-key.ts';
import { isAlertName } from '../../../src/features/health/catalog.ts';
import { knownApplications, TroubleWatch } from '../../../src/features/history/trouble/watch.ts';
import { unfinishedWork } from '../../../src/postgres/access/data/unfinished-mark.ts';
import { notedEntries } from '../../../src/postgres/jobs/directories/clone-tablespaces.ts';
import { readLostFiles } from '../../../src/postgres/observe/storage/lost-files-record.ts';
import { Dice } from '../../long/weeks/dice.ts';
import { Server } from '../../long/weeks/server.ts';
import { released } from './released.ts';
import { directoryWith, keysOf } from './stored-places.ts';

type Stored = Record<'member' | 'usual' | 'alertNames', string> & Record<'files' | 'lostFiles', Record<string, string>>;

const stored = released('stored', '0.11.0') as Stored;

test('the key of a member that has handed over', () => {
  const before = decodeMember((released('stored', '0.10.0') as Stored).member);
  expect(decodeMember(stored.member)).toMatchObject(before);
});

test('a new leader knows the applications, and the statement that always fails', async () => {
  const keys = keysOf({ usual: stored.usual });
  expect(knownApplications(keys)).toMatchObject([{ key: 'shop\tshop', worked: 4 }]);

  const watch = new TroubleWatch({
    keys,
    log: { log: () => undefined },
    explain: () => Promise.resolve({ cause: '' }),
  });
  const { slice, activity } = new Server(new Dice(1)).record(Date.parse('2027-01-04T12:08:10Z'), () => ({}));
  await watch.take(slice, activity);
  expect(watch.breakages).toMatchObject([{ query: 'order', failures: 3 }]);
});

test.each(Object.entries(stored.lostFiles))('a finding about a lost %s still counts', async (_, text) => {
  const { detail, isReplaced, postmaster } = JSON.parse(text);
  const stateDir = await directoryWith({ 'lost-files.json': text });
  expect(await readLostFiles({ stateDir, runAs: undefined })).toMatchObject({ detail, isReplaced, postmaster });
});

test("an unfinished clone, and the names in its source's directory", async () => {
  const stateDir = await directoryWith(stored.files);
  expect(await unfinishedWork({ stateDir })).toBe('clone');
  expect(await notedEntries({ stateDir } as never)).toEqual(['PG_VERSION', 'base', 'server.crt']);
});

test('the ledger would keep the incidents of every alert', () => {
  expect(stored.alertNames.split(' ').filter((name) => !isAlertName(name))).toEqual([]);
});
