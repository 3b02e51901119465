import { describe, expect, test } from 'vitest';
import { unknown } from '../../../src/core/model/seen.ts';
import {
  down,
  held,
  leaderKey,
  NOW_MS,
  observation,
  voteOf,
  primary,
  RELEASED,
  runningJob,
  standby,
  view,
} from '../../support/core-builders.ts';
import { decided, SERVING } from '../../support/failsafe-decisions.ts';

const requests = [{ kind: 'upgrade', id: 1 }] as const;
const leading = { cluster: view({ leader: leaderKey('a') }), postgres: primary(), lease: held() };
const watched = { ...observation().self, watchdog: { mode: 'automatic', safetyMarginS: 5 } } as const;
const longTerm = (name: string) => ({ value: { name, timeline: 1, grantedTtlMs: 30_000 }, revision: 10 });

describe('an agent that is asked to exit for an upgrade', () => {
  test('moves its leader key to a lease of ttl before it exits', () => {
    expect(decided({ ...leading, requests }, SERVING).plan.steps).toMatchObject([
      { kind: 'moveKey', takeOver: { revokes: 10, leaderTtlMs: 30_000, sync: undefined } },
    ]);
    const cluster = view({ leader: leaderKey('a'), term: longTerm('a') });
    expect(
      decided({ ...leading, lease: { ...held(), ttlMs: 30_000 }, cluster, requests }, SERVING).plan.steps,
    ).toMatchObject([{ kind: 'exit', code: 75 }]);
  });

  test('exits at once on a standby, and leaves PostgreSQL running', () => {
    const { plan } = decided({ cluster: view({ leader: leaderKey('b') }), postgres: standby(), requests });
    expect(plan.steps).toMatchObject([{ kind: 'exit', code: 75 }]);
  });

  test.each([
    ['etcd is unreachable', { cluster: unknown('silent') }],
    ['it leads on failsafe grants', { lease: { ...held(), failsafeSinceMs: NOW_MS } }],
    ['PostgreSQL is down', { postgres: down() }],
    ['a job is running', { job: runningJob({ kind: 'prePromote' }) }],
    ['the leader key could not be moved', { undone: 'moveKey' }],
    ['a watchdog is armed', { self: watched, watchdog: { kind: 'armed', timeoutS: 2 } }],
  ] as const)('refuses with a reason if %s', (_, more) => {
    expect(decided({ ...leading, requests, ...more }, SERVING).plan.steps).toMatchObject([
      { kind: 'answer', ok: false },
    ]);
  });
});

describe('the longer lease', () => {
  test('is replaced with the usual one by the next agent', () => {
    const cluster = view({ leader: leaderKey('a'), term: longTerm('a') });
    expect(decided({ ...leading, cluster, etcdMinimumLeaseMs: 2_000 }, SERVING).plan.steps).toMatchObject([
      { kind: 'moveKey', takeOver: { revokes: 10, leaderTtlMs: 17_000 } },
    ]);
  });

  test.each([
    [29_000, true],
    [31_000, false],
  ])('is awaited if its key vanishes: after %i ms, %s', (agoMs, waits) => {
    const cluster = view({ term: longTerm('b'), votes: [voteOf('a', 1000, { term: 10 })] });
    const vacancy = { ...RELEASED, previous: undefined, manner: 'vanished', sinceMs: NOW_MS - agoMs } as const;
    expect(decided({ cluster, vacancy, postgres: standby() }, { role: 'replica', isCutOff: true }).rule === 'V50').toBe(
      waits,
    );
  });
});
