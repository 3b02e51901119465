import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  argumentsOf,
  type ProcessEntry,
  liveProcesses,
  signalAll,
  withDescendants,
} from '../../../src/local/process/processes.ts';
import { isAlive, readProcess } from '../../../src/system/process-table.ts';

async function sleeper(): Promise<number> {
  const child = spawn('sleep', ['60'], { stdio: 'ignore' });
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child, 'spawn');
  return child.pid ?? 0;
}

test('a process is known by its pid and its start', async () => {
  const pid = await sleeper();
  const entry = readProcess(pid);
  expect(entry).toMatchObject({ pid, parentPid: process.pid });
  const startTicks = entry?.startTicks ?? 0;
  expect(isAlive({ pid, startTicks })).toBe(true);
  expect(isAlive({ pid, startTicks: startTicks + 1 })).toBe(false);
});

test('a process that only has the same pid gets no signal', async () => {
  const pid = await sleeper();
  const startTicks = readProcess(pid)?.startTicks ?? 0;
  signalAll([{ pid, startTicks: startTicks - 1 }], 'SIGKILL');
  expect(isAlive({ pid, startTicks })).toBe(true);
});

test('descendants are found over more than one generation', async () => {
  const shell = spawn('sh', ['-c', 'sleep 60 & wait'], { stdio: 'ignore' });
  onTestFinished(() => void shell.kill('SIGKILL'));
  const family = (): readonly ProcessEntry[] => {
    const all = liveProcesses();
    const own = all.filter(({ pid }) => pid === process.pid);
    return withDescendants(own, all);
  };
  // The child is a second shell until it has become the program.
  const sleep = await vi.waitFor(
    () => {
      const found = family().find(({ pid, parentPid }) => parentPid === shell.pid && argumentsOf(pid)[0] === 'sleep');
      if (found === undefined) throw new Error('no sleep below the shell');
      return found;
    },
    { timeout: 10_000, interval: 20 },
  );
  expect(family().map(({ pid }) => pid)).toContain(shell.pid);
  signalAll([sleep], 'SIGKILL');
});

test('a process that does not exist is not found', () => {
  expect(readProcess(4_194_999)).toBeUndefined();
  expect(argumentsOf(4_194_999)).toEqual([]);
});
