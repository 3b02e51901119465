// The runners behind `npm run check` and `npm run test:long`, in a scratch package with a stand-in for vitest.
import { existsSync, readFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import type { Outcome } from './scratch-package.ts';
import { repository } from './scratch-repo.ts';
import { A, B, closing, long, type Results, run, scratch, started, useScratchRunner } from './scratch-runner.ts';

useScratchRunner();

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

describe('npm run test:long', () => {
  beforeEach(() => {
    for (const file of [A, B]) scratch.write(file, '');
  });

  test('gives each job one set of programs, which new jobs do not change, and both sets to a few', () => {
    const list = (filter: string): string[] => run('long.mjs', ['--list', filter], {}).stdout.trim().split('\n');
    for (let number = 1; number <= 9; number += 1) scratch.write(`test/long/sync/old${number}.test.ts`, '');
    const before = list('/old');
    expect(before).toHaveLength(9);
    scratch.write('test/long/drivers/statements.test.ts', '');
    expect(list('/old')).toEqual(before);
    expect(list('statements')).toEqual(['drivers/statements', 'debian-13/drivers/statements']);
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
    expect(first.stdout).toContain('Stopped before it finished:\n  sample/a\nNot started:\n  sample/ b\n');
    expect(closing(first)).toEqual({ status: 0, last: '0 passed, 0 failed' });
    const second = long(['sample', '--minutes', '1'], { [A]: [1, 0], [B]: [1, 0] });
    expect(started(second)).toEqual(['sample/b', 'sample/a']);
  });

  test('with workers, starts the next job beside one that hangs, but not one that must run alone', () => {
    const { stdout } = long(['sample', 'chaos/network', '--workers', '3', '--minutes', '0.01'], {
      [A]: 'hang',
      [B]: 'hang',
    });
    expect(stdout.match(/^── .*$/gm)).toEqual(['── sample/a', '── sample/b']);
    expect(stdout).toContain('Not started:\n  chaos/ network\n');
  });

  test('starts one simulation at a time beside the workers', () => {
    const simulations = ['test/long/sim/sample-c.test.ts', 'test/long/sim/sample-d.test.ts'];
    for (const file of simulations) scratch.write(file, '');
    const hanging = Object.fromEntries([A, B, ...simulations].map((file) => [file, 'hang' as const]));
    const { stdout } = long(['sample', '--workers', '2', '--minutes', '0.01'], hanging);
    expect(stdout.match(/^── .*$/gm)).toEqual(['── sample/a', '── sample/b', '── sim/sample-c']);
    expect(stdout).toContain('Not started:\n  sim/ sample-d\n');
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
    [['--release'], 'the release check takes no filter'],
    [['--hours', '1'], "Unknown option '--hours'"],
  ])('rejects %j', (args, message) => {
    expect(long(args)).toMatchObject({ status: 2, stderr: expect.stringContaining(message) as string });
  });
});

test('every job of the release check exists', () => {
  const outcome = scratch.run(join(repository, 'scripts/long.mjs'), ['--release', '--list']);
  expect(outcome).toMatchObject({ status: 0, stderr: '', stdout: expect.stringMatching(/^npm-test\n/) as string });
});
