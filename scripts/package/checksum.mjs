import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export function checksumOf(content, algorithm = 'sha256') {
  return createHash(algorithm).update(content).digest('hex');
}

/** The output of sha256sum or md5sum for `paths` in `dir`. */
export function checksumList(dir, paths, algorithm) {
  return paths.map((path) => `${checksumOf(readFileSync(join(dir, path)), algorithm)}  ${path}\n`).join('');
}
