// Files in the data directory that PostgreSQL's account may not read. Each fails a backup or a clone of this member.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { deadlineIn } from '../../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../../system/process-clock.ts';
import { runProgram } from '../../../system/run-program.ts';
import type { LocalMember } from '../../feature.ts';

const SEARCH_MS = 1_400;
const LISTED_MAX = 20;
/** The directories of the databases may hold millions of files, and no backup reads those in pg_wal. */
const SKIPPED = ['(', '-name', 'pg_wal', '-o', '-type', 'd', '-regex', '.*/[0-9]+', ')', '-prune'];
const UNREADABLE = ['(', '-type', 'f', '-o', '-type', 'd', ')', '!', '-readable', '!', '-name', '.kornak-*'];

/** Searches as that account, so that groups and access control lists count. Returns what it has found in time. */
export async function unreadableFiles({
  dataDir,
  runAs,
}: Pick<LocalMember, 'dataDir' | 'runAs'>): Promise<readonly string[]> {
  const tablespaces = (await readdir(join(dataDir, 'pg_tblspc'))).map((oid) => join(dataDir, 'pg_tblspc', oid));
  // -links fails for a file that was only unreadable because it has just been deleted.
  const found = ['-links', '+0', '-print0', '-prune'];
  const args = ['-H', dataDir, ...tablespaces, '-mindepth', '1', ...UNREADABLE, ...found, '-o', ...SKIPPED];
  const { stdout } = await runProgram({
    program: 'find',
    args,
    cwd: '/',
    runAs,
    deadline: deadlineIn(PROCESS_CLOCK, SEARCH_MS),
  });
  return stdout.split('\0').slice(0, -1).slice(0, LISTED_MAX);
}
