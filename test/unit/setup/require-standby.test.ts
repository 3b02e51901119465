// Which clusters get `kornak.require_standby`, and how a plan changes it.
import { describe, expect, test } from 'vitest';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import type { ClusterSpec } from '../../../src/setup/cluster-file/cluster-spec.ts';
import { valueAt, withoutPaths } from '../../../src/setup/cluster-file/setting-paths.ts';
import type { Observation } from '../../../src/setup/observe/facts.ts';
import { type Plan, stepsOf } from '../../../src/setup/plan/step.ts';
import { restoredConfig } from '../../../src/setup/rebuild/settings.ts';
import { initialConfig } from '../../../src/setup/render/dynamic-config.ts';
import { REQUIRE_STANDBY } from '../../../src/setup/render/possible-standbys.ts';
import { bareHosts, blueprintOf, decode, planFor, running, specOf } from './fixtures.ts';

const ETCD = 'etcd: {existing: {hosts: [10.0.0.9]}}\n';
const stating = (value: boolean): string => `postgresql: {require_standby: ${value}}`;
const nodes = (count: number, more = ''): ClusterSpec => specOf([1, 2, 3, 4].slice(0, count), ETCD + more);

/** One node for each entry, which has its further keys. */
function fileWith(entries: readonly string[], more = ''): ClusterSpec {
  const hosts = entries.map((entry, index) => `n${index + 1}: {address: 10.0.0.${index + 1}, ${entry}}`);
  return decode(`cluster: shop\nnodes: {${hosts.join(', ')}}\n${ETCD}${more}`);
}

function valuesSetBy({ stages }: Plan): readonly unknown[] {
  const patches = stepsOf(stages).flatMap((step) => (step.kind === 'editConfig' ? [step.patch] : []));
  return patches.map((patch) => valueAt(patch, REQUIRE_STANDBY)).filter((value) => value !== undefined);
}

function fromBeforeTheSetting(observation: Observation): Observation {
  const { cluster } = observation;
  const config = withoutPaths(cluster?.config ?? {}, [REQUIRE_STANDBY]);
  return { ...observation, cluster: cluster && { ...cluster, config } };
}

const notesOf = ({ notes }: Plan): readonly string[] =>
  notes.filter((note) => /^Fewer than three|^From now/.test(note));
const kindsOf = ({ stages }: Plan): readonly string[] => stepsOf(stages).map(({ kind }) => kind);
const NOSYNC = 'tags: {nosync: true}';
const REMOTE_ONLY = 'postgresql: {synchronous_cross_site: remote_only}';

describe('a new cluster', () => {
  test.each<[string, ClusterSpec, boolean]>([
    ['three nodes', nodes(3), true],
    ['a pair', nodes(2), false],
    ['one node', nodes(1), false],
    ['a nosync node among three', fileWith(['', '', NOSYNC]), false],
    ['a nosync node among four', fileWith(['', '', '', NOSYNC]), true],
    ['a nofailover node among three', fileWith(['', '', 'tags: {nofailover: true}']), true],
    ['a cascading replica among three', fileWith(['', '', 'tags: {replicatefrom: n2}']), false],
    ['three sites and remote_only', fileWith(['site: a', 'site: b', 'site: c'], REMOTE_ONLY), true],
    ['one remote node and remote_only', fileWith(['site: a', 'site: a', 'site: b'], REMOTE_ONLY), false],
    ['three nodes that turn it off', nodes(3, stating(false)), false],
    ['a pair that turns it on', nodes(2, stating(true)), true],
    ['no possible standby, whatever the file says', fileWith(['', NOSYNC], stating(true)), false],
  ])('with %s', (_, spec, isRequired) => {
    expect(valueAt(initialConfig(blueprintOf(spec)), REQUIRE_STANDBY)).toBe(isRequired);
  });

  test('gets a note on what fewer than three nodes mean', () => {
    const notes = (spec: ClusterSpec) => notesOf(planFor(spec, bareHosts(spec)));
    expect(notes(nodes(2))).toEqual([expect.stringContaining('goes on alone')]);
    expect(notes(nodes(2, stating(true)))).toEqual([expect.stringContaining('can make all commits wait')]);
    expect([nodes(1), nodes(3), nodes(2, stating(false))].flatMap(notes)).toEqual([]);
  });
});

describe('a running cluster', () => {
  test.each<[string, ClusterSpec]>([
    ['loses a replica', nodes(2)],
    ['loses both replicas', nodes(1)],
    ['moves to two other nodes', specOf([4, 5], ETCD)],
    ['gets nosync tags', fileWith(['', NOSYNC, NOSYNC])],
    ['gets remote_only in one site', fileWith(['site: a', 'site: a', 'site: a'], REMOTE_ONLY)],
  ])('that %s stops requiring a standby before any file changes', (_, after) => {
    const plan = planFor(after, running(nodes(3), after));
    expect(valuesSetBy(plan)).toEqual([false]);
    const kinds = kindsOf(plan);
    expect(kinds.indexOf('editConfig')).toBeLessThan(kinds.indexOf('files'));
    expect(stepsOf(plan.stages).find(({ kind }) => kind === 'editConfig')?.host.name).toBe('n1');
    expect(notesOf(plan)).toHaveLength(after.hosts.length > 1 ? 1 : 0);
  });

  test.each([
    ['n2: 10.0.0.5, n3: 10.0.0.6', 1],
    ['n2: 10.0.0.5, n3: 10.0.0.3', 0],
  ])('goes on alone only if its last standbys are replaced under their names: %s', (hosts, count) => {
    const after = decode(`cluster: shop\nnodes: {n1: 10.0.0.1, ${hosts}}\n${ETCD}`);
    const kinds = kindsOf(planFor(after, running(nodes(3), after)));
    const between = kinds.slice(kinds.lastIndexOf('leaveCluster'), kinds.indexOf('waitMember'));
    expect(between.filter((kind) => kind === 'continueAlone')).toHaveLength(count);
  });

  test('requires one again only after its third node streams', () => {
    const plan = planFor(nodes(3), running(nodes(2), nodes(3)));
    expect(valuesSetBy(plan)).toEqual([true]);
    expect(kindsOf(plan).indexOf('editConfig')).toBeGreaterThan(kindsOf(plan).lastIndexOf('waitMember'));
    expect(notesOf(plan)).toEqual([expect.stringContaining('continue-alone')]);
  });

  test.each([
    ['all hosts', 3],
    ['the first host alone', 1],
  ])('of one node goes on alone until a new node is synchronous, in a plan for %s', (_, count) => {
    const seen = running(nodes(1), nodes(3));
    const plan = planFor(nodes(3), { ...seen, hosts: seen.hosts.slice(0, count) });
    expect(valuesSetBy(plan)).toEqual([true]);
    expect(kindsOf(plan).join()).toContain('permitAlone,editConfig');
  });

  test('that has a synchronous standby gets no permission to go on alone', () => {
    const { cluster, ...seen } = running(nodes(2), nodes(3));
    const members = cluster?.members.map((each) =>
      each.role === 'leader' ? each : { ...each, role: 'sync_standby' as const },
    );
    const plan = planFor(nodes(3), { ...seen, cluster: cluster && { ...cluster, members: members ?? [] } });
    expect(valuesSetBy(plan)).toEqual([true]);
    expect(kindsOf(plan)).not.toContain('permitAlone');
  });

  test.each([2, 3])('of %i nodes needs no change and no note', (count) => {
    const plan = planFor(nodes(count), running(nodes(count)));
    expect([...plan.stages, ...notesOf(plan)]).toEqual([]);
  });

  test.each([
    [3, 3],
    [2, 2],
    [2, 3],
    [3, 2],
  ])('from before the setting keeps its behavior from %i to %i nodes', (before, after) => {
    const plan = planFor(nodes(after), fromBeforeTheSetting(running(nodes(before), nodes(after))));
    expect([...valuesSetBy(plan), ...notesOf(plan)]).toEqual([]);
  });

  test('from before the setting gets it from the file', () => {
    const after = nodes(3, stating(true));
    expect(valuesSetBy(planFor(after, fromBeforeTheSetting(running(nodes(3), after))))).toEqual([true]);
  });
});

test.each([
  [3, true],
  [2, false],
  [1, false],
])('a rebuild of three nodes on %i requires a standby: %s', (count, isRequired) => {
  const saved: JsonRecord = initialConfig(blueprintOf(nodes(3)));
  expect(valueAt(restoredConfig(saved, blueprintOf(nodes(count))).config, REQUIRE_STANDBY)).toBe(isRequired);
});
