import { describe, expect, test } from 'vitest';
import { unequalTo } from '../../long/chaos/checks/equality.ts';
import type { NetRoundResult } from '../../long/chaos/net/net-result.ts';
import { wrongs } from '../../long/chaos/net/net-verdict.ts';

const GOOD: NetRoundResult = {
  seed: 1,
  faults: ['link-down of leader at 1 ms for 2 ms (a)'],
  acknowledged: 100,
  lost: [],
  resurrected: [],
  overlaps: [],
  lists: [],
  outageMs: 1_000,
  silentSince: '2026-11-26 08:00:00,000',
  healedAt: '2026-11-26 08:00:00,000',
  wholeMs: 1_000,
  hasCloned: false,
  unequal: [],
  changedSince: [],
  bothAcceptMs: 0,
  mayMove: true,
  roles: { changes: [], unexplained: [] },
  loss: { lostBytes: 0, allowedLossBytes: 0, beyond: [] },
};
const overlap = (isHeld: boolean) => ({
  first: { id: 7, member: 'a', atMs: 1 },
  second: { id: 8, member: 'b', atMs: 2 },
  isHeld,
});

const ALWAYS: readonly (readonly [string, Partial<NetRoundResult>, string])[] = [
  ['a member has other rows', { unequal: ['b has different rows from a'] }, 'b has different rows from a'],
  ['an earlier round has changed', { changedSince: ['round 1 had x, now y'] }, 'round 1 had x, now y'],
  ['nobody explains a change', { roles: { changes: [], unexplained: ['nobody says'] } }, 'nobody says'],
];
const TOGETHER: readonly (readonly [string, Partial<NetRoundResult>, string])[] = [
  ['a row is lost', { lost: [4] }, '1 lost: 4'],
  ['a row is back', { resurrected: [4, 5] }, '2 resurrected: 4, 5'],
  ['two acknowledged', { overlaps: [overlap(false)] }, '1 overlapping acknowledgements: 7 at a and 8 at b'],
  [
    'a list is inconsistent',
    { lists: ['list 1 lacks 2, which a acknowledged'] },
    'list 1 lacks 2, which a acknowledged',
  ],
];
const ALONE: readonly (readonly [string, Partial<NetRoundResult>, string])[] = [
  ['a primary began too far behind', { loss: { ...GOOD.loss, beyond: ['too far'] } }, 'too far'],
  ['two hosts accepted writes for long', { bothAcceptMs: 400 }, 'two hosts accepted writes at once for 400 ms'],
];

describe('a round', () => {
  test.each(['on', 'quorum', 'off'] as const)('passes in mode %s', (mode) => {
    expect(wrongs(mode, GOOD)).toEqual([]);
  });

  test.each(ALWAYS)('is wrong in every mode when %s', (_, found, description) => {
    for (const mode of ['on', 'quorum', 'off'] as const)
      expect(wrongs(mode, { ...GOOD, ...found })).toEqual([description]);
  });

  test.each(TOGETHER)('is wrong with synchronous replication only when %s', (_, found, description) => {
    for (const mode of ['on', 'quorum'] as const) expect(wrongs(mode, { ...GOOD, ...found })).toEqual([description]);
    expect(wrongs('off', { ...GOOD, ...found })).toEqual([]);
  });

  test.each(ALONE)('is wrong without synchronous replication when %s', (_, found, description) => {
    expect(wrongs('off', { ...GOOD, ...found })).toEqual([description]);
  });

  test('may have two writable members until the guard reacts after a thaw', () => {
    expect(wrongs('off', { ...GOOD, bothAcceptMs: 400, faults: ['host-freeze of leader'] })).toEqual([]);
  });

  test('may have overlapping acknowledgements if the survivor has both rows', () => {
    expect(wrongs('quorum', { ...GOOD, overlaps: [overlap(true)] })).toEqual([]);
  });
});

test('members are equal when each has the digest of the primary', () => {
  const digests = new Map([
    ['b', 'x'],
    ['c', 'y'],
  ]);
  expect(unequalTo({ name: 'a', digest: 'x' }, digests)).toEqual(['c has different rows from a']);
  expect(unequalTo({ name: 'a', digest: 'x' }, new Map([['b', 'x']]))).toEqual([]);
});
