import { resolve } from 'node:path';
import type { Deadline } from '../../system/deadline.ts';
import type { PostgresOptions } from '../options.ts';
import { runProgram } from '../../system/run-program.ts';
import { ensureDirectory, exists } from '../../system/write-file.ts';

/** Any other place that the store names would be given to PostgreSQL's account by root. */
export function isMadeByRoot(path: string, { runAs }: PostgresOptions): boolean {
  return runAs !== undefined && /^(\/var)?\/run\/postgresql$/.test(path);
}

/** Those that are absent. Of one that cannot be made, the server tells when it starts. */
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
