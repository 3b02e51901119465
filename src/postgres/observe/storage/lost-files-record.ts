// Remembers lost files across a restart of the agent. The record is not in the data directory, which is being changed.
import { join } from 'node:path';
import { fieldOf, recordField, recordFromJson, textField } from '../../../core/layout/fields.ts';
import type { LostFiles, PostmasterId } from '../../../core/model/local-postgres.ts';
import { readIfPresent, removeFile, writeFileIfChanged } from '../../../system/write-file.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import type { FileIdentity } from '../../disk/protocol.ts';

const VERSION = 1;

type Place = Pick<PostgresOptions, 'stateDir' | 'runAs'>;

export interface LostFilesRecord extends LostFiles {
  /** The server that lost them. */
  readonly postmaster: PostmasterId;
  /** pg_control as that server left it, if there was one. */
  readonly controlFile: FileIdentity | undefined;
}

function pathOf({ stateDir }: Place): string {
  return join(stateDir, 'lost-files.json');
}

/** Undefined if the file is missing, damaged or of another version. The directory is then judged like any other. */
export async function readLostFiles(place: Place): Promise<LostFilesRecord | undefined> {
  const record = recordFromJson((await readIfPresent(pathOf(place))) ?? '{}');
  if (record?.['version'] !== VERSION) return undefined;
  const numberIn = (part: string, name: string): number => Number(fieldOf(recordField(record, part), name));
  return {
    detail: textField(record, 'detail') ?? 'files are gone',
    isReplaced: record['isReplaced'] === true,
    ...(record['isOneDatabase'] === true && { isOneDatabase: true }),
    postmaster: { pid: numberIn('postmaster', 'pid'), startTicks: numberIn('postmaster', 'startTicks') },
    controlFile: {
      inode: numberIn('controlFile', 'inode'),
      bornMs: numberIn('controlFile', 'bornMs'),
      changedMs: numberIn('controlFile', 'changedMs'),
    },
  };
}

/** A directory without pg_control cannot be started, so it needs no record. Its volume may be unmounted, too. */
export async function saveLostFiles(place: Place, record: LostFilesRecord | undefined): Promise<void> {
  if (record?.controlFile === undefined) await removeFile(pathOf(place));
  else
    await writeFileIfChanged(
      { path: pathOf(place), mode: 0o600, owner: place.runAs },
      JSON.stringify({ version: VERSION, ...record }),
    );
}
