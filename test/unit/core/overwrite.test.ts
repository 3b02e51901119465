import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import { decodeRestore, encodeRestore } from '../../../src/core/layout/restore-key.ts';
import type { ClusterView, MemberData } from '../../../src/core/model/cluster.ts';
import type { RestoreRun } from '../../../src/core/model/restore.ts';
import type { WalState } from '../../../src/core/model/wal-report.ts';
import { memberToOverwrite, requestOverwrite, whyNotOverwritable } from '../../../src/core/stop/overwrite.ts';
import {
  at,
  down,
  held,
  leaderKey,
  member,
  memory,
  observation,
  primary,
  standby,
  view,
} from '../../support/core-builders.ts';
import { ruleTable } from '../../support/rule-cases.ts';

const RECORD = { run: { id: 'r1', member: 'a', phase: 'preparing', overwrites: true }, restored: undefined } as const;
const deleted = { ...down(), data: { kind: 'unfinished', work: 'clone' } } as const;
const reporting = (state: WalState): Partial<MemberData> => ({ kornak: { protocol: 1, can: [], wal: { state } } });

/** b leads, and a restore is to overwrite a. */
function overwriting(voters: readonly string[], more: Partial<ClusterView> = {}): ClusterView {
  return view({
    leader: leaderKey('b'),
    term: { value: { name: 'b', timeline: 1 }, revision: 10 },
    members: [member('a'), member('b', { role: 'primary' }), member('c', { replicationState: 'streaming' })],
    sync: { value: { leader: 'b', voters, quorum: voters.length - 1 }, revision: 10 },
    restore: { value: RECORD, revision: 11 },
    ...more,
  });
}

describe('the member to be overwritten', () => {
  const cluster = overwriting(['c']);
  const job = { id: 1, job: { kind: 'clone' }, startedMs: 0, deadlineMs: 1e12, cancelled: false } as never;
  ruleTable([
    {
      name: 'cancels its clone',
      obs: observation({ cluster, postgres: deleted, job }),
      rule: 'Q02',
      steps: ['cancelJob'],
    },
    {
      name: 'runs until it is out of /sync',
      obs: observation({ cluster: overwriting(['a']), postgres: standby() }),
      rule: 'Q04',
      steps: [],
    },
    { name: 'then stops', obs: observation({ cluster, postgres: standby() }), rule: 'Q06', steps: ['startJob'] },
    { name: 'does not start', obs: observation({ cluster, postgres: down() }), rule: 'Q08', steps: [] },
    { name: 'is not cloned', obs: observation({ cluster, postgres: deleted }), rule: 'Q08', steps: [] },
  ]);

  test('keeps running if an election needs it, or has made it the leader', () => {
    const voting = observation({ cluster: overwriting(['a'], { leader: undefined }), postgres: standby() });
    const leading = observation({
      cluster: overwriting(['c'], { leader: leaderKey('a') }),
      postgres: primary(),
      lease: held(),
    });
    for (const obs of [voting, leading]) expect(decide(obs, memory()).rule).not.toMatch(/^Q/);
  });

  test('is the only one that stops', () => {
    const self = { ...observation().self, name: 'd' };
    expect(decide(observation({ cluster, self, postgres: standby() }), memory()).rule).not.toMatch(/^Q/);
  });

  test('gives up its slot only once its data is gone', () => {
    const tags = [down(), deleted].map(
      (postgres) => decide(observation({ cluster, postgres }), memory()).memory.published?.data.tags,
    );
    expect(tags.map((each) => [each?.['nosync'], each?.['nostream']])).toEqual([
      [true, undefined],
      [true, true],
    ]);
  });

  test('is named in etcd', () => {
    expect(decodeRestore(encodeRestore(RECORD)).value).toEqual(RECORD);
  });
});

describe('which data may be overwritten', () => {
  const allowed = (cluster: ClusterView) =>
    cluster.members.map(({ name }) => name).filter((name) => !whyNotOverwritable(cluster, name));

  test('with a primary, that of any replica, preferably outside /sync', () => {
    expect(allowed(overwriting(['a']))).toEqual(['a', 'c']);
    expect(memberToOverwrite(overwriting(['a']))).toBe('c');
  });

  test('without one, not that of a member on an older timeline', () => {
    const members = [member('a', { timeline: 2 }), member('b', { timeline: 2 }), member('c', { timeline: 1 })];
    expect(allowed(overwriting(['a'], { leader: undefined, members }))).toEqual([]);
  });

  test('without one, only that of a member outside /sync', () => {
    expect(allowed(overwriting(['a'], { leader: undefined }))).toEqual(['c']);
    expect(allowed(overwriting(['a', 'c'], { leader: undefined }))).toEqual([]);
  });

  test('not that of a former primary which has not rejoined', () => {
    const members = [member('b', { role: 'primary' }), member('c', { role: 'demoted', state: 'stopped' })];
    expect(allowed(overwriting([], { members }))).toEqual([]);
  });

  test.each(['lost', 'unreadable', 'incomplete'] as const)('not if the WAL of the only other copy is %s', (state) => {
    const members = [member('b', reporting(state)), member('c')];
    expect(allowed(overwriting(['a'], { leader: undefined, members }))).toEqual([]);
  });

  test.each(['ahead', 'held'] as const)('not WAL that is %s, which the leader lacks', (state) => {
    const members = [member('a', reporting(state)), member('b', { role: 'primary' })];
    expect(allowed(overwriting([], { members }))).toEqual([]);
  });

  test('not that of a member which has become the leader, or was the last one', () => {
    const members = [member('a', { role: 'primary' })];
    expect(allowed(overwriting([], { members, leader: leaderKey('a') }))).toEqual([]);
    expect(allowed(overwriting([], { leader: undefined, sync: view().sync }))).toEqual(['a', 'c']);
  });

  test.each([{ role: 'primary', state: 'crashed' }, { role: 'replica' }])(
    'not that of a member in /sync while the leader is %j',
    (leader) => {
      expect(allowed(overwriting(['a'], { members: [member('a'), member('b', leader)] }))).toEqual([]);
    },
  );

  test('not that of a timeline which only /history shows to have ended', () => {
    const history = { value: [{ timeline: 1, lsn: at(900), reason: '' }], revision: 5 };
    expect(allowed(overwriting(['a'], { leader: undefined, history }))).toEqual([]);
  });

  test('without the last leader, only if a quorum of its standbys has data', () => {
    const more = { leader: undefined, members: [member('a'), member('c')] };
    expect(allowed(overwriting(['c'], more))).toEqual(['a']);
    expect(allowed(overwriting(['c', 'd'], more))).toEqual([]);
  });

  test.each<Partial<MemberData>>([
    { tags: { nofailover: true } },
    { tags: { kept_for_undo: true } },
    reporting('held'),
  ])('a member with %j is not suggested', (data) => {
    const members = [member('a', data), member('b', { role: 'primary' })];
    expect(memberToOverwrite(overwriting([], { members }))).toBeUndefined();
  });

  test.each([
    ['failing', []],
    ['stalled', []],
    ['full', ['a']],
  ] as const)('if the storage of the only other copy is %s: %j', (unfit, names) => {
    const members = [member('a'), member('b', { role: 'primary', kornak: { protocol: 1, can: [], unfit } })];
    for (const leader of [undefined, leaderKey('b')])
      expect(allowed(overwriting(['c'], { leader, members }))).toEqual(names);
  });

  test.each([
    ['start failed', []],
    ['restart failed', []],
    ['starting', []],
    ['crashed', []],
    ['stopped', ['a']],
  ] as const)('if the state of the only other copy is %s: %j', (state, names) => {
    for (const other of ['b', 'c']) {
      const members = [member('a'), member(other, { state })];
      expect(allowed(overwriting(['c'], { leader: undefined, members }))).toEqual(names);
    }
  });

  test('never the last copy', () => {
    const members = [member('a', { role: 'uninitialized' }), member('c')];
    expect(allowed(overwriting(['a'], { leader: undefined, members }))).toEqual([]);
  });
});

describe('the request to overwrite a member', () => {
  function requested(name: string, more: Partial<RestoreRun> = {}) {
    const request = { id: 'r1', member: name };
    const run: RestoreRun = { ...request, phase: 'preparing', ...more };
    const cluster = overwriting([], { restore: { value: { run, restored: undefined }, revision: 11 } });
    return requestOverwrite({ view: cluster, keys: keysFor('service', 'shop'), request });
  }

  test('is written only if the key is unchanged', () => {
    const value = encodeRestore({ ...RECORD, run: { ...RECORD.run, member: 'c' } });
    expect(requested('c')).toMatchObject({ txn: { compares: [{ revision: 11 }], success: [{ value }] } });
  });

  test('is refused for a member that is not streaming, and for a restore that was replaced', () => {
    expect([requested('a').kind, requested('c', { id: 'r2' }).kind]).toEqual(['refused', 'refused']);
  });

  test('is not written twice, or once the cluster is stopping', () => {
    expect([requested('c', { overwrites: true }).kind, requested('c', { phase: 'stopping' }).kind]).toEqual([
      'none',
      'none',
    ]);
  });
});
