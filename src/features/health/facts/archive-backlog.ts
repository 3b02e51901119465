// What has become of the WAL that this member had not archived when it stopped being the primary.
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import { BACKUP_SCRIPTS, backupDirOf } from '../../../config/features/backup-commands.ts';
import { postmasterAtWork } from '../../../postgres/access/processes/find-postmaster.ts';
import { readyFiles } from '../../../postgres/jobs/archiving/archive-ready.ts';
import { backlogRecordIn, readBacklog, WAL_FILES, walFilesOf } from '../../../postgres/access/wal/backlog-record.ts';
import { exists } from '../../../system/write-file.ts';

/** Longer than the command may take for one file. */
const STALLED_MINUTES = 15;

export const BACKLOG_FACTS = z.object({
  failing: WAL_FILES.extend({ reason: z.string() }).optional(),
  /** In the last day. */
  lost: WAL_FILES.extend({ at_ms: z.number() }).optional(),
});

export async function backlogFacts(stateDir: string, dataDir: string): Promise<Shape<typeof BACKLOG_FACTS>> {
  const { waiting, failure, lost } = await readBacklog(stateDir);
  const isFailing = waiting.length > 0 && (failure !== undefined || (await isOld(backlogRecordIn(stateDir))));
  const names = isFailing ? waiting.map(([name]) => name) : await leftByStoppedServer(stateDir, dataDir);
  const reason = isFailing ? (failure ?? `no progress for ${STALLED_MINUTES} minutes`) : 'PostgreSQL is not running';
  return { lost, failing: names.length === 0 ? undefined : { ...walFilesOf(names), reason } };
}

/** A former primary that stays down has recorded no backlog. Kornak's own backups fill their gaps themselves. */
async function leftByStoppedServer(stateDir: string, dataDir: string): Promise<readonly string[]> {
  if (await exists(join(backupDirOf(stateDir), BACKUP_SCRIPTS.pgbackrest))) return [];
  const names = (await readyFiles(dataDir)).filter((name) => !name.includes('.'));
  const [first] = names;
  if (first === undefined || !(await isOld(join(dataDir, 'pg_wal/archive_status', `${first}.ready`)))) return [];
  return postmasterAtWork(dataDir) === undefined ? names : [];
}

async function isOld(path: string): Promise<boolean> {
  const found = await stat(path).catch(() => undefined);
  return found !== undefined && Date.now() - found.mtimeMs > STALLED_MINUTES * 60_000;
}
