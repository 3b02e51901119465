import { expect, it } from 'vitest';
import { programVersions } from '../../../src/setup/observe/versions.ts';
import { protectionsAddedBy } from '../../../src/setup/plan/protections.ts';
import { stepsOf } from '../../../src/setup/plan/step.ts';
import { planSummary } from '../../../src/setup/plan/summary.ts';
import { APT_CONFIG, aptFiles } from '../../../src/setup/render/apt-files.ts';
import { PATHS } from '../../../src/setup/render/layout.ts';
import { gateFiles } from '../../../src/setup/render/proxy-files.ts';
import { BARE, blueprintOf, planFor, running, specOf, titlesOf, withFacts } from './fixtures.ts';

it('keeps only PostgreSQL and its extensions out of unattended upgrades', () => {
  const spec = specOf([1], 'databases: {app: {extensions: {own: {packages: own-1.0}}}}');
  const config = aptFiles(blueprintOf(spec)).find(({ path }) => path === APT_CONFIG)?.content ?? '';
  const patterns = [...config.matchAll(/^ +"(.*)";$/gm)].map(([, pattern]) => new RegExp(`^${pattern}`));
  const kept = [
    'postgresql-15',
    'postgresql-17-postgis-3',
    'postgresql-plperl-15',
    'timescaledb-2-postgresql-15',
    'own-1.0',
  ];
  const all = [...kept, 'postgresql-common', 'libpq5', 'openssl', 'own-1x0'];
  expect(all.filter((name) => patterns.some((pattern) => pattern.test(name)))).toEqual(kept);
});

it('gives an installed cluster that protection without a restart, and names it', () => {
  const spec = specOf([1]);
  const files = new Map(running(spec).hosts[0]?.facts.files);
  files.delete(APT_CONFIG);
  const observation = withFacts(running(spec), 'n1', { files });
  const plan = planFor(spec, observation);
  expect(titlesOf(plan)).toEqual(['n1: write 1 file']);
  expect(planSummary(plan, { spec, observation, applied: 'unknown' }).join()).toContain('unattended');
});

it.each([
  ['1.24.1-1', '1.18.0', '1.18.0'],
  ['1.18.0-1', '1.24.1', '1.18.0'],
  ['1.24.1-1', undefined, '1.24.1'],
])('with the PgBouncer package %s and the process %s, writes settings for %s', (installed, runningPgbouncer, used) => {
  const facts = { ...BARE, packages: new Map([['pgbouncer', installed]]), runningPgbouncer };
  expect(programVersions({ name: '', address: '', roles: [], facts }, undefined).get('pgbouncer')).toBe(used);
});

it('names the protections that the files of an earlier release lack', () => {
  const spec = specOf([1]);
  const files = new Map([...(running(spec).hosts[0]?.facts.files ?? [])].filter(([path]) => path === PATHS.manifest));
  const plan = planFor(spec, withFacts(running(spec), 'n1', { files }));
  expect(stepsOf(plan.stages).flatMap(protectionsAddedBy).join()).toMatch(
    /unattended.*reboots.*checksum.*locks.*TCP.*logins/,
  );
});

it('passes the pause tolerance to the gate', () => {
  const spec = specOf([1], 'pause_tolerance: 5s');
  const files = spec.hosts.flatMap((host) => gateFiles(host, blueprintOf(spec)));
  expect(files.map(({ content }) => content).join()).toContain('--pause-tolerance 5');
});
