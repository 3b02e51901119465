import { expect, test } from 'vitest';
import { KEPT_TAG } from '../../../src/core/model/restore.ts';
import type { ClusterSpec } from '../../../src/setup/cluster-file/cluster-spec.ts';
import type { Observation } from '../../../src/setup/observe/facts.ts';
import { makePlan } from '../../../src/setup/plan/make-plan.ts';
import { postgresVersion, preflightProblems } from '../../../src/setup/plan/preflight.ts';
import { fixedSettings } from '../../../src/setup/render/blueprint.ts';
import { member } from '../../support/core-builders.ts';
import { blueprintOf, running, specOf, titlesOf, withDown, withFacts } from './fixtures.ts';

const DATA_DIR = '/var/lib/postgresql/15/shop';
const BACKUP = 'backup: {repository: {path: /mnt/backups}}';
const OLD = specOf([1, 2, 3]);
const on = (version: number, nodes = [1, 2, 3], more = '') =>
  specOf(nodes, `postgresql: {version: ${version}}\n${more}`);

/** The codes of the problems, or else the steps. */
function outcome(spec: ClusterSpec, observation: Observation): readonly string[] {
  const fixed = fixedSettings(spec, Number(postgresVersion(spec, observation)), DATA_DIR);
  const codes = preflightProblems({ spec, fixed, observation, probes: new Map() }).map(({ code }) => code);
  const available = new Map(['postgresql-18-cron', 'postgresql-plpython3-18'].map((name) => [name, '1']));
  const base = { ...blueprintOf(spec), fixed, versions: new Map([['n1', available]]) };
  return codes.length > 0 ? codes : titlesOf(makePlan({ observation, base, packageFile: undefined }));
}

function withPackages(observation: Observation, more: Readonly<Record<string, string>>): Observation {
  const packages = new Map([...(observation.hosts[0]?.facts.packages ?? []), ...Object.entries(more)]);
  return withFacts(observation, 'n1', { packages });
}

function upgradedByHand(...names: readonly string[]): Observation {
  const dataDirs = [{ path: DATA_DIR, systemId: '8', version: 18, isRunning: true }];
  return names.reduce((observation, name) => withFacts(observation, name, { dataDirs }), running(OLD));
}

test('a higher version installs the packages and the available extensions, and upgrades before any file changes', () => {
  const extensions = { 'postgresql-15-cron': '1', 'postgresql-15-gone': '1', 'postgresql-plpython3-15': '1' };
  expect(outcome(on(18), withPackages(running(OLD), extensions)).filter((title) => title.startsWith('n1'))).toEqual([
    'n1: install postgresql-18',
    'n1: stop and disable the unused postgresql@18-main.service',
    'n1: install postgresql-18-cron, postgresql-plpython3-18',
    expect.stringContaining('from PostgreSQL 15 to 18'),
    'n1: write 2 files',
    'n1: reload kornak.service',
  ]);
});

test.each<[string, ClusterSpec, Observation]>([
  ['a lower version', on(14), running(OLD)],
  ['the old version after an upgrade by hand', on(15), upgradedByHand('n1', 'n2', 'n3')],
  ['a node that is down', on(18), withDown(running(OLD), 'n2')],
  ['a new node', on(18, [1, 2, 3, 4]), running(OLD, specOf([1, 2, 3, 4]))],
  ['a removed node', on(18), running(specOf([1, 2, 3, 4]), OLD)],
  ['--local', on(18), { ...running(OLD), hosts: running(OLD).hosts.slice(0, 1) }],
])('%s is refused', (_, spec, observation) => {
  expect(outcome(spec, observation)).toEqual(['KN0879']);
});

test('a pgBackRest that does not know the new version is refused before anything is installed', () => {
  const observation = withPackages(running(specOf([1, 2, 3], BACKUP)), { pgbackrest: '2.45' });
  expect(outcome(on(18, [1, 2, 3], BACKUP), observation)).toEqual(['KN0870']);
});

test('after an upgrade by hand, the files follow the data', () => {
  const observation = upgradedByHand('n1', 'n2', 'n3');
  expect(postgresVersion(OLD, observation)).toBe(18);
  for (const spec of [OLD, on(18)]) {
    expect(outcome(spec, observation)).toContain('n1: write 2 files');
    expect(outcome(spec, observation).join()).not.toContain('upgrade');
  }
});

test("a kept node is neither taken for another cluster's, nor awaited", () => {
  const { cluster, ...rest } = withDown(upgradedByHand('n1', 'n2'), 'n3');
  const kept = { ...member('n3', { state: 'stopped', tags: { [KEPT_TAG]: true } }), role: 'replica' as const };
  const observation = { ...rest, cluster: cluster && { ...cluster, members: [...cluster.members, kept] } };
  const titles = outcome(on(18, [1, 2, 3], 'databases: {more: {owner: more}}'), observation).join();
  expect(titles).toContain('create database more');
  expect(titles).not.toContain('n3: wait');
});

test("a kept node does not hide the cluster's version", () => {
  const dataDirs = [{ path: DATA_DIR, systemId: '7', version: 15, isRunning: false }];
  expect(postgresVersion(OLD, withFacts(upgradedByHand('n2', 'n3'), 'n1', { dataDirs }))).toBe(18);
});
