import { type FileCalls, POOLED_CALLS } from './file-calls.ts';
import type { DirectoryFacts } from './protocol.ts';

/** Hidden files and lost+found, which do not make a data directory non-empty. */
const IGNORED = /^(\..*|lost\+found)$/;
const ENTRIES_MAX = 6;
/**
 * Entries that PostgreSQL never removes, and without which its data is lost. pg_wal is not among them: after its loss, the running
 * primary has the only complete copy of the latest commits.
 */
export const ESSENTIAL_ENTRIES: readonly string[] = ['base', 'global', 'pg_multixact', 'pg_xact'];

/** Whether an entry may exist in an empty data directory. The agent does not own such entries. */
export function isForeignEntry(name: string): boolean {
  return IGNORED.test(name);
}

/** Throws the system's error if the directory exists and cannot be read. */
export async function look(
  dataDir: string,
  stateDir: string,
  calls: FileCalls = POOLED_CALLS,
): Promise<DirectoryFacts> {
  const entries = (await ifPresent(() => calls.readdir(dataDir)))?.filter((name) => !isForeignEntry(name)) ?? [];
  const unfinished = await ifPresent(() => calls.readFile(`${stateDir}/unfinished`, 'utf8'));
  const control = await ifPresent(() => calls.stat(`${dataDir}/global/pg_control`));
  // Its absence proves nothing, so an error must not hide the other facts.
  const base = await ifPresent(() => calls.stat(`${dataDir}/base`)).catch(() => undefined);
  const pidFile = await ifPresent(() => calls.readFile(`${dataDir}/postmaster.pid`, 'latin1'));
  // A link is not followed, because it may lead to another disk.
  const log = await ifPresent(() => calls.lstat(`${stateDir}/postgres.log`)).catch(() => undefined);
  // The first listing may predate the end of the unfinished work. A second one costs less than a call for each name.
  const names = (await ifPresent(() => calls.readdir(dataDir))) ?? [];
  return {
    entries: entries.slice(0, ENTRIES_MAX),
    hasSignal: names.includes('standby.signal') || names.includes('recovery.signal'),
    hasBackupLabel: names.includes('backup_label'),
    hasLogList: names.includes('current_logfiles'),
    ...(unfinished === undefined ? {} : { unfinished }),
    essentials: ESSENTIAL_ENTRIES.filter((name) => names.includes(name)),
    ...(base && { base: { inode: base.ino, bornMs: base.birthtimeMs, changedMs: base.ctimeMs } }),
    ...(control && {
      controlMs: control.mtimeMs,
      controlFile: { inode: control.ino, bornMs: control.birthtimeMs, changedMs: control.ctimeMs },
    }),
    ...(log?.isFile() === true && { logBytes: log.size }),
    ...(pidFile === undefined ? {} : { pidFile }),
  };
}

async function ifPresent<T>(read: () => T | Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof Error && 'code' in error && (error.code === 'ENOENT' || error.code === 'ENOTDIR'))
      return undefined;
    throw error;
  }
}
