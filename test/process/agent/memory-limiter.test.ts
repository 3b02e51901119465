// The limiter and the real prlimit, with a stand-in for the postmaster.
import { execFileSync, spawn } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { MemoryLimiter } from '../../../src/postgres/jobs/server/memory-limiter.ts';
import { dataLimit, readProcess } from '../../../src/system/process-table.ts';
import { realClock } from '../../support/real-clock.ts';

test('the memory limiter does not fight over a limit that someone else changes', async () => {
  const child = spawn('sleep', ['600']);
  onTestFinished(() => void child.kill());
  const postmaster = readProcess(child.pid ?? 0) ?? expect.unreachable();
  const parts = { runAs: undefined, clock: realClock, log: { log() {} }, place: () => expect.unreachable() };
  const limiter = new MemoryLimiter(parts);
  const afterChange = async (): Promise<number | undefined> => {
    execFileSync('prlimit', [`--pid=${postmaster.pid}`, `--data=${2 ** 30}:`]);
    await limiter.apply({ postmaster, isAnswering: false, limit: 'off' });
    return dataLimit(postmaster.pid);
  };
  expect([await afterChange(), await afterChange()]).toEqual([dataLimit(process.pid), 2 ** 30]);
});
