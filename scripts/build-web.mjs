// Builds the dashboard's front end from web/ into dist/web, unless its sources are unchanged.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';

function sourceHash(root) {
  const sources = readdirSync(join(root, 'web'), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.endsWith('.tsbuildinfo'))
    .map((entry) => join(entry.parentPath, entry.name));
  const hash = createHash('sha256');
  for (const path of [...sources.toSorted(), join(root, 'package-lock.json')])
    hash.update(relative(root, path)).update(readFileSync(path));
  return hash.digest('hex');
}

/** Returns the exit code. */
export function buildWeb(root) {
  const stamp = join(root, 'dist/web/.source-hash');
  const hash = sourceHash(root);
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === hash) return 0;
  const vite = [join(root, 'node_modules/vite/bin/vite.js'), 'build', 'web', '--logLevel', 'warn'];
  const env = { ...process.env, NODE_ENV: 'production' };
  const status = spawnSync(process.execPath, vite, { cwd: root, env, stdio: 'inherit' }).status ?? 1;
  if (status === 0) writeFileSync(stamp, hash);
  return status;
}
