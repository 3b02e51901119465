// Tests the watchdog adapter on a regular file with a recorded ioctl, because the test hosts have no /dev/watchdog.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { DeviceWatchdog, type WatchdogDevice } from '../../../src/agent/watchdog/device-watchdog.ts';
import { loadIoctl, type WatchdogIoctl } from '../../../src/agent/watchdog/native-ioctl.ts';
import { failed, type Result, succeeded } from '../../../src/core/basics/result.ts';

let dir: string;
let wanted: WatchdogDevice;
let ioctl: Result<WatchdogIoctl>;
let notes: string[];
let watchdog: DeviceWatchdog;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'kornak-watchdog-'));
  wanted = { device: join(dir, 'device'), driver: 'testing' };
  await writeFile(wanted.device, '');
  ioctl = succeeded({ canDisarm: () => true, setTimeout: (_fd, timeoutS) => timeoutS });
  notes = [];
  watchdog = new DeviceWatchdog({
    wanted: () => wanted,
    ioctl: () => Promise.resolve(ioctl),
    note: (text) => notes.push(text),
  });
});

afterEach(async () => {
  watchdog.disarm();
  await rm(dir, { recursive: true, force: true });
});

const written = (): Promise<string> => readFile(wanted.device, 'utf8');

test('the test device receives the timeout, each keepalive and the magic close', async () => {
  expect(watchdog.state()).toEqual({ kind: 'idle' });
  expect(await watchdog.arm(16)).toEqual({ kind: 'armed', timeoutS: 16 });
  expect(watchdog.keepAlive()).toBeUndefined();
  expect(await watchdog.arm(15)).toEqual({ kind: 'armed', timeoutS: 15 });
  expect(watchdog.disarm()).toEqual({ kind: 'idle' });
  expect(await written()).toBe('Ctimeout=16\n11Ctimeout=15\n1V');
});

test('a FIFO without a reader is unusable, and does not block the agent', async () => {
  wanted = { device: join(dir, 'pipe'), driver: 'default' };
  execFileSync('mkfifo', [wanted.device]);
  expect(await watchdog.arm(16)).toEqual({ kind: 'unusable', why: `${wanted.device} cannot be opened: ENXIO` });
});

test('a device that cannot be opened is unusable, with the reason', async () => {
  wanted = { device: join(dir, 'none'), driver: 'testing' };
  expect(watchdog.state()).toMatchObject({ kind: 'unusable' });
  expect(await watchdog.arm(16)).toEqual({ kind: 'unusable', why: `${join(dir, 'none')} cannot be opened: ENOENT` });
});

test('without ioctl a device is unusable, and the reason is logged once', async () => {
  wanted = { ...wanted, driver: 'default' };
  const why = 'the optional package koffi cannot be used';
  ioctl = failed(why);
  expect(await watchdog.arm(4)).toEqual({ kind: 'unusable', why });
  await watchdog.arm(4);
  expect(notes).toEqual([`the watchdog cannot be used: ${why}`]);
});

test('a device that chooses a longer timeout is disarmed', async () => {
  wanted = { ...wanted, driver: 'default' };
  ioctl = succeeded({ canDisarm: () => true, setTimeout: () => 60 });
  expect(await watchdog.arm(4)).toMatchObject({ kind: 'unusable' });
  expect(await written()).toBe('V');
});

test('a device that chooses a shorter timeout is used', async () => {
  wanted = { ...wanted, driver: 'default' };
  ioctl = succeeded({ canDisarm: () => true, setTimeout: () => 3 });
  expect(await watchdog.arm(4)).toEqual({ kind: 'armed', timeoutS: 3, requestedS: 4 });
});

test('a device that cannot be disarmed gets a last keepalive and a warning', async () => {
  wanted = { ...wanted, driver: 'default' };
  ioctl = succeeded({ canDisarm: () => false, setTimeout: (_fd, timeoutS) => timeoutS });
  await watchdog.arm(4);
  watchdog.disarm();
  expect(await written()).toBe('11');
  expect(notes.at(-1)).toMatch(/will reset the machine/);
});

test('the open device stays armed when another is configured, which is used next time', async () => {
  await watchdog.arm(4);
  const first = wanted.device;
  wanted = { device: join(dir, 'other'), driver: 'testing' };
  await writeFile(wanted.device, '');
  expect(watchdog.state()).toEqual({ kind: 'armed', timeoutS: 4 });
  watchdog.disarm();
  expect(await watchdog.arm(4)).toEqual({ kind: 'armed', timeoutS: 4 });
  expect(await readFile(first, 'utf8')).toMatch(/V$/);
  expect(await written()).toBe('Ctimeout=4\n1');
});

test('ioctl works through koffi, and rejects a regular file', async () => {
  const native = await loadIoctl();
  if (native.kind === 'failed') throw new Error(native.why);
  wanted = { ...wanted, driver: 'default' };
  ioctl = native;
  expect(await watchdog.arm(4)).toMatchObject({ kind: 'unusable' });
});

test('a busy device is reported as busy, and is armed once it is free', async () => {
  // The file of a running program is writable, but opening it fails as it does for a device that is in use.
  await copyFile('/bin/sleep', wanted.device);
  const holder = spawn(wanted.device, ['60'], { argv0: 'sleep' });
  const exited = once(holder, 'exit');
  try {
    await once(holder, 'spawn');
    expect(await watchdog.arm(4)).toMatchObject({ kind: 'unusable', isBusy: true });
    expect(watchdog.state()).toMatchObject({ kind: 'unusable', isBusy: true });
  } finally {
    holder.kill();
    await exited;
  }
  expect(await watchdog.arm(4)).toEqual({ kind: 'armed', timeoutS: 4 });
});
