import { describe, expect, it } from 'vitest';
import { makePlan } from '../../../src/setup/plan/make-plan.ts';
import { planLines } from '../../../src/setup/plan/plan-text.ts';
import { faultWarnings, versionProblems } from '../../../src/setup/observe/versions.ts';
import { bareHosts, blueprintOf, running, specOf, withFacts } from './fixtures.ts';

const SPEC = specOf([1], 'backup: {repository: {path: /mnt/backups}}');

describe("the check of the programs' versions", () => {
  it.each([
    ['pgbackrest', '2.45-1', 18, ['KN0870']],
    ['pgbackrest', '2.45-1', 15, []],
    ['pgbackrest', '2.55.1-1.pgdg120+1', 18, []],
    ['haproxy', '1:2.4.24-0ubuntu1', 15, ['KN0870']],
    ['pgbouncer', '1.9.0-2', 15, ['KN0870']],
    ['keepalived', '1:2.0.19-2', 15, []],
  ])('for %s %s and PostgreSQL %i reports %j', (name, version, major, codes) => {
    const probe = { clockOffsetMs: [0, 0], blocked: [], candidates: new Map([[name, version]]) } as const;
    const problems = bareHosts(SPEC).hosts.flatMap((host) => [...versionProblems(host, probe, SPEC, major)]);
    expect(problems.map(({ code }) => code)).toEqual(codes);
  });

  it.each([
    ['are turned on', specOf([1]), SPEC, 1],
    ['stay off', specOf([1]), specOf([1]), 0],
    ['were on before', SPEC, SPEC, 0],
  ])('counts an old pgBackRest only for new backups, here when they %s', (_, before, after, count) => {
    const dataDirs = [{ path: '/var/lib/postgresql/15/shop', systemId: '7', version: 18, isRunning: true }];
    const { hosts } = withFacts(running(before, after), 'n1', {
      dataDirs,
      packages: new Map([['pgbackrest', '2.45-1']]),
    });
    expect(hosts.flatMap((host) => [...versionProblems(host, undefined, after, 18)])).toHaveLength(count);
  });

  it('refuses an SFTP repository that the installed pgBackRest cannot use', () => {
    const sftp = '{host: vault, user: backup, path: /b, key: {secret: k}}';
    const spec = specOf([1], `backup: {repository: {path: /mnt/backups}, second: {repository: {sftp: ${sftp}}}}`);
    const { hosts } = withFacts(running(SPEC, spec), 'n1', { packages: new Map([['pgbackrest', '2.45-1']]) });
    expect(hosts.flatMap((host) => [...versionProblems(host, undefined, spec, 15)])).toMatchObject([
      { code: 'KN0870' },
    ]);
  });

  it('turns prepared statements on once PgBouncer supports them', () => {
    const base = { ...blueprintOf(SPEC), versions: new Map([['n1', new Map([['pgbouncer', '1.22.0']])]]) };
    const plan = makePlan({ observation: running(SPEC), base, packageFile: undefined });
    expect(planLines(plan, false).join('\n')).toContain('+max_prepared_statements');
  });
});

describe('the known faults', () => {
  const s3 = (endpoint: string, more = '') => `backup: {repository: {s3: {bucket: b, endpoint: '${endpoint}'${more}}}}`;
  const AMAZON = s3('s3.eu-west-1.amazonaws.com');
  const DIRECTORY = 'backup: {repository: {path: /b}}';

  it.each([
    ['pgbouncer', '1.22.0', '', ['1.22.1', '1.26.2']],
    ['pgbouncer', '1.22.0', 'proxy: {hosts: []}', []],
    ['pgbouncer', '1.22.1', '', ['1.26.2']],
    ['pgbouncer', '1.18.0', '', ['1.26.2']],
    ['pgbouncer', '1.26.2', '', []],
    ['pgbackrest', '2.45', DIRECTORY, []],
    ['pgbackrest', '2.45', AMAZON, []],
    ['pgbackrest', '2.45', s3('10.0.0.5:9000'), ['2.53', '2.57']],
    ['pgbackrest', '2.45', s3('10.0.0.5:9000', ', verify_tls: false'), ['2.57']],
    ['pgbackrest', '2.55.1', s3('10.0.0.5:9000'), ['2.57']],
    ['pgbackrest', '2.58.0', AMAZON, ['2.59.1']],
    ['pgbackrest', '2.58.0', DIRECTORY, []],
    ['pgbackrest', '2.59.1', s3('10.0.0.5:9000'), []],
  ])('%s %s with "%s" needs the fixes of %j', (name, version, more, fixes) => {
    const spec = specOf([1, 2, 3], more);
    const versions = new Map(spec.hosts.map((host) => [host.name, new Map([[name, version]])]));
    const warnings = faultWarnings({ ...blueprintOf(spec), versions });
    expect(warnings.map((text) => /^On n1, n2, n3, .*fixed in ([\d.]+)/.exec(text)?.[1])).toEqual(fixes);
  });

  it('spares a PgBouncer whose changelog names the fix', () => {
    const spec = specOf([1, 2, 3]);
    const versions = new Map(spec.hosts.map((host) => [host.name, new Map([['pgbouncer', '1.18.0']])]));
    const patches: Record<string, string[]> = { n1: ['CVE-2026-145683'], n2: ['CVE-2025-2291'] };
    const seen = running(spec).hosts.map((host) => ({
      ...host,
      facts: { ...host.facts, pgbouncerPatches: patches[host.name] ?? [] },
    }));
    expect(faultWarnings({ ...blueprintOf(spec), versions }, seen)).toEqual([expect.stringMatching(/^On n2, n3, /)]);
  });
});
