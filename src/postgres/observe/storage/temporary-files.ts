// Measures the temporary files of running statements. pg_ls_tmpdir would miss those of parallel workers, which are in subdirectories.
import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';

export interface TemporaryFiles {
  readonly device: number;
  /** The process that created them. */
  readonly pid: number;
  readonly bytes: number;
}

/** A hash join can have a million files. Beyond this number, the size is estimated from a sample. */
const SAMPLE_FILES = 2_000;

/** The directories that hold databases: `base`, and those in the tablespaces. */
export async function databaseRoots(dataDir: string): Promise<readonly string[]> {
  const roots = [join(dataDir, 'base')];
  const links = join(dataDir, 'pg_tblspc');
  for (const link of await namesIn(links))
    for (const name of await namesIn(join(links, link)))
      if (/^PG_\d+_\d+$/.test(name)) roots.push(join(links, link, name));
  return roots;
}

/** Largest first. It makes one call at a time, so that a hung disk blocks only one thread. */
export async function temporaryFiles(dataDir: string): Promise<readonly TemporaryFiles[]> {
  const found: TemporaryFiles[] = [];
  for (const root of await databaseRoots(dataDir)) {
    const dir = join(root, 'pgsql_tmp');
    const byProcess = new Map<number, string[]>();
    for (const name of await namesIn(dir)) {
      const pid = Number(/^pgsql_tmp(\d+)\./.exec(name)?.[1]);
      if (pid > 0 && !byProcess.has(pid)) byProcess.set(pid, []);
      byProcess.get(pid)?.push(name);
    }
    for (const [pid, names] of byProcess)
      found.push({ device: (await lstat(dir)).dev, pid, bytes: await sizeOf(dir, names) });
  }
  return found.toSorted((a, b) => b.bytes - a.bytes);
}

export function bytesOn(device: number, files: readonly TemporaryFiles[]): number {
  return files.reduce((sum, each) => sum + (each.device === device ? each.bytes : 0), 0);
}

async function sizeOf(dir: string, names: readonly string[]): Promise<number> {
  const stride = Math.ceil(names.length / SAMPLE_FILES);
  let bytes = 0;
  for (const name of names.filter((_, index) => index % stride === 0)) {
    const path = join(dir, name);
    // Its statement may have ended meanwhile.
    const stats = await lstat(path).catch(() => undefined);
    bytes += stats?.isDirectory() === true ? await sizeOf(path, await namesIn(path)) : (stats?.blocks ?? 0) * 512;
  }
  return bytes * stride;
}

function namesIn(dir: string): Promise<readonly string[]> {
  return readdir(dir).catch(() => []);
}
