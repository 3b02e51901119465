// The test runners in a scratch package, with a stand-in for vitest.
import { chmodSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, vi } from 'vitest';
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

export type Results = Readonly<
  Record<string, readonly [passed: number, failed: number, skipped?: number] | 'crash' | 'hang'>
>;

export let scratch: ScratchPackage;

/** Gives each test of the calling file a new `scratch`. */
export function useScratchRunner(): void {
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
}

export function run(script: string, args: readonly string[], results: Results, lint = 'true'): Outcome {
  const scripts = {
    build: 'true',
    test: 'node scripts/verify.mjs all',
    'dead-code': 'true',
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

export const closing = ({ status, stdout }: Outcome): object => ({ status, last: stdout.trimEnd().split('\n').at(-1) });

export const A = 'test/long/sample/a.test.ts';
export const B = 'test/long/sample/b.test.ts';
export const long = (args: readonly string[], results: Results = {}): Outcome =>
  run('long.mjs', ['--debian', '12', ...args], results);

/** The jobs in the order in which they started. */
export const started = ({ stdout }: Outcome): readonly string[] => stdout.match(/(?<=^── ).*$/gm) ?? [];
