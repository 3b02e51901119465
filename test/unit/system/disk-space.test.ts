import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';
import { sizeText } from '../../../src/core/model/units.ts';
import { checkSpace, type Volume } from '../../../src/system/disk-space.ts';

const GB = 2 ** 30;

/** Each top-level directory is a file system of 100 GB, with 40 GB free. */
function check(gigabytes: Readonly<Record<string, number | undefined>>, more: Partial<Volume> = {}) {
  const needs = Object.entries(gigabytes).map(([dir, size]) => ({ dir, bytes: size && size * GB }));
  const volume = { totalBytes: 100 * GB, freeBytes: 40 * GB, mayCompress: false, ...more };
  return checkSpace(needs, (dir) => Promise.resolve({ device: dir.codePointAt(1) ?? 0, ...volume }));
}

test('directories on one file system share its free space', async () => {
  expect(await check({ '/a/data': 30, '/b/space': 30 })).toEqual({ kind: 'fits' });
  expect(await check({ '/a/data': 30, '/a/space': 30 })).toEqual({
    kind: 'short',
    shortage: { dir: '/a/data', needed: sizeText(60.5 * GB), free: sizeText(40 * GB) },
  });
});

test('a copy must leave a reserve, which is smaller on a small disk', async () => {
  expect((await check({ '/a': 39.8 })).kind).toBe('short');
  expect((await check({ '/a': 0.6 }, { totalBytes: GB, freeBytes: 0.8 * GB })).kind).toBe('fits');
});

test('deleted files make room only on their own file system', async () => {
  expect((await check({ '/a/new': 60, '/a/old': -60 })).kind).toBe('fits');
  expect((await check({ '/a/new': 60, '/b/old': -60 })).kind).toBe('short');
});

test('what cannot be known only warns, and hides no shortage on another file system', async () => {
  expect((await check({ '/a': undefined })).kind).toBe('unknown');
  expect((await check({ '/a': 60 }, { mayCompress: true })).kind).toBe('unknown');
  expect((await check({ '/a': 60 }, { totalBytes: 0, freeBytes: 0 })).kind).toBe('unknown');
  expect((await checkSpace([{ dir: '/a', bytes: 1 }], () => Promise.reject(new Error('EIO')))).kind).toBe('unknown');
  expect((await check({ '/a': undefined, '/b': 60 })).kind).toBe('short');
});

test('a directory that does not exist yet is measured at its parent', async () => {
  expect(await checkSpace([{ dir: `${tmpdir()}/kornak-absent/data`, bytes: 1 }])).toEqual({ kind: 'fits' });
});
