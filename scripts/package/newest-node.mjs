// Checks that a release has the newest Node.js 24 that the building machine can get. System updates do not cover that copy.
import { spawnSync } from 'node:child_process';
import { nodeMirror, pinnedNode } from './node-download.mjs';

const ANSWER_MS = { mirror: 20_000, conda: 120_000 };

const compare = (a, b) => a.localeCompare(b, 'en', { numeric: true });

function newestOf(versions) {
  const newest = versions
    .filter((version) => /^24\.\d+\.\d+$/.test(version))
    .toSorted(compare)
    .at(-1);
  if (newest === undefined) throw new Error('it lists no Node.js 24');
  return newest;
}

async function askMirror(mirror) {
  const response = await fetch(`${mirror}/index.json`, { signal: AbortSignal.timeout(ANSWER_MS.mirror) });
  if (!response.ok) throw new Error(`HTTP status ${response.status}`);
  return newestOf((await response.json()).map(({ version }) => version.slice(1)));
}

async function askConda() {
  const args = ['search', '--json', '-c', 'conda-forge', 'nodejs=24'];
  const options = { encoding: 'utf8', timeout: ANSWER_MS.conda, maxBuffer: 2 ** 26 };
  const { error, status, stdout } = spawnSync('micromamba', args, options);
  if (status !== 0) throw error ?? new Error(`micromamba exited with code ${status}`);
  return newestOf(JSON.parse(stdout).result.pkgs.map(({ version }) => version));
}

/**
 * Asks nodejs.org and conda-forge, and throws if neither answers or the pinned version is outdated. The returned function throws if
 * the version that was packed is older than one of theirs, and otherwise says what is known about it.
 */
export async function prepareNodeCheck() {
  const mirror = nodeMirror();
  const pinned = pinnedNode().version;
  const failures = [];
  const orNothing = (source) => (error) =>
    void failures.push(`${source} did not answer: ${error.cause?.code ?? error.message}`);
  const official = await askMirror(mirror).catch(orNothing(mirror));
  const conda = await askConda().catch(orNothing('conda-forge'));
  if ((official ?? conda) === undefined)
    throw new Error(['cannot find the newest Node.js 24:', ...failures].join('\n  '));
  const newest = newestOf([official, conda]);
  if (compare(pinned, newest) < 0)
    throw new Error(`scripts/package/pinned-node.json has Node.js ${pinned}; enter ${newest} with its checksums`);
  return (packed) => {
    const remedy = official === newest ? 'add --node download' : 'use conda-forge, and delete build/node-runtime-*';
    if (compare(packed, newest) < 0)
      throw new Error(`the package has Node.js ${packed} instead of ${newest}; ${remedy}`);
    return [
      `Node.js ${packed} is the newest that this machine can get.`,
      ...failures.map((failure) => `Warning: ${failure}`),
      ...(compare(packed, pinned) < 0 ? [`Warning: the package lacks the fixes up to Node.js ${pinned}.`] : []),
    ].join('\n');
  };
}
