// The exchange and its rollback continue from every state in which a crash can leave the directories.
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { removeOld, revertToOld, switchToNew } from '../../../src/features/upgrade/data/directories.ts';
import type { Journal, UpgradingMember } from '../../../src/features/upgrade/journal.ts';

const RENAMES = [
  ['data', 'data.before-18'],
  ['data.before-18/global/pg_control', 'data.before-18/global/pg_control.old'],
  ['wal', 'wal.before-18'],
  ['wal.upgrade-18', 'wal'],
] as const;

/** Each file contains its version. */
function crashedAfter(renames: number) {
  const root = mkdtempSync(join(tmpdir(), 'kornak-upgrade-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const at = (path: string): string => join(root, path);
  for (const [version, suffix] of Object.entries({ 15: '', 18: '.upgrade-18' })) {
    for (const path of [
      `data${suffix}/PG_VERSION`,
      `data${suffix}/global/pg_control`,
      `wal${suffix}/segment`,
      `fast/PG_${version}_1/table`,
    ]) {
      mkdirSync(dirname(at(path)), { recursive: true });
      writeFileSync(at(path), version);
    }
    symlinkSync(at(`wal${suffix}`), at(`data${suffix}/pg_wal`));
  }
  for (const [from, to] of RENAMES.slice(0, renames)) renameSync(at(from), at(to));
  const local = { dataDir: at('data'), member: {} } as UpgradingMember;
  const journal = {
    stage: 'linked',
    from: { major: 15 },
    to: { major: 18 },
    tablespaces: [at('fast')],
    walHome: at('wal'),
  } as Journal;
  const expectOnly = (version: string): void => {
    expect([readdirSync(root), readdirSync(at('fast'))]).toEqual([['data', 'fast', 'wal'], [`PG_${version}_1`]]);
    for (const path of ['data/global/pg_control', 'data/pg_wal/segment'])
      expect(readFileSync(at(path), 'utf8')).toBe(version);
  };
  return { local, journal, at, expectOnly };
}

test.each([0, 1, 2, 3, 4])('the switch continues after %i renames, and disables the old directory', async (renames) => {
  const { local, journal, at, expectOnly } = crashedAfter(renames);
  await switchToNew(local, journal);
  await switchToNew(local, journal);
  expect(readdirSync(at('data.before-18/global'))).toEqual(['pg_control.old']);
  await removeOld(local, journal);
  expectOnly('18');
});

test.each([0, 1, 2])('the rollback works after %i renames', async (renames) => {
  const { local, journal, expectOnly } = crashedAfter(renames);
  await revertToOld(local, journal);
  await revertToOld(local, journal);
  expectOnly('15');
});

test('removing the old files spares the tablespaces of a member that is on the old version again', async () => {
  const { local, journal, expectOnly } = crashedAfter(0);
  await revertToOld(local, journal);
  await removeOld(local, journal);
  expectOnly('15');
});
