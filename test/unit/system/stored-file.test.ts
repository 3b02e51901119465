import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { SETUP_ERRORS } from '../../../src/errors/features/setup.ts';
import { storedFile } from '../../../src/system/stored-file.ts';

const BASE = { version: 2, schema: z.object({ name: z.string() }), ifUnreadable: 'ignore' } as const;
const UNREADABLE = [
  ['', 'it is damaged'],
  ['\0\0\0\0', 'it is damaged'],
  ['{"version":2,"name":"secr', 'it is damaged'],
  ['null', 'it is damaged'],
  ['[]', 'it is damaged'],
  ['{"version":2,"name":7}', 'it is damaged'],
  ['{"name":"secret"}', 'it is damaged'],
  ['{"version":{"toString":1},"name":"secret"}', 'it is damaged'],
  ['{"version":3,"name":"secret"}', 'it is from a newer version of Kornak'],
];

function newPath() {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-stored-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return join(dir, 'file.json');
}

test.each(UNREADABLE)('each policy applies to %j', async (text, detail) => {
  const path = newPath();
  writeFileSync(path, text);
  expect(await storedFile(BASE).read(path)).toBeUndefined();
  await expect(storedFile({ ...BASE, ifUnreadable: 'throw' }).read(path)).rejects.toEqual(new Error(detail));
  await expect(storedFile({ ...BASE, ifUnreadable: SETUP_ERRORS.cannotAccess }).read(path)).rejects.toMatchObject({
    problem: SETUP_ERRORS.cannotAccess({ path, detail }),
  });
});

test('a missing file is not refused, and an error of the file system is not ignored', async () => {
  const path = newPath();
  expect(await storedFile({ ...BASE, ifUnreadable: 'throw' }).read(path)).toBeUndefined();
  await expect(storedFile(BASE).read(join(path, '..'))).rejects.toMatchObject({ code: 'EISDIR' });
});

test.each([
  [undefined, [false, true, false]],
  ['unversioned', [true, true, false]],
  ['any version', [true, true, true]],
] as const)('alsoReads %s decides which versions are read', (alsoReads, expected) => {
  const file = storedFile({ ...BASE, ...(alsoReads && { alsoReads }) });
  const texts = [undefined, 2, 3].map((version) => JSON.stringify({ version, name: 'a' }));
  expect(texts.map((text) => file.parse(text) !== undefined)).toEqual(expected);
});

test('the version comes first in each layout', () => {
  const value = { name: 'a' };
  expect(storedFile(BASE).text(value)).toBe('{"version":2,"name":"a"}');
  expect(storedFile({ ...BASE, layout: 'line' }).text(value)).toBe('{"version":2,"name":"a"}\n');
  expect(storedFile({ ...BASE, layout: 'indented' }).text(value)).toBe('{\n  "version": 2,\n  "name": "a"\n}\n');
});

test('a file is private, is replaced only if it changes, and is deleted without a value', async () => {
  const path = newPath();
  const file = storedFile(BASE);
  await file.write(path, { name: 'a' });
  const { ino, mode } = statSync(path);
  expect([mode & 0o777, readFileSync(path, 'utf8')]).toEqual([0o600, file.text({ name: 'a' })]);
  await file.write(path, { name: 'a' });
  expect(statSync(path).ino).toBe(ino);
  await storedFile({ ...BASE, alwaysWrites: true }).write(path, { name: 'a' });
  expect(statSync(path).ino).not.toBe(ino);
  await storedFile({ ...BASE, mode: 0o644 }).write(path, { name: 'a' });
  expect(statSync(path).mode & 0o777).toBe(0o644);
  await file.write(path, undefined);
  expect(existsSync(path)).toBe(false);
});
