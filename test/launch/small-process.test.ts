import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { SMALL_MALLOC } from '../../src/system/child-environment.ts';

const root = resolve(import.meta.dirname, '../..');

function evaluated(code, env = {}) {
  const args = ['--require=./bin/small-process.cjs', '--print', code];
  return execFileSync(process.execPath, args, { cwd: root, env, encoding: 'utf8' }).trim();
}

test("children inherit the user's malloc threshold, but not that of the units", () => {
  const inherited = (value) =>
    evaluated("child_process.execSync('echo $MALLOC_MMAP_THRESHOLD_').toString()", { MALLOC_MMAP_THRESHOLD_: value });
  for (const name of ['kornak', 'kornak-router', 'kornak-gate']) {
    const unit = readFileSync(join(root, `packaging/systemd/${name}.service`), 'utf8');
    expect(/MALLOC_MMAP_THRESHOLD_=(\d+)/.exec(unit)?.[1]).toBe(SMALL_MALLOC['MALLOC_MMAP_THRESHOLD_']);
  }
  expect(inherited(SMALL_MALLOC['MALLOC_MMAP_THRESHOLD_'])).toBe('');
  expect(inherited('1048576')).toBe('1048576');
});

test('the young generation does not grow with what a program keeps', () => {
  const mib = evaluated(`globalThis.kept = Array.from({ length: 1e6 }, (_, n) => ({ n }));
    String(v8.getHeapSpaceStatistics().find((it) => it.space_name === 'new_space').space_size / 2 ** 20)`);
  expect(Number(mib)).toBeLessThanOrEqual(8);
});

test('V8 knows every option', () => {
  const { stderr } = spawnSync(process.execPath, ['bin/small-process.cjs'], { cwd: root, encoding: 'utf8' });
  expect(stderr).toBe('');
});

test('a loop over much data is still optimized', () => {
  const code = 'function sum() { let s = 0; for (let n = 0; n < 5e7; n++) s = (s + n) | 0; return s; } sum();';
  const args = ['--trace-opt', '--require=./bin/small-process.cjs', '--eval', code];
  expect(execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' })).toMatch(/compiling.*sum.*TURBOFAN/);
});
