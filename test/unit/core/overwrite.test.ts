import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { decodeRestore, encodeRestore } from '../../../src/core/layout/restore-key.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { memberToOverwrite, whyNotOverwritable } from '../../../src/core/stop/overwrite.ts';
import {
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

  test('not if the only other copy has lost WAL', () => {
    const members = [member('b', { kornak: { protocol: 1, can: [], wal: { state: 'lost' } } }), member('c')];
    expect(allowed(overwriting(['a'], { leader: undefined, members }))).toEqual([]);
  });

  test('never the last copy', () => {
    const members = [member('a', { role: 'uninitialized' }), member('c')];
    expect(allowed(overwriting(['a'], { leader: undefined, members }))).toEqual([]);
  });
});
