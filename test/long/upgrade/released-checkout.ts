// Builds a release from the git history once, for all of this user's checkouts.
import { execFile, spawnSync } from 'node:child_process';
import { lstat, mkdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

const COMMITS = {
  '0.2.0': '545af2bb3c5967204959d6342a0943d0c949d79b',
  '0.3.0': '0736d0a3271c379dba9a710a1af0a0c95b8b1237',
  '0.4.0': 'beed7081c9e56703381c6f67186dd7f814ebc08a',
  '0.5.0': '07912e9a803f5bba30e4b6904fc14f9b5447e0f0',
  '0.6.0': '10f08c8ff5055edd26cacac88f5ee0c6bd9b2d6a',
  '0.7.0': '820f8f373eadbb1b5b6342c1f83e9ef42ec907cf',
  '0.8.0': '9f1683bf7e48c4c301478e8973dc26cb5900bce5',
  '0.9.0': '2a8ac976d10b0fca0dd4f5c99f15437b85856f46',
  '0.10.0': '25d7ffaaa547fa0607554b351fe0444d0f57ad59',
  '0.11.0': 'f3e4619144d71db0cda358cfc699c5a7a4849a86',
  '0.12.0': '379a6155fca64eb6c7b5b10d77a81f9966fa40d6',
  '0.13.0': 'e4771473ff8a403b04d7eac2ce9aef975731d5fe',
};

type Release = keyof typeof COMMITS;

/** The only release whose programs run beside this version. The others are built for what they store. */
export const PREVIOUS_RELEASE = '0.13.0';

export const BUILD_TIMEOUT_MS = 600_000;

const CACHE = `/var/tmp/kornak-lab-releases-${process.getuid?.()}`;
const repository = resolve(import.meta.dirname, '../../..');

/** False in a shallow clone, in a source archive, and without git. */
export function historyHasRelease(version: Release): boolean {
  return spawnSync('git', ['cat-file', '-e', `${COMMITS[version]}^{commit}`], { cwd: repository }).status === 0;
}

/** Returns the path of the built checkout. The first call needs an npm registry. */
export async function buildRelease(version: Release): Promise<string> {
  const checkout = join(CACHE, `release-${COMMITS[version].slice(0, 7)}`);
  await mkdir(CACHE, { recursive: true, mode: 0o755 });
  // Any user can create it, and the tests run what is in it.
  if ((await lstat(CACHE)).uid !== process.getuid?.()) throw new Error(`${CACHE} belongs to another user; delete it`);
  const script = `[ ! -e "$0/dist/.built" ] || exit 0
    rm -rf "$0"; mkdir "$0"; git archive "$1" | tar --extract --directory "$0"; cd "$0"
    npm ci --prefix "$0" --include=dev --ignore-scripts
    "$2" scripts/build.mjs`;
  const build = ['bash', '--norc', '-euo', 'pipefail', '-c', script, checkout, COMMITS[version], process.execPath];
  // Several test files can ask for one release at the same time.
  await promisify(execFile)('flock', [`${checkout}.lock`, ...build], { cwd: repository, timeout: BUILD_TIMEOUT_MS });
  return checkout;
}
