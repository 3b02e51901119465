// `npm run coverage -- [ARGUMENTS OF VITEST]`: reports which code the tests run, in every process that they start.
// V8's own coverage is written only at a clean exit, so the compiled modules are instrumented instead.
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import libCoverage from 'istanbul-lib-coverage';
import libInstrument from 'istanbul-lib-instrument';
import libReport from 'istanbul-lib-report';
import libSourceMaps from 'istanbul-lib-source-maps';
import reports from 'istanbul-reports';
import { bundle } from './bundle.mjs';
import { copyOfSources } from './copy-of-sources.mjs';

const root = resolve(import.meta.dirname, '..');
const DEFAULT_TESTS = ['test/unit', 'test/process', 'test/integration'];

const readJson = (path) => JSON.parse(readFileSync(path, 'utf8'));

/** Returns each module's empty coverage by its path. The guard has too small a heap for the counters. */
function instrument(copy, countersDir) {
  const saver = join(copy, 'dist/coverage-counters.js');
  const saverCode = readFileSync(join(copy, 'scripts/coverage-counters.mjs'), 'utf8');
  writeFileSync(saver, saverCode.replace("'COUNTERS_DIRECTORY'", JSON.stringify(countersDir)));
  const instrumenter = libInstrument.createInstrumenter({ esModules: true, coverageVariable: 'kornakCoverage' });
  const modules = new Map();
  for (const source of readdirSync(join(copy, 'src'), { recursive: true })) {
    if (!/(?<!\.d)\.ts$/.test(source) || source.startsWith('guard/')) continue;
    const path = join(copy, 'dist', source.replace(/ts$/, 'js'));
    const code = instrumenter.instrumentSync(readFileSync(path, 'utf8'), path);
    writeFileSync(path, `import '${relative(dirname(path), saver)}';${code}`);
    modules.set(path, { ...instrumenter.lastFileCoverage(), inputSourceMap: readJson(`${path}.map`) });
  }
  return modules;
}

function add(total, { s, f, b }) {
  for (const id in s) total.s[id] += s[id];
  for (const id in f) total.f[id] += f[id];
  for (const id in b) total.b[id] = total.b[id].map((count, branch) => count + b[id][branch]);
}

async function report(modules, countersDir) {
  const saved = readdirSync(countersDir).filter((name) => name.endsWith('.json'));
  for (const name of saved)
    for (const [path, counters] of readJson(join(countersDir, name))) add(modules.get(path), counters);
  const compiled = libCoverage.createCoverageMap(Object.fromEntries(modules));
  const coverageMap = await libSourceMaps.createSourceMapStore().transformCoverage(compiled);
  const context = libReport.createContext({ dir: join(root, 'coverage'), coverageMap });
  for (const name of ['html', 'text', 'text-summary'])
    reports.create(name, { skipFull: true, maxCols: 160 }).execute(context);
  console.log(`Measured in ${saved.length} processes. See coverage/index.html.`);
}

const copy = copyOfSources(root);
try {
  const options = { cwd: copy, stdio: 'inherit', env: { ...process.env, TEST_COMPILED_MODULES: '1' } };
  execFileSync(process.execPath, ['scripts/build.mjs'], options);
  const countersDir = join(copy, 'counters');
  mkdirSync(countersDir);
  // PostgreSQL's account writes here too.
  chmodSync(countersDir, 0o1777);
  const modules = instrument(copy, countersDir);
  await bundle(copy);
  const tests = process.argv.length > 2 ? process.argv.slice(2) : DEFAULT_TESTS;
  const { status } = spawnSync(process.execPath, ['node_modules/vitest/vitest.mjs', 'run', ...tests], options);
  await report(modules, countersDir);
  process.exitCode = status ?? 1;
} finally {
  rmSync(copy, { recursive: true, force: true });
}
