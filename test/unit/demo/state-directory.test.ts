import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type DemoRecord, newPasswords } from '../../../src/demo/demo-record.ts';
import { readProcess } from '../../../src/system/process-table.ts';
import { StartError } from '../../../src/local/start-error.ts';
import { emptyStateDirectory, openStateDirectory, writeRecord } from '../../../src/demo/state-directory.ts';

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'kornak-test-'));
});

afterEach(() => {
  rmSync(root, { recursive: true, force: true });
});

function recordOf(pid: number, part: Partial<DemoRecord> = {}): DemoRecord {
  return {
    version: 1,
    demo: { pid, startTicks: readProcess(pid)?.startTicks ?? 1 },
    started: [],
    kept: true,
    memberCount: 3,
    ports: { members: [], etcd: [] },
    passwords: newPasswords(),
    ...part,
  };
}

const GONE_PID = 4_194_999;

test('a missing directory is created and made accessible to other users', () => {
  const dir = join(root, 'demo');
  expect(openStateDirectory(dir)).toEqual({ path: dir, left: undefined, existed: false });
  expect(statSync(dir).mode & 0o777).toBe(0o755);
});

test('an empty directory is used and kept', () => {
  expect(openStateDirectory(root).existed).toBe(true);
});

test('a directory with unrelated files is left alone', () => {
  writeFileSync(join(root, 'letter.txt'), 'dear');
  expect(() => openStateDirectory(root)).toThrow(StartError);
  expect(readdirSync(root)).toEqual(['letter.txt']);
});

test('the directory of an earlier demo is resumed', () => {
  const left = recordOf(GONE_PID);
  writeRecord(root, left);
  expect(openStateDirectory(root)).toEqual({ path: root, left, existed: true });
});

test('the directory of a running demo is refused', () => {
  writeRecord(root, recordOf(process.pid));
  expect(() => openStateDirectory(root)).toThrow(`(pid ${process.pid})`);
});

test('only the owner can read the record, which contains passwords', () => {
  writeRecord(root, recordOf(GONE_PID));
  expect(statSync(join(root, 'demo.json')).mode & 0o777).toBe(0o600);
});

test('symbolic links are resolved, as the kernel does it for working directories', () => {
  const real = join(root, 'real');
  mkdirSync(real);
  symlinkSync(real, join(root, 'link'));
  expect(openStateDirectory(join(root, 'link')).path).toBe(real);
});

test('emptying the directory does not remove it', () => {
  mkdirSync(join(root, 'node-1'));
  emptyStateDirectory(root);
  expect(readdirSync(root)).toEqual([]);
});
