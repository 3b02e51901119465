import { readdir, realpath, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { LocalConfig } from '../../../config/local-config.ts';
import { fromDisk } from './from-disk.ts';
import type { DiskFacts, DiskUse } from './member-facts.ts';

type Directory = readonly [DiskUse, string];

/** The file systems that the member writes to. One that does not answer is left out; the agent reports it as stalled. */
export async function diskFacts(
  { postgresql: { dataDir }, kornak, log }: LocalConfig,
  onUnreadable?: (path: string) => void,
): Promise<readonly DiskFacts[]> {
  const links = join(dataDir, 'pg_tblspc');
  const tablespaces = (await fromDisk(links, () => readdir(links))) ?? [];
  const directories: readonly Directory[] = [
    ['data', dataDir],
    ['wal', join(dataDir, 'pg_wal')],
    ...tablespaces.map((name): Directory => ['tablespace', join(links, name)]),
    ['state', kornak.stateDir],
    ...(log.dir === undefined ? [] : [['log', log.dir] as const]),
  ];
  const byDevice = new Map<number, DiskFacts>();
  for (const [use, path] of directories) {
    const found = await fromDisk(`space of ${path}`, () => spaceOf(path));
    if (found === undefined) {
      onUnreadable?.(path);
      continue;
    }
    const known = byDevice.get(found.device) ?? { ...found.space, uses: [] };
    byDevice.set(found.device, { ...known, uses: [...new Set([...known.uses, use])] });
  }
  return [...byDevice.values()];
}

async function spaceOf(link: string): Promise<{ device: number; space: Omit<DiskFacts, 'uses'> }> {
  const path = await realpath(link);
  const { dev: device } = await stat(path);
  const { blocks, bfree, bavail, bsize } = await statfs(path);
  return { device, space: { path, total_bytes: (blocks - bfree + bavail) * bsize, free_bytes: bavail * bsize } };
}
