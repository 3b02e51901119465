import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { isReceiverTitle } from '../../../src/postgres/access/processes/receiver-process.ts';
import {
  allProcesses,
  isAlive,
  isDeadOrDying,
  openFiles,
  processStatFromText,
  readProcess,
} from '../../../src/system/process-table.ts';

test('a name in /proc/PID/stat may hold spaces and parentheses', () => {
  const fields = Array.from({ length: 48 }, (_, index) => String(index + 5)).join(' ');
  expect(processStatFromText(`42 (a ) (b) S 7 ${fields}`)).toEqual({
    pid: 42,
    parentPid: 7,
    state: 'S',
    startTicks: 22,
  });
  expect(processStatFromText('nonsense')).toBeUndefined();
});

test('a process is distinguished from another with the same pid', () => {
  const own = readProcess(process.pid);
  expect(own?.parentPid).toBe(process.ppid);
  expect(own === undefined ? false : isAlive(own)).toBe(true);
  expect(isAlive({ pid: process.pid, startTicks: (own?.startTicks ?? 0) + 1 })).toBe(false);
});

// A container shows no kernel threads, and its pid 2 may be any process.
const showsKernel = readProcess(2)?.parentPid === 0;

test('the table has every program', () => {
  expect(allProcesses().map(({ pid }) => pid)).toEqual(expect.arrayContaining([1, process.ppid, process.pid]));
});

test.runIf(showsKernel)('the table leaves out the threads of the kernel', () => {
  // The kernel starts workers at any time. Those started at boot have the lowest pids.
  expect(allProcesses().filter(({ pid, parentPid }) => parentPid === 2 && pid < 20)).toEqual([]);
});

test.each([
  ['postgres: walreceiver', true],
  ['postgres: main: walreceiver streaming 0/3000148', true],
  ['postgres: 15/main: walreceiver', true],
  ['postgres: main: walreceiver idle', true],
  ['postgres: main: walsender replicator 10.0.0.1(4711) streaming 0/3000148', false],
  ['postgres: main: walreceiver postgres 127.0.0.1(4711) idle', false],
  ['postgres: main: startup recovering 000000010000000000000003', false],
])('%s: a receiver? %s', (text, expected) => expect(isReceiverTitle(text)).toBe(expected));

test('a process counts as dying from the moment at which it is killed', async () => {
  const child = spawn('sleep', ['30']);
  const id = readProcess(child.pid ?? 0);
  if (id === undefined) throw new Error('sleep did not start');
  const before = isDeadOrDying(id);
  child.kill('SIGKILL');
  const killed = isDeadOrDying(id);
  await once(child, 'exit');
  expect([before, killed, isDeadOrDying(id)]).toEqual([false, true, true]);
});

test('checks of many processes keep few files open, and see each exit', async () => {
  const children = Array.from({ length: 6 }, () => spawn('sleep', ['30']));
  const ids = children.flatMap(({ pid = 0 }) => readProcess(pid) ?? []);
  expect(ids.map(isAlive)).toEqual(children.map(() => true));
  expect(openFiles(process.pid).filter((path) => path.endsWith('/stat')).length).toBeLessThanOrEqual(2);
  for (const child of children) child.kill('SIGKILL');
  await Promise.all(children.map((child) => once(child, 'exit')));
  expect(ids.toReversed().map(isAlive)).toEqual(children.map(() => false));
});
