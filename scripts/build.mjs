// Builds dist/ from src/ and records when the build started, so that the launchers can detect a stale build. --all also type-checks the
// simulation, the lab, the benchmarks and the dashboard's front end.
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { buildTool, TOOLS } from './build-tool.mjs';
import { buildWeb } from './build-web.mjs';
import { bundle } from './bundle.mjs';
import { shellFiles } from './shell-files.mjs';

const root = resolve(import.meta.dirname, '..');
const programs = ['src/agent', 'src/cli', 'src/demo', 'src/guard', 'src/router'];
const bundles = join(root, 'dist/bundle');

/** Removes JavaScript whose source was deleted. */
function dropOrphans(dist) {
  if (!existsSync(dist)) return;
  for (const entry of readdirSync(dist, { recursive: true, withFileTypes: true })) {
    const made = /\.(js|js\.map|d\.ts)$/;
    if (entry.parentPath === bundles || entry.parentPath === join(dist, 'web')) continue;
    if (!entry.isFile() || !made.test(entry.name)) continue;
    const path = join(entry.parentPath, entry.name);
    const name = relative(dist, path).replace(made, '.ts');
    const source = TOOLS.includes(name.split('/')[0]) ? join(root, name) : join(root, 'src', name);
    if (!existsSync(source)) rmSync(path);
  }
}

function copyShellFiles(dist) {
  const wanted = new Map(shellFiles(join(root, 'src')));
  const present = new Map(shellFiles(dist));
  for (const path of present.keys()) if (!wanted.has(path)) rmSync(join(dist, path));
  for (const [path, text] of wanted) if (present.get(path) !== text) cpSync(join(root, 'src', path), join(dist, path));
}

function compile(projects) {
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  return spawnSync(process.execPath, [tsc, '-b', ...projects], { cwd: root, stdio: 'inherit' }).status ?? 1;
}

async function build(extraProjects) {
  const dist = join(root, 'dist');
  const startedAt = new Date();
  dropOrphans(dist);
  const status = compile(programs) || buildWeb(root);
  if (status === 0) {
    copyShellFiles(dist);
    await Promise.all([bundle(root), ...TOOLS.map((name) => buildTool(root, name))]);
    const stamp = join(dist, '.built');
    writeFileSync(stamp, '');
    utimesSync(stamp, startedAt, startedAt);
  }
  return extraProjects.length > 0 ? Math.max(status, compile(extraProjects)) : status;
}

process.exitCode = await build(process.argv.includes('--all') ? ['.'] : []);
