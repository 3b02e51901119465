// The agent's record of lost files, as src/postgres/observe/storage keeps it.
import type { LostFiles } from '../../src/core/model/local-postgres.ts';
import { isStalled } from './disk-fault.ts';
import type { PgHost, PgServer } from './world.ts';

/** How long renamed files are awaited. */
const RETURN_MS = 10_000;
const DATABASE_GONE = {
  detail: 'the directory of a database is gone',
  isReplaced: false,
  isOneDatabase: true,
} as const;

/** `watched` is the server that ran at the last look, so a server that has just exited counts too. */
export function noteLostFiles(host: PgHost, watched: PgServer | undefined): void {
  const { disk } = host;
  if (isStalled(disk)) return;
  if (watched !== undefined && watched.files !== disk.files) noteOtherFiles(host, watched);
  else if (watched?.hasLostDatabase === true && watched.files.lacksDatabase !== undefined) {
    disk.lostFiles ??= DATABASE_GONE;
    disk.lostCopy = watched.files;
    watched.files.lacksDatabase = 'noticed';
  } else if (areFilesBack(host)) disk.lostFiles = undefined;
}

function noteOtherFiles({ disk, machine }: PgHost, watched: PgServer): void {
  const isReplaced = disk.files?.backupLabel === true || disk.lostFiles?.isReplaced === true;
  disk.lostFiles = { detail: 'its files are gone', isReplaced };
  disk.lostCopy = watched.files;
  disk.filesAwaitedUntilMs = disk.files?.wasRenamed === true && !isReplaced ? machine.agenda.nowMs + RETURN_MS : 0;
}

/** Only a running server shows that a database is back. */
function areFilesBack({ disk: { files, lostFiles, lostCopy }, server }: PgHost): boolean {
  if (lostFiles?.isReplaced !== false || files !== lostCopy || files?.lacksDatabase !== undefined) return false;
  return server !== undefined || lostFiles.isOneDatabase !== true;
}

export function reportedLoss({ disk, server, machine }: PgHost): LostFiles | undefined {
  const { lostFiles, filesAwaitedUntilMs = 0 } = disk;
  if (lostFiles?.isOneDatabase === true) return lostFiles;
  const mayEnd = server === undefined && machine.agenda.nowMs < filesAwaitedUntilMs;
  return lostFiles && { ...lostFiles, ...(mayEnd && { mayEnd }) };
}
