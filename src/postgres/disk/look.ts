import { join } from 'node:path';
import { readdir, readFile, stat } from './file-calls.ts';
import type { DirectoryFacts } from './protocol.ts';

/** Hidden files and lost+found, which do not make a data directory non-empty. */
const IGNORED = /^(\..*|lost\+found)$/;
const ENTRIES_MAX = 6;

/** Whether an entry may exist in an empty data directory. The agent does not own such entries. */
export function isForeignEntry(name: string): boolean {
  return IGNORED.test(name);
}

/** Throws the system's error if the directory exists and cannot be read. */
export async function look(dataDir: string, stateDir: string): Promise<DirectoryFacts> {
  const entries = (await ifPresent(() => readdir(dataDir)))?.filter((name) => !isForeignEntry(name)) ?? [];
  const unfinished = await ifPresent(() => readFile(join(stateDir, 'unfinished'), 'utf8'));
  const control = await ifPresent(() => stat(join(dataDir, 'global/pg_control')));
  const pidFile = await ifPresent(() => readFile(join(dataDir, 'postmaster.pid'), 'latin1'));
  // The first listing may predate the end of the unfinished work. A second one costs less than a call for each name.
  const names = (await ifPresent(() => readdir(dataDir))) ?? [];
  return {
    entries: entries.slice(0, ENTRIES_MAX),
    hasSignal: names.includes('standby.signal') || names.includes('recovery.signal'),
    hasBackupLabel: names.includes('backup_label'),
    hasLogList: names.includes('current_logfiles'),
    ...(unfinished === undefined ? {} : { unfinished }),
    ...(control === undefined ? {} : { controlMs: control.mtimeMs }),
    ...(pidFile === undefined ? {} : { pidFile }),
  };
}

async function ifPresent<T>(read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof Error && 'code' in error && (error.code === 'ENOENT' || error.code === 'ENOTDIR'))
      return undefined;
    throw error;
  }
}
