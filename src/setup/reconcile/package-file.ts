// Finds the Debian package that setup copies to the hosts, and builds it in a clone.
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { ownVersion } from '../../client/own-version.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { deadlineIn } from '../../system/deadline.ts';
import { packageRoot } from '../../system/package-root.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { Refusal } from '../../system/refusal.ts';
import { programFailure, runProgram } from '../../system/run-program.ts';

export interface PackageOptions {
  /** The cluster file. */
  readonly file: string;
  readonly package?: string | undefined;
}

const BUILD_WITHIN_MS = 1_200_000;

export function packageName(architecture: string): string {
  return `kornak_${ownVersion()}_${architecture}.deb`;
}

/** Looks beside the cluster file, in the current directory, and where `npm run package` puts it. */
export function findPackageFile(
  options: PackageOptions,
  architecture: string,
  root = packageRoot(),
): string | undefined {
  const dirs = [dirname(options.file), '.', join(root, 'build')];
  const paths =
    options.package === undefined ? dirs.map((dir) => join(dir, packageName(architecture))) : [options.package];
  return paths.map((path) => resolve(path)).find(existsSync);
}

/** Does nothing unless the package is missing, and this is a clone. Throws Refusal if the build fails. */
export async function buildIfMissing(
  options: PackageOptions,
  architecture: string,
  terminal: Pick<Terminal, 'talk' | 'progress'>,
  root = packageRoot(),
): Promise<void> {
  const script = join(root, 'scripts/package.mjs');
  if (!existsSync(script) || options.package !== undefined) return;
  if (findPackageFile(options, architecture, root) !== undefined) return;
  const args = [script, '--fast', ...runtimeArguments(options, architecture)];
  const name = packageName(architecture);
  terminal.progress(`building ${name}`);
  const deadline = deadlineIn(PROCESS_CLOCK, BUILD_WITHIN_MS);
  const result = await runProgram({ program: process.execPath, args, runAs: undefined, inherits: true, deadline });
  if (result.kind !== 'exited' || result.code !== 0)
    throw new Refusal(SETUP_ERRORS.packageNotBuilt({ name, detail: programFailure('the build', result) }));
  terminal.talk(`Built ${join(root, 'build', name)} for the hosts.\n${result.stderr}`.trimEnd());
  terminal.progress('checking the hosts');
}

/** Prefers the newest Node.js archive that the user has put beside the cluster file or in the current directory. */
function runtimeArguments({ file }: PackageOptions, architecture: string): readonly string[] {
  const cpu = architecture === 'amd64' ? 'x64' : architecture;
  const archivesIn = (dir: string): readonly string[] =>
    readdirSync(dir)
      .filter((name) => /^node-v[\d.]+-linux-(\w+)\.tar\.[xg]z$/.exec(name)?.[1] === cpu)
      .toSorted((a, b) => b.localeCompare(a, 'en', { numeric: true }))
      .map((name) => resolve(dir, name));
  const [archive] = [dirname(file), '.'].flatMap(archivesIn);
  return archive === undefined ? ['--arch', architecture] : ['--node', archive];
}
