// Lets a machine, which has no route out, run `npm ci` in a clone.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { cached } from '../debian/cache.ts';

/** The cache's entries are found by their URL, so the machine needs the registry's name too. */
const FILL = String.raw`chmod 700 result; cp "$checkout"/package{,-lock}.json .
npm ci --silent --ignore-scripts --no-audit --cache result/.npm
printf 'offline=true\nregistry=%s\n' "$(npm config get registry)" > result/.npmrc`;

/** A directory with `.npm` and `.npmrc`, to be copied into a home directory. */
export function npmCache(): Promise<string> {
  const lock = createHash('sha256').update(readFileSync(join(PACKAGE_ROOT, 'package-lock.json')));
  return cached('npm-cache', FILL, { checkout: PACKAGE_ROOT, lock: lock.digest('hex') });
}
