// Which clusters get quorum mode, and that no later plan changes a mode that the file does not state.
import { describe, expect, test } from 'vitest';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import type { ClusterSpec } from '../../../src/setup/cluster-file/cluster-spec.ts';
import type { Observation } from '../../../src/setup/observe/facts.ts';
import { defaultsToQuorum } from '../../../src/setup/plan/default-mode.ts';
import { type Plan, stepsOf } from '../../../src/setup/plan/step.ts';
import { restoredConfig } from '../../../src/setup/rebuild/settings.ts';
import { initialConfig } from '../../../src/setup/render/dynamic-config.ts';
import { bareHosts, blueprintOf, decode, planFor, running, specOf } from './fixtures.ts';

const ETCD = 'etcd: {existing: {hosts: [10.0.0.9]}}\n';
const stating = (mode: string): string => `postgresql: {synchronous_mode: ${mode}}`;
const nodes = (count: number, more = ''): ClusterSpec => specOf([1, 2, 3, 4, 5].slice(0, count), ETCD + more);

/** One node for each entry, which has its further keys. */
function fileWith(...entries: readonly string[]): ClusterSpec {
  const hosts = entries.map((entry, index) => `n${index + 1}: {address: 10.0.0.${index + 1}, ${entry}}`);
  return decode(`cluster: shop\nnodes: {${hosts.join(', ')}}\n${ETCD}`);
}

function modesSetBy({ stages }: Plan): readonly unknown[] {
  return stepsOf(stages).flatMap((step) => (step.kind === 'editConfig' ? (step.patch['synchronous_mode'] ?? []) : []));
}

/** As 0.13.0 set it up. */
function withNamedStandby(before: ClusterSpec, after = before): Observation {
  return running(before, after, undefined, { ...blueprintOf(before), defaultsToQuorum: false });
}

function edited({ cluster, ...seen }: Observation, patch: JsonRecord): Observation {
  return { ...seen, cluster: cluster && { ...cluster, config: { ...cluster.config, ...patch } } };
}

const quorumNotesOf = ({ notes }: Plan): readonly string[] => notes.filter((note) => note.includes('quorum mode'));

describe('a new cluster', () => {
  test.each<[string, ClusterSpec, unknown]>([
    ['three nodes', nodes(3), 'quorum'],
    ['three nodes in one named site', fileWith('site: a', 'site: a', 'site: a'), 'quorum'],
    ['a preferred leader', fileWith('tags: {failover_priority: 2}', '', ''), 'quorum'],
    ['one node', nodes(1), false],
    ['two nodes', nodes(2), true],
    ['four nodes', nodes(4), true],
    ['two sites', fileWith('site: a', 'site: a', 'site: b'), true],
    ['three sites', fileWith('site: a', 'site: b', 'site: c'), true],
    ...[
      'nosync: true',
      'nofailover: true',
      'nostream: true',
      'failover_priority: 0',
      'sync_priority: 0',
      'replicatefrom: n2',
    ].map((tag): [string, ClusterSpec, unknown] => [tag, fileWith('', '', `tags: {${tag}}`), true]),
    ['a nosync node among four', fileWith('', '', '', 'tags: {nosync: true}'), true],
    ['three nodes that state on', nodes(3, stating('on')), true],
    ['three nodes that state off', nodes(3, stating('off')), false],
  ])('with %s', (_, spec, mode) => {
    const applied = { ...blueprintOf(spec), defaultsToQuorum: defaultsToQuorum(spec, bareHosts(spec)) };
    expect(initialConfig(applied)['synchronous_mode']).toBe(mode);
    expect(initialConfig(blueprintOf(spec))['synchronous_mode']).toBe(mode);
  });
});

describe('an existing cluster', () => {
  test.each<[string, Observation]>([
    ['in quorum mode', running(nodes(3))],
    ['with one named standby', withNamedStandby(nodes(3))],
    ['that was switched to quorum mode by hand', edited(withNamedStandby(nodes(3)), { synchronous_mode: 'quorum' })],
    ['that was switched back by hand', edited(running(nodes(3)), { synchronous_mode: true })],
  ])('%s needs no change and no note', (_, seen) => {
    expect(planFor(nodes(3), seen)).toMatchObject({ stages: [], notes: [] });
  });

  test.each([
    [2, 3],
    [4, 3],
    [3, 2],
    [3, 4],
  ])('keeps its mode from %i to %i nodes, also in the members’ files', (before, after) => {
    const plan = planFor(nodes(after), running(nodes(before), nodes(after)));
    expect(modesSetBy(plan)).toEqual([]);
    expect(plan.notes.join()).not.toContain('bootstrap');
  });

  test.each([
    [3, 'quorum'],
    [2, true],
  ])('of one node gets the mode of a new one when it grows to %i', (count, mode) => {
    expect(modesSetBy(planFor(nodes(count), running(nodes(1), nodes(count))))).toEqual([mode]);
  });

  test('goes to quorum mode and back when the file says so', () => {
    const quorum = nodes(3, stating('quorum'));
    const named = nodes(3, stating('on'));
    expect(modesSetBy(planFor(quorum, withNamedStandby(nodes(3), quorum)))).toEqual(['quorum']);
    expect(modesSetBy(planFor(named, running(quorum, named)))).toEqual([true]);
  });

  test.each([
    ['quorum', 3, []],
    ['on', 3, []],
    ['off', 3, ['quorum']],
    ['quorum', 4, [true]],
  ])('whose file no longer states %s for %i nodes sets %j', (mode, count, modes) => {
    expect(modesSetBy(planFor(nodes(count), running(nodes(count, stating(mode)), nodes(count))))).toEqual(modes);
  });

  test.each([true, 'quorum'])('whose hosts are all replaced follows the running mode %s', (mode) => {
    const { cluster } = edited(running(nodes(3)), { synchronous_mode: mode });
    expect(defaultsToQuorum(nodes(3), { ...bareHosts(nodes(3)), cluster })).toBe(mode === 'quorum');
  });

  test.each([true, 'quorum', false])('is rebuilt in its mode %s', (mode) => {
    expect(restoredConfig({ synchronous_mode: mode }, blueprintOf(nodes(3))).config['synchronous_mode']).toBe(mode);
  });

  test('whose backups do not have its mode is rebuilt with one named standby', () => {
    const spec = { ...nodes(3), rebuild: { isRehearsal: false } } as ClusterSpec;
    expect(defaultsToQuorum(spec, bareHosts(spec))).toBe(false);
  });

  test('that is adopted gets one named standby', () => {
    const spec = nodes(3, 'adopt: {system_identifier: "7431234567890123456"}');
    expect(initialConfig(blueprintOf(spec))['synchronous_mode']).toBe(true);
  });
});

describe('a fourth node', () => {
  test('gets a note on what a failover then needs, once', () => {
    const plan = planFor(nodes(4), running(nodes(3), nodes(4)));
    expect(quorumNotesOf(plan)).toEqual([expect.stringMatching(/any of the 3 replicas .* needs all of them/)]);
    expect(quorumNotesOf(planFor(nodes(4), edited(running(nodes(4)), { synchronous_mode: 'quorum' })))).toEqual([]);
  });

  test.each([
    ['the tag nosync', fileWith('', '', '', 'tags: {nosync: true}')],
    ['one named standby', nodes(4, stating('on'))],
  ])('gets none with %s', (_, after) => {
    expect(quorumNotesOf(planFor(after, running(nodes(3), after)))).toEqual([]);
  });
});
