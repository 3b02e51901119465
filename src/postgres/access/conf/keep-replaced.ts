import { lstat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { fileTime } from '../../../system/file-time.ts';
import type { PostgresOptions } from '../base/options.ts';
import { copyOwned, ensureDirectory } from '../../../system/write-file.ts';

/** Copies a hand-written file to the state directory, which clones and rewinds do not touch, before it is replaced. */
export async function keepReplaced(options: PostgresOptions, path: string): Promise<void> {
  // Replacing a link leaves its target intact.
  if ((await lstat(path)).isSymbolicLink()) return;
  const directory = join(options.stateDir, 'replaced');
  await ensureDirectory(directory, options.runAs);
  const copy = join(directory, `${basename(path)}.${fileTime(options.clock.wallAt())}`);
  await copyOwned(path, copy, options.runAs);
  options.note?.(`replacing ${path} with the configured contents; the old file is kept as ${copy}`);
}
