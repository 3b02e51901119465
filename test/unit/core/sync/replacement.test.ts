import { describe, expect, test } from 'vitest';
import { planSync } from '../../../../src/core/sync/plan-sync.ts';
import type { SyncInput } from '../../../../src/core/sync/sync-move.ts';
import { syncOf } from '../../../support/core-builders.ts';
import { syncInput, syncMember, waiting } from '../../../support/sync-input.ts';

/** The lists of voters that the leader writes, starting with b as its synchronous standby. */
function votersWritten(more: Partial<SyncInput>, streaming = ['b', 'c']): readonly string[] {
  const primary = waiting(more.mode === 'quorum' ? 'ANY 1 (b)' : 'b', ...streaming);
  let input = syncInput({ sync: { value: syncOf('a', ['b']), revision: 7 }, primary, ...more });
  const written = new Set<string>();
  for (let count = 0; count < 20; count += 1) {
    const { writeSync, setNames, mark } = planSync(input) ?? {};
    if (writeSync !== undefined) written.add(writeSync.voters.join());
    input = {
      ...input,
      ...(writeSync && { sync: { value: writeSync, revision: 7 } }),
      ...(setNames !== undefined && { primary: waiting(setNames ?? '', ...streaming) }),
      ...(mark !== undefined && { mark: mark ?? undefined }),
    };
  }
  return [...written];
}

describe.for(['on', 'quorum'] as const)('in mode %s, a standby that is about to stop', (mode) => {
  const leaving = { mode, members: [syncMember('c')], outgoing: [syncMember('b')] };

  test('stays in /sync until its replacement is there', () => {
    expect(votersWritten(leaving)).toEqual(['b,c', 'c']);
  });
  test('is removed at once without a spare, or if it no longer streams', () => {
    expect(votersWritten(leaving, ['b'])).toEqual(['']);
    expect(votersWritten(leaving, ['c'])).toEqual(['', 'c']);
  });
});

test('a standby stays in /sync until a preferred one is there', () => {
  expect(votersWritten({ members: [syncMember('b'), syncMember('c', { priority: 2 })] })).toEqual(['b,c', 'c']);
});

test('a standby that is still starting after a major upgrade stays until a faster one is there', () => {
  expect(votersWritten({ expected: new Set(['b', 'c']) }, ['c'])).toEqual(['b,c', 'c']);
});

describe('in quorum mode, where commits require a standby, the last voter has failed', () => {
  const failed = { mode: 'quorum', strict: true, members: [syncMember('b'), syncMember('c')] } as const;

  test('it stays in /sync until a removed standby has returned', () => {
    expect(votersWritten({ ...failed, failing: ['c'] }, ['c'])).toEqual(['b,c', 'c']);
  });
  test('it leaves first if its data is about to be replaced', () => {
    expect(votersWritten({ ...failed, leaving: new Set(['b']) }, ['c'])).toEqual(['', 'c']);
  });
});
