import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { canonicalPath, chooseStateDir } from '../../../src/agent/state-dir.ts';

function scratch(): string {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), 'kornak-state-')));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return dir;
}

test('the state directory is beside the data directory where it can be created', () => {
  const dataDir = join(scratch(), 'new/data');
  expect(chooseStateDir(`${dataDir}.kornak`, dataDir, { HOME: scratch() })).toBe(`${dataDir}.kornak`);
});

test('otherwise it is in the state home, and stays there once it exists', () => {
  const HOME = scratch();
  // Not even root may create anything below a link that leads nowhere.
  const parent = join(scratch(), 'volume');
  symlinkSync('missing', parent);
  const choose = (): string => chooseStateDir(`${parent}/data.kornak`, `${parent}/data`, { HOME });
  const chosen = choose();
  expect(chosen.startsWith(`${HOME}/.local/state/kornak/`)).toBe(true);
  expect(chooseStateDir(`${parent}/other.kornak`, `${parent}/other`, { HOME })).not.toBe(chosen);
  expect(chooseStateDir(`${parent}/configured`, `${parent}/data`, { HOME })).toBe(`${parent}/configured`);
  mkdirSync(chosen, { recursive: true });
  rmSync(parent);
  mkdirSync(parent);
  expect(choose()).toBe(chosen);
});

test('a link to a data directory that does not exist yet is resolved', () => {
  const dir = scratch();
  symlinkSync('disk/data', join(dir, 'data'));
  expect(canonicalPath(join(dir, 'data'))).toBe(join(dir, 'disk/data'));
});
