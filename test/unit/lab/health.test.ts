import { describe, expect, test } from 'vitest';
import { type MemberView, healthyPrimary } from '../../../lab/cluster/health.ts';

const listing = (...rows: readonly (readonly [name: string, role: string, state: string])[]) => ({
  members: rows.map(([name, role, state]) => ({ name, role, state })),
});
const GOOD = listing(['a', 'leader', 'running'], ['b', 'sync_standby', 'streaming'], ['c', 'replica', 'streaming']);

function views(change: Readonly<Record<string, Partial<MemberView>>> = {}): readonly MemberView[] {
  return ['a', 'b', 'c'].map((name) => ({ name, standby: name !== 'a', cluster: GOOD, ...change[name] }));
}

describe('a cluster is healthy', () => {
  test('with one primary that all members stream from and name as the leader', () => {
    expect(healthyPrimary(views(), 2)).toBe('a');
  });

  test.each<readonly [string, Readonly<Record<string, Partial<MemberView>>>, number]>([
    ['nobody accepts writes', { a: { standby: true } }, 2],
    ['two accept writes', { b: { standby: false } }, 2],
    ['one does not say whether it does', { c: { standby: undefined } }, 2],
    ['one does not stream', {}, 1],
    ['an agent does not answer', { b: { cluster: undefined } }, 2],
    ['an agent knows of two members only', { b: { cluster: listing(['a', 'leader', 'running']) } }, 2],
    [
      'an agent names another leader',
      {
        c: {
          cluster: listing(['a', 'replica', 'streaming'], ['b', 'leader', 'running'], ['c', 'replica', 'streaming']),
        },
      },
      2,
    ],
    [
      'an agent names no leader',
      {
        c: { cluster: listing(['a', 'replica', 'running'], ['b', 'replica', 'running'], ['c', 'replica', 'running']) },
      },
      2,
    ],
    [
      'an agent reports a starting member',
      {
        a: {
          cluster: listing(['a', 'leader', 'running'], ['b', 'replica', 'starting'], ['c', 'replica', 'streaming']),
        },
      },
      2,
    ],
  ])('not while %s', (_, change, streaming) => {
    expect(healthyPrimary(views(change), streaming)).toBeUndefined();
  });
});
