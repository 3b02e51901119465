// The leader in /sync may return alone, provided that no other member is known to have led since.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import { unknown } from '../../../src/core/model/seen.ts';
import {
  at,
  config,
  member,
  memory,
  NOW_MS,
  observation,
  voteOf,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const sync = { value: syncOf('a', ['b', 'c'], 1), revision: 20 };
const reportedByMe = { value: { name: 'a', term: 10, timeline: 1, lsn: at(900), final: false }, revision: 30 };

function alone(more: Partial<ClusterView>): Decision {
  const base = { members: [member('a')], votes: [voteOf('a', 1000)], sync, last: reportedByMe };
  const cluster = view({ ...base, status: { ...view().status, optime: at(900) }, ...more });
  const vacancy = { sinceMs: NOW_MS - 20_000, previous: undefined, manner: 'vanished' } as const;
  const mem = memory({ lastConfig: config(), candidateSinceMs: NOW_MS - 20_000, hasStreamed: false });
  return decide(observation({ postgres: standby(), vacancy, cluster }), mem);
}

describe('the leader in /sync returns while its synchronous standbys are down', () => {
  test('it leads if no member has published a later position', () => {
    expect(alone({}).rule).toBe('V80');
  });

  test('it does not lead if /status is ahead of its position: a Patroni member writes /sync only after its promotion', () => {
    const decision = alone({ status: { ...view().status, optime: at(1_100) } });
    expect(decision.rule).toBe('V85');
    expect(decision.why).toContain('2 needed');
  });

  test('it leads if it went down before publishing any position', () => {
    expect(alone({ last: { value: { ...reportedByMe.value, name: 'b', term: 8 }, revision: 30 } }).rule).toBe('V80');
  });

  test('a running standby shows by its member key that it is not a Patroni member', () => {
    const [b, c] = ['b', 'c'].map((name) => member(name, { state: 'stopped' }));
    const status = { ...view().status, optime: at(1_100) };
    if (b !== undefined && c !== undefined) expect(alone({ members: [member('a'), b, c], status }).rule).toBe('V80');
  });
});

test('an asynchronous last leader that was away again gets a new turn when it answers', () => {
  const term = { value: { name: 'b', timeline: 1 }, revision: 10 };
  const cluster = view({ term, members: [member('a'), member('b')], votes: [voteOf('a', 1000), voteOf('b', 2000)] });
  const sinceMs = NOW_MS - 60_000;
  const obs = observation({
    postgres: standby(),
    cluster,
    vacancy: { sinceMs, previous: undefined, manner: 'vanished' },
  });
  const mem = memory({ candidateSinceMs: sinceMs, hasStreamed: false, better: { name: 'b', sinceMs } });
  const away = decide({ ...obs, peers: new Map([['b', unknown('refused')]]) }, mem);
  expect([away.rule, decide(obs, away.memory).rule]).toEqual(['V55', 'V78']);
});
