import { expect, test } from 'vitest';
import { RepeatedWork, Ticker } from '../../../src/features/host/ticker.ts';
import { FakeClock } from '../../support/runtime-ports.ts';

/** Starts 300 ms after a multiple of every interval. Times count from that multiple. */
function rig() {
  const clock = new FakeClock();
  const zeroMs = clock.nowMs;
  const ticker = new Ticker(clock);
  clock.nowMs += 300;
  const repeat = (intervalMs: number, takesMs = 0) => {
    const starts: number[] = [];
    const work = new RepeatedWork(ticker, intervalMs, async () => {
      starts.push(clock.nowMs - zeroMs);
      if (takesMs > 0) await new Promise<void>((resolve) => clock.after(takesMs, resolve));
    });
    return { starts, work };
  };
  return { clock, repeat };
}

test('work runs at once, and then together with other work', async () => {
  const { clock, repeat } = rig();
  const often = repeat(1_000);
  const rarely = repeat(2_000, 100);
  await clock.advance(4_000);
  expect(often.starts).toEqual([300, 1_000, 2_000, 3_000, 4_000]);
  expect(rarely.starts).toEqual([300, 2_000, 4_000]);
});

test('runs do not overlap', async () => {
  const { clock, repeat } = rig();
  const { starts } = repeat(1_000, 1_500);
  await clock.advance(4_000);
  expect(starts).toEqual([300, 2_000, 4_000]);
});

test('hurrying brings one run forward, however often it is asked for, and leaves other work alone', async () => {
  const { clock, repeat } = rig();
  const { starts, work } = repeat(2_000);
  const other = repeat(2_000);
  for (let times = 0; times < 3; times += 1) {
    await clock.advance(50);
    work.hurry(500);
  }
  await clock.advance(2_000);
  expect([starts, other.starts]).toEqual([
    [300, 500, 2_000],
    [300, 2_000],
  ]);
});

test('a change during a run is not lost', async () => {
  const { clock, repeat } = rig();
  const { starts, work } = repeat(5_000, 400);
  await clock.advance(100);
  work.hurry(500);
  await clock.advance(2_000);
  expect(starts).toEqual([300, 1_000]);
});

test('stopped work does not run again', async () => {
  const { clock, repeat } = rig();
  const waiting = repeat(1_000);
  const running = repeat(1_000, 400);
  await clock.advance(100);
  for (const { work } of [waiting, running]) {
    work.stop();
    work.hurry(500);
  }
  await clock.advance(3_000);
  expect([waiting.starts, running.starts]).toEqual([[300], [300]]);
});

test('work that stands back makes its first run, and then catches up once', async () => {
  const clock = new FakeClock();
  const zeroMs = clock.nowMs;
  const starts = [];
  const run = () => Promise.resolve(void starts.push(clock.nowMs - zeroMs));
  const work = new RepeatedWork(new Ticker(clock), 1_000, run, () => clock.nowMs - zeroMs < 2_400);
  await clock.advance(100);
  work.hurry(500);
  await clock.advance(3_000);
  expect(starts).toEqual([0, 2_500, 3_000]);
});
