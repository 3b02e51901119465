import { mkdir, open, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { PostgresOptions } from '../options.ts';
import { type FileOwner, exists, syncDirectory } from '../../system/write-file.ts';

/** The contents of a slot's state file. */
export interface SlotState {
  readonly name: string;
  readonly bytes: Buffer;
}

/**
 * Atomically creates or replaces a slot in a stopped server's directory. An interruption leaves only directories that
 * end in .tmp, which PostgreSQL removes at startup.
 */
export async function putSlotFile(options: PostgresOptions, { name, bytes }: SlotState): Promise<void> {
  const dir = join(options.dataDir, 'pg_replslot');
  const wanted = join(dir, name);
  const [made, former] = [`${wanted}.new.tmp`, `${wanted}.old.tmp`];
  for (const left of [made, former]) await rm(left, { recursive: true, force: true });
  await writeSlot(made, bytes, (await stat(dir)).mode & 0o777, options.runAs);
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
