// The core's decisions in failsafe mode (docs/internals/safety.md).
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { LeaseState, Observation, GrantView } from '../../../src/core/model/observation.ts';
import { unknown } from '../../../src/core/model/seen.ts';
import {
  at,
  configKey,
  down,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  physicalSlot,
  voteOf,
  postgres,
  primary,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';
import { callOf, decided, FAILSAFE, SERVING } from '../../support/failsafe-decisions.ts';

const ON = configKey({ failsafe_mode: true });
const LISTED = { value: FAILSAFE, revision: 12 };

const granted: GrantView = {
  kind: 'given',
  leader: 'b',
  connUrl: undefined,
  sinceMs: NOW_MS - 500,
  untilMs: NOW_MS + 2_500,
};

function carried(more: Partial<Extract<LeaseState, { kind: 'held' }>> = {}): LeaseState {
  const lease = held();
  if (lease.kind !== 'held') throw new Error('not held');
  return { ...lease, failsafeSinceMs: NOW_MS - 4_000, ...more };
}

function leads(more: Partial<ClusterView> = {}): ClusterView {
  const leader = 'leader' in more ? {} : { leader: leaderKey('a') };
  return view({
    config: ON,
    failsafe: LISTED,
    status: { ...view().status, optime: at(1000), slots: { b: at(900), c: at(900) } },
    ...leader,
    ...more,
  });
}

describe('failsafe mode is reported', () => {
  const isolated = { lease: carried(), postgres: primary(), cluster: unknown('etcd is down') };
  const began = decided(isolated, SERVING);

  test('once when it begins', () => {
    expect(began.events.map(({ kind }) => kind)).toEqual(['failsafe.began']);
    expect(decided(isolated, began.memory).events).toEqual([]);
  });

  test('once when etcd renews the lease again, with its duration', () => {
    const serving = { lease: held(), postgres: primary(), cluster: leads() };
    const ended = decided(serving, began.memory);
    expect(ended.events).toMatchObject([{ kind: 'failsafe.ended', evidence: { tookMs: 4_000 } }]);
    expect(decided(serving, ended.memory).events).toEqual([]);
  });

  test('when the lease runs out', () => {
    const { events } = decided({ ...isolated, lease: carried({ deadlineMs: NOW_MS - 1 }) }, began.memory);
    expect(events[0]).toMatchObject({ kind: 'failsafe.ended', text: expect.stringContaining('no longer') as string });
  });
});

describe('failsafe grants are requested', () => {
  const serving = { lease: held(), postgres: primary(), cluster: leads() };

  test('from every other member in /failsafe, for the configured lease length', () => {
    const call = callOf(decided(serving, SERVING));
    expect(call?.members).toEqual([
      { name: 'b', apiUrl: FAILSAFE.b },
      { name: 'c', apiUrl: FAILSAFE.c },
    ]);
    expect(call?.grantMs).toBe(3_000);
    expect(call?.slots['a']).toBe(at(1000));
  });

  test('from the last known members while etcd is unreachable', () => {
    const silent = { ...serving, cluster: unknown('etcd is unreachable') };
    expect(
      callOf(decided(silent, { ...SERVING, failsafe: { stored: FAILSAFE, asked: FAILSAFE } }))?.members,
    ).toHaveLength(2);
  });

  test('for no longer than a Patroni member grants', () => {
    const lease = carried({ ttlMs: 60_000 });
    const cluster = leads({ config: configKey({ failsafe_mode: true, kornak: { leader_ttl: 45 } }) });
    expect(callOf(decided({ ...serving, lease, cluster }, SERVING))?.grantMs).toBe(30_000);
  });

  test('for no longer than a member waits after losing its grant, even if it overrides leader_ttl', () => {
    const withTtl = (leaderTtlMs: number) => ({ ...observation().self, overrides: { leaderTtlMs } });
    const asks = { ...serving, lease: carried({ ttlMs: 20_000 }), self: withTtl(20_000) };
    expect(callOf(decided(asks, SERVING))?.grantMs).toBe(3_000);
    const cluster = view({ config: ON, failsafe: LISTED });
    const grant = { kind: 'unread', sinceMs: NOW_MS - 2_500 } as const;
    const lost = { cluster, grant, self: withTtl(2_000), postgres: standby() };
    expect(decided(lost).rule).toBe('V02');
  });

  test.each([
    ['failsafe mode is off', { cluster: leads({ config: configKey({}) }) }, {}],
    [
      '/failsafe does not list the leader',
      { cluster: leads({ failsafe: { value: { b: FAILSAFE.b }, revision: 12 } }) },
      {},
    ],
    ['/failsafe does not exist', { cluster: leads({ failsafe: { value: undefined, revision: 0 } }) }, {}],
    ['PostgreSQL has not served in this term', { postgres: standby() }, { servingTerm: undefined }],
  ])('from no member if %s', (_, obs, mem) => {
    expect(callOf(decided({ ...serving, ...obs }, { ...SERVING, ...mem }))).toBeUndefined();
  });

  test('from no member if the lease must not be renewed', () => {
    const hung = { ...serving, postgres: { ...primary(), sql: unknown('no answer') } };
    const { plan } = decided(hung, { ...SERVING, answeredMs: NOW_MS - 60_000 });
    expect(plan.verdict.kind).toBe('withhold');
  });

  test('from members that an unanswered write may have added', () => {
    const cluster = leads({ failsafe: { value: { a: FAILSAFE.a, b: FAILSAFE.b }, revision: 12 } });
    const unsettled = new Set(['failsafe'] as const);
    const names = callOf(
      decided({ ...serving, cluster, unsettled }, { ...SERVING, failsafe: { stored: FAILSAFE, asked: FAILSAFE } }),
    )?.members;
    expect(names?.map(({ name }) => name)).toEqual(['b', 'c']);
  });

  test('from members that the current cycle adds', () => {
    const cluster = leads({ failsafe: { value: { a: FAILSAFE.a }, revision: 12 } });
    const decision = decided({ ...serving, cluster }, SERVING);
    expect(decision.plan.steps).toContainEqual({ kind: 'writeFailsafe', term: 10, value: FAILSAFE, revision: 12 });
    expect(callOf(decision)?.members.map(({ name }) => name)).toEqual(['b', 'c']);
  });
});

describe('/failsafe', () => {
  const serving = { lease: held(), postgres: primary() };
  const steps = (cluster: ClusterView, obs: Partial<Observation> = {}): readonly unknown[] =>
    decided({ ...serving, cluster, ...obs }, SERVING).plan.steps.filter((step) => step.kind === 'writeFailsafe');

  test('lists the leader and every member with a REST API address', () => {
    const members = [member('b'), member('c', { apiUrl: undefined })];
    const expected = { kind: 'writeFailsafe', term: 10, value: { a: FAILSAFE.a, b: FAILSAFE.b }, revision: 0 };
    const cluster = leads({ members, failsafe: { value: undefined, revision: 0 } });
    expect(decided({ ...serving, cluster }, SERVING).rule).toBe('P10');
    expect(steps(cluster)).toEqual([expected]);
  });

  test('is not written while it is up to date', () => {
    expect(steps(leads())).toEqual([]);
  });

  test('is written again after an unknown outcome', () => {
    expect(steps(leads(), { unsettled: new Set(['failsafe']) })).toHaveLength(1);
  });

  test('is not changed during failsafe operation, because a new member would have given no grant', () => {
    const cluster = leads({ failsafe: { value: { a: FAILSAFE.a }, revision: 12 } });
    expect(steps(cluster, { lease: carried() })).toEqual([]);
  });

  test('is deleted when failsafe mode is turned off, because it restricts who may lead', () => {
    const cluster = leads({ config: configKey({}) });
    expect(steps(cluster)).toEqual([{ kind: 'writeFailsafe', term: 10, value: undefined, revision: 12 }]);
  });
});

describe('the leader key expired in failsafe mode', () => {
  const gone = leads({ leader: undefined });
  const back = { lease: carried(), postgres: primary(), cluster: gone };

  test('F25: it is re-created with the current timeline, and /sync is unchanged', () => {
    const decision = decided(back, SERVING);
    expect(decision.rule).toBe('F25');
    expect(decision.plan.steps).toMatchObject([
      { kind: 'takeKey', takeOver: { goesOn: true, timeline: 1, termRevision: 10, sync: undefined } },
    ]);
    expect(callOf(decision)?.mayLeadAgain).toBe(true);
  });

  test('F25: the term record keeps the start of its timeline', () => {
    const from = { timeline: 1, lsn: at(500) };
    const cluster = { ...gone, term: { value: { name: 'a', timeline: 2, from }, revision: 10 } };
    expect(decided({ ...back, cluster }, SERVING).plan.steps).toMatchObject([{ takeOver: { timeline: 2, from } }]);
  });

  const synchronous = leads({ leader: undefined, sync: { value: syncOf('a', ['b']), revision: 20 } });
  const early = { ...back, cluster: synchronous, lease: { ...held(), ttlMs: 3_000, isEnded: true } } as const;

  test('F25: without grants it is re-created only once etcd confirms that it ended the lease (soak:calm, seed 3)', () => {
    expect(decided({ ...early, lease: { ...held(), ttlMs: 3_000 } }, SERVING).plan.steps).toEqual([]);
    expect(decided(early, SERVING).plan.steps).toMatchObject([{ kind: 'takeKey', takeOver: { goesOn: true } }]);
  });

  test('F25: it is re-created even if the leases of the members ended too', () => {
    const { memory: before } = decided({ ...early, lease: { ...held(), ttlMs: 3_000 } }, SERVING);
    expect(decided({ ...early, cluster: { ...synchronous, members: [] } }, before).rule).toBe('F25');
  });

  test.each([
    ['the cluster is asynchronous', { cluster: gone }],
    [
      'a synchronous standby is not known to support voting',
      { cluster: { ...synchronous, members: synchronous.members.slice(0, 1) } },
    ],
    ['it was longer than the next lease would be', { lease: { ...early.lease, ttlMs: 30_000 } }],
  ])('a lease that ended early fences the primary if %s', (_, more) => {
    expect(decided({ ...early, ...more }, SERVING).rule).toBe('F30');
  });

  test('F25: it is re-created with synchronous replication if /sync names this leader', () => {
    const cluster = leads({ leader: undefined, sync: { value: syncOf('a', ['b']), revision: 20 } });
    const decision = decided({ ...back, cluster }, SERVING);
    expect(decision.rule).toBe('F25');
    expect(decision.plan.steps).toMatchObject([{ takeOver: { syncRevision: 20, sync: undefined } }]);
  });

  test.each([
    ['there are no failsafe grants', { lease: held() }],
    [
      'another member has led since',
      { cluster: { ...gone, term: { value: { name: 'b', timeline: 2 }, revision: 40 } } },
    ],
    ['/sync names another leader', { cluster: { ...gone, sync: { value: syncOf('b', ['a']), revision: 20 } } }],
    ['/sync is invalid', { cluster: { ...gone, nonsense: [{ key: '/service/demo/sync', why: 'no JSON' }] } }],
    [
      '/failsafe does not list this member',
      { cluster: { ...gone, failsafe: { value: { b: FAILSAFE.b }, revision: 30 } } },
    ],
    ['failsafe mode was turned off', { cluster: { ...gone, config: configKey({}) } }],
    ['another member holds the leader lock', { cluster: { ...gone, leader: leaderKey('b', 50) } }],
  ])('F30: PostgreSQL is killed if %s', (_, obs) => {
    const decision = decided({ ...back, ...obs }, SERVING);
    expect(decision.rule).toBe('F30');
    expect(callOf(decision)?.mayLeadAgain ?? false).toBe('lease' in obs);
  });

  test('no grants are requested while PostgreSQL is down', () => {
    const { plan } = decided({ ...back, postgres: down() }, { ...SERVING, role: 'primary' });
    expect(plan.verdict).toMatchObject({ kind: 'withhold' });
  });

  test('a primary that continues in a new term needs no checkpoint after promotion', () => {
    const cluster = leads({ leader: leaderKey('a', 60), term: { value: { name: 'a', timeline: 1 }, revision: 60 } });
    const { memory: after } = decided({ lease: held(60), postgres: primary(), cluster }, SERVING);
    expect(after).toMatchObject({ servingTerm: 60, checkpointTerm: 60 });
  });
});

describe('a member that has given a failsafe grant', () => {
  const gone = view({ config: ON, failsafe: LISTED });
  const upstream = { host: 'b', port: 5432 };
  const bound = {
    cluster: gone,
    grant: granted,
    postgres: standby({ receiverRuns: true, upstream }),
  };

  test('V02: keeps its WAL receiver, does not vote and does not acquire the leader lock', () => {
    const decision = decided(bound);
    expect(decision.rule).toBe('V02');
    expect(decision.plan.steps).toEqual([]);
    expect(decision.plan.wakeMs).toBeLessThanOrEqual(granted.kind === 'given' ? granted.untilMs : 0);
  });

  test('takes part in the election once the grant has expired', () => {
    expect(decided({ ...bound, grant: { kind: 'none' } }).rule).toBe('V10');
  });

  test('V02: waits for a full grant after its start if the grants of the previous agent are unreadable', () => {
    expect(decided({ ...bound, grant: { kind: 'unread', sinceMs: NOW_MS - 2_900 } }).rule).toBe('V02');
    expect(decided({ ...bound, grant: { kind: 'unread', sinceMs: NOW_MS - 3_100 } }).rule).toBe('V10');
  });

  test('does not wait if failsafe mode was never on', () => {
    const cluster = view();
    expect(decided({ ...bound, cluster, grant: { kind: 'unread', sinceMs: NOW_MS } }).rule).toBe('V10');
  });
});

describe('eligibility in failsafe mode', () => {
  const mine = standby();
  const votes = [voteOf('a', 1000), voteOf('c', 900)];
  const vacancy = {
    sinceMs: NOW_MS - 9_000,
    previous: { name: 'b', term: 10, leaseTtlMs: 3_000 },
    manner: 'expired',
  } as const;
  const race = { postgres: mine, vacancy };
  const term = { value: { name: 'b', timeline: 1 }, revision: 10 };
  const since = { candidateSinceMs: NOW_MS - 9_000, vote: { term: 10, position: { timeline: 1, lsn: at(1000) } } };

  test('a member in /failsafe may lead', () => {
    expect(decided({ ...race, cluster: view({ config: ON, failsafe: LISTED, votes }) }, since).rule).toBe('V80');
  });

  test('V47: other members may not lead', () => {
    const failsafe = { value: { b: FAILSAFE.b, c: FAILSAFE.c }, revision: 12 };
    expect(decided({ ...race, cluster: view({ config: ON, failsafe, votes, term }) }, since).rule).toBe('V47');
  });

  test('V47: other members may not lead just after the mode was turned off, which the leader may not know yet', () => {
    const failsafe = { value: { b: FAILSAFE.b, c: FAILSAFE.c }, revision: 12 };
    expect(decided({ ...race, cluster: view({ failsafe, votes, term }) }, since).rule).toBe('V47');
  });

  test('any member may lead if a Patroni leader left an outdated /failsafe', () => {
    const failsafe = { value: { b: FAILSAFE.b, c: FAILSAFE.c }, revision: 12 };
    const patronis = { ...vacancy, previous: { ...vacancy.previous, term: 40 } };
    const decision = decided({ ...race, vacancy: patronis, cluster: view({ failsafe, votes }) }, since);
    expect(decision.rule).toBe('V80');
  });

  test('a member in /failsafe that has not registered in etcd again is awaited', () => {
    const cluster = view({ config: ON, failsafe: LISTED, votes: [voteOf('a', 1000)], members: [member('a')] });
    const decision = decided({ ...race, cluster }, { ...since, candidateSinceMs: NOW_MS - 200 });
    expect(decision.why).toContain('waiting for the vote of c');
  });
});

describe('a request for a failsafe grant', () => {
  const gone = view({ config: ON, leader: leaderKey('b'), failsafe: LISTED });
  const mine = standby({ receiverRuns: true, upstream: { host: 'b', port: 5432 } });
  const verdict = (obs: Parameters<typeof decided>[0], mem: Partial<Memory> = {}): unknown =>
    decided({ cluster: gone, postgres: mine, ...obs }, mem).plan.grant;

  test('is granted for `ttl` by default', () => {
    expect(verdict({})).toEqual({ kind: 'give', grantMs: 30_000 });
  });

  test('is granted by an agent that has not reached etcd since its start', () => {
    const cluster = unknown('etcd is unreachable');
    expect(decide(observation({ cluster, postgres: mine }), memory()).plan.grant.kind).toBe('give');
  });

  test.each([
    ['by a running primary', { postgres: primary(), lease: held() }, 500, 'Running as a leader'],
    ['by the holder of the leader lock', { lease: held() }, 500, 'Running as a leader'],
    ['if failsafe mode is off', { cluster: view({ leader: leaderKey('b') }) }, 502, 'failsafe_mode is off'],
  ] as const)('is refused %s', (_, obs, ...[status, why]) => {
    expect(verdict(obs)).toEqual({ kind: 'refuse', status, why });
  });

  const vote = { term: 10, position: { timeline: 1, lsn: at(1) } };
  test.each([
    ['exists', { cluster: { ...gone, votes: [voteOf('a', 1)] } }, {}],
    ['may exist', { unsettled: new Set(['vote'] as const) }, {}],
    ['is remembered while etcd is unreachable', { cluster: unknown('silent') }, { vote }],
  ])('is refused while a vote %s', (_, obs, mem) => {
    expect(verdict(obs, mem)).toMatchObject({ kind: 'refuse', status: 503 });
  });

  test('R10: can be granted during a long clone, because a possible vote is withdrawn first', () => {
    const empty = postgres({ data: { kind: 'empty' }, postmaster: undefined });
    const members = [member('b', { role: 'primary' })];
    const cluster = { ...gone, members };
    const decision = decided({ cluster, postgres: empty, unsettled: new Set(['vote'] as const) });
    expect(decision.rule).toBe('R10');
  });

  test('is refused from the cycle in which the member votes', () => {
    const cluster = view({ config: ON, failsafe: LISTED });
    const decision = decided({ cluster, postgres: standby() });
    expect(decision.plan.steps.map(({ kind }) => kind)).toEqual(['putVote']);
    expect(decision.plan.grant.kind).toBe('refuse');
  });
});

test('U10: the leader continues while the members grant it', () => {
  const cluster = unknown('etcd is unreachable');
  const decision = decided(
    { cluster, lease: carried(), postgres: primary() },
    { ...SERVING, failsafe: { stored: FAILSAFE, asked: FAILSAFE } },
  );
  expect(decision.rule).toBe('U10');
  expect(decision.why).toContain('failsafe mode');
});

test('U10: names a member that has not confirmed', () => {
  const lease = carried({ unconfirmed: ['c'] });
  const { why } = decided({ cluster: unknown('etcd is unreachable'), lease, postgres: primary() }, SERVING);
  expect(why).toMatch(/\(waiting for c\)$/);
});

describe('the default of failsafe_mode and synchronous_mode', () => {
  const born = {
    initialize: { value: '', revision: 3 },
    bootstrapper: 'a',
    config: { value: undefined, raw: undefined, revision: 0 },
  };
  const written = (cluster: ClusterView, initialConfig: Record<string, unknown>): unknown => {
    const obs = observation({ cluster, postgres: down({ state: 'shut down' }) });
    const decision = decide({ ...obs, self: { ...obs.self, initialConfig } }, memory());
    expect(decision.rule).toBe('G30');
    return decision.plan.steps.find((step) => step.kind === 'writeConfig')?.value;
  };

  test('is on for a cluster that Kornak bootstraps', () => {
    expect(written(view(born), { ttl: 30 })).toEqual({
      ttl: 30,
      synchronous_mode: true,
      failsafe_mode: true,
      kornak: { replace_slow_standby: true },
    });
  });

  test('can be overridden in the bootstrap configuration', () => {
    const given = { synchronous_mode: false, failsafe_mode: false, kornak: { replace_slow_standby: false } };
    expect(written(view(born), given)).toEqual(given);
  });

  test('is not added to an existing cluster', () => {
    expect(written(view({ config: born.config }), { ttl: 30 })).toEqual({ ttl: 30 });
  });
});

describe('slots while etcd is unreachable (known failure 37)', () => {
  const logical = { kind: 'logical', database: 'app', plugin: 'pgoutput', confirmedFlushLsn: at(900) } as const;
  const there = [
    physicalSlot('c'),
    physicalSlot('x', { active: true }),
    physicalSlot('held', { hasXmin: true }),
    physicalSlot('l', logical),
  ];
  const positions = { c: at(950), x: at(950), held: at(950), l: at(2000), absent: at(950) };
  const silentStandby = (mem: Partial<Memory> = {}) =>
    decided(
      {
        postgres: standby({ slots: there }),
        cluster: unknown('no answer'),
        grant: { ...granted, slots: positions },
      },
      { role: 'replica', ...mem },
    );

  test('advance to the positions in the failsafe request, but not beyond the replayed WAL', () => {
    const decision = silentStandby();
    expect([decision.rule, decision.plan.steps]).toEqual([
      'U25',
      [
        { kind: 'advanceSlots', to: { c: at(950) } },
        { kind: 'tendLogicalSlots', work: [{ name: 'l', database: 'app', plugin: 'pgoutput', to: at(1000) }] },
      ],
    ]);
    expect(silentStandby({ slots: decision.memory.slots }).rule).toBe('U30');
  });

  test('of cascading replicas advance on the leader to their reported positions', () => {
    const lease = carried({
      reached: new Map([
        ['c-1', at(950)],
        ['b', at(950)],
      ]),
    });
    const slots = [physicalSlot('b', { active: true }), physicalSlot('c_1'), physicalSlot('l', logical)];
    const decision = decided({ postgres: primary({ slots }), lease, cluster: unknown('no answer') }, SERVING);
    expect([decision.rule, decision.plan.steps]).toEqual(['U10', [{ kind: 'advanceSlots', to: { c_1: at(950) } }]]);
  });

  test('are sent by the leader, including its own position', () => {
    const { plan } = decided({ postgres: primary(), lease: carried(), cluster: leads() }, SERVING);
    expect(plan.verdict.kind === 'renew' && plan.verdict.failsafe?.slots).toEqual({
      a: at(1000),
      b: at(900),
      c: at(900),
    });
  });
});

test('a leader that is shutting down stops renewing, even if the members would grant more time', () => {
  const asked = { requests: [{ kind: 'shutdown', id: 7 }] } as const;
  const stopped = { postgres: down({ state: 'shut down' }), lease: carried(), cluster: unknown('no answer') } as const;
  const mem = { ...SERVING, failsafe: { stored: FAILSAFE, asked: FAILSAFE } };
  expect(decided(stopped, mem).plan.verdict.kind).toBe('renew');
  expect(decided({ ...stopped, ...asked }, mem).plan.verdict.kind).toBe('withhold');
});
