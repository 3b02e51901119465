import { describe, expect, test } from 'vitest';
import type { MemberData } from '../../../../src/core/model/cluster.ts';
import { circles, type Topology, upstreamsOf, whomToFollow } from '../../../../src/core/topology/whom-to-follow.ts';
import { member } from '../../../support/core-builders.ts';

type Given = Readonly<Record<string, Partial<MemberData>>>;

function topology(given: Given, leader: string | undefined = 'a'): Topology {
  const all: Given = { a: { role: 'primary' }, b: {}, c: {}, ...given };
  return { leader, members: Object.entries(all).map(([name, data]) => member(name, data)) };
}

const from = (upstream: string, more: Partial<MemberData> = {}): Partial<MemberData> => ({
  tags: { replicatefrom: upstream },
  ...more,
});

describe('the upstream of b', () => {
  test.each<[string, Topology, string | undefined]>([
    ['the leader', topology({}), 'a'],
    ['none, without a leader', { ...topology({}), leader: undefined }, undefined],
    [
      'none, if tagged nostream, regardless of other tags',
      topology({ b: { tags: { nostream: true, replicatefrom: 'c' } } }),
      undefined,
    ],
    ['the member that replicatefrom names', topology({ b: from('c') }), 'c'],
    ['the leader, if replicatefrom names an unknown member', topology({ b: from('gone') }), 'a'],
    ['the leader, if replicatefrom names b itself', topology({ b: from('b') }), 'a'],
    ['the leader, while the upstream is down', topology({ b: from('c'), c: { state: 'stopped' } }), 'a'],
    ['the leader, while the upstream is on another timeline', topology({ b: from('c'), c: { timeline: 7 } }), 'a'],
    ['the leader, while the upstream is a former primary', topology({ b: from('c'), c: { role: 'primary' } }), 'a'],
    ['the leader, while the upstream’s address is unknown', topology({ b: from('c'), c: { connUrl: undefined } }), 'a'],
    ['a nostream member', topology({ b: from('c'), c: { tags: { nostream: true } } }), 'c'],
    ['the leader, in a cycle of two (known failure 40)', topology({ b: from('c'), c: from('b') }), 'a'],
    ['the leader, in a cycle of three', topology({ b: from('c'), c: from('d'), d: from('b') }), 'a'],
    ['a member of a cycle that b is not part of', topology({ b: from('c'), c: from('d'), d: from('c') }), 'c'],
    ['a member whose upstream is the leader by name', topology({ b: from('c'), c: from('a') }), 'c'],
    ['the upstream, even if the leader is tagged to follow b', topology({ a: from('b', { role: 'primary' }) }), 'a'],
  ])('%s', (_name, given, expected) => {
    expect(whomToFollow(given, 'b')).toBe(expected);
  });

  test('the leader has no upstream', () => {
    expect(whomToFollow(topology({ a: from('b') }), 'a')).toBeUndefined();
  });
});

test('a chain ends at the leader, and a cycle terminates (known failure 40)', () => {
  expect(upstreamsOf(topology({ b: from('c') }), 'b')).toEqual(['b', 'c', 'a']);
  expect(upstreamsOf(topology({ b: from('c'), c: from('b') }), 'b')).toEqual(['b', 'a']);
  expect(circles(topology({ b: from('c'), c: from('b'), d: from('b') }))).toEqual(['b', 'c']);
});
