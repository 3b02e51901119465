// The agent's record of lost files, as src/postgres/observe/storage keeps it.
import type { LostFiles } from '../../src/core/model/local-postgres.ts';
import { isStalled } from './disk-fault.ts';
import type { PgHost, PgServer } from './world.ts';

const DATABASE_GONE: LostFiles = {
  detail: 'the directory of a database is gone',
  isReplaced: false,
  isOneDatabase: true,
};
const BASE_GONE: LostFiles = { detail: 'base is gone', isReplaced: false };
const ALL_GONE: LostFiles = { detail: 'its files are gone', isReplaced: false };
const REPLACED: LostFiles = { detail: 'it now holds another copy of a cluster', isReplaced: true };

/** `watched` is the server that ran at the last look, so a server that has just exited counts too. */
export function noteLostFiles(host: PgHost, watched: PgServer | undefined): void {
  const { disk } = host;
  if (isStalled(disk)) return;
  if (watched === undefined) noteStopped(host);
  else if (watched.files !== disk.files) noteOtherFiles(host, watched);
  else if (watched.hasLostDatabase && watched.files.lacksDatabase !== undefined) {
    disk.lostFiles ??= DATABASE_GONE;
    disk.lostCopy = watched.files;
  } else if (disk.lostFiles === REPLACED) disk.lostCopy = undefined;
  else if (host.server !== undefined) disk.lostFiles = undefined;
}

function noteOtherFiles({ disk }: PgHost, watched: PgServer): void {
  if (disk.files?.backupLabel === true || disk.lostFiles === REPLACED) disk.lostFiles = REPLACED;
  else disk.lostFiles = disk.files === undefined ? ALL_GONE : BASE_GONE;
  disk.lostCopy = watched.files;
  // Without `base`, the server still writes to the same pg_wal.
  if (disk.lostFiles === BASE_GONE && disk.files !== undefined) disk.files.log = watched.files.log;
}

/** The record ends if pg_control is not the file that the server left behind. The return of `base` alone does not end it. */
function noteStopped({ disk }: PgHost): void {
  const hadOtherControl = disk.lostFiles === ALL_GONE || disk.lostFiles === REPLACED;
  if (hadOtherControl && disk.files !== undefined && disk.files === disk.lostCopy) disk.lostFiles = undefined;
}

export function reportedLoss({ disk: { lostFiles, files } }: PgHost): LostFiles | undefined {
  const isIncomplete = files === undefined || (files.isIncomplete === true && !files.backupLabel);
  return lostFiles && { ...lostFiles, ...(isIncomplete && { isIncomplete }) };
}
