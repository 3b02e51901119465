// The disk helper sends heartbeats only while it works. A FIFO without a writer stands in for a hung disk.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { DiskHelper } from '../../../src/postgres/disk/disk-helper.ts';
import { childrenOf, readProcess } from '../../../src/system/process-table.ts';
import { eventually } from '../../support/real-clock.ts';

const diskProgram = resolve(import.meta.dirname, '../../../dist/postgres/disk/main.js');

async function started() {
  const time = { nowMs: 0 };
  /** Only a request on the serial channel has a timer. */
  const timers = new Set<() => void>();
  const after = (_: number, fire: () => void) => {
    timers.add(fire);
    return () => timers.delete(fire);
  };
  const dir = mkdtempSync(join(tmpdir(), 'kornak-helper-'));
  const helper = new DiskHelper(diskProgram, { bootMs: () => time.nowMs, after });
  onTestFinished(() => {
    helper.close();
    rmSync(dir, { recursive: true });
  });
  const isSerial = async () => {
    const written = helper.write(dir);
    await Promise.resolve();
    const hasTimer = timers.size > 0;
    await written;
    return hasTimer;
  };
  const timeOut = () => {
    for (const fire of timers) fire();
    timers.clear();
  };
  await eventually('the serial channel is ready', isSerial);
  return { time, dir, helper, isSerial, timeOut };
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

test('a call that hangs on the serial channel delays no other, and heartbeats begin', async () => {
  const { time, dir, helper, isSerial, timeOut } = await started();
  execFileSync('mkfifo', [join(dir, 'postmaster.pid')]);
  void helper.look(dir, dir);
  const behind = helper.look(join(dir, 'missing'), dir);
  await Promise.resolve();
  expect((await helper.write(dir)).code).toBeUndefined();
  timeOut();
  expect((await behind).entries).toEqual([]);
  time.nowMs = 600_000;
  await eventually('a heartbeat arrives', () => helper.silentSinceMs === 600_000);
  expect(await isSerial()).toBe(false);
});

test('the serial channel is avoided for a minute after it was slow', async () => {
  const { time, dir, helper, isSerial, timeOut } = await started();
  const written = helper.write(dir);
  await Promise.resolve();
  timeOut();
  expect((await written).code).toBeUndefined();
  expect(await isSerial()).toBe(false);
  time.nowMs = 60_000;
  await eventually('the serial channel is used again', isSerial);
});

test('the size of the server log is reported, unless it is a link', async () => {
  const { dir, helper } = await started();
  writeFileSync(join(dir, 'postgres.log'), 'text');
  expect((await helper.look(dir, dir)).logBytes).toBe(4);
  rmSync(join(dir, 'postgres.log'));
  symlinkSync(diskProgram, join(dir, 'postgres.log'));
  expect((await helper.look(dir, dir)).logBytes).toBeUndefined();
});

test('the helper exits with its agent although a call hangs', async () => {
  const { dir } = await started();
  execFileSync('mkfifo', [join(dir, 'postmaster.pid')]);
  const child = spawn(process.execPath, [diskProgram], { stdio: ['pipe', 'pipe', 'pipe', 'pipe'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  child.stdout.on('data', (chunk) => (output += chunk));
  child.stdin.write(`${JSON.stringify({ id: 1, op: 'look', dataDir: dir, stateDir: dir })}\n`);
  child.stdin.write(`${JSON.stringify({ id: 2, op: 'write', dir })}\n`);
  await eventually('the write is answered', () => output.includes('freeBytes'));
  child.stdin.end();
  await once(child, 'exit');
});
