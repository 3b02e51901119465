import { expect, test } from 'vitest';
import { siteNotes } from '../../../src/setup/plan/site-notes.ts';
import { agentFiles } from '../../../src/setup/render/agent-files.ts';
import { configPatch, initialConfig } from '../../../src/setup/render/dynamic-config.ts';
import { hostSetup } from '../../../src/setup/render/host-setup.ts';
import { bareHosts, blueprintOf, decode, planFor, refusalOf, running, specOf } from './fixtures.ts';

const WITNESS = 'etcd: {hosts: {n1: 10.0.0.1, n3: 10.0.0.3, w: {address: 10.0.0.4, site: north}}}\n';

const ALONE = 'postgresql: {require_standby: false}\n';

function inSites(more = WITNESS + ALONE, third = 'site: west') {
  const nodes = ['site: east', 'site: east', third].map(
    (keys, at) => `n${at + 1}: {address: 10.0.0.${at + 1}, ${keys}}`,
  );
  return decode(`cluster: shop\nnodes: {${nodes.join(', ')}}\n${more}`);
}

test('a new cluster with a witness gets prefer_remote and no warning', () => {
  const spec = inSites();
  expect(initialConfig(blueprintOf(spec))).toMatchObject({
    synchronous_cross_site: 'prefer_remote',
    kornak: { etcd_sites: { north: ['10.0.0.4'] } },
  });
  const plan = planFor(spec, bareHosts(spec));
  expect(plan.notes).toEqual([]);
  expect(JSON.stringify(plan.stages)).toContain(String.raw`\nsite: west\n`);
  expect(planFor(spec, running(spec)).stages).toEqual([]);
});

test('a cluster without sites has no setting for them', () => {
  const spec = specOf([1, 2, 3]);
  expect(JSON.stringify(spec.hosts.map((host) => agentFiles(host, blueprintOf(spec))))).not.toContain('site');
});

test('an existing cluster keeps its policy unless the file states one', () => {
  const spec = inSites('');
  const { stages, notes } = planFor(spec, running(specOf([1, 2, 3]), spec));
  const patches = stages
    .flatMap(({ steps }) => steps)
    .flatMap((step) => (step.kind === 'editConfig' ? [step.patch] : []));
  expect(JSON.stringify(patches)).not.toContain('synchronous_cross_site');
  expect(notes.join()).toContain('Set postgresql.synchronous_cross_site');
  const stated = inSites('postgresql: {synchronous_cross_site: balanced, preferred_site: east}');
  expect(configPatch({}, blueprintOf(stated))).toMatchObject({
    synchronous_cross_site: 'balanced',
    kornak: { preferred_site: 'east' },
  });
});

test.each([
  [/site east: etcd/, inSites(ALONE)],
  [/site east: .*continue-alone.*require_standby/, inSites(WITNESS)],
  [/site east: no node/, inSites(WITNESS, 'site: west, tags: {nofailover: true}')],
  [/site west: it has all proxies/, inSites(`${WITNESS}${ALONE}proxy: {hosts: [n3]}`)],
  [/could lose commits/, inSites(`${WITNESS}postgresql: {synchronous_mode: off}`)],
])('the plan warns: %s', (warning, spec) => {
  expect(planFor(spec, bareHosts(spec)).notes).toEqual([expect.stringMatching(warning)]);
});

test.each([
  [/n3.*has no site/, () => inSites('', 'tags: {}')],
  [/preferred_site/, () => inSites('postgresql: {preferred_site: eats}')],
  [/synchronous_cross_site/, () => specOf([1, 2, 3], 'postgresql: {synchronous_cross_site: remote_only}')],
  [/prefer_local_reads/, () => specOf([1, 2, 3], 'proxy: {prefer_local_reads: true}')],
  [/different site/, () => inSites('proxy: {hosts: {n1: {address: 10.0.0.1, site: west}}}')],
])('the file is refused: %s', (reason, read) => {
  expect(JSON.stringify(refusalOf(read))).toMatch(reason);
});

test('each proxy can prefer the replicas of its own site', () => {
  const spec = inSites('proxy: {prefer_local_reads: true}');
  const files = JSON.stringify(spec.hosts.map((host) => hostSetup(host, blueprintOf(spec)).files));
  expect(files.match(/(?<=\/replica\?site=)\w+/g)).toEqual(['east', 'east', 'west']);
});

test('strict remote_only needs both database sites', () => {
  const config = { synchronous_mode: true, synchronous_mode_strict: true, synchronous_cross_site: 'remote_only' };
  expect([...siteNotes(blueprintOf(inSites()), config)].join()).toMatch(/east: no synchronous.*west: no synchronous/);
});
