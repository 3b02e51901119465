import { describe, expect, test } from 'vitest';
import {
  failoverChain,
  lastRoleChange,
  type Link,
  type StoredEvent,
} from '../../../../src/core/explain/failover-chain.ts';

type Recorded = Partial<StoredEvent> & Pick<StoredEvent, 'kind' | 'member' | 'wallMs'>;

function recorded(events: readonly Recorded[]): readonly StoredEvent[] {
  return events.map((event) => ({ wallAt: '', rule: 'X', text: event.kind, evidence: {}, ...event }));
}

/** The events of three members after a host died: its lease expired, b and c tried to acquire the lock, and b was promoted. */
const NODE_DEATH = recorded([
  { kind: 'leader.acquired', member: 'a', wallMs: 1_000, rule: 'B40', evidence: { previous: null } },
  { kind: 'member.following', member: 'b', wallMs: 2_000 },
  { kind: 'leader.gone', member: 'c', wallMs: 100_003, rule: 'V10', text: 'c: the leader key of a is gone' },
  { kind: 'leader.gone', member: 'b', wallMs: 100_010, rule: 'V10', text: 'b: the leader key of a is gone' },
  {
    kind: 'leader.acquired',
    member: 'b',
    wallMs: 100_160,
    rule: 'V80',
    text: 'b is acquiring the leader lock',
    evidence: { previous: 'a', manner: 'expired', vacantMs: 155, timeline: 2 },
  },
  { kind: 'leader.acquired', member: 'c', wallMs: 100_170, rule: 'V80', evidence: { previous: 'a', vacantMs: 168 } },
  {
    kind: 'postgres.promoted',
    member: 'b',
    wallMs: 100_400,
    rule: 'L40',
    text: 'PostgreSQL left recovery',
    evidence: { tookMs: 190, reign: 77, keyAgoMs: 230, timeline: 2, sentAgoMs: 70, openAgoMs: 12 },
  },
  { kind: 'sync.changed', member: 'b', wallMs: 100_500 },
]);

const briefly = (links: readonly Link[]): readonly unknown[] =>
  links.map(({ name, member, rule, wallMs, afterMs }) => [name, member, rule, wallMs, afterMs]);

describe('the chain of a failover', () => {
  test('times each link by the new leader’s clock after a host failure', () => {
    const change = lastRoleChange(NODE_DEATH, 'b');
    if (change === undefined) throw new Error('no change found');
    expect(change.story.map(({ kind }) => kind)).toEqual([
      'leader.gone',
      'leader.gone',
      'leader.acquired',
      'leader.acquired',
      'postgres.promoted',
    ]);
    const chain = failoverChain(change);
    expect(briefly(chain.links)).toEqual([
      ['key gone', 'b', 'V10', 100_005, undefined],
      ['key taken', 'b', 'V80', 100_170, 165],
      ['promote sent', 'b', 'L40', 100_330, 160],
      ['writable', 'b', 'L40', 100_388, 58],
    ]);
    expect(chain).toMatchObject({ leader: 'b', previous: 'a', timeline: 2, totalMs: 383, isSwitchover: false });
    expect(chain.longest).toEqual({ from: 'key gone', to: 'key taken', ms: 165 });
  });

  const chainOf = (events: readonly Recorded[]) => {
    const change = lastRoleChange(recorded(events), 'b');
    return change && failoverChain(change);
  };

  test('counts the silence before a revocation, and not what earlier faults left behind', () => {
    const chain = chainOf([
      { kind: 'postgres.fenced', member: 'c', wallMs: 1_000 },
      { kind: 'leader.suspected', member: 'b', wallMs: 2_000, evidence: { silentMs: 900 } },
      { kind: 'leader.suspected', member: 'b', wallMs: 50_005, evidence: { silentMs: 2_750 } },
      {
        kind: 'leader.acquired',
        member: 'b',
        wallMs: 50_100,
        evidence: { previous: 'a', manner: 'revoked', vacantMs: 100 },
      },
      { kind: 'postgres.promoted', member: 'b', wallMs: 50_350 },
    ]);
    expect(chain).toMatchObject({
      totalMs: 3_100,
      detectionMs: 2_750,
      longest: { from: 'last seen', to: 'suspected' },
    });
  });

  test.each([
    ['expired', 5_000, ['last seen', 'fault', 'key gone', 'key taken']],
    ['released', undefined, ['fault', 'key gone', 'key taken']],
  ])('a lease that was %s has the detection time %s', (manner, detectionMs, names) => {
    const chain = chainOf([
      { kind: 'postgres.fenced', member: 'a', wallMs: 49_800 },
      { kind: 'leader.gone', member: 'b', wallMs: 50_000, evidence: { leaseTtlMs: 5_000 } },
      { kind: 'leader.acquired', member: 'b', wallMs: 50_100, evidence: { previous: 'a', manner, vacantMs: 100 } },
    ]);
    expect([chain?.detectionMs, chain?.links.map(({ name }) => name)]).toEqual([detectionMs, names]);
  });

  test('follows the member that acquired the lock, not the last one that tried', () => {
    expect(lastRoleChange(NODE_DEATH)?.taken.member).toBe('c');
    expect(lastRoleChange(NODE_DEATH, 'b')?.taken.member).toBe('b');
    expect(lastRoleChange(NODE_DEATH, 'nobody known')?.taken.member).toBe('c');
  });

  test('begins with the old leader’s event in a switchover', () => {
    const change = lastRoleChange(
      recorded([
        ...NODE_DEATH,
        { kind: 'switchover.started', member: 'b', wallMs: 200_000, rule: 'S20' },
        { kind: 'postgres.demoted', member: 'b', wallMs: 200_150 },
        { kind: 'leader.released', member: 'b', wallMs: 200_160, rule: 'S30' },
        { kind: 'leader.acquired', member: 'a', wallMs: 200_220, evidence: { previous: 'b', vacantMs: 40 } },
        { kind: 'postgres.promoted', member: 'a', wallMs: 200_300, evidence: { tookMs: 60 } },
      ]),
      'a',
    );
    const chain = change && failoverChain(change);
    expect(briefly(chain?.links ?? [])).toEqual([
      ['fault', 'b', 'S20', 200_000, undefined],
      ['key gone', 'a', 'X', 200_180, 180],
      ['key taken', 'a', 'X', 200_220, 40],
      ['promote sent', 'a', 'X', 200_240, 20],
      ['writable', 'a', 'X', 200_300, 60],
    ]);
    expect(chain).toMatchObject({ previous: 'b', isSwitchover: true });
  });

  test('is not a switchover if the switchover was refused and the leader then crashed', () => {
    const kinds = ['switchover.started', 'switchover.refused', 'postgres.crashed', 'leader.released'];
    const before = kinds.map((kind, at) => ({ kind, member: 'a', wallMs: at }));
    const change = lastRoleChange(recorded([...before, { kind: 'leader.acquired', member: 'b', wallMs: 9 }]), 'b');
    expect(change && failoverChain(change)).toMatchObject({ previous: 'a', isSwitchover: false });
  });

  test('includes the time at which the standbys suspected the leader', () => {
    const change = lastRoleChange(
      recorded([
        { kind: 'leader.suspected', member: 'b', wallMs: 300_690, rule: 'V10' },
        { kind: 'leader.suspected', member: 'c', wallMs: 300_700, rule: 'V10' },
        {
          kind: 'leader.acquired',
          member: 'c',
          wallMs: 300_900,
          rule: 'V80',
          evidence: { previous: 'a', manner: 'revoked', vacantMs: 210 },
        },
      ]),
      'c',
    );
    expect(change?.story).toHaveLength(3);
    expect(briefly((change && failoverChain(change))?.links ?? [])).toEqual([
      ['suspected', 'c', 'V10', 300_690, undefined],
      ['key taken', 'c', 'V80', 300_900, 210],
    ]);
  });

  test('ends with the last known link for a first leader, or one that is not promoted yet', () => {
    const first = lastRoleChange(NODE_DEATH.slice(0, 2), 'a');
    const chain = first && failoverChain(first);
    expect(briefly(chain?.links ?? [])).toEqual([['key taken', 'a', 'B40', 1_000, undefined]]);
    expect(chain).toMatchObject({ previous: undefined, timeline: undefined, totalMs: 0, longest: undefined });
    expect(lastRoleChange([], 'a')).toBeUndefined();
  });
});
