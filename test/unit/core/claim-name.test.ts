import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { at, down, leaderKey, member, memory, observation, SYSTEM_ID, view } from '../../support/core-builders.ts';

const absent = { value: undefined, revision: 0 };
const claimed = { value: SYSTEM_ID, revision: 5 };

function stepsFor(cluster: Partial<ClusterView>, lastError: string | undefined, loginRefused?: string) {
  const base = view({ members: [member('a')], term: absent, history: absent });
  const unused = { ...base, sync: { ...base.sync, revision: 0 }, status: { ...base.status, optime: undefined } };
  const obs = observation({ postgres: { ...down(), lastError }, cluster: { ...unused, ...cluster } });
  return decide(obs, memory({ loginRefused })).plan.steps.map(({ kind }) => kind);
}

describe('existing data under a cluster name that was never used', () => {
  test('claims the name before PostgreSQL is started', () => {
    expect(stepsFor({ initialize: absent }, undefined)).toEqual(['setInitialize']);
  });

  test('releases the name when the start fails, and does not claim it again meanwhile', () => {
    expect(stepsFor({ initialize: claimed }, 'did not start')).toEqual(['cancelInitialize']);
    expect(stepsFor({ initialize: absent }, 'did not start')).not.toContain('setInitialize');
  });

  test('releases the name when the agent exits because of a refused login', () => {
    expect(stepsFor({ initialize: claimed }, undefined, 'refused')).toEqual(['cancelInitialize', 'exit']);
  });
});

test.each<[string, Partial<ClusterView>]>([
  ['a cluster that had a leader', { term: { value: undefined, revision: 3 } }],
  ['a cluster that has a leader', { leader: leaderKey('b') }],
  ['a cluster that Patroni has led', { status: { ...view().status, optime: at(1000) } }],
  ['a cluster with another member, which could initialize an empty one', { members: [member('a'), member('b')] }],
])('a failed start keeps the name of %s', (_, cluster) => {
  expect(stepsFor({ initialize: claimed, ...cluster }, 'did not start')).not.toContain('cancelInitialize');
});

test("a refused login does not release another cluster's name", () => {
  expect(stepsFor({ initialize: { ...claimed, value: '7000000000000000001' } }, undefined, 'refused')).toEqual([
    'exit',
  ]);
});
