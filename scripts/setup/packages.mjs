import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildProblem } from '../../bin/build-problem.cjs';
import { SetupError } from './setup-error.mjs';

function lockedPackages(path) {
  return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')).packages : {};
}

/** Compares contents, not times: a checkout rewrites times, and `npm ci` under running programs would break them. */
export function packagesAreInstalled(root) {
  const installed = lockedPackages(join(root, 'node_modules/.package-lock.json'));
  const wanted = Object.entries(lockedPackages(join(root, 'package-lock.json'))).filter(([path]) => path !== '');
  return wanted.every(([path, entry]) => {
    const here = installed[path];
    if (here === undefined) return entry.optional === true;
    return here.version === entry.version && (entry.integrity ?? here.integrity) === here.integrity;
  });
}

/** npm sets npm_execpath for the scripts that it runs; without it, `npm` comes from PATH. */
function runNpm(root, args, log) {
  const output = log?.open() ?? 2;
  const own = process.env.npm_execpath;
  const [command, first] = own?.endsWith('.js') ? [process.execPath, [own]] : ['npm', []];
  const { status, error } = spawnSync(command, [...first, ...args], { cwd: root, stdio: ['ignore', output, output] });
  if (error !== undefined)
    throw new SetupError(`npm could not be started (${error.message}). Install npm 10 or newer.`);
  const what = `npm ${args.join(' ')}`;
  if (status !== 0) throw log?.failure(what) ?? new SetupError(`${what} failed; its messages are above.`);
}

/** For the `prepare` script, which inherits the options of the npm command that runs it, such as --global or --dry-run. */
export function installBuildTools(root) {
  console.error('Installing the build tools …');
  const here = ['--global=false', '--location=project', `--prefix=${root}`, '--dry-run=false', '--json=false'];
  // Without --ignore-scripts, npm would run `prepare` again.
  runNpm(root, ['ci', ...here, '--ignore-scripts', '--include=dev', '--loglevel=warn', '--no-audit', '--no-fund']);
}

/** Updates node_modules/ from the lock file and dist/ from src/, if they are out of date. */
export function preparePackages(root, log) {
  if (!packagesAreInstalled(root)) {
    console.error('Installing the npm packages, and building Kornak …');
    runNpm(root, ['ci', '--include=dev', '--loglevel=warn', '--no-audit', '--no-fund'], log);
  }
  if (buildProblem(root) !== undefined) {
    console.error('Building …');
    runNpm(root, ['run', '--silent', 'build'], log);
  }
}
