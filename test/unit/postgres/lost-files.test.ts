// Real directories, with a stand-in for the server that runs on them.
import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { isSameFile, overwrittenBetween } from '../../../src/postgres/observe/storage/lost-files.ts';
import { at, control } from '../../support/core-builders.ts';
import { watched } from '../../support/watched-directory.ts';

const STOP = { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' } as const;

test('ordinary changes are no finding', async () => {
  const { dataDir, found } = await watched();
  await writeFile(join(dataDir, 'global/pg_control'), 'a later checkpoint');
  await writeFile(join(dataDir, 'backup_label'), 'an exclusive backup');
  await rm(join(dataDir, 'postmaster.pid'));
  expect(await found()).toBeUndefined();
});

test('a deletion starts a cycle, and is found', async () => {
  const { dataDir, found, changes } = await watched();
  await rm(join(dataDir, 'base'), { recursive: true });
  await vi.waitFor(() => expect(changes).not.toEqual([]));
  expect(await found()).toEqual({ detail: 'base is gone', isReplaced: false, isIncomplete: true });
});

test('another copy is found, although nothing was missing at any look', async () => {
  const { dataDir, backup, found } = await watched();
  await rename(dataDir, `${dataDir}.old`);
  await rename(backup, dataDir);
  expect(await found()).toMatchObject({ isReplaced: true });
});

test('a loss that has crashed the server is found, but not a change after a planned stop', async () => {
  const crashed = await watched();
  const stopped = await watched();
  stopped.watch.beginJob(STOP);
  for (const { dataDir } of [crashed, stopped]) await rm(join(dataDir, 'base'), { recursive: true });
  expect([await crashed.found(false), await stopped.found(false)]).toMatchObject([{ isReplaced: false }, undefined]);
});

test('the finding outlasts the agent, and ends when other data is put there', async () => {
  const { dataDir, stateDir, backup, found, newWatch } = await watched();
  await rm(join(dataDir, 'base'), { recursive: true });
  await found();
  await found(false);
  await vi.waitFor(async () =>
    expect(await readFile(join(stateDir, 'lost-files.json'), 'utf8')).toContain('"version":1'),
  );
  const next = newWatch();
  expect(await found(false, next)).toMatchObject({ detail: 'base is gone' });
  await rename(dataDir, `${dataDir}.old`);
  await rename(backup, dataDir);
  expect(await found(false, next)).toBeUndefined();
});

test('an exit is no sign of a replacement where inode numbers change', async () => {
  const { dataDir, backup, found } = await watched();
  await rename(join(backup, 'global/pg_control'), join(dataDir, 'global/pg_control'));
  await rm(join(dataDir, 'postmaster.pid'));
  expect(await found(false)).toBeUndefined();
});

test('a birth time counts only where the file system has one', () => {
  const later = { inode: 7, bornMs: 9, changedMs: 9 };
  expect(isSameFile({ inode: 7, bornMs: 1, changedMs: 5 }, later)).toBe(false);
  expect(isSameFile({ inode: 7, bornMs: 5, changedMs: 5 }, later)).toBe(true);
});

test('pg_control that was overwritten in place shows an earlier checkpoint or another cluster', () => {
  const changed = (more: Parameters<typeof control>[0]) => overwrittenBetween(control(), control(more))?.isReplaced;
  const outcomes = [
    changed({ checkpointLsn: at(901) }),
    changed({ checkpointLsn: at(899) }),
    changed({ systemId: '1' }),
  ];
  expect(outcomes).toEqual([undefined, true, true]);
});
