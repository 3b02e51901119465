// The runners behind `npm run check` and `npm run test:long`, in a scratch package with a stand-in for vitest.
import { chmodSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { repository } from './scratch-repo.ts';
import { buildScratchPackage, type Outcome, type ScratchPackage } from './scratch-package.ts';

/** Looks up its project or file in results.json, and reports that many passed and failed tests, crashes or hangs. */
const FAKE_VITEST = `#!/usr/bin/env node
import { readFileSync, writeFileSync } from 'node:fs';
const args = process.argv.slice(2);
const [name, result] = Object.entries(JSON.parse(readFileSync('results.json', 'utf8'))).find(([key]) => args.includes(key));
if (process.env.PATH.includes('/other:')) console.log('other PATH: ' + name);
if (result === 'crash') process.exit(1);
if (result === 'hang') await new Promise((resolve) => setTimeout(resolve, 60_000));
const report = { numPassedTests: result[0], numFailedTests: result[1], numPendingTests: 0, testResults: [] };
writeFileSync(args.find((arg) => arg.startsWith('--outputFile.json=')).split('=')[1], JSON.stringify(report));
process.exitCode = result[1] === 0 ? 0 : 1;
`;

type Results = Readonly<Record<string, readonly [passed: number, failed: number] | 'crash' | 'hang'>>;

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

describe('npm run test:long', () => {
  const [A, B] = ['test/long/sample/a.test.ts', 'test/long/sample/b.test.ts'];
  const long = (args: readonly string[], results: Results = {}): Outcome => run('long.mjs', args, results);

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

  test.each([
    [['nothing'], 'no job name contains "nothing"'],
    [['--minutes', 'soon'], '--minutes must be a positive number, not "soon"'],
    [['--hours', '1'], "Unknown option '--hours'"],
  ])('rejects %j', (args, message) => {
    expect(long(args)).toMatchObject({ status: 2, stderr: expect.stringContaining(message) as string });
  });
});
