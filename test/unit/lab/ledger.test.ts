import { expect, test } from 'vitest';
import { Ledger, longestGap } from '../../../src/local/writer/ledger.ts';

const entry = (id: number, atMs: number) => ({ id, atMs, sentMs: atMs, member: 'a', by: 'writer' });

function ledgerWith(acks: readonly (readonly [number: number, atMs: number])[]): Ledger {
  const ledger = new Ledger();
  for (const [number, atMs] of acks) ledger.acknowledge(entry(number, atMs));
  return ledger;
}

test('consecutive ids form one range, and a gap starts another', () => {
  const ledger = ledgerWith([
    [7, 0],
    [8, 10],
    [10, 20],
    [11, 30],
  ]);
  expect(ledger.ranges).toEqual([
    { from: 7, to: 8 },
    { from: 10, to: 11 },
  ]);
  expect(ledger.count).toBe(4);
});

test('the longest gap counts from the moment the cluster was ready', () => {
  const ledger = ledgerWith([[1, 0]]);
  ledger.measureFrom(5_000);
  ledger.acknowledge(entry(2, 5_010));
  ledger.acknowledge(entry(3, 8_010));
  ledger.acknowledge(entry(4, 8_510));
  expect(ledger.longestGapMs(8_510)).toBe(3_000);
  expect(ledger.lastOutage).toEqual({ gapMs: 500, endedMs: 8_510 });
});

test('an ongoing outage counts with its length so far', () => {
  const ledger = new Ledger();
  ledger.measureFrom(0);
  ledger.acknowledge(entry(1, 10));
  expect(ledger.longestGapMs(10_010)).toBe(10_000);
  expect(ledger.presentOutageMs(10_010)).toBe(10_000);
  expect(ledger.lastOutage).toBeUndefined();
});

test('an ordinary pause between two inserts is no outage', () => {
  const ledger = ledgerWith([
    [1, 1_000],
    [2, 1_050],
  ]);
  expect(ledger.presentOutageMs(1_200)).toBeUndefined();
  expect(ledger.lastOutage).toBeUndefined();
});

test('the rate is of the last two seconds', () => {
  const ledger = ledgerWith(Array.from({ length: 500 }, (_, index) => [index, index * 10] as const));
  expect(ledger.ratePerSecond(4_990)).toBeGreaterThanOrEqual(99);
  expect(ledger.ratePerSecond(4_990)).toBeLessThanOrEqual(101);
  expect(ledger.ratePerSecond(10_000)).toBe(0);
});

test('there is no gap before the first acknowledgement', () => {
  const ledger = new Ledger();
  expect(ledger.silenceMs(100)).toBeUndefined();
  expect(ledger.longestGapMs(100)).toBe(0);
});

test('a ledger without history drops old entries and still knows every acknowledged id', () => {
  const ledger = new Ledger({ keepsHistory: false });
  for (const atMs of [0, 1_000, 5_000]) ledger.acknowledge(entry(ledger.nextId(), atMs));
  expect(ledger.entries.map(({ id }) => id)).toEqual([3]);
  expect(ledger.ranges).toEqual([{ from: 1, to: 3 }]);
});

test('the longest gap includes the one that the given moment falls into, and no earlier one', () => {
  expect(longestGap([0, 5_000, 5_010, 6_000, 6_010], 5_500)).toEqual({ gapMs: 990, endedMs: 6_000 });
});
