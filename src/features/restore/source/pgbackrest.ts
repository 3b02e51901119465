// The pgBackRest commands that fetch a backup and its WAL.
import { join } from 'node:path';
import { isAtLeast } from '../../../core/basics/version-order.ts';
import { writerMark } from '../../../postgres/jobs/context/copy-programs.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { commandQuote } from '../../../system/shell-quote.ts';
import { assignments, configArguments, type Repository } from '../../repository/pgbackrest/repository.ts';
import { fractionFromLine, runPgBackRest } from '../../repository/pgbackrest/run.ts';
import type { Destination } from './source.ts';

/** Links in the data directory, such as pg_wal, become directories. The caller removes the recovery settings that pgBackRest writes. */
export async function restoreFiles(
  repository: Repository & { readonly version: string },
  label: string,
  { dataDir, tablespaces, onProgress }: Destination,
  deadline: Deadline,
): Promise<void> {
  await runPgBackRest(repository, {
    command: 'restore',
    args: [
      `--set=${label}`,
      `--pg1-path=${dataDir}`,
      // pgBackRest empties its spool, so the live server's must not be used.
      `--spool-path=${join(repository.dir, 'spool')}`,
      // Otherwise 2.55 and later refuse a backup that the newest timeline does not descend from.
      '--target-timeline=current',
      // The plan warns about such pages.
      ...(isAtLeast(repository.version, '2.60') ? ['--no-checksum-page-error'] : []),
      ...tablespaces.map(({ oid, path }) => `--tablespace-map=${oid}=${path}`),
    ],
    deadline,
    env: writerMark(dataDir),
    onLine: (line) => {
      const fraction = fractionFromLine(line);
      if (fraction !== undefined) onProgress(fraction);
    },
  });
}

/** Segments before `until` are fetched in parallel, by a process that can outlive the server. */
export interface Prefetch {
  readonly until: string;
  readonly spoolDir: string;
}

/**
 * The restore_command of a restored copy. PostgreSQL takes any exit code below 126 for the end of the archive, so every other failure
 * becomes 126, which stops recovery instead of ending it early. Prefetching is slow to find that a segment is missing, so it is
 * not used at the end of the archive, where the cluster may be waiting.
 */
export function restoreCommandFor(repository: Repository, dataDir: string, prefetch?: Prefetch): string {
  const variables = assignments({ ...repository.env, ...writerMark(dataDir) });
  const words = ['env', ...variables, repository.program, ...configArguments(repository), `--pg1-path=${dataDir}`];
  const get = (...args: readonly string[]): string =>
    `${[...words, ...(repository.options ?? []), ...args].map(commandQuote).join(' ')} archive-get %f "%p"`;
  const single = get('--no-archive-async');
  const command =
    prefetch === undefined
      ? single
      : `if [ %f \\< ${prefetch.until} ]; then ${get(`--spool-path=${prefetch.spoolDir}`, `--lock-path=${prefetch.spoolDir}`)}; else ${single}; fi`;
  return `${command}; s=$?; [ $s -le 1 ] || s=126; exit $s`;
}
