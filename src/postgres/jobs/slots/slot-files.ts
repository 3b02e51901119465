import { mkdir, open, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { lsn, lsnToText } from '../../../core/model/lsn.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { type FileOwner, exists, replaceFile, syncDirectory } from '../../../system/write-file.ts';

/** The contents of a slot's files. */
export interface SlotState {
  readonly name: string;
  readonly bytes: Buffer;
  /** The file at `snapshotPath`. A slot that has not moved since its creation has none, and needs none. */
  readonly snapshot?: Buffer | undefined;
}

/** The offset of `restart_lsn` in the state file, from PostgreSQL 13 to 19. */
const RESTART_LSN_AT = 96;

/**
 * The file, relative to the data directory, from which decoding restores its snapshot at the slot's `restart_lsn`. Without it,
 * PostgreSQL builds a new snapshot, and silently skips every transaction that commits before that is complete.
 */
export function snapshotPath(state: Buffer): string {
  return `pg_logical/snapshots/${lsnToText(lsn(state.readBigUInt64LE(RESTART_LSN_AT))).replace('/', '-')}.snap`;
}

/**
 * Atomically creates or replaces a slot in a stopped server's directory. An interruption leaves only directories that
 * end in .tmp, which PostgreSQL removes at startup.
 */
export async function putSlotFile(options: PostgresOptions, { name, bytes, snapshot }: SlotState): Promise<void> {
  const dir = join(options.dataDir, 'pg_replslot');
  const wanted = join(dir, name);
  const made = `${wanted}.new.tmp`;
  const former = `${wanted}.old.tmp`;
  for (const left of [made, former]) await rm(left, { recursive: true, force: true });
  const dirMode = (await stat(dir)).mode & 0o777;
  if (snapshot !== undefined)
    await replaceFile(
      { path: join(options.dataDir, snapshotPath(bytes)), mode: dirMode & 0o666, owner: options.runAs },
      snapshot,
    );
  await writeSlot(made, bytes, dirMode, options.runAs);
  if (await exists(wanted)) await rename(wanted, former);
  await rename(made, wanted);
  await syncDirectory(dir);
  await rm(former, { recursive: true, force: true });
}

async function writeSlot(path: string, bytes: Buffer, dirMode: number, owner: FileOwner | undefined): Promise<void> {
  await mkdir(path, { mode: dirMode });
  const file = await open(join(path, 'state'), 'wx', dirMode & 0o666);
  try {
    if (owner !== undefined) await file.chown(owner.uid, owner.gid);
    await file.writeFile(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
  const dir = await open(path, 'r');
  try {
    if (owner !== undefined) await dir.chown(owner.uid, owner.gid);
    await dir.sync();
  } finally {
    await dir.close();
  }
}
