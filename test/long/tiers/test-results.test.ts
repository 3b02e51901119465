// Which results of long jobs count, the turns that the jobs take, and the release check.
import { execFileSync } from 'node:child_process';
import { appendFileSync, cpSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { reportOf, Violation } from '../../../sim/check/violation.ts';
import { SECOND_PRIMARY } from '../../support/violations.ts';
import type { Outcome } from '../../launch/scratch-package.ts';
import { repository } from '../../launch/scratch-repo.ts';
import {
  A,
  B,
  closing,
  long,
  type Results,
  run,
  scratch,
  started,
  useScratchRunner,
} from '../../launch/scratch-runner.ts';

useScratchRunner();

// This file is a long job itself, and the runners under test must not inherit that.
beforeEach(() => {
  for (const name of ['KORNAK_TEST_JOB', 'KORNAK_TEST_DEBIAN']) vi.stubEnv(name, undefined);
});

const ONE = 'test/long/sim/one.test.ts';
const TWO = 'test/long/postgres/two.test.ts';
const RECORD = 'test/long/last-passes.txt';
const PASSING = { [A]: [1, 0], [B]: [1, 0], [ONE]: [1, 0], [TWO]: [1, 0] } as const;
const SETTINGS = ['user.name=test', 'user.email=test@kornak.invalid', 'commit.gpgsign=false'].flatMap((it) => [
  '-c',
  it,
]);
const git = (...args: string[]) => execFileSync('git', [...SETTINGS, ...args], { cwd: scratch.root, stdio: 'pipe' });
const status = (...args: string[]): Outcome => long(['sample', '--status', ...args]);
const ledgerFile = (): string => join(scratch.root, '.git/kornak-test-results.jsonl');

const head = (): string => git('rev-parse', '--short=8', 'HEAD').toString().trim();
const recordText = (): string => readFileSync(join(scratch.root, RECORD), 'utf8');
const recordedJobs = () => recordText().match(/^[^#\s]+/gm);

function commit(file: string, text = ''): void {
  scratch.write(file, text);
  git('add', '.');
  git('commit', '-m', file);
}

beforeEach(() => {
  for (const file of [A, B, ONE, TWO]) scratch.write(file, '');
  scratch.write('scripts/tiers/release-jobs.mjs', "export const RELEASE_JOBS = ['sim/one', 'postgres/two'];");
  git('init');
  commit('.gitignore', '/*.json\nbuild\nnode_modules');
});

describe('the ledger', () => {
  test('does not count a skip as a pass, and --since continues with that job', () => {
    expect(long(['sample'], { ...PASSING, [B]: [3, 0, 1] }).status).toBe(1);
    const counts = expect.stringContaining(`On ${head()}: 1 of 2 jobs passed, 1 skipped\n`) as string;
    expect(status()).toMatchObject({ status: 1, stdout: counts });
    appendFileSync(ledgerFile(), '\n{"version":1,"jo');
    const rest = long(['sample', '--since', 'HEAD'], PASSING);
    expect([rest.status, started(rest)]).toEqual([0, ['sample/b']]);
  });

  test('counts an earlier pass only with --since, in every worktree, and until the job fails', () => {
    long(['sample'], PASSING);
    rmSync(join(scratch.root, RECORD));
    commit('later');
    expect(status().stdout).toMatch(/^sample\/a +not run +passed +\w{8} +1\/1 /m);
    git('worktree', 'add', 'build/other');
    const other = join(scratch.root, 'build/other/scripts/long.mjs');
    expect(scratch.run(other, ['sample', '--debian', '12', '--status', '--since', 'HEAD~']).status).toBe(0);
    long(['sample/a'], { [A]: [0, 1] });
    expect(status('--since', 'HEAD~').stdout).toMatch(/^sample\/a +failed /m);
  });

  test('neither counts nor records uncommitted code and other branches', () => {
    scratch.write('change', '');
    long(['sample/a'], PASSING);
    commit('change');
    long(['sample/b'], PASSING);
    rmSync(join(scratch.root, RECORD));
    git('checkout', 'HEAD~');
    expect(status('--since', 'HEAD').stdout).toContain('Not passed:\n  sample/ a, b\n');
    long(['sim/one'], PASSING);
    expect(recordedJobs()).toEqual(['sim/one']);
  });

  test('keeps a failure and its log after a later pass, also with the other set of programs', () => {
    vi.stubEnv('FAKE_OUTPUT', 'first attempt');
    expect(long(['sample/a'], { [A]: [0, 1] }).stdout).toContain('first attempt');
    vi.stubEnv('FAKE_OUTPUT', 'second attempt');
    const later = long(['sample', '--since', 'HEAD'], PASSING);
    expect(later.status).toBe(0);
    const log = /^ {2}sample\/a on .*: (.+)$/m.exec(later.stdout)?.[1] ?? '';
    expect(readFileSync(log, 'utf8')).toBe('first attempt\n');
    expect(status('--debian', '13')).toMatchObject({ status: 1, stdout: expect.stringContaining(log) as string });
  });

  test('blocks a release after a violation, until a commit names it and the job passes with that commit', () => {
    vi.stubEnv('FAKE_OUTPUT', SECOND_PRIMARY);
    expect(long(['sample/a', '--minutes', '0.05'], { [A]: 'hang' }).status).toBe(1);
    vi.stubEnv('FAKE_OUTPUT', '');
    commit('CHANGELOG.md', '## 1.2.3 (2026-01-31)');
    const blocked = long(['sample', '--since', 'HEAD'], PASSING);
    expect(blocked.status).toBe(1);
    expect(blocked.stdout).toContain('A release is blocked by:\n  second primary in sample/a');
    scratch.write('package.json', '{ "version": "1.2.3" }');
    expect(scratch.run(join(scratch.root, 'scripts/release.mjs'), ['--tag', 'v1.2.3']).stderr).toContain('is blocked');

    git('commit', '--allow-empty', '-m', 'Fix it', '-m', /Fixes-violation: \w+/.exec(blocked.stdout)?.[0] ?? '');
    expect(status('--since', 'HEAD~').stdout).toMatch(/^sample\/a +not run /m);
    expect(long(['sample', '--since', 'HEAD~'], PASSING).status).toBe(0);
  });

  test('records a test that had failed before its job was stopped', () => {
    vi.stubEnv('FAKE_OUTPUT', ` × |long| ${A} > one 5ms`);
    expect(long(['sample/a', '--minutes', '0.05'], { [A]: 'hang' }).status).toBe(1);
    expect(status().stdout).toMatch(/^sample\/a +failed /m);
  });

  test.each([
    ['I1', 'second primary'],
    ['I2', 'lost commit'],
  ])('blocks a release after the simulation has broken %s, even if the job exits with 0', (invariant, kind) => {
    vi.stubEnv('FAKE_OUTPUT', reportOf(new Violation(invariant, 'broken')));
    expect(long(['sample/a'], PASSING).status).toBe(1);
    expect(status().stdout).toContain(`A release is blocked by:\n  ${kind} in sample/a`);
  });

  /** Returns a function that runs the scratch package's long tests with this repository's vitest and its settings. */
  function realVitest(): (...args: string[]) => Outcome {
    const support = ['test/support/report-lost-commits.ts', 'test/support/violations.ts'];
    const missingRows = ['src/local/writer/missing-rows.ts', 'dist/local/writer/missing-rows.js'];
    for (const file of ['vitest.config.ts', ...missingRows, ...support])
      cpSync(join(repository, file), join(scratch.root, file));
    symlinkSync(join(repository, 'node_modules/vitest'), join(scratch.root, 'node_modules/vitest'));
    const program = join(repository, 'node_modules/vitest/vitest.mjs');
    scratch.write('vitest.mjs', `#!/usr/bin/env node\nawait import(${JSON.stringify(program)});`);
    const flags = ['--project=long', '--globals', '--reporter=dot'];
    return (...args) => scratch.run(program, ['run', ...flags, ...args], { cwd: scratch.root });
  }

  test('reports a lost commit for a test that finds rows missing and fails, but not for one that allows it', () => {
    const vitest = realVitest();
    const expecting = (lost: string): string => `import { expect, test } from 'vitest';
import { missingRows } from '../../../src/local/writer/missing-rows.ts';
test('rows', () => expect(missingRows([1, 2], [1])).toEqual(${lost}));
test('something else', () => expect(1).toBe(2));`;
    commit(A, expecting('[]'));
    commit(B, expecting('[2]'));
    vitest();
    long(['sample']);
    expect(status().stdout.match(/(?<=lost commit in )\S+/g)).toEqual(['sample/a', 'sample/a']);
  });

  test('has the runs of plain vitest, and tells a selection of tests from a complete file', () => {
    const vitest = realVitest();
    commit(A, "test('one', () => {}); test('two', () => {});");
    commit(
      B,
      "test('one', () => new Promise((done) => { Promise.reject(new Error('stray')); setTimeout(done, 10); }));",
    );
    vitest();
    vitest(A, '-t', 'one');
    expect(readFileSync(ledgerFile(), 'utf8')).toMatch(/"outcome":"partial".*$/);
    expect(status().stdout).toMatch(/^sample\/a +passed .* 2\/2 .*\nsample\/b +failed /m);
  });
});

describe('the record of last passes', () => {
  const writeRecord = (...lines: (readonly [job: string, day: number, seconds: number])[]): void => {
    const text = lines.map(([job, day, seconds]) => `${job} 2020-01-0${day}T00:00:00.000Z ${head()} ${seconds}\n`);
    commit(RECORD, `# Version 1,\n${text.join('')}`);
  };
  const JOBS = ['sample', '/two'];

  test('gives a new clone the turns: never passed first, and then the oldest', () => {
    writeRecord(['postgres/two', 3, 1], ['postgres/two', 1, 1], ['sample/a', 2, 1]);
    expect(started(long([...JOBS, '--minutes', '1'], PASSING))).toEqual(['sample/b', 'sample/a', 'postgres/two']);
  });

  test('gives a job that runs alone its turn before newer ones', () => {
    commit('test/long/busy/sample.test.ts');
    writeRecord(['sample/a', 1, 1], ['sample/b', 1, 1]);
    const outcome = long(['sample', '--workers', '2', '--minutes', '0.01'], { long: 'hang' });
    expect(started(outcome)).toEqual(['busy/sample']);
  });

  test('starts the longest job first without a time limit, and assumes two minutes for an unknown one', () => {
    writeRecord(['postgres/two', 1, 119], ['debian-13/sample/b', 2, 121]);
    expect(started(long(JOBS, PASSING))).toEqual(['sample/b', 'sample/a', 'postgres/two']);
  });

  test('keeps one sorted line for each job that exists, and takes no failure', () => {
    writeRecord(['sample/b', 1, 7], ['sample/deleted', 1, 1], ['sample/a', 1, 1], ['debian-13/sample/a', 1, 1]);
    long(['sample'], { [A]: [1, 0], [B]: [0, 1] });
    expect(recordedJobs()).toEqual(['debian-13/sample/a', 'sample/a', 'sample/b']);
    expect(recordText()).toMatch(new RegExp(`^sample/a \\S+ ${head()}\\w+ \\d+\\nsample/b 2020\\S+ \\w+ 7$`, 'm'));
  });

  test('tells a new clone what has passed since a release', () => {
    const release = head();
    commit('later');
    writeRecord(['postgres/two', 1, 1], ['sample/a', 1, 61]);
    commit('latest');
    expect(long([...JOBS, '--status', '--since', release]).stdout).toContain(`Not passed:
  sample/ b
Since ${release}: 2 of 3 jobs passed, 1 not run
Outside the release check: 1 of 2 jobs passed, 1 not run\n`);
  });

  test('adds the jobs whose last pass took up to a minute to the release check', () => {
    writeRecord(
      ['sim/one', 1, 5],
      ['postgres/two', 1, 900],
      ['sim/short', 1, 60],
      ['sim/slower', 1, 5],
      ['sim/slower', 2, 61],
    );
    for (const name of ['short', 'slower', 'new']) commit(`test/long/sim/${name}.test.ts`);
    expect(run('long.mjs', ['--release', '--list'], {}).stdout).toBe('npm-test\nsim/one\npostgres/two\nsim/short\n');
  });

  test('is not overwritten if it has another version', () => {
    commit(RECORD, '# Version 2,\n');
    expect(long(['sample'], PASSING).status).toBe(1);
    expect(recordText()).toBe('# Version 2,\n');
  });
});

describe('npm run release:check', () => {
  const ALL: Results = { [ONE]: [1, 0], [TWO]: [1, 0], run: [1, 0] };
  const check = (results = ALL): Outcome => run('long.mjs', ['--release'], results);
  const verdict = (text: string) =>
    expect.stringMatching(`^The release check has ${text}, in 0\\.\\d minutes$`) as string;

  function tagError(): string {
    scratch.write('package.json', '{ "version": "1.2.3" }');
    // The option --include is refused right after the sources have been accepted.
    return scratch.run(join(scratch.root, 'scripts/release.mjs'), ['--tag', 'v1.2.3', '--include', 'x']).stderr;
  }

  test('continues with what has not passed, and holds until the code changes', () => {
    commit('CHANGELOG.md', '## 1.2.3 (2026-01-31)');
    const first = check({ ...ALL, [TWO]: [0, 1] });
    expect(started(first)).toEqual(['npm-test', 'postgres/two', 'sim/one']);
    expect(closing(first)).toEqual({
      status: 1,
      last: verdict(`NOT passed on ${head()}: 2 of 3 jobs passed, 1 failed`),
    });
    expect(tagError()).toContain('npm run release:check');

    const second = check();
    expect(started(second)).toEqual(['postgres/two']);
    expect(closing(second)).toEqual({ status: 0, last: verdict(`passed on ${head()}: 3 of 3 jobs passed`) });
    expect(tagError()).toContain('--include needs');

    commit(RECORD, recordText());
    const third = check();
    expect([third.status, started(third)]).toEqual([0, []]);
    expect(tagError()).toContain('--include needs');

    commit('later');
    expect(tagError()).toContain('npm run release:check');
  });

  test("gives npm test no variable of the runner's, which the validation would report", () => {
    expect(run('long.mjs', ['--release'], ALL, '! printenv KORNAK_TEST_JOB').status).toBe(0);
  });

  test('runs again in a new clone, whatever the committed record says', () => {
    check();
    commit(RECORD, recordText());
    rmSync(ledgerFile());
    expect(started(check())).toHaveLength(3);
  });

  test('refuses uncommitted code, and a list with a job that does not exist', () => {
    rmSync(join(scratch.root, TWO));
    expect(check()).toMatchObject({ status: 2, stderr: expect.stringContaining('postgres/two') as string });
    scratch.write(TWO, 'changed');
    expect(check()).toMatchObject({ status: 1, stdout: '' });
  });
});
