// Remembers lost files across a restart of the agent. The record is not in the data directory, which is being changed.
import { join } from 'node:path';
import { z } from 'zod';
import type { LostFiles, PostmasterId } from '../../../core/model/local-postgres.ts';
import { storedFile } from '../../../system/stored-file.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import type { FileIdentity } from '../../disk/protocol.ts';

/** Release 0.11.0 wrote further fields, which are ignored, and could leave out `controlFile`. */
const RECORD = z.object({
  detail: z.string(),
  isReplaced: z.boolean(),
  isOneDatabase: z.literal(true).exactOptional(),
  postmaster: z.object({ pid: z.number(), startTicks: z.number() }),
  controlFile: z.object({ inode: z.number(), bornMs: z.number(), changedMs: z.number() }).optional(),
});
const FILE = storedFile({ version: 1, schema: RECORD, ifUnreadable: 'ignore' });

type Place = Pick<PostgresOptions, 'stateDir' | 'runAs'>;

export interface LostFilesRecord extends LostFiles {
  /** The server that lost them. */
  readonly postmaster: PostmasterId;
  /** pg_control as that server left it, if there was one. */
  readonly controlFile?: FileIdentity | undefined;
}

function pathOf({ stateDir }: Place): string {
  return join(stateDir, 'lost-files.json');
}

/** Undefined if the file is missing, damaged or of another version. The directory is then judged like any other. */
export function readLostFiles(place: Place): Promise<LostFilesRecord | undefined> {
  return FILE.read(pathOf(place));
}

/** A directory without pg_control cannot be started, so it needs no record. Its volume may be unmounted, too. */
export async function saveLostFiles(place: Place, record: LostFilesRecord | undefined): Promise<void> {
  await FILE.write(pathOf(place), record?.controlFile && record, place.runAs);
}
