// Finds the Debian package that setup copies to the hosts, and builds it in a clone.
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { ownVersion } from '../../client/own-version.ts';
import { compareVersions } from '../../core/basics/version-order.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { deadlineIn } from '../../system/deadline.ts';
import { packageRoot } from '../../system/package-root.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { Refusal } from '../../system/refusal.ts';
import { programFailure, type ProgramResult, runProgram } from '../../system/run-program.ts';

export interface PackageOptions {
  /** The cluster file. */
  readonly file: string;
  readonly package?: string | undefined;
  /** With either of these, nothing is asked. */
  readonly force?: boolean | undefined;
  readonly plan?: string | undefined;
}

type BuildTerminal = Pick<Terminal, 'talk' | 'progress' | 'confirm' | 'isInputTerminal'>;

const BUILD_WITHIN_MS = 1_200_000;
/** The build's exit code if it has no Node.js for the hosts. Its output is then the address of one. */
const NEEDS_DOWNLOAD = 3;
/** Likewise, if it has only one that gets no security fixes. */
const OFFERS_DOWNLOAD = 4;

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
  terminal: BuildTerminal,
  root = packageRoot(),
): Promise<void> {
  const script = join(root, 'scripts/package.mjs');
  if (!existsSync(script) || options.package !== undefined) return;
  if (findPackageFile(options, architecture, root) !== undefined) return;
  const name = packageName(architecture);
  const build = (...more: readonly string[]): Promise<ProgramResult> => {
    terminal.progress(`building ${name}`);
    const args = [script, '--fast', '--offer', ...runtimeArguments(options, architecture), ...more];
    const deadline = deadlineIn(PROCESS_CLOCK, BUILD_WITHIN_MS);
    return runProgram({ program: process.execPath, args, runAs: undefined, inherits: true, deadline });
  };
  let result = await build();
  if (result.code === NEEDS_DOWNLOAD) {
    const url = result.stdout.trim();
    if (!(await mayDownload("The hosts' package needs Node.js for Linux.", url, options, terminal)))
      throw new Refusal(SETUP_ERRORS.noLinuxNode({ url, architecture }));
    result = await build('--node', 'download');
  } else if (result.code === OFFERS_DOWNLOAD) {
    result = await buildWithNewerNode(build, result.stdout.trim(), options, terminal);
  }
  if (result.kind !== 'exited' || result.code !== 0)
    throw new Refusal(SETUP_ERRORS.packageNotBuilt({ name, detail: programFailure('the build', result) }));
  terminal.talk(`Built ${join(root, 'build', name)} for the hosts.\n${result.stderr}`.trimEnd());
  terminal.progress('checking the hosts');
}

/** Falls back to the running Node.js, so that an installation needs no access to nodejs.org. */
async function buildWithNewerNode(
  build: (...args: readonly string[]) => Promise<ProgramResult>,
  url: string,
  options: PackageOptions,
  terminal: BuildTerminal,
): Promise<ProgramResult> {
  const why = `Node.js ${process.versions.node} gets no more security fixes, so the hosts should have a newer one.`;
  if (await mayDownload(why, url, options, terminal)) {
    const result = await build('--node', 'download');
    if (result.code === 0) return result;
    terminal.talk(`Warning: ${programFailure('the build with that download', result)}`);
  }
  terminal.talk(
    `The package gets Node.js ${process.versions.node}. To be offered a newer one again, delete the package.`,
  );
  return build('--node', 'running');
}

async function mayDownload(
  why: string,
  url: string,
  { force, plan }: PackageOptions,
  terminal: BuildTerminal,
): Promise<boolean> {
  if (force !== true && plan === undefined)
    return terminal.isInputTerminal && terminal.confirm(`${why} Download ${url}?`);
  terminal.talk(`Downloading ${url} for the hosts' package.`);
  return true;
}

/** Prefers the newest Node.js archive that the user has put beside the cluster file or in the current directory. */
function runtimeArguments({ file }: PackageOptions, architecture: string): readonly string[] {
  const cpu = architecture === 'amd64' ? 'x64' : architecture;
  const archivesIn = (dir: string): readonly string[] =>
    readdirSync(dir)
      .filter((name) => /^node-v[\d.]+-linux-(\w+)\.tar\.[xg]z$/.exec(name)?.[1] === cpu)
      .toSorted((a, b) => compareVersions(b, a))
      .map((name) => resolve(dir, name));
  const [archive] = [dirname(file), '.'].flatMap(archivesIn);
  return archive === undefined ? ['--arch', architecture] : ['--node', archive];
}
