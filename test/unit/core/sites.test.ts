// Sites in the HA loop: the choice of synchronous standbys, the election and the switchover.
import { describe, expect, test } from 'vitest';
import { planLeaderChange } from '../../../src/client/operations/switchover.ts';
import { decide } from '../../../src/core/decide/decide.ts';
import { contenders } from '../../../src/core/election/contenders.ts';
import { decodeFailover, encodeFailover } from '../../../src/core/layout/failover-key.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import { decodeStatus, encodeStatus, NO_STATUS } from '../../../src/core/layout/status-key.ts';
import type { ClusterView, FailoverRequest, Member } from '../../../src/core/model/cluster.ts';
import { seen, unknown } from '../../../src/core/model/seen.ts';
import { siteProblem } from '../../../src/core/operations/leader-change.ts';
import { deadStandbys, noteStalls } from '../../../src/core/sync/stalled.ts';
import { formatPlaceholder } from '../../../src/core/sync/sync-names.ts';
import { dueSiteReturn } from '../../../src/core/topology/preferred-site.ts';
import {
  at,
  configKey,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  patroniMember,
  peerStatus,
  primary,
  RELEASED,
  standby,
  syncOf,
  view,
  voteOf,
} from '../../support/core-builders.ts';
import { waiting } from '../../support/sync-input.ts';

/** The leader is a, in site east. The first letter of another member's name gives its site, and x has none. */
const SITES: Readonly<Record<string, string>> = { a: 'east', e: 'east', w: 'west', n: 'north' };
function placed(name: string): Member {
  const site = SITES[name.charAt(0)];
  return member(name, { ...(site !== undefined && { site }), tags: { nofailover: name.endsWith('_nofailover') } });
}

class Leader {
  sync = syncOf('a');
  /** Every value of synchronous_standby_names so far. */
  readonly settings = [''];
  #memory = memory({ checkpointTerm: 10, historyTerm: 10, servingTerm: 10, statusAtMs: NOW_MS });

  cycle(config: Record<string, unknown>, standbys: string, request?: FailoverRequest) {
    const names = standbys.split(' ');
    const obs = observation({
      self: { ...observation().self, site: 'east' },
      postgres: primary(waiting(this.settings.at(-1) ?? '', ...names)),
      lease: held(10, { takenMs: 0 }),
      peers: new Map(names.map((name) => [name, seen(peerStatus(), NOW_MS)])),
      cluster: view({
        leader: leaderKey('a'),
        config: configKey(config),
        members: ['a', ...names].map((name) => placed(name)),
        sync: { value: this.sync, revision: 7 },
        failover: { value: request, revision: 60 },
      }),
    });
    const decision = decide(obs, this.#memory);
    this.#memory = decision.memory;
    return decision.plan;
  }

  settle(config: Record<string, unknown>, standbys: string): string {
    for (let cycles = 0; cycles < 12; cycles += 1)
      for (const step of this.cycle(config, standbys).steps) {
        if (step.kind === 'writeSync') this.sync = step.value;
        if (step.kind === 'applySettings') this.settings.push(step.settings.syncNames ?? '');
      }
    return this.sync.voters.join(' ');
  }
}

describe.each(['on', 'quorum'])('with synchronous_mode %s', (mode) => {
  const config = (policy: string, more = {}) => ({ synchronous_mode: mode, synchronous_cross_site: policy, ...more });

  test.each([
    ['any', 1, 'e1 w1', { on: 'e1', quorum: 'e1 w1' }],
    ['prefer_remote', 1, 'e1 w1 w2', { on: 'w1', quorum: 'w1 w2' }],
    ['prefer_remote', 2, 'e1 e2 w1', { on: 'e1 w1', quorum: 'e1 w1' }],
    ['prefer_remote', 1, 'e1 e2', { on: 'e1', quorum: 'e1 e2' }],
    ['prefer_remote', 1, 'e1 w_nofailover', { on: 'e1', quorum: 'e1' }],
    ['prefer_local', 1, 'e1 e2 n1', { on: 'e1', quorum: 'e1 e2' }],
    ['prefer_local', 2, 'e1 w1 w2', { on: 'e1 w1', quorum: 'e1 w1' }],
    ['remote_only', 2, 'e1 w1 x', { on: 'w1', quorum: 'w1' }],
    ['remote_only', 1, 'e1 x', { on: '', quorum: '' }],
    ['local_only', 2, 'e1 w1 x', { on: 'e1', quorum: 'e1' }],
    ['balanced', 1, 'e1 w1', { on: 'w1', quorum: 'w1' }],
    ['balanced', 2, 'e1 e2 w1 w2', { on: 'e1 w1', quorum: 'e1 w1 w2' }],
    ['balanced', 2, 'e1 n1 n2 w1', { on: 'n1 w1', quorum: 'e1 n1 n2 w1' }],
  ])('%s chooses %i of %s', (policy, count, standbys, { on, quorum }) => {
    const voters = new Leader().settle(config(policy, { synchronous_node_count: count }), standbys);
    expect(voters).toBe(mode === 'on' ? on : quorum);
  });

  test('a returning remote standby replaces the local one, and commits always wait for one of them', () => {
    const leader = new Leader();
    const voters = ['e1 w1', 'e1', 'e1 w1'].map((standbys) => leader.settle(config('prefer_remote'), standbys));
    expect(voters).toEqual(['w1', 'e1', 'w1']);
    expect(leader.settings.slice(1)).not.toContain('');
  });

  test('strict mode keeps waiting for an absent remote standby, but not for an excluded local one', () => {
    const strict = config('remote_only', { synchronous_mode_strict: true });
    const leader = new Leader();
    expect(leader.settle(config('any'), 'e1')).toBe('e1');
    expect(leader.settle(strict, 'e1')).toBe('');
    expect(leader.settings.at(-1)).toBe(formatPlaceholder(mode === 'quorum'));
    expect(leader.settle(strict, 'e1 w1')).toBe('w1');
    expect(leader.settle(strict, 'e1')).toBe('w1');
  });

  test.each([
    ['west', { leader: 'a', site: 'west', candidate: 'w1' }],
    ['north', undefined],
  ])('a switchover to site %s, which has no synchronous standby, becomes %j', (site, value) => {
    const leader = new Leader();
    leader.settle(config('prefer_local'), 'e1 e2 w1');
    const { steps } = leader.cycle(config('prefer_local'), 'e1 e2 w1', { leader: 'a', site });
    expect(steps).toEqual([{ kind: 'writeFailover', value, revision: 60 }]);
  });
});

test('all standbys of a lost site are found dead together', () => {
  const names = ['n1', 'w1', 'w2'];
  const status = { ...waiting('w1', ...names), flushLsn: at(9000) };
  const peers = new Map(names.map((name) => [name, unknown('timeout')]));
  const members = names.map((name) => placed(name));
  const first = noteStalls(new Map(), status, { nowMs: 0, peers, members });
  expect([...deadStandbys(noteStalls(first, status, { nowMs: 2_000, peers, members }))]).toEqual(['w1', 'w2']);
});

test.each<[string, Partial<ClusterView>, string]>([
  ['breaks a tie', {}, 'w1'],
  ['does not outweigh WAL', { votes: [voteOf('e1', 1001), voteOf('w1', 1000)] }, 'e1'],
  ['outweighs failover_priority', { members: [member('e1', { tags: { failover_priority: 2 } }), placed('w1')] }, 'w1'],
  ['gives way to a requested site', { failover: { value: { leader: 'w2', site: 'east' }, revision: 60 } }, 'e1'],
  [
    'comes last if another site was requested',
    { failover: { value: { leader: 'w2', site: 'north' }, revision: 60 } },
    'e1',
  ],
  [
    'counts until the leader has released the lock for another site',
    { leader: leaderKey('w2'), failover: { value: { leader: 'w2', site: 'east' }, revision: 60 } },
    'w1',
  ],
  ['does not admit a member outside /sync', { sync: { value: syncOf('w2', ['e1']), revision: 7 } }, 'e1'],
])("in an election, the last leader's site %s", (_, more, winner) => {
  const vacant = view({
    members: [placed('e1'), placed('w1')],
    votes: [voteOf('e1', 1000), voteOf('w1', 1000)],
    status: { ...NO_STATUS, currentSite: 'west' },
    ...more,
  });
  const [first] = contenders({ view: vacant, peers: new Map(), maximumLagBytes: 1000, checkTimeline: false });
  expect(first).toMatchObject({ name: winner, rank: 1 });
});

describe('an election in which this member, in east, ties with w1', () => {
  const formerLeader = patroniMember('b', { site: 'east', state: 'stopped' });
  const toWest = { failover: { value: { leader: 'b', site: 'west' }, revision: 60 } };

  /** The rule that decides at each of these times. w1 is alive, and never acquires the lock. */
  function rulesAfter(times: readonly number[], keys: Partial<ClusterView>, vacancy = RELEASED): readonly string[] {
    const cluster = view({
      members: [placed('a'), placed('w1'), formerLeader],
      votes: [voteOf('a', 1000), voteOf('w1', 1000)],
      status: { ...NO_STATUS, currentSite: 'east' },
      ...keys,
    });
    let mem = memory({ hasStreamed: true });
    return times.map((afterMs) => {
      const nowMs = NOW_MS + afterMs;
      const peers = new Map([['w1', seen(peerStatus(), nowMs)]]);
      const decision = decide(observation({ nowMs, postgres: standby(), vacancy, cluster, peers }), mem);
      mem = decision.memory;
      return decision.rule;
    });
  }

  test('leaves the lock to w1 after a Patroni leader has released it for west, but not forever', () => {
    expect(rulesAfter([0, 3_000, 4_000], toWest)).toEqual(['V78', 'V78', 'V80']);
  });

  test('ignores a request for west if the leader failed before it acted on it', () => {
    const members = [placed('a'), placed('w1')];
    expect(rulesAfter([0], { ...toWest, members }, { ...RELEASED, manner: 'expired' })).toEqual(['V80']);
  });

  test('does not let the requested site outweigh WAL or /sync', () => {
    expect(rulesAfter([0], { ...toWest, votes: [voteOf('a', 1000), voteOf('w1', 999)] })).toEqual(['V80']);
    expect(rulesAfter([0], { ...toWest, sync: { value: syncOf('b', ['a']), revision: 7 } })).toEqual(['V80']);
  });

  test('waits longer for the vote of w1 after a clean shutdown only if its site is preferred and it may lead', () => {
    const last = { value: { name: 'b', term: 10, timeline: 1, lsn: at(1000), final: true }, revision: 20 };
    const keys = { last, votes: [voteOf('a', 1000)] };
    const status = { ...NO_STATUS, currentSite: 'west' };
    expect(rulesAfter([0, 1_000], keys)).toEqual(['V76', 'V80']);
    expect(rulesAfter([0, 1_000, 4_000], { ...keys, status })).toEqual(['V76', 'V76', 'V80']);
    const failsafe = { value: { a: 'http://a' }, revision: 5 };
    expect(rulesAfter([0, 1_000], { ...keys, status, failsafe })).toEqual(['V76', 'V80']);
  });
});

test.each([
  ['a', { site: 'west' }, undefined],
  ['a', { site: 'West' }, 'KN4330'],
  ['a', { site: 'east' }, 'KN4330'],
  ['a', { site: 'north' }, 'KN4330'],
  ['a', { site: 'west', candidate: 'x' }, 'KN4331'],
  ['x', { site: 'west' }, 'KN4332'],
])('with leader %s, the request %j has the problem %s', (leader, request, code) => {
  const members = ['a', 'w1', 'n_nofailover', 'x'].map((name) => placed(name));
  expect(siteProblem(view({ leader: leaderKey(leader), members }), request)?.code).toBe(code);
});

test('the member key, /status and /failover keep the site', () => {
  const { publish } = new Leader().cycle({}, 'w1');
  expect(publish && decodeMember(encodeMember(publish)).value.site).toBe('east');
  const status = '{"optime":1,"current_site":"east"}';
  expect(encodeStatus(at(1), decodeStatus(status).value)).toBe(status);
  const request = '{"leader":"a","site":"west"}';
  expect(encodeFailover(decodeFailover(request).value)).toBe(request);
});

test('a switchover to a site where the primary would have no standby warns, and strict mode refuses it', () => {
  const config = { synchronous_mode: true, synchronous_cross_site: 'local_only' };
  const strict = { ...config, synchronous_mode_strict: true };
  const request = { leader: 'a', site: 'west' };
  const cluster = view({
    leader: leaderKey('a'),
    members: ['a', 'e1', 'w1'].map((name) => placed(name)),
    config: configKey(config),
  });
  expect(planLeaderChange({ action: 'switchover', cluster: 'shop', view: cluster }, request).warnings).toHaveLength(1);
  expect(siteProblem({ ...cluster, config: configKey(strict) }, request)?.code).toBe('KN4333');
  expect(new Leader().cycle(strict, 'e1 w1', request).steps).toEqual([{ kind: 'writeFailover', revision: 60 }]);
});

test.each([
  [['a'], true],
  [['a', 'w1'], false],
])('with %j in /sync, a standby acquires the lock before the candidate of a site: %s', (voters, acquires) => {
  const cluster = view({
    members: [placed('a'), placed('w1')],
    votes: [voteOf('a', 1000), voteOf('w1', 1000)],
    sync: { value: syncOf('b', voters), revision: 7 },
    failover: { value: { leader: 'b', site: 'west', candidate: 'w1' }, revision: 60 },
  });
  const { plan } = decide(observation({ postgres: standby(), vacancy: RELEASED, cluster }), memory());
  expect(plan.steps.some(({ kind }) => kind === 'takeKey')).toBe(acquires);
});

test('the return to the preferred site avoids a member that has only just come back', () => {
  const cluster = view({
    members: [placed('w1'), placed('w2')],
    config: configKey({ kornak: { preferred_site: 'west' } }),
  });
  const state = { attempts: 0, readySinceMs: new Map(Object.entries({ w1: NOW_MS - 1_000, w2: 0 })) };
  expect(dueSiteReturn(state, observation({ cluster }))).toEqual({ leader: 'a', site: 'west', candidate: 'w2' });
});
