// What PostgreSQL's account may not read or change in the data directory. That can stop a backup, a clone or a rewind.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { deadlineIn } from '../../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../../system/process-clock.ts';
import { runProgram } from '../../../system/run-program.ts';
import type { LocalMember } from '../../feature.ts';

export interface InaccessibleFiles {
  /** Files and directories. */
  readonly unreadable: readonly string[];
  /** Directories that can be read. */
  readonly unwritable: readonly string[];
}

const SEARCH_MS = 1_200;
const LISTED_MAX = 20;
/** The directories of the databases may hold millions of files, and no backup reads those in pg_wal. */
const SKIPPED = ['(', '-name', 'pg_wal', '-o', '-type', 'd', '-regex', '.*/[0-9]+', ')', '-prune'];
const UNREADABLE = ['(', '-type', 'f', '-o', '-type', 'd', ')', '!', '-readable', '!', '-name', '.kornak-*'];
const UNWRITABLE = ['-type', 'd', '!', '-writable'];
const TESTS = [...UNREADABLE, ...reportedAs('r'), '-o', ...UNWRITABLE, ...reportedAs('w'), '-o', ...SKIPPED];

/**
 * -links fails for a file that was only inaccessible because it has just been deleted. find buffers its own output, and
 * would lose it when it is stopped at the deadline.
 */
function reportedAs(letter: string): readonly string[] {
  return ['-links', '+0', '-exec', 'printf', String.raw`${letter}%s\0`, '{}', ';', '-prune'];
}

/** Searches as that account, so that groups and access control lists count. Returns what it has found in time. */
export async function inaccessibleFiles({
  dataDir,
  runAs,
}: Pick<LocalMember, 'dataDir' | 'runAs'>): Promise<InaccessibleFiles> {
  const deadline = deadlineIn(PROCESS_CLOCK, SEARCH_MS);
  const tablespaces = (await readdir(join(dataDir, 'pg_tblspc'))).map((oid) => join(dataDir, 'pg_tblspc', oid));
  const search = async (...scope: readonly string[]): Promise<readonly string[]> => {
    const args = ['-H', ...scope, '-mindepth', '1', ...TESTS];
    return (await runProgram({ program: 'find', args, cwd: '/', runAs, deadline })).stdout.split('\0').slice(0, -1);
  };
  // Most obstacles are at the top. They get their own search, because one large directory can use up the other's time.
  const found = new Set(
    (await Promise.all([search(dataDir, '-maxdepth', '1'), search(dataDir, ...tablespaces)])).flat(),
  );
  const marked = (letter: string): readonly string[] =>
    [...found].flatMap((line) => (line.startsWith(letter) ? [line.slice(1)] : [])).slice(0, LISTED_MAX);
  return { unreadable: marked('r'), unwritable: marked('w') };
}
