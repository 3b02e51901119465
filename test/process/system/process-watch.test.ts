// Real processes, and a clock whose timers fire only when the test says so.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { childrenOf, readProcess } from '../../../src/system/process-table.ts';
import { ProcessWatch } from '../../../src/system/process-watch.ts';
import { eventually } from '../../support/real-clock.ts';

const EVERY_MS = 50;
const withPidwait = test.runIf(spawnSync('pidwait', ['--version']).status === 0);

async function watched(path = process.env['PATH']) {
  const child = spawn('sleep', ['600'], { detached: true, stdio: 'ignore' });
  await once(child, 'spawn');
  const it = { child, timer: undefined as { delayMs: number; fire: () => void } | undefined, exits: 0 };
  const after = (delayMs: number, fire: () => void) => {
    it.timer = { delayMs, fire };
    return () => (it.timer = undefined);
  };
  const watch = new ProcessWatch({ after }, EVERY_MS, () => (it.exits += 1));
  onTestFinished(() => {
    watch.close();
    child.kill('SIGKILL');
  });
  watch.watch(readProcess(child.pid));
  vi.stubEnv('PATH', path);
  for (let poll = 0; poll < 200; poll += 1) it.timer.fire();
  vi.unstubAllEnvs();
  return Object.assign(it, { watch });
}

function slowsDown(it: Awaited<ReturnType<typeof watched>>): Promise<void> {
  return eventually('polling slows down', () => {
    it.timer.fire();
    return it.timer.delayMs > EVERY_MS;
  });
}

function waiters() {
  return childrenOf(readProcess(process.pid), (title) => title.startsWith('pidwait '));
}

withPidwait('the exit of a long-running process is reported without another poll', async () => {
  const it = await watched();
  await slowsDown(it);
  it.child.kill('SIGKILL');
  await eventually('the exit is reported', () => it.exits === 1);
  expect(it.timer).toBeUndefined();
});

withPidwait('polling resumes if pidwait is killed', async () => {
  const it = await watched();
  await slowsDown(it);
  process.kill(waiters()[0].pid, 'SIGKILL');
  await eventually('polling is fast again', () => it.timer.delayMs === EVERY_MS);
  expect(it.exits).toBe(0);
});

withPidwait('closing the watch ends pidwait', async () => {
  const it = await watched();
  await slowsDown(it);
  it.watch.close();
  await eventually('pidwait has exited', () => waiters().length === 0);
  expect(it.exits).toBe(0);
});

test('without pidwait, the exit is found by polling', async () => {
  const it = await watched('/nonexistent');
  it.child.kill('SIGKILL');
  expect(it.timer.delayMs).toBe(EVERY_MS);
  await once(it.child, 'exit');
  it.timer?.fire();
  expect(it.exits).toBe(1);
});
