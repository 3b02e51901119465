// An agent that resumes the term of a previous agent does not know which of its writes to etcd are still in flight.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import {
  at,
  configKey,
  down,
  held,
  leaderKey,
  NOW_MS,
  observation,
  primary,
  syncOf,
  view,
} from '../../support/core-builders.ts';
import { callOf, decided, FAILSAFE, SERVING } from '../../support/failsafe-decisions.ts';

const WITHOUT_C = { value: { a: FAILSAFE.a, b: FAILSAFE.b }, revision: 12 };
const GUARDED = { kind: 'armed', term: 10, leaseId: 'lease-leader', deadlineMs: NOW_MS + 2_000 } as const;

function led(more: Partial<ClusterView> = {}): ClusterView {
  return view({
    config: configKey({ failsafe_mode: true, synchronous_mode: 'on' }),
    leader: leaderKey('a'),
    failsafe: WITHOUT_C,
    status: { ...view().status, optime: at(1000) },
    ...more,
  });
}

describe('a resumed term', () => {
  const adopted = decided({ cluster: led(), postgres: primary(), guard: GUARDED });
  const carriesOn = { cluster: led(), postgres: primary(), lease: held(), guard: GUARDED };

  test('requests no failsafe grants before it has written /failsafe, because an earlier write may still add members', () => {
    expect(adopted.rule).toBe('F10');
    const unsettled = new Set(['sync', 'failsafe'] as const);
    const next = decide(observation({ ...carriesOn, unsettled }), { ...adopted.memory, ...SERVING });
    expect(callOf(next)).toBeUndefined();
  });

  test('requests failsafe grants once its own write has succeeded', () => {
    const unsettled = new Set(['failsafe'] as const);
    const before = decide(observation({ ...carriesOn, unsettled }), { ...adopted.memory, ...SERVING });
    const after = decide(observation(carriesOn), before.memory);
    expect(callOf(after)?.members.map(({ name }) => name)).toEqual(['b', 'c']);
  });

  const sync = { value: syncOf('a', ['b']), revision: 20 };
  const unsettled = new Set(['sync'] as const);
  const asItStands = { kind: 'writeSync', term: 10, value: sync.value, revision: 20 };

  test('does not start a crashed PostgreSQL while a late write to /sync may take effect', () => {
    const gone = decided({ cluster: led({ sync }), postgres: down(), lease: held(), unsettled }, SERVING);
    expect(gone.rule).toBe('P05');
    expect(gone.plan.steps).toEqual([asItStands]);
  });

  test('does not restart PostgreSQL while a late write to /sync may take effect', () => {
    const requests = [{ kind: 'restart', id: 1, wish: {} }] as const;
    const asked = decided({ ...carriesOn, cluster: led({ sync }), unsettled, requests }, SERVING);
    expect(asked.rule).toBe('P05');
  });

  test('starts PostgreSQL at once if this agent set synchronous_standby_names itself', () => {
    const mem = { ...SERVING, syncNamesSet: 'b' };
    expect(decided({ cluster: led({ sync }), postgres: down(), lease: held(), unsettled }, mem).rule).toBe('D20');
  });

  test('starts PostgreSQL at once if no write is in flight', () => {
    expect(decided({ cluster: led({ sync }), postgres: down(), lease: held() }, SERVING).rule).toBe('D20');
  });
});
