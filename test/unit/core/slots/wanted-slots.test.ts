import { describe, expect, test } from 'vitest';
import type { Member, MemberData } from '../../../../src/core/model/cluster.ts';
import { needsFeedback } from '../../../../src/core/slots/needs-feedback.ts';
import { statusOfLeader } from '../../../../src/core/slots/status-of-leader.ts';
import { type SlotContext, wantedSlots } from '../../../../src/core/slots/wanted-slots.ts';
import { at, config, member } from '../../../support/core-builders.ts';

interface Given {
  readonly me?: string;
  readonly leader?: string;
  readonly members?: Readonly<Record<string, Partial<MemberData>>>;
  readonly config?: Record<string, unknown>;
  readonly retain?: readonly string[];
  readonly version?: number;
  readonly isStandbyCluster?: boolean;
  readonly told?: SlotContext['status']['slots'];
}

const NAMES = { a: {}, b: {}, c: {} };
const tagged = (tags: MemberData['tags'] & object): Partial<MemberData> => ({ tags });

function scene(given: Given): SlotContext {
  const all: Record<string, Partial<MemberData>> = { ...NAMES, ...given.members };
  const members: Member[] = Object.entries(all).map(([name, data]) => member(name, data));
  return {
    me: given.me ?? 'a',
    topology: { leader: given.leader ?? 'a', members },
    settings: config(given.config),
    isStandbyCluster: given.isStandbyCluster ?? false,
    status: { optime: at(1000), slots: given.told ?? {}, retainSlots: given.retain ?? [] },
    recentlyGone: new Set(),
    serverVersion: given.version ?? 150_000,
  };
}

const names = (given: Given): string[] => [...wantedSlots(scene(given)).slots.keys()].toSorted();
const AT_ONCE = { member_slots_ttl: 0 };
const cascade = { c: tagged({ replicatefrom: 'b' }) };
const L = { l: { type: 'logical', database: 'app', plugin: 'pgoutput' } };

describe('slots of members', () => {
  test.each<[string, Given, string[]]>([
    ['the leader keeps those of all others', {}, ['b', 'c']],
    ['a replica keeps those of all others, including the leader’s', { me: 'b' }, ['a', 'c']],
    ['none is kept for a nostream member', { members: { c: tagged({ nostream: true }) } }, ['b']],
    [
      'a replica keeps none for a nostream member either',
      { me: 'b', members: { c: tagged({ nostream: true }) } },
      ['a'],
    ],
    ['none at all with use_slots off', { config: { postgresql: { use_slots: false } } }, []],
    ['a nofailover member keeps none', { me: 'b', members: { b: tagged({ nofailover: true }) } }, []],
    [
      'a nofailover member keeps those of its cascading replicas',
      { me: 'b', members: { b: tagged({ nofailover: true }), ...cascade } },
      ['c'],
    ],
    ['the slot of a retained absent member is kept (known failure 29)', { retain: ['a', 'b', 'x'] }, ['b', 'c', 'x']],
    ['a replica also keeps retained slots', { me: 'b', retain: ['x', 'b'] }, ['a', 'c', 'x']],
    [
      'a nofailover member keeps no retained slots',
      { me: 'b', members: { b: tagged({ nofailover: true }) }, retain: ['x'] },
      [],
    ],
    ['before version 11 the leader keeps those that stream from it', { version: 100_000 }, ['b', 'c']],
    ['before version 11 a replica keeps none', { me: 'b', version: 100_000 }, []],
    ['without a ttl the leader keeps those that stream from it', { config: AT_ONCE, members: cascade }, ['b']],
    [
      'without a ttl an upstream keeps those that stream from it',
      { me: 'b', config: AT_ONCE, members: cascade },
      ['c'],
    ],
    ['without a ttl no absent member’s slot is kept', { config: AT_ONCE, retain: ['x'] }, ['b', 'c']],
    [
      'a member whose upstream does not exist streams from the leader',
      { config: AT_ONCE, members: { c: tagged({ replicatefrom: 'gone' }) } },
      ['b', 'c'],
    ],
    [
      'a member whose upstream is down streams from the leader',
      { config: AT_ONCE, members: { ...cascade, b: { state: 'stopped' } } },
      ['b', 'c'],
    ],
  ])('%s', (_name, given, expected) => {
    expect(names(given)).toEqual(expected);
  });

  test('a slot is expected to be active on the server that its member streams from', () => {
    const active = (given: Given): string[] =>
      [...wantedSlots(scene({ members: cascade, ...given })).slots.values()]
        .filter((slot) => slot.isExpectedActive)
        .map((slot) => slot.name);
    expect(active({})).toEqual(['b']);
    expect(active({ me: 'b' })).toEqual(['c']);
    expect(active({ me: 'c' })).toEqual([]);
  });
});

describe('permanent slots', () => {
  const slots = { p: {}, pri: { cluster_type: 'primary' }, stb: { cluster_type: 'standby' }, ...L };
  test.each<[string, Given, string[]]>([
    ['on the leader', { config: { slots } }, ['b', 'c', 'l', 'p', 'pri']],
    ['on a replica', { me: 'b', config: { slots } }, ['a', 'c', 'l', 'p', 'pri']],
    ['in a standby cluster', { config: { slots }, isStandbyCluster: true }, ['b', 'c', 'p', 'stb']],
    [
      'before version 11 on the leader only, and no logical one',
      { config: { slots }, version: 100_000 },
      ['b', 'c', 'p', 'pri'],
    ],
    ['before version 11 not on a replica', { me: 'b', config: { slots }, version: 100_000 }, []],
    ['not on a nofailover member', { me: 'b', config: { slots }, members: { b: tagged({ nofailover: true }) } }, []],
    [
      'no logical slot on a nostream member',
      { me: 'b', config: { slots }, members: { b: tagged({ nostream: true }) } },
      ['a', 'c', 'p', 'pri'],
    ],
    [
      'no logical slot below a nostream member',
      { me: 'c', config: { slots }, members: { b: tagged({ nostream: true }), ...cascade } },
      ['a', 'p', 'pri'],
    ],
    ['none named like the member itself', { me: 'b', config: { slots: { b: {} } } }, ['a', 'c']],
    ['one named like another member is that slot', { config: { slots: { b: {} } } }, ['b', 'c']],
    ['one named after a member that has not joined yet', { config: { slots: { d: {} } } }, ['b', 'c', 'd']],
  ])('%s', (_name, given, expected) => {
    expect(names(given)).toEqual(expected);
  });

  test('a logical slot named like a member is ignored and reported', () => {
    const { slots: wanted, clashes } = wantedSlots(scene({ config: { slots: { b: L.l } } }));
    expect(wanted.get('b')?.kind).toBe('physical');
    expect(clashes).toEqual([expect.stringContaining('ignoring permanent logical slot b')]);
  });
});

test('members that share a slot name, or whose replicatefrom tags form a cycle, are reported (known failure 40)', () => {
  const members = { 'x-1': {}, 'x.1': {}, b: tagged({ replicatefrom: 'c' }), c: tagged({ replicatefrom: 'b' }) };
  expect(wantedSlots(scene({ members })).clashes).toEqual([
    'members x-1, x.1 share the slot name x_1; rename one of them',
    'the replicatefrom tags of b, c form a cycle; these members follow the leader instead',
  ]);
});

describe('positions', () => {
  const position = (given: Given, name: string): unknown =>
    wantedSlots(scene({ me: 'b', ...given })).slots.get(name)?.position;
  const told = { a: at(1000), c: at(500) };
  test.each<[string, Given, string, bigint | undefined]>([
    ['are those that the leader publishes', { told, members: { c: { xlogLocation: at(800) } } }, 'c', 500n],
    ['include the leader’s own', { told }, 'a', 1000n],
    [
      'of a cascading member: its own if that is ahead',
      { told, members: { c: { xlogLocation: at(800), tags: { replicatefrom: 'b' } } } },
      'c',
      800n,
    ],
    [
      'of a cascading member: the leader’s if that is ahead',
      { told, members: { c: { xlogLocation: at(300), tags: { replicatefrom: 'b' } } } },
      'c',
      500n,
    ],
    [
      'come from the member if an old leader publishes none (known failure 33)',
      { told: {}, members: { a: { version: '3.3.8' }, c: { xlogLocation: at(800) } } },
      'c',
      800n,
    ],
    ['nobody tells', { told: {} }, 'c', undefined],
  ])('%s', (_name, given, name, expected) => {
    expect(position(given, name)).toBe(expected);
  });
});

describe('hot_standby_feedback is wanted', () => {
  test.each<[string, Given, boolean]>([
    ['not without logical slots', { me: 'b' }, false],
    ['on a replica that keeps logical slots', { me: 'b', config: { slots: L } }, true],
    [
      'not on a nofailover member',
      { me: 'b', config: { slots: L }, members: { b: tagged({ nofailover: true }) } },
      false,
    ],
    [
      'on a nofailover member with a cascading replica',
      { me: 'b', config: { slots: L }, members: { b: tagged({ nofailover: true }), ...cascade } },
      true,
    ],
    [
      'not below a nostream member',
      { me: 'c', config: { slots: L }, members: { b: tagged({ nostream: true }), ...cascade } },
      false,
    ],
    ['not in a standby cluster', { me: 'b', config: { slots: L }, isStandbyCluster: true }, false],
  ])('%s', (_name, given, expected) => {
    expect(needsFeedback(scene(given))).toBe(expected);
  });
});

test('a member that spells nostream as a word has no slot either', () => {
  expect(names({ members: { c: tagged({ nostream: 'true' }) } })).toEqual(['b']);
});

describe('permanent slots named after members, where no others are kept', () => {
  const named = { ...AT_ONCE, slots: { a: { type: 'physical' }, c: { type: 'physical' } } };

  test('the leader publishes the position of its own', () => {
    const told = statusOfLeader(scene({ config: named }), { flushLsn: at(1000), slots: [] }, undefined);
    expect(told.slots).toEqual({ a: at(1000) });
  });

  test('that of a cascading member advances to the position that the member publishes', () => {
    const members = { c: { ...cascade.c, xlogLocation: at(950) } };
    const { slots } = wantedSlots(scene({ config: named, members, told: { c: at(100) } }));
    expect(slots.get('c')).toMatchObject({ isExpectedActive: false, position: at(950) });
  });
});
