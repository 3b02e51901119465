import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { removeTree, type TreeEntry, walkTree } from '../../../src/system/file-tree.ts';

let dir: string;
let root: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'kornak-tree-'));
  root = join(dir, 'root');
  for (const path of ['root/base/1', 'outside']) mkdirSync(join(dir, path), { recursive: true });
  for (const path of ['root/base/1/table', 'outside/kept']) writeFileSync(join(dir, path), '');
  symlinkSync(join(dir, 'outside'), join(root, 'link'));
});
afterEach(() => rmSync(dir, { recursive: true }));

async function namesOf(entries: AsyncIterable<TreeEntry>): Promise<readonly string[]> {
  const names: string[] = [];
  for await (const { relative } of entries) names.push(relative);
  return names;
}

it('walks each directory before its contents, and follows no link', async () => {
  const names = await namesOf(walkTree(root));
  expect(names).toContain('link');
  expect(names.filter((name) => name !== 'link')).toEqual(['base', 'base/1', 'base/1/table']);
});

it('leaves out what is below a skipped directory', async () => {
  expect(await namesOf(walkTree(root, { skips: ({ relative }) => relative === 'base' }))).toEqual(['link']);
});

it('fails for a missing root, and when it is cancelled', async () => {
  await expect(namesOf(walkTree(join(dir, 'none')))).rejects.toMatchObject({ code: 'ENOENT' });
  await expect(namesOf(walkTree(root, { signal: AbortSignal.abort() }))).rejects.toMatchObject({ name: 'AbortError' });
});

it('removes a tree, but not what its links point to', async () => {
  for (let file = 0; file < 600; file += 1) writeFileSync(join(root, 'base', `file${file}`), '');
  writeFileSync(Buffer.from(`${root}/caf\u00E9`, 'latin1'), '');
  symlinkSync(join(dir, 'outside'), join(dir, 'alias'));
  for (const name of ['root', 'alias', 'none']) await removeTree(join(dir, name));
  expect(readdirSync(dir)).toEqual(['outside']);
  expect(existsSync(join(dir, 'outside/kept'))).toBe(true);
});
