import { describe, expect, test } from 'vitest';
import { longestSilence, overlapsOf } from '../../long/chaos/verdict.ts';
import type { Ack } from '../../../src/local/writer/ledger.ts';

const at = (id: number, member: string, atMs: number): Ack => ({ id, member, atMs });

describe('two members that answer at once', () => {
  test('do not overlap when one begins after the other has ended', () => {
    expect(overlapsOf([at(1, 'a', 0), at(2, 'a', 50), at(3, 'b', 160)], new Set([1, 2, 3]))).toEqual([]);
  });

  test('are reported with both acknowledgements, in any collection order', () => {
    const first = at(1, 'a', 100);
    const second = at(2, 'b', 130);
    expect(overlapsOf([second, first], new Set([2]))).toEqual([{ first, second, isHeld: false }]);
  });

  test('are held when the survivor knows both', () => {
    const description = overlapsOf([at(1, 'a', 100), at(2, 'b', 130)], new Set([1, 2]));
    expect(description.map(({ isHeld }) => isHeld)).toEqual([true]);
  });

  test('are reported each time the survivor lacks one of the rows', () => {
    const answers = [at(1, 'a', 0), at(2, 'b', 10), at(3, 'a', 20)];
    expect(overlapsOf(answers, new Set([2]))).toHaveLength(2);
  });
});

describe('the longest outage', () => {
  test('is between two answers', () => {
    expect(longestSilence([at(1, 'a', 10), at(2, 'a', 40), at(3, 'b', 45)], 0, 60)).toEqual({ fromMs: 10, ms: 30 });
  });

  test('may be before the first or after the last', () => {
    expect(longestSilence([at(1, 'a', 10)], 0, 60)).toEqual({ fromMs: 10, ms: 50 });
    expect(longestSilence([], 0, 60)).toEqual({ fromMs: 0, ms: 60 });
  });
});
