import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SystemClock } from '../../../src/agent/system-clock.ts';
import { uptimeStepMs } from '../../../src/guard/uptime-clock.ts';

const uptimeMs = () => Number.parseFloat(readFileSync('/proc/uptime', 'utf8')) * 1_000;

test('stays within the resolution of /proc/uptime, and never goes back', () => {
  const clock = new SystemClock();
  let lastMs = 0;
  for (let reading = 0; reading < 5_000; reading += 1) {
    const beforeMs = uptimeMs();
    const nowMs = clock.bootMs();
    const afterMs = uptimeMs();
    // The tolerance of 0.001 covers floating-point rounding.
    expect(nowMs).toBeGreaterThanOrEqual(beforeMs - 0.001);
    expect(nowMs).toBeLessThan(afterMs + uptimeStepMs);
    expect(nowMs).toBeGreaterThanOrEqual(lastMs);
    lastMs = nowMs;
  }
});

/** A clock on a simulated machine. `sleep` suspends the machine. */
function simulated() {
  vi.useFakeTimers({ toFake: ['Date', 'performance'] });
  onTestFinished(() => vi.useRealTimers());
  const machine = { sleptMs: 0, readings: 0 };
  const clock = new SystemClock(() => {
    machine.readings += 1;
    return Math.floor((performance.now() + 5_003 + machine.sleptMs) / uptimeStepMs) * uptimeStepMs;
  });
  const run = (forMs: number) => {
    for (let passedMs = 0; passedMs < forMs; passedMs += 1) {
      vi.advanceTimersByTime(1);
      clock.bootMs();
    }
  };
  return { clock, machine, run };
}

test('rarely reads boot time while the machine keeps running', () => {
  const { machine, run } = simulated();
  run(100);
  machine.readings = 0;
  run(1_000);
  expect(machine.readings).toBeLessThanOrEqual(101);
});

test('includes a suspend in the next reading', () => {
  const { clock, machine, run } = simulated();
  run(100);
  const beforeMs = clock.bootMs();
  machine.sleptMs = 60_000;
  vi.setSystemTime(Date.now() + 60_000);
  expect(clock.bootMs()).toBeGreaterThan(beforeMs + 60_000 - uptimeStepMs);
});

test('includes a suspend within a second even if the wall clock hides it', () => {
  const { clock, machine, run } = simulated();
  run(100);
  const beforeMs = clock.bootMs();
  machine.sleptMs = 60_000;
  vi.advanceTimersByTime(1_000);
  expect(clock.bootMs()).toBeGreaterThan(beforeMs + 61_000 - uptimeStepMs);
});

test('reports the wall time with its offset', () => {
  expect(new SystemClock().wallAt()).toMatch(/^\d{4}-\d\d-\d\dT[\d:.]+\+00:00$/);
});
