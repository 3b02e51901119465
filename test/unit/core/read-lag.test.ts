import { expect, test } from 'vitest';
import { noteReadLag, type ReadLag, readLagMs } from '../../../src/core/model/read-lag.ts';
import { unknown } from '../../../src/core/model/seen.ts';
import { at, observation, standby, view } from '../../support/core-builders.ts';

interface More {
  readonly published?: number;
  readonly silentS?: number;
  readonly etcd?: 'down' | 'failsafe';
}
type Moment = readonly [received: number, replayed: number, more?: More];

/** The lag in seconds at each moment. They are 2 s apart. */
function lags(moments: readonly Moment[]): number[] {
  let lag: ReadLag | undefined;
  return moments.map(([received, replayed, { published = 0, silentS = 0, etcd } = {}], index) => {
    const nowMs = index * 2_000;
    const receiver = {
      status: 'streaming',
      upstream: undefined,
      slot: undefined,
      timeline: 1,
      lastMessageAgeMs: silentS * 1000,
    };
    const seen = observation({
      nowMs,
      postgres: standby({ receivedLsn: at(received), replayedLsn: at(replayed), receiver }),
      cluster: etcd ? unknown('no answer') : view({ status: { optime: at(published), slots: {}, retainSlots: [] } }),
      ...(etcd === 'failsafe' && {
        grant: { kind: 'given', leader: 'b', connUrl: undefined, sinceMs: 0, untilMs: nowMs + 1 },
      }),
    });
    lag = noteReadLag(lag, seen, 10_000);
    return readLagMs(lag, nowMs) / 1000;
  });
}

const moment = (...given: Moment): Moment => given;
const thrice = (...given: Moment): Moment[] => [given, given, given];

test.each([
  ['an idle primary', thrice(1, 1, { silentS: 25 }), [0, 0, 0]],
  ['an idle primary in failsafe mode', thrice(1, 1, { silentS: 25, etcd: 'failsafe' }), [0, 0, 0]],
  ['a replica that is always just behind', [moment(3, 2), moment(5, 4), moment(7, 6)], [0, 0, 0]],
  ['blocked replay', [...thrice(2, 1), moment(3, 1), moment(3, 2), moment(3, 3)], [0, 2, 4, 6, 2, 0]],
  ['a stalled stream', thrice(1, 1, { published: 5, silentS: 6 }), [6, 8, 10]],
  ['a replica that is cut off', thrice(1, 1, { silentS: 25, etcd: 'down' }), [2, 4, 6]],
  ['a working stream without etcd', thrice(2, 2, { etcd: 'down' }), [0, 0, 0]],
  ['WAL that a failover has lost', [...thrice(1, 1, { published: 9 }), moment(2, 2)], [0, 2, 4, 0]],
  ['a record of which only the start is flushed', thrice(8192, 8100), [0, 0, 0]],
])('the lag with %s', (_, moments, expected) => {
  expect(lags([[1, 1], ...moments]).slice(1)).toEqual(expected);
});

test('a replica that starts behind is stale until it reaches the first known position', () => {
  expect(lags([moment(5, 1), moment(6, 4), moment(7, 6)])).toEqual([Infinity, Infinity, 0]);
});

test('a long delay is overstated only slightly', () => {
  const lag = lags(Array.from({ length: 3000 }, (_, index) => moment(index, Math.max(0, index - 1001)))).at(-1);
  expect(lag).toBeGreaterThanOrEqual(2000);
  expect(lag).toBeLessThan(2040);
});
