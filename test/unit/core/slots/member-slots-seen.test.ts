import { expect, test } from 'vitest';
import { memberSlotsSeen, type MemberObservation } from '../../../../src/core/slots/member-slots-seen.ts';
import { member } from '../../../support/core-builders.ts';

const sight = (nowMs: number, names: readonly string[], more: Partial<MemberObservation> = {}): MemberObservation => ({
  term: 10,
  nowMs,
  ttlMs: 1_000,
  topology: { leader: 'a', members: names.map((name) => member(name)) },
  retained: [],
  wasSilent: false,
  ...more,
});

const namesOf = (seen: { readonly atMs: object }): readonly string[] => Object.keys(seen.atMs).toSorted();

test('an absent member is kept for the TTL and then forgotten', () => {
  const first = memberSlotsSeen(undefined, sight(100, ['a', 'b', 'c-1']));
  expect(namesOf(first)).toEqual(['a', 'b', 'c_1']);
  const later = memberSlotsSeen(first, sight(1_100, ['a', 'b']));
  expect(namesOf(later)).toEqual(['a', 'b', 'c_1']);
  expect(namesOf(memberSlotsSeen(later, sight(1_101, ['a', 'b'])))).toEqual(['a', 'b']);
});

test('a new leader gives every slot its full TTL, including the failed leader’s (known failure 29)', () => {
  const before = memberSlotsSeen(undefined, sight(100, ['b'], { term: 9 }));
  const after = memberSlotsSeen(before, sight(5_000, ['b'], { retained: ['a', 'b', 'x'] }));
  expect(after).toEqual({ term: 10, atMs: { a: 5_000, b: 5_000, x: 5_000 } });
});

test('the TTL does not run while etcd is unreachable', () => {
  const before = memberSlotsSeen(undefined, sight(100, ['a', 'b']));
  const after = memberSlotsSeen(before, sight(9_000, ['a'], { wasSilent: true }));
  expect(namesOf(after)).toEqual(['a', 'b']);
});

test('a member tagged nostream is forgotten immediately', () => {
  const before = memberSlotsSeen(undefined, sight(100, ['a', 'b']));
  const topology = { leader: 'a', members: [member('a'), member('b', { tags: { nostream: true } })] };
  expect(namesOf(memberSlotsSeen(before, sight(200, [], { topology })))).toEqual(['a']);
});
