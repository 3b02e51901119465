// What differs between major versions, and how members get data of the right one.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { NEWEST_MAJOR, unknownVersionProblem, versionFacts } from '../../../src/core/basics/major-versions.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import { serverParameters } from '../../../src/core/settings/server-parameters.ts';
import { adoptSource } from '../../../src/core/stop/source-writes.ts';
import { configKey, member, memory, observation, postgres, syncOf, view } from '../../support/core-builders.ts';

const empty = postgres({ postmaster: undefined, data: { kind: 'empty' } });

test('an unknown version has the requirements of the newest one', () => {
  expect(versionFacts(NEWEST_MAJOR + 1)).toBe(versionFacts(NEWEST_MAJOR));
  expect(unknownVersionProblem(NEWEST_MAJOR + 1)?.code).toBe('KN5017');
  expect(unknownVersionProblem(NEWEST_MAJOR)).toBeUndefined();
});

test.each([
  [18, {}, '64'],
  [19, {}, '128'],
  [19, { max_locks_per_transaction: 70 }, '70'],
])('PostgreSQL %i with %j has max_locks_per_transaction = %s', (majorVersion, parameters, text) => {
  const fixed = { listenAddresses: '*', port: 5432, clusterName: 'demo', majorVersion };
  expect(serverParameters({}, { parameters }, fixed).parameters.get('max_locks_per_transaction')?.text).toBe(text);
});

test("a clone demands the cluster's data, and moves on from a method whose copy never streamed", () => {
  const obs = observation({ postgres: empty, cluster: view(), self: { ...observation().self, restoresAlone: true } });
  const stepOf = (mem: Partial<Memory>) => decide(obs, memory(mem)).plan.steps[0];
  expect(stepOf({ unprovenClones: 1 })).toMatchObject({ job: { systemId: view().initialize.value, skips: 1 } });
  expect(stepOf({})).not.toHaveProperty('job.skips');
});

describe('a standby cluster without data', () => {
  const standby_cluster = { host: 'far' };
  const bare = (name: string) => member(name, { role: 'uninitialized', state: 'stopped' });
  const clusterWith = (more: Partial<ClusterView>) =>
    view({ config: configKey({ standby_cluster }), members: ['a', 'b', 'c'].map(bare), ...more });
  const decided = (more: Partial<ClusterView>) =>
    decide(observation({ postgres: empty, cluster: clusterWith(more) }), memory());
  const DEMOTED = { sync: { value: syncOf('b', ['c']), revision: 5 } };

  test('is created again (C72)', () => {
    const steps = [{ kind: 'raceInitialize', replaces: view().initialize.revision }];
    expect(decided({})).toMatchObject({ rule: 'C72', plan: { steps } });
  });

  test.each<[string, Partial<ClusterView>]>([
    ['a stopped member has data', { members: [bare('a'), bare('b'), member('c', { state: 'stopped' })] }],
    ['its last leader is away', { term: { value: { name: 'd', timeline: 1 }, revision: 7 } }],
    ['it may have commits that the source lacks', DEMOTED],
    ['it has been promoted', { config: configKey({}) }],
  ])('waits if %s', (_, more) => {
    expect(decided(more).plan.steps).toEqual([]);
  });

  test.each<[string, string, Partial<ClusterView>]>([
    ['nothing is in the way', 'write', {}],
    ['a member is cloning', 'none', { initialize: { value: '', revision: 3 } }],
    ['it may have commits that the source lacks', 'refused', DEMOTED],
    ['it has been promoted', 'refused', { config: configKey({}) }],
    ['it is paused', 'refused', { config: configKey({ standby_cluster, pause: true }) }],
  ])("taking the source's identity when %s: %s", (_, kind, more) => {
    const state = { view: clusterWith(more), keys: keysFor('service', 'demo'), request: { id: 'x', member: 'a' } };
    expect(adoptSource(state, { systemId: '7999999999999999999', major: 19 }).kind).toBe(kind);
  });
});
