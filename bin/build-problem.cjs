const { existsSync, readdirSync, statSync } = require('node:fs');

const SOURCES = { src: /\.(ts|sh)$/, web: /\.(tsx?|css|html|svg)$/ };

function modifiedMs(path) {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs;
}

/** A recursive readdirSync takes several times as long, and this runs on every start in a checkout. */
function findNewer(root, dir, pattern, builtMs) {
  for (const entry of readdirSync(`${root}/${dir}`, { withFileTypes: true })) {
    const path = `${dir}/${entry.name}`;
    if (pattern.test(entry.name) && modifiedMs(`${root}/${path}`) > builtMs) return path;
    const newer = entry.isDirectory() ? findNewer(root, path, pattern, builtMs) : undefined;
    if (newer !== undefined) return newer;
  }
  return undefined;
}

/** Returns why dist/ is out of date, or undefined. An installed package has no src/ to compare with. */
function buildProblem(root) {
  if (!existsSync(`${root}/src`)) return undefined;
  // The stamp has the start time of the build, so files changed during the build count as newer.
  const builtMs = modifiedMs(`${root}/dist/.built`);
  if (builtMs === undefined) return 'Kornak is not built: dist/ is missing';
  for (const [dir, pattern] of Object.entries(SOURCES)) {
    const newer = existsSync(`${root}/${dir}`) ? findNewer(root, dir, pattern, builtMs) : undefined;
    if (newer !== undefined) return `dist/ is older than ${newer}`;
  }
  return undefined;
}

module.exports = { buildProblem };
