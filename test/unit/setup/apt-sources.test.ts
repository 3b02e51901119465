import { describe, expect, it } from 'vitest';
import { ownVersion } from '../../../src/client/own-version.ts';
import type { HostProbe, Observation } from '../../../src/setup/observe/facts.ts';
import { getsKornakFromApt } from '../../../src/setup/observe/versions.ts';
import { preflightProblems } from '../../../src/setup/plan/preflight.ts';
import { aptQuery } from '../../../src/setup/plan/source-steps.ts';
import { APT_SOURCES, aptSources } from '../../../src/setup/render/apt-sources.ts';
import { fixedSettings } from '../../../src/setup/render/blueprint.ts';
import { bareHosts, planFor, refusalOf, running, specOf, titlesOf, withFacts } from './fixtures.ts';

const KEY = '-----BEGIN PGP PUBLIC KEY BLOCK-----\n\nmDME\n=abcd\n-----END PGP PUBLIC KEY BLOCK-----\n';
const URL = 'https://packages.example.com/kornak';
const PROBE: HostProbe = { clockOffsetMs: [0, 0], blocked: [], candidates: undefined };

const withApt = (apt: unknown, more = '') => specOf([1], `apt: ${JSON.stringify(apt)}\n${more}`);
const PLAIN = specOf([1]);
const POSTGRESQL = withApt({ postgresql: true });
const KORNAK = withApt({ kornak: { url: URL, key: KEY } });
const sourcesOf = (spec: typeof PLAIN, codename = '') => spec.hosts.map((host) => aptSources(host, spec, codename));

function withSources(observation: Observation): Observation {
  const file = { content: sourcesOf(POSTGRESQL).join(''), owner: 'root', mode: 0o644, sha256: '' };
  return withFacts(observation, 'n1', { files: new Map(observation.hosts[0]?.facts.files).set(APT_SOURCES, file) });
}

describe('the apt section', () => {
  it("names the suite of the host's release, and skips a host with only etcd", () => {
    expect(sourcesOf(withApt({ postgresql: true }, 'etcd: {hosts: {e1: 10.0.0.9}}'), 'trixie')).toEqual([
      expect.stringContaining('URIs: https://apt.postgresql.org/pub/repos/apt\nSuites: trixie-pgdg\n'),
      undefined,
    ]);
    expect(sourcesOf(withApt({ postgresql: false }))).toEqual([undefined]);
  });

  it.each([KEY.replaceAll('\n', '\r\n  '), KEY.replace('\n', '\nComment: ours\n'), KEY.replace('\n\n', '\n')])(
    'accepts the pasted key %j',
    (key) => expect(sourcesOf(withApt({ kornak: { url: `${URL}/`, key } }))).toEqual(sourcesOf(KORNAK)),
  );

  it.each([
    { url: URL },
    { url: URL, key: 'kornak.asc' },
    { url: URL, key: KEY.replaceAll('PUBLIC', 'PRIVATE') },
    { url: URL, key: `${KEY}Trusted: yes` },
    { url: `${URL} stable main`, key: KEY },
    { url: 'packages.example.com', key: KEY },
    { url: 'https://user:hidden@example.com', key: KEY },
  ])('refuses %j', (kornak) => {
    const { message } = refusalOf(() => withApt({ kornak })) ?? {};
    expect(message).toContain('apt.kornak');
    expect(message).not.toContain('hidden');
  });
});

describe('a plan', () => {
  it('installs the key, then writes the source, and then uses it', () => {
    expect(titlesOf(planFor(POSTGRESQL, bareHosts(POSTGRESQL))).slice(0, 3)).toEqual([
      'n1: install ca-certificates, postgresql-common, postgresql-client-common',
      'n1: write 1 file',
      expect.stringContaining('install postgresql-15'),
    ]);
  });

  it('needs no repository while nothing is missing', () => {
    const observation = withSources(running(POSTGRESQL));
    expect(titlesOf(planFor(POSTGRESQL, observation))).toEqual([]);
    expect(observation.hosts.map((host) => aptQuery(host, POSTGRESQL, []))).toEqual([undefined]);
  });

  it('deletes the source when its key is removed', () => {
    expect(titlesOf(planFor(PLAIN, withSources(running(PLAIN))))).toEqual(['n1: delete 1 file']);
  });

  it.each([
    ['0.1.0', false],
    [ownVersion(), true],
    ['99.0.0', true],
  ])('takes Kornak %s from its repository: %s', (version, isTaken) => {
    const probe = { ...PROBE, candidates: new Map([['kornak', version]]) };
    expect([getsKornakFromApt(KORNAK, probe), getsKornakFromApt(PLAIN, probe)]).toEqual([isTaken, false]);
  });

  it.each([
    ['a new source', running(POSTGRESQL), { sourcesError: 'down' }, ['KN0869']],
    ['a source that it does not need', withSources(running(POSTGRESQL)), { sourcesError: 'down' }, []],
    ['lists that it needs', bareHosts(POSTGRESQL), { listsError: 'down' }, ['KN0868', 'KN0825']],
    ['lists that it does not need', running(POSTGRESQL), { listsError: 'down' }, []],
  ])('judges the failure of %s', (_, observation, failure, codes) => {
    const probes = new Map([['10.0.0.1', { ...PROBE, ...failure }]]);
    const problems = preflightProblems({ spec: POSTGRESQL, fixed: fixedSettings(POSTGRESQL, 15), observation, probes });
    expect(problems.map(({ code }) => code)).toEqual(codes);
  });
});
