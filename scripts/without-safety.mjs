// `node scripts/without-safety.mjs [WORD]`: checks the safety rules that the simulation cannot cover. Each rule in removals.json is
// removed from a copy of the sources. Its test must fail without the rule and pass with it. Otherwise the exit code is 1.
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { toJavaScript } from './build-tool.mjs';
import { bundle } from './bundle.mjs';
import { copyOfSources } from './copy-of-sources.mjs';

const root = resolve(import.meta.dirname, '..');
const STEP_MS = 600_000;

/** Runs the removal's test on the copy's dist/. A test that cannot be loaded does not count as failing. */
function runTest(copy, { test, name }) {
  const report = join(copy, 'report.json');
  const pattern = name.replaceAll(/[^\w ]/g, '.');
  const flags = ['--retry=0', '--reporter=default', '--reporter=json', `--outputFile.json=${report}`];
  const args = ['node_modules/vitest/vitest.mjs', 'run', test, '-t', pattern, ...flags];
  const env = { ...process.env, TEST_COMPILED_MODULES: '1' };
  writeFileSync(report, '{}');
  const { stderr } = spawnSync(process.execPath, args, { cwd: copy, env, encoding: 'utf8', timeout: STEP_MS });
  const { numPassedTests, numFailedTests } = JSON.parse(readFileSync(report, 'utf8'));
  if (numFailedTests > 0) return { outcome: 'fails', stderr };
  return { outcome: numPassedTests > 0 ? 'passes' : 'does not run', stderr };
}

/** Compiles `source` in place of the removal's file. Only the long tests start a bundled program. */
async function install(copy, { file, test }, source) {
  writeFileSync(join(copy, file.replace(/^src(.+)ts$/, 'dist$1js')), await toJavaScript(source, file));
  if (test.startsWith('test/long/')) await bundle(copy);
}

/** Returns why the removal is not caught, or undefined if it is. */
async function problemOf(copy, removal) {
  const source = readFileSync(join(copy, removal.file), 'utf8');
  const changed = source.replace(removal.from, () => removal.to);
  await install(copy, removal, changed);
  const without = runTest(copy, removal);
  await install(copy, removal, source);
  const control = runTest(copy, removal);
  if (control.outcome !== 'passes') return `with the rule, its test ${control.outcome}\n${control.stderr}`;
  return without.outcome === 'fails' ? undefined : `without the rule, its test ${without.outcome}\n${without.stderr}`;
}

const [word = ''] = process.argv.slice(2);
const all = JSON.parse(readFileSync(join(root, 'scripts/removals.json'), 'utf8'));
const removals = all.filter(({ rule, how }) => `${rule}: ${how}`.includes(word));
if (process.env.TEST_COMPILED_MODULES === undefined)
  execFileSync(process.execPath, [join(root, 'scripts/build.mjs')], { stdio: 'inherit' });
const copy = copyOfSources(root);
let caught = 0;
try {
  cpSync(join(root, 'dist'), join(copy, 'dist'), { recursive: true });
  for (const removal of removals) {
    const problem = await problemOf(copy, removal);
    if (problem === undefined) caught += 1;
    const title = `${removal.rule}: ${removal.how}`;
    console.log(problem === undefined ? `caught  ${title}` : `NOT CAUGHT  ${title}: ${problem}`);
  }
} finally {
  rmSync(copy, { recursive: true, force: true });
}
console.log(`${caught} of ${removals.length} removals caught`);
process.exitCode = caught > 0 && caught === removals.length ? 0 : 1;
