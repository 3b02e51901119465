import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, mkdtempSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** A temporary copy of the checkout, for a script that changes the code before it runs tests. The caller removes it. */
export function copyOfSources(root) {
  const copy = mkdtempSync(join(tmpdir(), 'kornak-sources-'));
  // PostgreSQL's account runs programs from here.
  chmodSync(copy, 0o755);
  const files = execFileSync('git', ['ls-files', '-zco', '--exclude-standard'], { cwd: root, encoding: 'utf8' });
  for (const file of files.split('\0').filter(Boolean)) cpSync(join(root, file), join(copy, file));
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
  return copy;
}
