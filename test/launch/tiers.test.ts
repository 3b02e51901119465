// The runners behind `npm run check` and `npm run test:long`, in a scratch package with a stand-in for vitest.
import { execFileSync } from 'node:child_process';
import { appendFileSync, chmodSync, cpSync, existsSync, readFileSync, symlinkSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { reportOf, Violation } from '../../sim/check/violation.ts';
import { SECOND_PRIMARY } from '../support/violations.ts';
import { repository } from './scratch-repo.ts';
import { buildScratchPackage, type Outcome, type ScratchPackage } from './scratch-package.ts';

/** Looks up its project or file in results.json, and reports that many passed, failed and skipped tests, crashes or hangs. */
const FAKE_VITEST = `#!/usr/bin/env node
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';
const args = process.argv.slice(2);
const [name, result] = Object.entries(JSON.parse(readFileSync('results.json', 'utf8'))).find(([key]) => args.includes(key));
if (process.env.PATH.includes('/other:')) console.log('other PATH: ' + name);
console.log(process.env.FAKE_OUTPUT ?? '');
if (process.env.FAKE_PRINTS_PRIORITY) {
  console.log('priority ' + getPriority());
  if (existsSync('/proc/self/autogroup')) console.log(readFileSync('/proc/self/autogroup', 'utf8'));
}
if (result === 'crash') process.exit(1);
if (result === 'hang') await new Promise((resolve) => setTimeout(resolve, 60_000));
const report = { numPassedTests: result[0], numFailedTests: result[1], numPendingTests: result[2] ?? 0, testResults: [] };
writeFileSync(args.find((arg) => arg.startsWith('--outputFile.json=')).split('=')[1], JSON.stringify(report));
process.exitCode = result[1] === 0 ? 0 : 1;
`;

const FAKE_WRAPPER = `import { spawnSync } from 'node:child_process';
console.log('programs of Debian ' + process.env.KORNAK_TEST_DEBIAN);
process.exitCode = spawnSync(process.argv[2], process.argv.slice(3), { stdio: 'inherit' }).status;
`;

type Results = Readonly<Record<string, readonly [passed: number, failed: number, skipped?: number] | 'crash' | 'hang'>>;

let scratch: ScratchPackage;

beforeEach(() => {
  scratch = buildScratchPackage(['scripts']);
  scratch.write('scripts/build.mjs', '');
  scratch.write('dist/lab/debian/with-newer-programs.js', FAKE_WRAPPER);
  scratch.write('vitest.mjs', FAKE_VITEST);
  chmodSync(join(scratch.root, 'vitest.mjs'), 0o755);
  scratch.write('node_modules/.bin/.keep', '');
  symlinkSync(join(scratch.root, 'vitest.mjs'), join(scratch.root, 'node_modules/.bin/vitest'));
});

afterEach(() => {
  vi.unstubAllEnvs();
  scratch.remove();
});

function run(script: string, args: readonly string[], results: Results, lint = 'true'): Outcome {
  const scripts = {
    build: 'true',
    types: 'true',
    lint,
    'format:check': 'true',
    wording: 'true',
    'generate:check': 'true',
  };
  scratch.write('package.json', JSON.stringify({ type: 'module', scripts }));
  scratch.write('results.json', JSON.stringify(results));
  return scratch.run(join(scratch.root, 'scripts', script), args);
}

const closing = ({ status, stdout }: Outcome): object => ({ status, last: stdout.trimEnd().split('\n').at(-1) });

describe('npm run check', () => {
  const check = (results: Results, lint?: string): Outcome => run('verify.mjs', ['check'], results, lint);

  test('adds up the tests and the other steps, and prints the total once, as the last line', () => {
    const outcome = check({ unit: [40, 0], sim: [2, 0] });
    expect(closing(outcome)).toEqual({ status: 0, last: '47 passed, 0 failed' });
    expect(outcome.stdout.match(/^\d+ passed, \d+ failed$/gm)).toHaveLength(1);
  });

  test('counts skipped tests in the last line, except for CI, and says how to run them', () => {
    const results = { unit: [40, 0, 3], sim: [2, 0] } as const;
    const outcome = check(results);
    expect(closing(outcome)).toEqual({ status: 0, last: '47 passed, 0 failed, 3 skipped' });
    expect(outcome.stdout).toContain('.ci/install');
    const plain = run('verify.mjs', ['check', '--plain-total'], results);
    expect(closing(plain)).toEqual({ status: 0, last: '47 passed, 0 failed' });
  });

  test('continues after a failure and exits with 1', () => {
    expect(closing(check({ unit: [40, 3], sim: [2, 0] }, 'false'))).toEqual({ status: 1, last: '46 passed, 4 failed' });
  });

  test('counts a vitest run that exits without a report as a failure', () => {
    expect(closing(check({ unit: 'crash', sim: [2, 0] }))).toEqual({ status: 1, last: '7 passed, 1 failed' });
  });

  test('uses SIM_NODE_BIN for the simulation only', () => {
    vi.stubEnv('SIM_NODE_BIN', join(scratch.root, 'other'));
    expect(check({ unit: [1, 0], sim: [1, 0] }).stdout.match(/^other PATH: .*$/gm)).toEqual(['other PATH: sim']);
  });
});

test('npm test fails if a test is skipped', () => {
  const withSkips = (count: number) =>
    run('verify.mjs', ['test'], { unit: [1, 0], sim: [1, 0], integration: [4, 0, count] });
  expect(closing(withSkips(0))).toEqual({ status: 0, last: '11 passed, 0 failed' });
  expect(closing(withSkips(1))).toEqual({ status: 1, last: '11 passed, 0 failed, 1 skipped' });
});

test('the summary of real vitest says why a test failed, and names one that passed only on its retry', () => {
  const flaky = `let attempts = 0;
test('steady', () => {});
test('broken', () => expect(1).toBe(4));
test('flaky', { retry: 1 }, () => expect(++attempts).toBe(2));`;
  scratch.write('sample.test.ts', flaky);
  scratch.write(
    'main.mjs',
    `import { runStep } from './scripts/tiers/step.mjs';
import { printSummary } from './scripts/tiers/summary.mjs';
const command = [process.execPath, process.argv[2], 'run', '--globals'];
printSummary([await runStep({ name: 'sample', command, isVitest: true }, 60_000)]);`,
  );
  const { stdout } = scratch.run(join(scratch.root, 'main.mjs'), [join(repository, 'node_modules/vitest/vitest.mjs')]);
  expect(stdout).toContain('Passed only on retry:\n  sample.test.ts: flaky\n2 passed, 1 failed\n');
  expect(stdout).toMatch(/Failed:\n.*: broken\n.*expected 1 to be 4.* \(sample.test.ts:3\)\n/);
});

const [A, B] = ['test/long/sample/a.test.ts', 'test/long/sample/b.test.ts'];
const long = (args: readonly string[], results: Results = {}): Outcome =>
  run('long.mjs', ['--debian', '12', ...args], results);

describe('npm run test:long', () => {
  beforeEach(() => {
    for (const file of [A, B]) scratch.write(file, '');
  });

  test('lists the test files and programs that match the filters', () => {
    expect(long(['--list', 'sample', 'mutants']).stdout).toBe('sample/a\nsample/b\nsim/mutants\n');
  });

  test('gives each job one set of programs, which --swap exchanges and new jobs do not change', () => {
    const list = (...args: string[]): string[] =>
      run('long.mjs', ['--list', ...args], {})
        .stdout.trim()
        .split('\n');
    for (let number = 1; number <= 9; number += 1) scratch.write(`test/long/sync/old${number}.test.ts`, '');
    const before = list('/old');
    expect(before).toHaveLength(9);
    const both = [...list('/old', '--debian', '12'), ...list('/old', '--debian', '13')];
    expect([...before, ...list('/old', '--swap')].toSorted()).toEqual(both.toSorted());
    scratch.write('test/long/drivers/power-loss.test.ts', '');
    expect(list('/old')).toEqual(before);
    expect(list('power-loss', '--swap')).toEqual(['drivers/power-loss', 'debian-13/drivers/power-loss']);
  });

  test("runs a job with Debian 13's programs only if its name says so", () => {
    expect(long(['sample/a'], { [A]: [1, 0] }).stdout).not.toContain('programs of');
    const { stdout } = long(['sample/a', '--debian', '13'], { [A]: [1, 0] });
    expect(stdout).toContain('── debian-13/sample/a\nprograms of Debian 13\n');
  });

  test('runs every matching job and exits with 1 if one fails', () => {
    const outcome = long(['sample'], { [A]: [1, 2], [B]: [4, 0] });
    expect(closing(outcome)).toEqual({ status: 1, last: '5 passed, 2 failed' });
  });

  test('stops when the budget is spent, names what is left, and starts with that next time', () => {
    const first = long(['sample', '--minutes', '0.01'], { [A]: 'hang' });
    expect(first.stdout).toContain('Stopped before it finished:\n  sample/a\nNot started:\n  sample/b\n');
    expect(closing(first)).toEqual({ status: 0, last: '0 passed, 0 failed' });
    const second = long(['sample'], { [A]: [1, 0], [B]: [1, 0] });
    expect(second.stdout.match(/^── .*$/gm)).toEqual(['── sample/b', '── sample/a']);
  });

  test('with workers, starts the next job beside one that hangs, but not one that must run alone', () => {
    const { stdout } = long(['sample', 'chaos/network', '--workers', '3', '--minutes', '0.01'], {
      [A]: 'hang',
      [B]: 'hang',
    });
    expect(stdout.match(/^── .*$/gm)).toEqual(['── sample/a', '── sample/b']);
    expect(stdout).toContain('Not started:\n  chaos/network\n');
  });

  test('starts one simulation at a time beside the workers', () => {
    const simulations = ['test/long/sim/sample-c.test.ts', 'test/long/sim/sample-d.test.ts'];
    for (const file of simulations) scratch.write(file, '');
    const hanging = Object.fromEntries([A, B, ...simulations].map((file) => [file, 'hang' as const]));
    const { stdout } = long(['sample', '--workers', '2', '--minutes', '0.01'], hanging);
    expect(stdout.match(/^── .*$/gm)).toEqual(['── sample/a', '── sample/b', '── sim/sample-c']);
    expect(stdout).toContain('Not started:\n  sim/sample-d\n');
  });

  test('gives only a simulation the lowest priority, and counts its failures', () => {
    vi.stubEnv('FAKE_PRINTS_PRIORITY', '1');
    const simulation = 'test/long/sim/sample.test.ts';
    scratch.write(simulation, '');
    const outcome = long(['sample', '--workers', '2'], { [A]: [1, 0], [B]: [1, 0], [simulation]: [0, 1] });
    const logOf = (job: string) => readFileSync(join(scratch.root, `build/results/${job}.log`), 'utf8');
    expect(logOf('sample-a')).toContain(`priority ${getPriority()}\n`);
    expect(logOf('sim-sample')).toContain('priority 19\n');
    expect(logOf('sim-sample').includes('nice 19')).toBe(existsSync('/proc/self/autogroup'));
    expect(closing(outcome)).toEqual({ status: 1, last: '2 passed, 1 failed' });
  });

  test.each([
    [['nothing'], 'no job name contains "nothing"'],
    [['--minutes', 'soon'], '--minutes must be a positive number, not "soon"'],
    [['--workers', '0'], '--workers must be an integer from 1 to 99, not "0"'],
    [['--since', 'nothing'], '--since must be a commit in the history of HEAD'],
    [['sample', '--except', 'sample'], '--except leaves no job'],
    [['--debian', '11'], '--debian must be 12 or 13'],
    [['--swap'], '--swap cannot be combined with --debian'],
    [['--hours', '1'], "Unknown option '--hours'"],
  ])('rejects %j', (args, message) => {
    expect(long(args)).toMatchObject({ status: 2, stderr: expect.stringContaining(message) as string });
  });
});

test("a release needs every job and npm test, and most jobs that can have Debian 13's programs get them", () => {
  const list = (...args: string[]) => scratch.run(join(repository, 'scripts/long.mjs'), ['--list', ...args]).stdout;
  const onDebian13 = (...args: string[]): number => list(...args).match(/^debian-13\//gm)?.length ?? 0;
  expect(list('--release')).toBe(`${list()}npm-test\n`);
  expect(onDebian13()).toBeGreaterThan(onDebian13('--debian', '13') / 2);
});

test('the shards of a release have each job once', () => {
  const list = (...args: string[]) =>
    scratch.run(join(repository, 'scripts/long.mjs'), ['--list', '--release', ...args]);
  const names = (...args: string[]) =>
    list(...args)
      .stdout.trim()
      .split('\n');
  expect([1, 2, 3].flatMap((index) => names(`--shard=${index}/3`)).toSorted()).toEqual(names().toSorted());
  expect(list('--shard=4/3').status).toBe(2);
});

describe('the ledger', () => {
  const PASSING = { [A]: [1, 0], [B]: [1, 0] } as const;
  const SETTINGS = ['user.name=test', 'user.email=test@kornak.invalid', 'commit.gpgsign=false'].flatMap((it) => [
    '-c',
    it,
  ]);
  const git = (...args: string[]) => execFileSync('git', [...SETTINGS, ...args], { cwd: scratch.root, stdio: 'pipe' });
  const status = (...args: string[]): Outcome => long(['sample', '--release', '--status', ...args]);
  const ledgerFile = (): string => join(scratch.root, '.git/kornak-test-results.jsonl');

  function commit(file: string, text = ''): void {
    scratch.write(file, text);
    git('add', '.');
    git('commit', '-m', file);
  }

  beforeEach(() => {
    for (const file of [A, B]) scratch.write(file, '');
    git('init');
    commit('.gitignore', '/*.json\nbuild\nnode_modules');
  });

  test('does not count a skip as a pass, and --release continues with that job', () => {
    expect(long(['sample'], { ...PASSING, [B]: [3, 0, 1] }).status).toBe(1);
    expect(closing(status())).toEqual({ status: 1, last: 'Jobs: 1 passed, 0 failed, 1 skipped, 0 not run' });
    appendFileSync(ledgerFile(), '\n{"version":1,"jo');
    const rest = long(['sample', '--release'], PASSING);
    expect([rest.status, rest.stdout.match(/^── .*$/gm)]).toEqual([0, ['── sample/b']]);
  });

  test('counts an earlier pass only with --since, in every worktree, and until the job fails', () => {
    long(['sample', '--release'], PASSING);
    commit('later');
    expect(status().stdout).toMatch(/^sample\/a +not run +passed +\w{8} +1 behind +1\/1 /m);
    git('worktree', 'add', 'build/other');
    const other = join(scratch.root, 'build/other/scripts/long.mjs');
    expect(scratch.run(other, ['sample', '--debian', '12', '--status', '--since', 'HEAD~']).status).toBe(0);
    long(['sample/a'], { [A]: [0, 1] });
    expect(status('--since', 'HEAD~').stdout).toMatch(/^sample\/a +failed /m);
  });

  test('counts uncommitted code and other branches only with --allow-dirty', () => {
    scratch.write('change', '');
    long(['sample/a'], PASSING);
    commit('change');
    long(['sample/b'], PASSING);
    git('checkout', 'HEAD~');
    expect(status().stdout).toMatch(/not run .*-dirty .*\n.*not run .* 1 ahead /);
    expect(status('--allow-dirty').status).toBe(0);
  });

  test('keeps a failure and its log after a later pass, also with the other set of programs', () => {
    vi.stubEnv('FAKE_OUTPUT', 'first attempt');
    expect(long(['sample/a'], { [A]: [0, 1] }).stdout).toContain('first attempt');
    vi.stubEnv('FAKE_OUTPUT', 'second attempt');
    const later = long(['sample', '--release'], PASSING);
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
    const blocked = long(['sample', '--release'], PASSING);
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
    for (const name of ['KORNAK_TEST_JOB', 'KORNAK_TEST_DEBIAN']) vi.stubEnv(name, undefined);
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
