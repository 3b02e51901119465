import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { routesTo } from '../../../src/features/restore/plan/route.ts';
import { catalogFrom } from '../../../src/features/restore/source/repository.ts';
import { chainScript, chooseSystem, mergeCatalogs } from '../../../src/features/restore/source/two-repositories.ts';
import { aBackup, aCatalog, segment, segments, storedTimes } from '../backup/a-catalog.ts';

const LATEST = {
  target: { kind: 'latest', value: '' },
  timeline: 1,
  backup: undefined,
  liveLsn: undefined,
  nowMs: 0,
} as const;

test("one repository's WAL fills the gaps of the other, and continues where it ends", () => {
  const withGap = catalogFrom(
    { ...aCatalog([aBackup('A', 2)], []), files: storedTimes([...segments(1, 2, 3), segment(1, 6)]) },
    undefined,
  );
  const onlyWal = catalogFrom({ ...aCatalog([], []), files: storedTimes(segments(1, 4, 9)) }, undefined);
  for (const merged of [mergeCatalogs(withGap, onlyWal), mergeCatalogs(onlyWal, withGap)])
    expect(routesTo(merged, LATEST)).toMatchObject([
      { backup: { label: 'A' }, lastSegment: segment(1, 9), gap: undefined },
    ]);
});

test("another cluster's newer backup is not chosen, and nothing is guessed without a system identifier", () => {
  const databases = [
    { ...aCatalog([aBackup('B', 8)], []), systemId: 'theirs' },
    { ...aCatalog([aBackup('A', 2)], []), systemId: 'ours' },
  ];
  expect(chooseSystem(databases, 'ours', {})).toBe('ours');
  expect(() => chooseSystem(databases, undefined, {})).toThrow('different clusters');
});

test.each([
  [1, 0, 0],
  [126, 0, 0],
  [1, 1, 1],
  [126, 1, 126],
  [1, 126, 126],
])('exit codes %i and %i give %i, so that a failure is never the end of the WAL', (one, other, expected) => {
  expect(spawnSync('sh', ['-c', chainScript([`exit ${one}`, `exit ${other}`])]).status).toBe(expected);
});
