// The runners behind `npm run check` and `npm run test:long`, in a scratch package with a stand-in for vitest.
import { execFileSync } from 'node:child_process';
import { appendFileSync, chmodSync, cpSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { repository } from './scratch-repo.ts';
import { buildScratchPackage, type Outcome, type ScratchPackage } from './scratch-package.ts';

/** Looks up its project or file in results.json, and reports that many passed, failed and skipped tests, crashes or hangs. */
const FAKE_VITEST = `#!/usr/bin/env node
import { readFileSync, writeFileSync } from 'node:fs';
const args = process.argv.slice(2);
const [name, result] = Object.entries(JSON.parse(readFileSync('results.json', 'utf8'))).find(([key]) => args.includes(key));
if (process.env.PATH.includes('/other:')) console.log('other PATH: ' + name);
if (result === 'crash') process.exit(1);
if (result === 'hang') await new Promise((resolve) => setTimeout(resolve, 60_000));
const report = { numPassedTests: result[0], numFailedTests: result[1], numPendingTests: result[2] ?? 0, testResults: [] };
writeFileSync(args.find((arg) => arg.startsWith('--outputFile.json=')).split('=')[1], JSON.stringify(report));
process.exitCode = result[1] === 0 ? 0 : 1;
`;

type Results = Readonly<Record<string, readonly [passed: number, failed: number, skipped?: number] | 'crash' | 'hang'>>;

let scratch: ScratchPackage;

beforeEach(() => {
  scratch = buildScratchPackage(['scripts']);
  scratch.write('scripts/build.mjs', '');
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
  const scripts = { build: 'true', types: 'true', lint, 'format:check': 'true', wording: 'true' };
  scratch.write('package.json', JSON.stringify({ type: 'module', scripts }));
  scratch.write('results.json', JSON.stringify(results));
  return scratch.run(join(scratch.root, 'scripts', script), args);
}

const closing = ({ status, stdout }: Outcome): object => ({ status, last: stdout.trimEnd().split('\n').at(-1) });

describe('npm run check', () => {
  const check = (results: Results, lint?: string): Outcome => run('verify.mjs', ['check'], results, lint);

  test('adds up the tests and the other steps, and prints the total once, as the last line', () => {
    const outcome = check({ unit: [40, 0], sim: [2, 0] });
    expect(closing(outcome)).toEqual({ status: 0, last: '46 passed, 0 failed' });
    expect(outcome.stdout.match(/^\d+ passed, \d+ failed$/gm)).toHaveLength(1);
  });

  test('continues after a failure and exits with 1', () => {
    expect(closing(check({ unit: [40, 3], sim: [2, 0] }, 'false'))).toEqual({ status: 1, last: '45 passed, 4 failed' });
  });

  test('counts a vitest run that exits without a report as a failure', () => {
    expect(closing(check({ unit: 'crash', sim: [2, 0] }))).toEqual({ status: 1, last: '6 passed, 1 failed' });
  });

  test('uses SIM_NODE_BIN for the simulation only', () => {
    vi.stubEnv('SIM_NODE_BIN', join(scratch.root, 'other'));
    expect(check({ unit: [1, 0], sim: [1, 0] }).stdout.match(/^other PATH: .*$/gm)).toEqual(['other PATH: sim']);
  });
});

test('the summary names a test that real vitest passed only on its retry', () => {
  const flaky = `let attempts = 0;
test('steady', () => {});
test('flaky', { retry: 1 }, () => expect(++attempts).toBe(2));`;
  scratch.write('sample.test.mjs', flaky);
  scratch.write(
    'main.mjs',
    `import { runStep } from './scripts/tiers/step.mjs';
import { printSummary } from './scripts/tiers/summary.mjs';
const command = [process.execPath, process.argv[2], 'run', '--globals'];
printSummary([await runStep({ name: 'sample', command, isVitest: true }, 60_000)]);`,
  );
  const { stdout } = scratch.run(join(scratch.root, 'main.mjs'), [join(repository, 'node_modules/vitest/vitest.mjs')]);
  expect(stdout).toContain('Passed only on retry:\n  sample.test.mjs: flaky\n2 passed, 0 failed\n');
});

const [A, B] = ['test/long/sample/a.test.ts', 'test/long/sample/b.test.ts'];
const long = (args: readonly string[], results: Results = {}): Outcome => run('long.mjs', args, results);

describe('npm run test:long', () => {
  beforeEach(() => {
    for (const file of [A, B]) scratch.write(file, '');
  });

  test('lists the test files and programs that match the filters', () => {
    expect(long(['--list', 'sample', 'mutants']).stdout).toBe('sample/a\nsample/b\nsim/mutants\n');
  });

  test('repeats setup tests on Debian 13, and routing tests with newer programs', () => {
    for (const area of ['setup', 'routing']) scratch.write(`test/long/${area}/one.test.ts`, '');
    expect(long(['--list', '/one']).stdout).toBe('debian-13/setup/one\nnewer/routing/one\nrouting/one\nsetup/one\n');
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

  test.each([
    [['nothing'], 'no job name contains "nothing"'],
    [['--minutes', 'soon'], '--minutes must be a positive number, not "soon"'],
    [['--workers', '0'], '--workers must be an integer from 1 to 99, not "0"'],
    [['--since', 'nothing'], '--since must be a commit in the history of HEAD'],
    [['sample', '--except', 'sample'], '--except leaves no job'],
    [['--release'], 'which is not a job'],
    [['--hours', '1'], "Unknown option '--hours'"],
  ])('rejects %j', (args, message) => {
    expect(long(args)).toMatchObject({ status: 2, stderr: expect.stringContaining(message) as string });
  });
});

test('every job of the release set exists', () => {
  expect(scratch.run(join(repository, 'scripts/long.mjs'), ['--release', '--list'])).toMatchObject({
    status: 0,
    stderr: '',
  });
});

describe('the ledger', () => {
  const PASSING = { [A]: [1, 0], [B]: [1, 0] } as const;
  const SETTINGS = ['user.name=test', 'user.email=test@kornak.invalid', 'commit.gpgsign=false'].flatMap((it) => [
    '-c',
    it,
  ]);
  const git = (...args: string[]) => execFileSync('git', [...SETTINGS, ...args], { cwd: scratch.root, stdio: 'pipe' });
  const status = (...args: string[]): Outcome => long(['--release', '--status', ...args]);
  const ledgerFile = (): string => join(scratch.root, '.git/kornak-test-results.jsonl');

  function commit(file: string, text = ''): void {
    scratch.write(file, text);
    git('add', '.');
    git('commit', '-m', file);
  }

  beforeEach(() => {
    for (const file of [A, B]) scratch.write(file, '');
    scratch.write('scripts/tiers/release-set.mjs', "export const RELEASE_SET = ['sample/'];");
    git('init');
    commit('.gitignore', '/*.json\nbuild\nnode_modules');
  });

  test('does not count a skip as a pass, and the release set continues with that job', () => {
    expect(long(['sample'], { ...PASSING, [B]: [3, 0, 1] }).status).toBe(1);
    expect(closing(status())).toEqual({ status: 1, last: 'Jobs: 1 passed, 0 failed, 1 skipped, 0 not run' });
    appendFileSync(ledgerFile(), '\n{"version":1,"jo');
    const rest = long(['--release'], PASSING);
    expect([rest.status, rest.stdout.match(/^── .*$/gm)]).toEqual([0, ['── sample/b']]);
  });

  test('counts an earlier pass only with --since, in every worktree, and until the job fails', () => {
    long(['--release'], PASSING);
    commit('later');
    expect(status().stdout).toMatch(/^sample\/a +not run +passed +\w{8} +1 behind +1\/1 /m);
    git('worktree', 'add', 'build/other');
    const other = join(scratch.root, 'build/other/scripts/long.mjs');
    expect(scratch.run(other, ['--release', '--status', '--since', 'HEAD~']).status).toBe(0);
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

  test('has the runs of plain vitest, and tells a selection of tests from a complete file', () => {
    vi.stubEnv('KORNAK_TEST_JOB', undefined);
    cpSync(join(repository, 'vitest.config.ts'), join(scratch.root, 'vitest.config.ts'));
    symlinkSync(join(repository, 'node_modules/vitest'), join(scratch.root, 'node_modules/vitest'));
    commit(A, "test('one', () => {}); test('two', () => {});");
    commit(
      B,
      "test('one', () => new Promise((done) => { Promise.reject(new Error('stray')); setTimeout(done, 10); }));",
    );
    const vitest = join(repository, 'node_modules/vitest/vitest.mjs');
    for (const args of [[], [A, '-t', 'one']])
      scratch.run(vitest, ['run', '--project=long', '--globals', '--reporter=dot', ...args], { cwd: scratch.root });
    expect(readFileSync(ledgerFile(), 'utf8')).toMatch(/"outcome":"partial".*$/);
    expect(status().stdout).toMatch(/^sample\/a +passed .* 2\/2 .*\nsample\/b +failed /m);
  });
});
