// Builds a release from the git history into build/, once.
import { execFile, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

const COMMITS = {
  '0.1.0': 'fc9fe76c9756df1e2656bb95b24929157284132c',
  '0.2.0': '545af2bb3c5967204959d6342a0943d0c949d79b',
  '0.3.0': '0736d0a3271c379dba9a710a1af0a0c95b8b1237',
};

type Release = keyof typeof COMMITS;

export const BUILD_TIMEOUT_MS = 600_000;

const repository = resolve(import.meta.dirname, '../../..');

/** False in a shallow clone, in a source archive, and without git. */
export function historyHasRelease(version: Release): boolean {
  return spawnSync('git', ['cat-file', '-e', `${COMMITS[version]}^{commit}`], { cwd: repository }).status === 0;
}

/** Returns the path of the built checkout. The first call needs an npm registry. */
export async function buildRelease(version: Release): Promise<string> {
  const checkout = join(repository, 'build', `release-${COMMITS[version].slice(0, 7)}`);
  if (existsSync(join(checkout, 'dist/.built'))) return checkout;
  await rm(checkout, { recursive: true, force: true });
  await mkdir(checkout, { recursive: true });
  const archive = join(checkout, 'source.tar');
  await run(repository, 'git', 'archive', '--output', archive, COMMITS[version]);
  await run(checkout, 'tar', '--extract', '--file', archive);
  await rm(archive);
  await run(checkout, 'npm', 'ci', '--prefix', checkout, '--include=dev', '--ignore-scripts');
  await run(checkout, process.execPath, 'scripts/build.mjs');
  return checkout;
}

async function run(cwd: string, program: string, ...args: readonly string[]): Promise<void> {
  await promisify(execFile)(program, args, { cwd, timeout: BUILD_TIMEOUT_MS });
}
