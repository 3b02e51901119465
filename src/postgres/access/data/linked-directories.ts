import { lstat, readdir, readlink, rename, rm, symlink } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { isEmptyDirectory } from './data-directory.ts';
import { isDenied, removeTree } from '../../../system/file-tree.ts';

const ASIDE = /\.[a-z]+-[0-9]{4}-[0-9T-]+$/;

/** The symbolic links to the WAL directory and the tablespaces. */
export async function linksOf(dataDir: string): Promise<readonly string[]> {
  const tablespaces = await readdir(join(dataDir, 'pg_tblspc')).catch(() => []);
  const all = [join(dataDir, 'pg_wal'), ...tablespaces.map((name) => join(dataDir, 'pg_tblspc', name))];
  const found: string[] = [];
  for (const path of all) {
    const isLink = await lstat(path).then(
      (stat) => stat.isSymbolicLink(),
      () => false,
    );
    if (isLink) found.push(path);
  }
  return found;
}

/** The absolute target of a link. */
export async function targetOf(link: string): Promise<string> {
  return resolve(dirname(link), await readlink(link));
}

/** Links that lead out of the data directory to contents that have not been set aside yet. */
export async function filledLinks(dataDir: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const link of await linksOf(dataDir)) {
    const target = await targetOf(link);
    const isHandled = ASIDE.test(target) || target.startsWith(`${dataDir}/`);
    if (!isHandled && !(await isEmptyDirectory(target))) found.push(link);
  }
  return found;
}

export async function relink(link: string, target: string): Promise<void> {
  const next = `${link}.new`;
  await rm(next, { force: true });
  await symlink(target, next);
  await rename(next, link);
}

/**
 * Deletes a directory that was set aside, with the tablespaces and WAL that were set aside with it. Returns the
 * directories that remain because the agent may not delete some of their files. Its own comes first.
 */
export async function removeAside(aside: string): Promise<readonly string[]> {
  const suffix = /\.[a-z]+-[0-9T-]+$/.exec(basename(aside))?.[0];
  const leftovers: string[] = [];
  const targets = await Promise.all((await linksOf(aside)).map((link) => targetOf(link)));
  for (const path of [...targets.filter((target) => suffix !== undefined && target.endsWith(suffix)), aside]) {
    try {
      await removeTree(path);
    } catch (error) {
      if (!isDenied(error)) throw error;
      leftovers.unshift(await keepAsLeftover(path, path));
    }
  }
  return leftovers;
}

/**
 * Renames a directory of which only undeletable files remain, so that it no longer counts as a copy of the data.
 * `aside` is the name that it has, or would have, as such a copy. Returns the new path.
 */
export async function keepAsLeftover(path: string, aside: string): Promise<string> {
  const leftover = aside.replace(/\.[a-z]+(-[0-9T-]+)$/, '.leftover$1');
  await rename(path, leftover);
  return leftover;
}

export function isLeftover(path: string): boolean {
  return /\.leftover-[0-9T-]+$/.test(path);
}
