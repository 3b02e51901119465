// Where a member's tables are, and how much space they take.
import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Deadline } from '../../../system/deadline.ts';
import { diskUsage } from '../../../system/disk-space.ts';
import { directoryVersion } from './data-directory.ts';
import { linksOf, targetOf } from './linked-directories.ts';

export interface TableDirectory {
  /** The data directory, or the location of a tablespace. */
  readonly home: string;
  readonly path: string;
}

/** Leaves out WAL, logs, and whatever else shares the location of a tablespace. */
export async function tableDirectories(dataDir: string): Promise<readonly TableDirectory[]> {
  const prefix = `PG_${await directoryVersion(dataDir)}_`;
  const found = ['global', 'base'].map((name) => ({ home: dataDir, path: join(dataDir, name) }));
  for (const link of (await linksOf(dataDir)).filter((each) => basename(each) !== 'pg_wal')) {
    const home = await targetOf(link);
    const name = (await readdir(home).catch(() => [])).find((each) => each.startsWith(prefix));
    if (name !== undefined) found.push({ home, path: join(home, name) });
  }
  return found;
}

/** `bytes` is undefined for those that were not measured by the deadline. */
export async function sizesOf(directories: readonly TableDirectory[], deadline: Deadline) {
  const sizes: { dir: string; bytes: number | undefined }[] = [];
  for (const { home, path } of directories) sizes.push({ dir: home, bytes: await diskUsage(path, deadline) });
  return sizes;
}
