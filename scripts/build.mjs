// Builds dist/ from src/ and records when the build started, so that the launchers can detect a stale build. --all also type-checks the
// simulation, the benchmarks and the dashboard's front end.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { buildSync } from 'esbuild';
import { buildWeb } from './build-web.mjs';

const root = resolve(import.meta.dirname, '..');
const programs = ['src/agent', 'src/cli', 'src/demo', 'src/guard', 'src/router'];
const bundled = ['agent', 'cli', 'features', 'router'];
const bundles = join(root, 'dist/bundle');

/** Removes JavaScript whose source was deleted. */
function dropOrphans(dist, src) {
  if (!existsSync(dist)) return;
  for (const entry of readdirSync(dist, { recursive: true, withFileTypes: true })) {
    const made = /\.(js|js\.map|d\.ts)$/;
    if (entry.parentPath === bundles || entry.parentPath === join(dist, 'web')) continue;
    if (!entry.isFile() || !made.test(entry.name)) continue;
    const path = join(entry.parentPath, entry.name);
    const source = join(src, relative(dist, path)).replace(made, '.ts');
    if (!existsSync(source)) rmSync(path);
  }
}

function compile(projects) {
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  return spawnSync(process.execPath, [tsc, '-b', ...projects], { cwd: root, stdio: 'inherit' }).status ?? 1;
}

/** A restarted agent must be back within its lease, and resolving hundreds of modules takes longer than running them. */
function bundle() {
  const { outputFiles } = buildSync({
    entryPoints: Object.fromEntries(bundled.map((name) => [name, join(root, `dist/${name}/main.js`)])),
    absWorkingDir: root,
    outdir: bundles,
    bundle: true,
    splitting: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    write: false,
  });
  mkdirSync(bundles, { recursive: true });
  // Do not rewrite an unchanged file, because a program may be starting from it.
  for (const { path, text } of outputFiles)
    if (!existsSync(path) || readFileSync(path, 'utf8') !== text) writeFileSync(path, text);
  const made = new Set(outputFiles.map(({ path }) => path));
  for (const name of readdirSync(bundles)) if (!made.has(join(bundles, name))) rmSync(join(bundles, name));
}

function build(extraProjects) {
  const dist = join(root, 'dist');
  const startedAt = new Date();
  dropOrphans(dist, join(root, 'src'));
  const status = compile(programs) || buildWeb(root);
  if (status === 0) {
    bundle();
    const stamp = join(dist, '.built');
    writeFileSync(stamp, '');
    utimesSync(stamp, startedAt, startedAt);
  }
  return extraProjects.length > 0 ? Math.max(status, compile(extraProjects)) : status;
}

process.exitCode = build(process.argv.includes('--all') ? ['.'] : []);
