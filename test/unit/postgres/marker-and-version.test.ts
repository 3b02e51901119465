import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { mayLackVersion } from '../../../src/postgres/access/data/unfinished-mark.ts';

test.each([
  [{ unfinished: 'clone\n' }, true],
  [{ unfinished: 'rewind\n', PG_VERSION: '' }, true],
  [{ unfinished: 'rewind\n' }, false],
  [{}, false],
])('the files %j explain a directory without a version: %s', async (files, expected) => {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-marker-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  for (const [name, text] of Object.entries(files)) await writeFile(join(dir, name), text);
  expect(await mayLackVersion({ dataDir: dir, stateDir: dir })).toBe(expected);
});
