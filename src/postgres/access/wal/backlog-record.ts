// The WAL that a former primary has left unarchived. A standby would delete it, so each file gets a second name in a directory below
// pg_wal. The record is in the state directory, and so outlasts a rewind or a clone.
import { join } from 'node:path';
import pLimit from 'p-limit';
import { z } from 'zod';
import { storedFile } from '../../../system/stored-file.ts';
import type { PostgresOptions } from '../base/options.ts';

/** Relative to the data directory. */
export const BACKLOG_DIR = 'pg_wal/kornak_backlog';
export const WAL_FILE_NAME = /^[0-9A-F]{8}[\w.]+$/;

export const WAL_FILES = z.object({ first: z.string(), last: z.string(), count: z.number() });
type WalFiles = z.infer<typeof WAL_FILES>;

const BACKLOG = z.object({
  version: z.literal(1),
  /** Oldest first, each with the time of its last change. */
  waiting: z.array(z.tuple([z.string().regex(WAL_FILE_NAME), z.number()])),
  /** Why the last attempt to archive the first of them failed. */
  failure: z.string().optional(),
  lost: WAL_FILES.extend({ at_ms: z.number() }).optional(),
});
export type Backlog = z.infer<typeof BACKLOG>;
/** The archiver rebuilds an ignored record from the directory. A refusal would keep it from saving and archiving the WAL. */
const FILE = storedFile({ version: 1, schema: BACKLOG, ifUnreadable: 'ignore', alwaysWrites: true });

const LOSS_SHOWN_MS = 86_400_000;

const inTurn = pLimit(1);

export function backlogRecordIn(stateDir: string): string {
  return join(stateDir, 'archive-backlog.json');
}

export async function readBacklog(stateDir: string): Promise<Backlog> {
  const backlog: Backlog = (await FILE.read(backlogRecordIn(stateDir))) ?? { version: 1, waiting: [] };
  return Date.now() - (backlog.lost?.at_ms ?? 0) > LOSS_SHOWN_MS ? { ...backlog, lost: undefined } : backlog;
}

/** Changes run one at a time. */
export function changeBacklog(
  { stateDir, runAs }: Pick<PostgresOptions, 'stateDir' | 'runAs'>,
  change: (backlog: Backlog) => Partial<Backlog> | Promise<Partial<Backlog>>,
): Promise<void> {
  return inTurn(async () => {
    const before = await readBacklog(stateDir);
    await FILE.write(backlogRecordIn(stateDir), { ...before, ...(await change(before)) }, runAs);
  });
}

export function walFilesOf(names: readonly string[]): WalFiles {
  return { first: names[0] ?? '', last: names.at(-1) ?? '', count: names.length };
}

export function walFilesText({ first, last, count }: WalFiles): string {
  return count === 1 ? `WAL file ${first}` : `${count} WAL files from ${first} to ${last}`;
}
