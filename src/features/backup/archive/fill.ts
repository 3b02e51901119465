// Archives the WAL and the timeline history that an earlier primary left unarchived.
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Lsn } from '../../../core/model/lsn.ts';
import { historyFileName } from '../../../postgres/wal/history-file.ts';
import type { ServerFacts } from '../member/server-facts.ts';
import type { Setup } from '../member/setup.ts';
import { IMPATIENT } from '../pgbackrest/catalog.ts';
import { runPgBackRest } from '../pgbackrest/run.ts';
import { type Catalog, WalPath } from './coverage.ts';

const PUSH_MS = 120_000;
/** More than any member keeps. The newest are the ones that a member may still have. */
const MISSING_MAX = 5_000;

/**
 * The files that the archive should have, and lacks. That includes the placeholders for skipped timeline numbers, because PostgreSQL
 * stops looking for the latest timeline at the first number without a history file.
 */
export function missingFiles(catalog: Catalog, segmentBytes: bigint, archivedLsn: Lsn): readonly string[] {
  const path = new WalPath(catalog, segmentBytes);
  const backups = catalog.backups.filter((backup) => path.includes(backup));
  const missing: string[] = [];
  const first = Math.min(...backups.map(({ startLsn }) => path.numberAt(startLsn)));
  for (let number = path.numberAt(archivedLsn) - 1; number >= first && missing.length < MISSING_MAX; number -= 1)
    if (!catalog.archived.has(path.nameOf(number))) missing.push(path.nameOf(number));
  // pgBackRest expires the history files that no backup needs.
  const oldest = Math.min(catalog.timeline, ...backups.map(({ timeline }) => timeline));
  const histories = Array.from({ length: catalog.timeline - oldest + 1 }, (_, index) => oldest + index)
    .filter((timeline) => timeline > 1)
    .map(historyFileName);
  return [...histories.filter((name) => !catalog.archived.has(name)), ...missing.toReversed()];
}

/** Archives those of the files that this member has in full, and returns their names. */
export async function pushHeldFiles(
  setup: Setup,
  facts: ServerFacts,
  names: readonly string[],
): Promise<readonly string[]> {
  const walDir = join(setup.member.dataDir, 'pg_wal');
  const present = new Set(await readdir(walDir));
  const pushed: string[] = [];
  for (const name of names.filter((each) => present.has(each))) {
    if (!name.endsWith('.history') && !(await isComplete(walDir, name, facts))) continue;
    // With archive-push-queue-max, pgBackRest could drop the file and report success.
    const args = ['--no-archive-async', '--reset-archive-push-queue-max', IMPATIENT, join(walDir, name)];
    await runPgBackRest(await setup.repository(), { command: 'archive-push', args, deadline: setup.deadline(PUSH_MS) });
    pushed.push(name);
  }
  return pushed;
}

/** A recycled file has a new name and its old content. The first page header (xlp_pageaddr) tells them apart. */
async function isComplete(walDir: string, name: string, { segmentBytes, position }: ServerFacts): Promise<boolean> {
  const path = new WalPath({ timeline: 1, history: [] }, segmentBytes);
  const start = path.startOf(path.numberOf(name));
  const file = start + segmentBytes > position ? undefined : await open(join(walDir, name)).catch(() => undefined);
  try {
    const header = await file?.read({ buffer: Buffer.alloc(16), position: 0 });
    return header?.buffer.readBigUInt64LE(8) === start;
  } finally {
    await file?.close();
  }
}
