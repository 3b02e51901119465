// Restores a backup into an empty directory.
import { sizeText } from '../../../core/model/units.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { writerMark } from '../../../postgres/clone/copy-programs.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { commandQuote } from '../../../system/shell-quote.ts';
import { freeBytes } from '../disk-watch.ts';
import type { Backup } from '../pgbackrest/info.ts';
import { configArguments, type Repository } from '../pgbackrest/repository.ts';
import { fractionFromLine, runPgBackRest } from '../pgbackrest/run.ts';

export interface RestoreFiles {
  readonly label: string;
  readonly dataDir: string;
  /** Receives all tablespaces. If undefined, they go to their original paths, which must be empty. */
  readonly tablespaceDir: string | undefined;
  /** A directory of the caller's own. pgBackRest empties its spool, so the live server's must not be used. */
  readonly spoolDir: string;
  /** Further options, such as `--delta` to resume. */
  readonly args?: readonly string[];
  readonly deadline: Deadline;
  readonly onProgress?: (fraction: number) => void;
}

/** For the WAL that recovery keeps, and for the live server if it shares the disk. */
const SPARE_BYTES = 512 * 2 ** 20;

/** Throws KornakError unless the existing directory `dir` has room for the backup. */
export async function assertRoomFor({ databaseBytes }: Pick<Backup, 'databaseBytes'>, dir: string): Promise<void> {
  const free = await freeBytes(dir);
  const needed = databaseBytes * 1.1 + SPARE_BYTES;
  if (free < needed)
    throw new KornakError(BACKUP_ERRORS.noSpace({ dir, needed: sizeText(needed), free: sizeText(free) }));
}

/** Writes no recovery settings and no signal file. Links in the data directory, such as pg_wal, become directories. */
export async function restoreFiles(repository: Repository, wanted: RestoreFiles): Promise<void> {
  const { label, dataDir, tablespaceDir, spoolDir, deadline, onProgress } = wanted;
  await runPgBackRest(repository, {
    command: 'restore',
    args: [
      `--set=${label}`,
      `--pg1-path=${dataDir}`,
      `--spool-path=${spoolDir}`,
      '--type=none',
      ...(tablespaceDir === undefined ? [] : [`--tablespace-map-all=${tablespaceDir}`]),
      ...(wanted.args ?? []),
    ],
    deadline,
    onLine: (line) => {
      const fraction = fractionFromLine(line);
      if (fraction !== undefined) onProgress?.(fraction);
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
  const mark = Object.entries(writerMark(dataDir)).map(([name, value]) => `${name}=${value}`);
  const words = ['env', ...mark, repository.program, ...configArguments(repository), `--pg1-path=${dataDir}`];
  const get = (...args: readonly string[]): string =>
    `${[...words, ...args].map(commandQuote).join(' ')} archive-get %f "%p"`;
  const single = get('--no-archive-async');
  const command =
    prefetch === undefined
      ? single
      : `if [ %f \\< ${prefetch.until} ]; then ${get(`--spool-path=${prefetch.spoolDir}`, `--lock-path=${prefetch.spoolDir}`)}; else ${single}; fi`;
  return `${command}; s=$?; [ $s -le 1 ] || s=126; exit $s`;
}
