// The disk helper sends heartbeats only while it works. A FIFO without a writer stands in for a hung disk.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { DiskHelper } from '../../../src/postgres/disk/disk-helper.ts';
import { childrenOf, readProcess } from '../../../src/system/process-table.ts';
import { eventually } from '../../support/real-clock.ts';

const diskProgram = resolve(import.meta.dirname, '../../../dist/postgres/disk/main.js');

async function started() {
  const time = { nowMs: 0 };
  const dir = mkdtempSync(join(tmpdir(), 'kornak-helper-'));
  const helper = new DiskHelper(diskProgram, { bootMs: () => time.nowMs });
  onTestFinished(() => {
    helper.close();
    rmSync(dir, { recursive: true });
  });
  await helper.look(dir, dir);
  return { time, dir, helper };
}

test('an idle helper is neither silent nor replaced', async () => {
  const { time, dir, helper } = await started();
  time.nowMs = 60_000;
  helper.check();
  expect(helper.silentSinceMs).toBeUndefined();
  expect((await helper.write(dir)).code).toBeUndefined();
});

test('while one call hangs, heartbeats and other results still arrive', async () => {
  const { time, dir, helper } = await started();
  execFileSync('mkfifo', [join(dir, 'postmaster.pid')]);
  void helper.look(dir, dir);
  expect((await helper.write(dir)).freeBytes).toBeGreaterThan(0);
  time.nowMs = 60_000;
  await eventually('a heartbeat arrives', () => helper.silentSinceMs === 60_000);
});

test('a frozen helper is killed once a request has waited for it', async () => {
  const { time, dir, helper } = await started();
  for (const { pid } of childrenOf(readProcess(process.pid), (title) => title.endsWith(diskProgram)))
    process.kill(pid, 'SIGSTOP');
  time.nowMs = 1_000;
  const written = helper.write(dir);
  time.nowMs = 3_001;
  expect(helper.silentSinceMs).toBe(1_000);
  helper.check();
  expect(await written).toBeUndefined();
});
