// What the WAL check concludes when pg_waldump itself fails.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { lsn } from '../../src/core/model/lsn.ts';
import type { ReadableWal } from '../../src/core/model/wal-report.ts';
import { readableWal } from '../../src/postgres/access/wal/readable-wal.ts';
import { deadlineIn } from '../../src/system/deadline.ts';
import { realClock } from '../support/real-clock.ts';

const SEGMENT = '000000010000000000000000';
const FIRST = 'echo "first record is after 0/27, at 0/28, skipping over 1 byte"';
let dataDir: string;

/** One segment, with the length of one record that ends at 104. */
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'kornak-waldump-'));
  const segment = Buffer.alloc(1_048_576);
  segment.writeUInt32LE(1, 4);
  segment.writeUInt32LE(segment.length, 32);
  segment.writeUInt32LE(64, 40);
  mkdirSync(join(dataDir, 'pg_wal'));
  writeFileSync(join(dataDir, 'pg_wal', SEGMENT), segment);
  return () => rmSync(dataDir, { recursive: true });
});

function readWith(script: string, signal?: AbortSignal): Promise<ReadableWal> {
  const program = join(dataDir, 'pg_waldump');
  writeFileSync(program, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const waldump = { program, majorVersion: 15, runAs: undefined, deadline: deadlineIn(realClock, 60_000, signal) };
  return readableWal(waldump, { dataDir, segmentBytes: 1_048_576n, timeline: 1, from: lsn(40n) });
}

test.each([
  ['succeeds without reading', 'exit 0'],
  ['lacks a library', 'echo "error while loading shared libraries" >&2; exit 127'],
  ['is killed', `${FIRST}; kill -KILL $$`],
  ['runs out of memory', `${FIRST}; echo "error in WAL record at 0/28: out of memory" >&2; exit 1`],
  ['prints an unknown message', `${FIRST}; echo "stopped at 0/28" >&2; exit 1`],
])('there is no result if pg_waldump %s', async (_, script) => {
  await expect(readWith(script)).rejects.toThrow('pg_waldump');
});

test('a page that the disk cannot read does not hide the records before it', async () => {
  const failure = `echo 'could not read from file "${SEGMENT}", offset 8192: Input/output error' >&2; exit 1`;
  const end = await readWith(`${FIRST}; case "$*" in *--end=0/2000*) ;; *) ${failure} ;; esac`);
  expect(end.lsn).toBe(104n);
});

test('a cancelled check ends before a pg_waldump that ignores SIGTERM, which is then killed', async () => {
  const cancel = new AbortController();
  const pidFile = join(dataDir, 'pid');
  const reading = readWith(`trap '' TERM; printf $$ >${pidFile}; exec sleep 60`, cancel.signal);
  await expect.poll(() => readFileSync(pidFile, 'utf8'), { timeout: 10_000 }).not.toBe('');
  const isRunning = (): boolean => existsSync(`/proc/${readFileSync(pidFile, 'utf8')}`);
  cancel.abort();
  await expect(reading).rejects.toThrow('cancelled');
  expect(isRunning()).toBe(true);
  await expect.poll(isRunning, { timeout: 10_000 }).toBe(false);
});
