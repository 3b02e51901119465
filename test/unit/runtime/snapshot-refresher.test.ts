import { beforeEach, expect, test } from 'vitest';
import type { Snapshot } from '../../../src/core/model/snapshot.ts';
import { SnapshotRefresher } from '../../../src/runtime/operator/snapshot-refresher.ts';
import { ErrorReporter } from '../../../src/runtime/cluster/error-reporter.ts';
import { seen, unknown } from '../../../src/core/model/seen.ts';
import { ETCD_ERRORS } from '../../../src/errors/etcd.ts';
import { config, observation, primary, view } from '../../support/core-builders.ts';
import { FakeClock } from '../../support/runtime-ports.ts';

let clock: FakeClock;
let wakes: string[];
let refresher: SnapshotRefresher;
/** How long a cycle takes; undefined: the loop hangs. */
let cycleMs: number | undefined;
let cycle: number;
let hasExited: boolean;

function snapshot(): Snapshot {
  cycle += 1;
  return {
    observation: { ...observation({ postgres: primary() }), nowMs: clock.nowMs },
    rule: 'Z90',
    why: '',
    atMs: clock.nowMs,
    cycle,
    events: [],
    config: config(),
    lastCluster: undefined,
    storeSeenAtS: 0,
  };
}

beforeEach(() => {
  clock = new FakeClock();
  wakes = [];
  cycleMs = 20;
  cycle = 0;
  hasExited = false;
  refresher = new SnapshotRefresher({
    clock,
    postgres: { hasExited: () => hasExited },
    wake: (reason) => {
      wakes.push(reason);
      if (cycleMs !== undefined) clock.after(cycleMs, () => refresher.take(snapshot()));
    },
  });
  refresher.take(snapshot());
});

/** Returns the cycle of the snapshot in the answer, and how long the answer took. */
async function asked(): Promise<readonly [number | undefined, number]> {
  const fromMs = clock.nowMs;
  const answer = refresher.fresh(1_000, 200).then((found) => [found?.cycle, clock.nowMs - fromMs] as const);
  await clock.advance(500);
  return answer;
}

test('a dead postmaster is not shown as running, even if the loop hangs', async () => {
  cycleMs = undefined;
  hasExited = true;
  await asked();
  expect(refresher.snapshot()?.observation.postgres).toMatchObject({ postmaster: undefined, sql: { kind: 'unknown' } });
});

test('each change of PostgreSQL makes the next client wait for a new snapshot', async () => {
  for (const next of [2, 3]) {
    await clock.advance(1);
    refresher.expire();
    expect((await asked())[0]).toBe(next);
  }
});

test('a recent snapshot is returned immediately', async () => {
  await clock.advance(999);
  expect((await asked())[0]).toBe(1);
  expect(wakes).toEqual([]);
});

test('an old snapshot wakes the loop, and the next one is returned', async () => {
  await clock.advance(1_001);
  const [answered, tookMs] = await asked();
  expect(answered).toBe(2);
  expect(tookMs).toBeLessThan(50);
  expect(wakes).toHaveLength(1);
});

test('if the loop is too slow, the last snapshot is returned and later callers do not wait', async () => {
  cycleMs = undefined;
  await clock.advance(2_000);
  expect((await asked())[1]).toBeGreaterThanOrEqual(199);
  const [answered, tookMs] = await asked();
  expect(answered).toBe(1);
  expect(tookMs).toBeLessThan(5);
  expect(wakes).toHaveLength(1);
});

test.each([20, 700, undefined])(
  '2,000 requests a second wake the loop once a second, with cycles of %s ms',
  async (takesMs) => {
    cycleMs = takesMs;
    await clock.advance(5_000);
    for (let ms = 0; ms < 3_000; ms += 1) {
      void refresher.fresh(1_000, 200);
      void refresher.fresh(1_000, 200);
      await clock.advance(1);
    }
    expect(wakes.length).toBeLessThanOrEqual(3);
    expect(wakes.length).toBeGreaterThanOrEqual(2);
  },
);

test('a snapshot observed before the request does not end the wait', async () => {
  await clock.advance(1_500);
  const older = { ...snapshot(), cycle: 99 };
  await clock.advance(1_500);
  const answer = refresher.fresh(1_000, 200);
  refresher.take(older);
  await clock.advance(30);
  expect((await answer)?.cycle).not.toBe(99);
});

test('there is no snapshot before the first cycle has ended', async () => {
  const young = new SnapshotRefresher({ clock, wake: () => undefined });
  const answer = young.fresh(1_000, 200);
  await clock.advance(200);
  expect(await answer).toBeUndefined();
});

test('a change made by a request is in the next snapshot, however recent the last one is', async () => {
  await clock.advance(10);
  refresher.noteChange('written', 200);
  expect((await asked())[0]).toBe(2);
  expect(wakes).toEqual(['written']);
});

test('an invalid key is reported once, and again after it changes', () => {
  const reported: string[] = [];
  const reporter = new ErrorReporter(({ message }) => reported.push(message));
  const broken = seen(view({ nonsense: [{ key: '/service/x/config', why: 'ttl: soon' }] }), 0);
  for (const cluster of [broken, broken, unknown('silent'), broken, seen(view(), 0), broken]) reporter.check(cluster);
  expect(reported).toEqual(
    Array(2).fill(ETCD_ERRORS.invalidKey({ key: '/service/x/config', detail: 'ttl: soon' }).message),
  );
});

test('a warning about the configuration is reported once, and new ones after it changes', () => {
  const reported: string[] = [];
  let reviews = 0;
  const reporter = new ErrorReporter(
    ({ message }) => reported.push(message),
    (document) => {
      reviews += 1;
      return Object.keys(document);
    },
  );
  const configured = (raw: Record<string, unknown>, revision: number) =>
    seen(view({ config: { ...view().config, raw, revision } }), 0);
  for (const cluster of [
    configured({ x: 1 }, 5),
    configured({ x: 1 }, 5),
    configured({ x: 1, y: 1 }, 6),
    configured({}, 7),
  ])
    reporter.check(cluster);
  expect(reported).toEqual(['/config: x', '/config: y']);
  expect(reviews).toBe(3);
});
