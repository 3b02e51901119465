import { expect, test } from 'vitest';
import { availabilityOf, WINDOW_MS } from '../../../src/features/dashboard/outages.ts';
import type { LeaderChange, OutageHistory, Span } from '../../../src/features/dashboard/protocol.ts';

function historyOf(outages: readonly { from: number; to?: number }[], gaps: readonly Span[] = []): OutageHistory {
  return { since: 0, gaps, outages: outages.map((it) => ({ ...it, cause: 'test' })) };
}

function failover(startMs: number, at: number, isStartKnown = true): LeaderChange {
  return {
    kind: 'failover',
    to: 'b',
    cause: '',
    isAutomatic: true,
    steps: [],
    at,
    totalMs: at - startMs,
    isStartKnown,
  };
}

test('only the part of an outage in the last 24 hours counts, and an open one counts until now', () => {
  const history = historyOf([{ from: 1_000, to: 9_000 }, { from: WINDOW_MS }]);
  expect(availabilityOf(history, [], WINDOW_MS + 6_000)).toMatchObject({
    availableMs: WINDOW_MS - 9_000,
    downMs: 9_000,
  });
  expect(availabilityOf(history, [], WINDOW_MS + 10_000).interruptions).toHaveLength(1);
});

test('unknown time is never available, and is downtime within an outage', () => {
  const gaps = [
    { from: 11_000, to: 40_000 },
    { from: 60_000, to: 80_000 },
  ];
  expect(availabilityOf(historyOf([{ from: 10_000, to: 50_000 }], gaps), [], 100_000)).toMatchObject({
    availableMs: 40_000,
    downMs: 40_000,
    unknownMs: 49_000,
    interruptions: [{ from: 60_000 }, { cause: 'test', unknown: [gaps[0]] }],
  });
});

test.each([
  ['writes worked', [], 0],
  ['writes failed', [{ from: 9_000 }], 91_000],
])('the time since the last report is unknown, if %s then', (_, outages, downMs) => {
  expect(availabilityOf(historyOf(outages), [], 10_000, 100_000)).toMatchObject({ downMs, unknownMs: 90_000 });
});

test.each([
  ['a failure between two attempts', 10_000, failover(14_000, 16_000), { downMs: 2_000, unknownMs: 0 }],
  [
    'no election whose cause is unrecorded',
    10_000,
    failover(14_000, 16_000, false),
    { downMs: 6_000, unknownMs: 4_500 },
  ],
  ['no failure in a long gap', 1_000, failover(14_000, 16_000), { downMs: 15_000, unknownMs: 13_500 }],
])("the members' events date %s", (_, from, change, expected) => {
  const history = historyOf([{ from, to: 16_000 }], [{ from, to: 14_500 }]);
  expect(availabilityOf(history, [change], 20_000)).toMatchObject(expected);
});
