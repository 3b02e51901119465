// `node scripts/without-safety.mjs [WORD]`: checks the safety rules that the simulation cannot cover. Each rule in removals.json is
// removed from a copy of the sources. Its test must fail without the rule and pass with it. Otherwise the exit code is 1.
import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { copyOfSources } from './copy-of-sources.mjs';

const root = resolve(import.meta.dirname, '..');
const STEP_MS = 600_000;

function node(copy, ...args) {
  return spawnSync(process.execPath, args, { cwd: copy, stdio: 'ignore', timeout: STEP_MS }).status;
}

/** Returns `passes`, `fails`, or why there is no result. A test that cannot be loaded does not count as failing. */
function outcomeOf(copy, { test, name }) {
  if (/^test\/(integration|long)\//.test(test) && node(copy, 'scripts/build.mjs') !== 0) return 'does not build';
  const report = join(copy, 'report.json');
  const pattern = name.replaceAll(/[^\w ]/g, '.');
  const flags = ['--retry=0', '--reporter=json', `--outputFile=${report}`];
  writeFileSync(report, '{}');
  node(copy, 'node_modules/vitest/vitest.mjs', 'run', test, '-t', pattern, ...flags);
  const { numPassedTests, numFailedTests } = JSON.parse(readFileSync(report, 'utf8'));
  if (numFailedTests > 0) return 'fails';
  return numPassedTests > 0 ? 'passes' : 'does not run';
}

function outcomeWithout(copy, removal) {
  const path = join(copy, removal.file);
  const source = readFileSync(path, 'utf8');
  // The removal may leave unused or unreachable code.
  writeFileSync(path, `// @ts-nocheck\n${source.replace(removal.from, () => removal.to)}`);
  const outcome = outcomeOf(copy, removal);
  writeFileSync(path, source);
  return outcome;
}

const [word = ''] = process.argv.slice(2);
const all = JSON.parse(readFileSync(join(root, 'scripts/removals.json'), 'utf8'));
const removals = all.filter(({ rule, how }) => `${rule}: ${how}`.includes(word));
const copy = copyOfSources(root);
let caught = 0;
try {
  for (const removal of removals) {
    const [before, after] = [outcomeOf(copy, removal), outcomeWithout(copy, removal)];
    const isCaught = before === 'passes' && after === 'fails';
    if (isCaught) caught += 1;
    const verdict = isCaught ? 'caught' : `NOT CAUGHT (with the rule its test ${before}, without it ${after})`;
    console.log(`${verdict}  ${removal.rule}: ${removal.how}`);
  }
} finally {
  rmSync(copy, { recursive: true, force: true });
}
console.log(`${caught} of ${removals.length} removals caught`);
process.exitCode = caught > 0 && caught === removals.length ? 0 : 1;
