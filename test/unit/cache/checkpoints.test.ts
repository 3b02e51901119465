import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { AttendedStep } from '../../../src/features/cache/attended-step.ts';
import { longPauseText, needsAnother } from '../../../src/features/cache/checkpoint-rounds.ts';
import { checkpointsOnSchedule } from '../../../src/features/cache/scheduled-stop.ts';
import { healthyView } from '../../support/alert-builders.ts';

/** `shareAt` is how fast pages become dirty at a second, as a share of the disk's speed. */
function prepare(backlogS: number, shareAt: (second: number) => number, stallMs = 0) {
  const rounds = [];
  let nowS = 0;
  let nextS = backlogS;
  while (needsAnother(rounds)) {
    const tookS = nextS;
    nextS = tookS * shareAt(nowS + tookS / 2);
    nowS += tookS;
    rounds.push({ tookMs: 1_000 * tookS, walBytes: nextS, stallMs });
  }
  return { count: rounds.length, warns: longPauseText(rounds) !== undefined };
}

test('a quiet server gets one checkpoint', () => {
  expect(prepare(0.1, () => 0)).toEqual({ count: 1, warns: false });
});

test('64 GB of dirty pages are worked down under writes', () => {
  expect(prepare(512, () => 0.4)).toEqual({ count: 9, warns: false });
});

test('checkpoints that grow at first continue while the rate of changes falls', () => {
  expect(prepare(10, (second) => 2 * Math.exp(-second / 90)).warns).toBe(false);
});

test('checkpoints end with a warning if they do not get shorter', () => {
  expect(prepare(10, () => 1)).toEqual({ count: 4, warns: true });
});

test("checkpoints end if they stall the disk's other writes", () => {
  expect(prepare(512, () => 0.4, 3_000)).toEqual({ count: 2, warns: true });
});

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

const clock = {
  bootMs: () => Date.now(),
  wallAt: () => new Date().toISOString(),
  after(ms: number, fire: () => void) {
    const timer = setTimeout(fire, ms);
    return () => clearTimeout(timer);
  },
};

function stepOf(takesMs: number) {
  const runs: { atMs: number; signal: AbortSignal }[] = [];
  const run = (signal: AbortSignal) => {
    runs.push({ atMs: Date.now(), signal });
    return new Promise<undefined>((resolve) => setTimeout(resolve, takesMs));
  };
  return { runs, step: new AttendedStep({ clock, onStop: () => undefined }, { run, progress: () => ({}) }) };
}

test('a step runs once for all callers, and stops when none asks for it', async () => {
  const { runs, step } = stepOf(600_000);
  for (const ask of ['start', 'start', 'follow'] as const) {
    const answer = step[ask]();
    await vi.advanceTimersByTimeAsync(20_000);
    expect(await answer).toEqual({ state: 'running' });
  }
  await vi.advanceTimersByTimeAsync(20_000);
  expect(runs.map(({ signal }) => signal.aborted)).toEqual([true]);
  expect(await step.follow()).toEqual({ state: 'stopped' });
});

test('a scheduled switchover gets checkpoints just before its time, and none after it', async () => {
  const { runs, step } = stepOf(200_000);
  const view = healthyView({ failover: { revision: 1, value: { scheduledAt: '1970-01-01T00:15:00+00:00' } } });
  const review = checkpointsOnSchedule(
    {
      name: 'a',
      clock,
      settings: () => ({ warms: true }),
      cluster: () => ({ view, isCurrent: true, journals: () => [] }),
    },
    step,
  );
  while (Date.now() <= 900_000) await Promise.all([review(), vi.advanceTimersByTimeAsync(5_000)]);
  expect(runs.map(({ atMs, signal }) => [atMs, signal.aborted])).toEqual([[780_000, true]]);
});
