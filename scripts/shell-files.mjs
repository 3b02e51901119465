import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The path and text of each .sh file below `dir`. */
export function shellFiles(dir) {
  return readdirSync(dir, { recursive: true })
    .filter((path) => path.endsWith('.sh'))
    .toSorted((a, b) => (a < b ? -1 : 1))
    .map((path) => [path, readFileSync(join(dir, path), 'utf8')]);
}
