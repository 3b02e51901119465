import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { UnreadableWal } from '../../../src/postgres/observe/status/unreadable-wal.ts';
import { at } from '../../support/core-builders.ts';

const RETRYING = { pid: 7, waitsFor: 'RecoveryRetrieveRetryInterval' };
const WORKING = { pid: 7, waitsFor: undefined };
const SHORT = { timeline: 1, replayedLsn: at(1000), receivedLsn: at(2000) };

/** The record at the replay position claims to have this length. */
function withRecord(bytes: number): UnreadableWal {
  const dataDir = mkdtempSync(join(tmpdir(), 'unreadable-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const segment = Buffer.alloc(1_048_576);
  segment.writeUInt32LE(bytes, 1000);
  mkdirSync(join(dataDir, 'pg_wal'));
  writeFileSync(join(dataDir, 'pg_wal', '000000010000000000000000'), segment);
  return new UnreadableWal(dataDir);
}

test.each([
  ['a hole', 0, true],
  ['a complete record', 1000, true],
  ['a record that was received in part', 1001, false],
])('replay that gives up at %s', async (_, bytes, expected) => {
  expect(await withRecord(bytes).check(SHORT, RETRYING, () => undefined)).toBe(expected);
});

test('a backlog and the end of WAL are no damage', async () => {
  expect(await withRecord(0).check(SHORT, WORKING, () => undefined)).toBe(false);
  expect(await withRecord(0).check({ ...SHORT, receivedLsn: at(1000) }, RETRYING, () => undefined)).toBe(false);
});

test.each([{ replayedLsn: at(1104) }, { replayStall: 'blocked' } as const])(
  'damage is remembered between retries, until replay has read the record (%#)',
  async (change) => {
    const wal = withRecord(100);
    const wake = vi.fn<() => void>();
    for (const startup of [RETRYING, WORKING, RETRYING]) expect(await wal.check(SHORT, startup, wake)).toBe(true);
    expect(wake).toHaveBeenCalledOnce();
    expect(await wal.check({ ...SHORT, ...change }, WORKING, wake)).toBe(false);
  },
);
