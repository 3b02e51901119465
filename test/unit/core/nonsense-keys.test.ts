// Any client can write anything to etcd. An invalid key must never make a member eligible that was not eligible before.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { decodeFailsafe } from '../../../src/core/layout/failsafe-key.ts';
import { decodeHistory } from '../../../src/core/layout/history-key.ts';
import { decodeMember } from '../../../src/core/layout/member-key.ts';
import { decodeLast, decodeTerm } from '../../../src/core/layout/own-keys.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Vacancy } from '../../../src/core/model/observation.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import {
  at,
  config,
  configKey,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  voteOf,
  primary,
  RELEASED,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const released: Vacancy = { ...RELEASED, sinceMs: NOW_MS - 2_000 };
const FAILSAFE = configKey({ failsafe_mode: true });

function vacated(cluster: Partial<ClusterView>, mem: Partial<Memory> = {}): Decision {
  const term = { value: { name: 'b', timeline: 1 }, revision: 10 };
  const known = { members: [member('a')], votes: [voteOf('a', 1000)], term };
  const obs = observation({ postgres: standby(), vacancy: released, cluster: view({ ...known, ...cluster }) });
  return decide(obs, memory({ lastConfig: config(), candidateSinceMs: NOW_MS - 2_000, ...mem }));
}

test('a maintenance marker blocks every takeover if the last leader is unknown', () => {
  const unguarded = [{ name: 'b', term: 10, revision: 40 }];
  const decision = vacated({ unguarded, term: { value: undefined, revision: 10 } });
  expect(decision.rule).toBe('V48');
  expect(decision.why).toContain('b');
  expect(vacated({ term: { value: undefined, revision: 10 } }).rule).toBe('V80');
});

test('an invalid /failsafe lets only the last leader lead, because its members are unknown', () => {
  const nonsense = [{ key: '/service/demo/failsafe', why: 'not a JSON object' }];
  const cluster = { config: FAILSAFE, failsafe: { value: undefined, revision: 30 }, nonsense };
  const decision = vacated(cluster);
  expect(decision.rule).toBe('V47');
  expect(decision.problem?.code).toBe('KN7105');
  expect(vacated({ ...cluster, term: { value: { name: 'a', timeline: 1 }, revision: 10 } }).rule).toBe('V80');
});

test('a /failsafe that lists no real members does not block the last leader', () => {
  const failsafe = { value: { x: 'http://x:8008' }, revision: 30 };
  expect(vacated({ config: FAILSAFE, failsafe }).rule).toBe('V47');
  const term = { value: { name: 'a', timeline: 1 }, revision: 10 };
  expect(vacated({ config: FAILSAFE, failsafe, term }).rule).toBe('V80');
  expect(decodeFailsafe('{"leader":"a","sync_standby":"b"}')).toMatchObject({ value: undefined });
  expect(decodeFailsafe('{"a":"https://a:8008/patroni","b":7}').value).toBeUndefined();
});

test('an invalid /config does not end maintenance mode for a newly started agent', () => {
  const nonsense = { value: undefined, raw: undefined, revision: 9 };
  const cluster = view({ config: nonsense, leader: leaderKey('b') });
  const obs = observation({ postgres: { ...primary(), pauseNoted: true }, cluster });
  expect(decide(obs, memory()).rule).toMatch(/^Y/);
  expect(decide(observation({ postgres: primary(), cluster }), memory()).rule).toBe('F30');
});

test('a /config that is not JSON is rewritten only by an agent that knows its last value', () => {
  const broken = { value: undefined, raw: undefined, revision: 9 };
  const lead = { postgres: primary(), lease: held(), cluster: view({ config: broken, leader: leaderKey('a') }) };
  expect(decide(observation(lead), memory()).rule).not.toBe('G30');
  expect(decide(observation(lead), memory({ lastConfig: config({ ttl: 40 }) })).rule).toBe('G30');
});

test('impossible timeline numbers are ignored', () => {
  expect(decodeMember('{"state":"running","timeline":4294967295}').value.timeline).toBeUndefined();
  expect(decodeMember('{"state":"running","timeline":700}').value.timeline).toBe(700);
  expect(decodeHistory('[[4294967295,100,"no recovery target specified"]]').value).toBeUndefined();
  expect(decodeTerm('{"name":"a","timeline":4294967295}').value).toBeUndefined();
  expect(decodeTerm('{"name":"a","timeline":700}').value).toEqual({ name: 'a', timeline: 700 });
  expect(decodeLast('{"name":"a","reign":7,"timeline":4294967295,"lsn":100}').value).toBeUndefined();
});

describe('the leader repairs', () => {
  const settled = { checkpointTerm: 10, historyTerm: 10, servingTerm: 10, statusAtMs: NOW_MS };

  function tasks(cluster: Partial<ClusterView>): readonly string[] {
    const more = { leader: leaderKey('a'), members: [member('a')], ...cluster };
    const obs = observation({ postgres: primary({ timeline: 4 }), lease: held(), cluster: view(more) });
    return decide(obs, memory({ lastConfig: config(), ...settled })).plan.steps.map(({ kind }) => kind);
  }

  test('an invalid /history, for which a diverged replica would wait forever', () => {
    const good = { value: [{ timeline: 3, lsn: at(500), reason: 'x' }], revision: 30 };
    expect(tasks({ history: good })).not.toContain('refreshHistory');
    expect(tasks({ history: { value: undefined, revision: 40 } })).toContain('refreshHistory');
    expect(tasks({ history: { value: [], revision: 40 } })).toContain('refreshHistory');
  });

  test('an invalid /sync by deleting it in asynchronous mode, because it would block every other member', () => {
    const history = { value: [{ timeline: 3, lsn: at(500), reason: 'x' }], revision: 30 };
    expect(tasks({ history, sync: { value: syncOf(undefined), revision: 40 } })).toContain('deleteSync');
    expect(tasks({ history })).not.toContain('deleteSync');
  });
});
