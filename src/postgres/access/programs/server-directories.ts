import { resolve } from 'node:path';
import type { Deadline } from '../../../system/deadline.ts';
import type { PostgresOptions } from '../base/options.ts';
import { runProgram } from '../../../system/run-program.ts';
import { ensureDirectory, exists } from '../../../system/write-file.ts';

/** Root creates only this directory. Otherwise a path from etcd could give the PostgreSQL user any directory. */
export function isMadeByRoot(path: string, { runAs }: PostgresOptions): boolean {
  return runAs !== undefined && /^(\/var)?\/run\/postgresql$/.test(path);
}

/** Creates the missing directories. If one cannot be created, the server reports that when it starts. */
export async function makeServerDirectories(
  options: PostgresOptions,
  directories: readonly string[],
  deadline: Deadline,
): Promise<void> {
  const { dataDir, runAs } = options;
  for (const path of directories.map((given) => resolve(dataDir, given))) {
    if (await exists(path).catch(() => true)) continue;
    if (isMadeByRoot(path, options)) await ensureDirectory(path, runAs, 0o755);
    else await runProgram({ program: 'mkdir', args: ['-p', path], runAs, deadline });
  }
}
