import { describe, expect, test } from 'vitest';
import { changedRounds, checkRows } from '../../long/chaos/checks/row-check.ts';
import type { Ack } from '../../../src/local/writer/ledger.ts';

const answers = (member: string, ...ids: readonly number[]): readonly Ack[] =>
  ids.map((id) => ({ id, member, atMs: id * 1_000 }));

describe('the rows of a round', () => {
  const description = { inserted: answers('a', 1, 2, 3, 4), deleted: [2], doubtful: [3] };

  test('are complete except for those that were or may have been deleted', () => {
    expect(checkRows(description, new Set([1, 4]))).toEqual({ lost: [], resurrected: [], overlaps: [] });
    expect(checkRows(description, new Set([1, 3, 4]))).toEqual({ lost: [], resurrected: [], overlaps: [] });
  });

  test('are lost when one that was acknowledged is missing', () => {
    expect(checkRows(description, new Set([4])).lost).toEqual([1]);
  });

  test('are resurrected when one is there whose deletion was acknowledged', () => {
    expect(checkRows(description, new Set([1, 2, 4])).resurrected).toEqual([2]);
  });

  test('overlap when the survivor lacks one of two concurrent rows', () => {
    const inserted: readonly Ack[] = [
      { id: 1, member: 'a', atMs: 1_000 },
      { id: 2, member: 'b', atMs: 1_020 },
    ];
    const found = checkRows({ inserted, deleted: [], doubtful: [] }, new Set([2]));
    expect(found.overlaps).toEqual([{ first: inserted[0], second: inserted[1], isHeld: false }]);
  });

  test('count as held when they were deleted later', () => {
    const inserted: readonly Ack[] = [
      { id: 1, member: 'a', atMs: 1_000 },
      { id: 2, member: 'b', atMs: 1_020 },
    ];
    const found = checkRows({ inserted, deleted: [1], doubtful: [] }, new Set([2]));
    expect(found.overlaps.map(({ isHeld }) => isHeld)).toEqual([true]);
  });
});

describe('rounds that are over', () => {
  const settled = new Map([
    [1, '10 rows x'],
    [2, '8 rows y'],
  ]);

  test('stay as they were', () => {
    expect(changedRounds(settled, new Map([...settled, [3, '1 rows z']]))).toEqual([]);
  });

  test('are reported when they lose or gain rows', () => {
    expect(changedRounds(settled, new Map([[1, '11 rows w']]))).toEqual([
      'round 1 had 10 rows x, now 11 rows w',
      'round 2 had 8 rows y, now nothing',
    ]);
  });
});
