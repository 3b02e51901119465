import { lstat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { fileTime } from '../../system/file-time.ts';
import type { PostgresOptions } from '../options.ts';
import { copyOwned, ensureDirectory } from '../../system/write-file.ts';

/** What people wrote is not replaced before there is a copy of it, where no clone and no rewind comes. */
export async function keepReplaced(options: PostgresOptions, path: string): Promise<void> {
  // What a link leads to stays where it is.
  if ((await lstat(path)).isSymbolicLink()) return;
  const directory = join(options.stateDir, 'replaced');
  await ensureDirectory(directory, options.runAs);
  const copy = join(directory, `${basename(path)}.${fileTime(options.clock.wallAt())}`);
  await copyOwned(path, copy, options.runAs);
  options.note?.(`replacing ${path} with the configured contents; the old file is kept as ${copy}`);
}
