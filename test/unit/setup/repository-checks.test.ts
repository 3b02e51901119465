import { describe, expect, it } from 'vitest';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { KornakError } from '../../../src/errors/kornak-error.ts';
import { checkRepository, TEST_REPOSITORY } from '../../../src/setup/apply/check-repository.ts';
import { StepRunner } from '../../../src/setup/apply/step-runner.ts';
import { specDuring } from '../../../src/setup/observe/rebuild-record.ts';
import { planLines } from '../../../src/setup/plan/plan-text.ts';
import { missingDirectoryWarnings, repositoryChecks } from '../../../src/setup/plan/repository-checks.ts';
import { stepsOf } from '../../../src/setup/plan/step.ts';
import { answering, channelTo } from '../../support/host-calls.ts';
import { bareHosts, blueprintOf, planFor, refusalOf, running, specOf, withFacts } from './fixtures.ts';

const bucket = (endpoint = 's3.test') =>
  `{s3: {endpoint: ${endpoint}, bucket: b, key: {secret: k}, key_secret: {secret: s}}}`;
const BACKUP = `backup: {repository: ${bucket()}}`;
const SPEC = specOf([1, 2, 3], BACKUP);
const keys = (secret: string) => new Map(Object.entries({ k: 'id', s: secret }));
const OLD = keys('hunter2');

const checksOf = (...args: Parameters<typeof planFor>) =>
  stepsOf(planFor(...args).stages)
    .filter(({ kind }) => kind === 'checkRepository')
    .map(
      ({ host, isSecond, isRequired }) => `${host.name}${isSecond ? ' second' : ''} ${isRequired ? 'stops' : 'warns'}`,
    );

describe('the plan tests a repository', () => {
  it('from every new node, after its packages and before any file', () => {
    const plan = planFor(SPEC, bareHosts(SPEC), OLD);
    const kinds = stepsOf(plan.stages)
      .filter(({ host }) => host.name === 'n1')
      .map(({ kind }) => kind);
    expect(kinds.filter((kind) => /^(install|checkRepository|files)$/.test(kind)).slice(0, 3)).toEqual([
      'install',
      'checkRepository',
      'files',
    ]);
    expect(checksOf(SPEC, bareHosts(SPEC), OLD)).toEqual(['n1 stops', 'n2 stops', 'n3 stops']);
    expect(JSON.stringify(plan.stages[0])).not.toContain('hunter2');
  });

  it('when its key changes, or it is added as the second', () => {
    expect(checksOf(SPEC, running(SPEC, SPEC, OLD), keys('new'))).toEqual(['n1 stops', 'n2 stops', 'n3 stops']);
    const [one, two] = [BACKUP, `backup: {repository: ${bucket()}, second: {repository: ${bucket('other.test')}}}`].map(
      (text) => specOf([1], text),
    );
    expect(checksOf(two, running(one, two, OLD), OLD)).toEqual(['n1 second stops']);
  });

  it('not while it stays the same, and never a directory', () => {
    const retained = specOf([1, 2, 3], `backup: {repository: ${bucket()}, retention: {full: 9}}`);
    expect(checksOf(retained, running(SPEC, retained, OLD), OLD)).toEqual([]);
    const sftp = specOf(
      [1],
      'backup: {repository: {sftp: {host: h, port: 23, user: u, path: /b, key: {secret: s}, known_hosts: [h rsa AAAA1]}}}',
    );
    expect(checksOf(sftp, running(sftp, sftp, keys('two\nlines\n')), keys('two\nlines\n'))).toEqual([]);
    const directory = specOf([1], 'backup: {repository: {path: /mnt/backups}}');
    expect(checksOf(directory, bareHosts(directory))).toEqual([]);
  });

  it('only for a warning from a node that replaces another, and in a standby cluster', () => {
    const replaced = specOf([1, 2, 4], BACKUP);
    expect(checksOf(replaced, running(SPEC, replaced, OLD), OLD)).toEqual(['n4 warns']);
    const seen = running(SPEC, SPEC, OLD);
    const cluster = { ...seen.cluster, config: { ...seen.cluster.config, standby_cluster: { host: 'source' } } };
    expect(checksOf(SPEC, { ...seen, cluster }, keys('new'))).toEqual(['n1 warns', 'n2 warns', 'n3 warns']);
  });

  it('only for a warning from a new node with --local, which cannot see what the others have', () => {
    const [bare, live] = [bareHosts(SPEC), running(SPEC, SPEC, OLD)].map((seen) => ({
      ...seen,
      hosts: seen.hosts.slice(2),
    }));
    expect(checksOf(SPEC, bare, OLD)).toEqual(['n3 warns']);
    expect(checksOf(SPEC, live, keys('new'))).toEqual(['n3 stops']);
  });

  it('not again if adopt.member changes its settings', () => {
    const member = '{kornak: {backup: {repository: {s3: {ca_file: /etc/ssl/own.crt}}}}}';
    const spec = specOf([1], `${BACKUP}\nadopt: {system_identifier: '7431234567890123456', member: ${member}}`);
    const { hosts, ...rest } = running(spec, spec, OLD);
    expect(repositoryChecks(hosts[0], blueprintOf(spec, OLD), { hosts, ...rest })).toEqual([]);
  });

  it('never as the only work for a cluster that does not answer', () => {
    const silent = { ...running(SPEC, SPEC, OLD), cluster: undefined };
    expect(refusalOf(() => planFor(SPEC, silent, keys('new')))).toMatchObject({ code: 'KN0837' });
  });

  it('in a rebuilt cluster too, but not in a rehearsal, which must not write', () => {
    const [rebuilt, rehearsal] = [false, true].map((isRehearsal) => specDuring(specOf([1], BACKUP), { isRehearsal }));
    expect(checksOf(rebuilt, running(rebuilt, rebuilt, OLD), keys('new'))).toEqual(['n1 stops']);
    expect(checksOf(rehearsal, running(rehearsal, rehearsal, OLD), keys('new'))).toEqual([]);
  });

  it('with advice about a lifecycle rule, once', () => {
    const b2 = specOf([1], `backup: {repository: ${bucket('s3.us-west-004.backblazeb2.com')}}`);
    const texts = [bareHosts(b2), running(b2, b2, OLD)].map((seen) => planLines(planFor(b2, seen, OLD), false).join());
    expect(texts.map((text) => text.includes('lifecycle rule'))).toEqual([true, false]);
  });
});

it.each([
  ['accessDenied', true, 'KN0137'],
  ['repositoryUnreachable', true, 'KN0137'],
  ['accessDenied', false, 'warning'],
  ['repositorySlow', true, 'warning'],
  ['failed', true, 'warning'],
])('the error %s in a test that is required (%s) ends as %s', async (name, isRequired, expected) => {
  const problem = BACKUP_ERRORS[name]({ repository: 's3://b', command: 'repo-ls', detail: 'why' });
  const call = answering(TEST_REPOSITORY, () => Promise.reject(new KornakError(problem)));
  let outcome = 'nothing';
  const context = {
    ...blueprintOf(SPEC, OLD),
    shellFor: () => ({ open: () => channelTo(call) }),
    warn: () => (outcome = 'warning'),
  };
  const step = { kind: 'checkRepository', host: SPEC.hosts[0], isSecond: false, isRequired, shared: {} };
  await checkRepository(new StepRunner(step, context, AbortSignal.abort()), step).catch(
    (error) => (outcome = error.problem.code),
  );
  expect(outcome).toBe(expected);
});

it('names only the nodes that lack a backup directory, and no host without a database', () => {
  const spec = specOf(
    [1, 2],
    'backup: {repository: {path: /mnt/b}}\netcd: {hosts: {n1: 10.0.0.1, n2: 10.0.0.2, e3: 10.0.0.3}}',
  );
  const missing = { missingRepositories: ['/mnt/b'] };
  const seen = withFacts(running(spec), 'e3', missing);
  expect(missingDirectoryWarnings(spec, seen)).toEqual([]);
  expect(missingDirectoryWarnings(spec, withFacts(seen, 'n2', missing))).toEqual([
    expect.stringContaining('/mnt/b does not exist on n2,'),
  ]);
});
