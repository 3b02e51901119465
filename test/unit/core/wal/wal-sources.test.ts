// Whom a member with doubtful WAL waits for, and fetches from. Streaming overwrites its own WAL, which ends at 1000.
import { describe, expect, test } from 'vitest';
import { makeContext } from '../../../../src/core/decide/context/context.ts';
import { awaitedMembers, sourcesBeyond } from '../../../../src/core/decide/questions/wal/wal-sources.ts';
import type { ClusterView, MemberData } from '../../../../src/core/model/cluster.ts';
import type { Observation } from '../../../../src/core/model/observation.ts';
import { seen } from '../../../../src/core/model/seen.ts';
import {
  at,
  member,
  memory,
  NOW_MS,
  observation,
  patroniMember,
  peerStatus,
  RELEASED,
  standbyStatus,
  syncOf,
  view,
  voteOf,
} from '../../../support/core-builders.ts';

const peers = new Map([['b', seen(peerStatus({ receivedLsn: at(2_000) }), NOW_MS)]]);
const withB = (data: Partial<MemberData>) => ({ members: [member('b', data)] });
const DAMAGED = withB({ kornak: { protocol: 1, can: [], wal: { state: 'ahead' } } });

describe('the sources', () => {
  function sources(keys: Partial<ClusterView>, obs: Partial<Observation> = {}) {
    const election = { view: view({ votes: [voteOf('b', 2_000)], ...keys }), waitedMs: 0 };
    return sourcesBeyond(makeContext(observation(obs), memory()), election, { timeline: 1, lsn: at(1_000) }).map(
      ({ name }) => name,
    );
  }

  const forkedAt = (lsn: number, timeline: number) => ({
    history: { value: [{ timeline: 1, lsn: at(lsn), reason: '' }], revision: 11 },
    votes: [voteOf('b', 2_000, { timeline })],
  });

  test('begin with the most advanced one', () => {
    expect(sources({ votes: [voteOf('b', 2_000), voteOf('c', 3_000)] })).toEqual(['c', 'b']);
  });

  test('include a Patroni member, and a timeline that continues the local WAL', () => {
    expect(sources({ members: [patroniMember('b')], votes: [] }, { peers })).toEqual(['b']);
    expect(sources(forkedAt(1_000, 2))).toEqual(['b']);
  });

  test.each<[string, Partial<ClusterView>]>([
    ['is a primary, whose commits streaming would confirm', withB({ role: 'primary' })],
    ['is stopped', withB({ state: 'stopped' })],
    ['has damaged WAL', DAMAGED],
    ['has no more WAL', { votes: [voteOf('b', 1_000, { timeline: 2 })] }],
    ['is on an abandoned timeline', forkedAt(1_000, 1)],
    ['forked before the end of the local WAL', forkedAt(999, 2)],
  ])('exclude a member that %s', (_, keys) => {
    expect(sources(keys)).toEqual([]);
  });
});

describe('the wait for positions', () => {
  function awaited(keys: Partial<ClusterView>, obs: Partial<Observation> = {}) {
    const cluster = view({ sync: { value: syncOf('b', ['a']), revision: 7 }, ...keys });
    const election = { view: cluster, standby: standbyStatus(), sinceMs: NOW_MS, suspicion: undefined, waitedMs: 0 };
    return awaitedMembers(makeContext(observation(obs), memory()), election);
  }

  test('includes a member in /sync that has no key', () => {
    expect(awaited({ members: [member('c')] })).toEqual(['c', 'b']);
  });

  test('includes a leader that was seen to fail only if it answers again', () => {
    expect(awaited({}, { vacancy: RELEASED })).toEqual(['c']);
    expect(awaited({}, { vacancy: RELEASED, peers })).toEqual(['b', 'c']);
  });

  test('excludes members that will report none', () => {
    for (const keys of [withB({ role: 'uninitialized' }), withB({ state: 'start failed' }), DAMAGED])
      expect(awaited(keys)).toEqual([]);
  });
});
