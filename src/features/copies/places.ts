// Where a copy of the data lives while it is not the member's data. Each part stays on its own file system, so that a rename
// puts it in place: DATA_DIR.LABEL, WAL_DIR.LABEL, and TABLESPACE/kornak.LABEL.
import { readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { linksOf, targetOf } from '../../postgres/access/data/linked-directories.ts';
import { isWritable } from '../../postgres/access/data/relocate.ts';
import { mountInTheWay, mountPoints } from '../../system/mount-points.ts';
import { removeTree } from '../../system/file-tree.ts';

export interface Link {
  /** Relative to the data directory: `pg_wal` or `pg_tblspc/OID`. */
  readonly name: string;
  readonly target: string;
}

/** The label of the copy that `restore --inspect` opens. */
export const INSPECT_LABEL = 'inspect';
/** The label of the copy that `restore --table` takes its tables from. */
export const TABLES_LABEL = 'tables';

/** The label of the old files that an upgrade to this major version leaves until it is finished. */
export function beforeUpgradeLabel(major: number): string {
  return `before-${major}`;
}

export function parked(home: string, label: string): string {
  return `${home}.${label}`;
}

/** A tablespace is often a mount point, so its copy is inside it. */
export function parkedTablespace(home: string, label: string): string {
  return join(home, `kornak.${label}`);
}

/** Prefetched WAL is inside the copy, so that it is on a watched disk and is deleted with the copy. */
export function spoolIn(copyDir: string): string {
  return join(copyDir, 'kornak.spool');
}

/** The usual place of a directory that is parked under this label. Undefined if it is not. */
export function homeOf({ name, target }: Link, label: string): string | undefined {
  if (name !== 'pg_wal') return basename(target) === `kornak.${label}` ? dirname(target) : undefined;
  return target.endsWith(`.${label}`) ? target.slice(0, -label.length - 1) : undefined;
}

/** The links that lead out of a data directory. */
export async function linksIn(dataDir: string): Promise<readonly Link[]> {
  const links = await Promise.all(
    (await linksOf(dataDir)).map(async (link) => ({
      name: link.slice(dataDir.length + 1),
      target: await targetOf(link),
    })),
  );
  return links.filter(({ target }) => !target.startsWith(`${dataDir}/`));
}

/** Why the directory cannot be exchanged with a sibling; undefined if it can. */
export async function whyNotRenamable(path: string): Promise<string | undefined> {
  const mount = mountInTheWay(await mountPoints(), path);
  if (mount !== undefined) return `${mount} is a mount point`;
  return (await isWritable(dirname(path))) ? undefined : `${dirname(path)} is not writable`;
}

/** The member's separate WAL directory, if it has one that a restored copy can take over. */
export async function walHomeOf(dataDir: string): Promise<string | undefined> {
  const home = (await linksIn(dataDir)).find(({ name }) => name === 'pg_wal')?.target;
  return home !== undefined && (await whyNotRenamable(home)) === undefined ? home : undefined;
}

/** The subdirectory of a tablespace that this major version uses. */
export async function versionDirectoryIn(tablespace: string, majorVersion: number): Promise<string | undefined> {
  return (await readdir(tablespace).catch(() => [])).find((name) => name.startsWith(`PG_${majorVersion}_`));
}

/** Deletes a parked copy. `tablespaces` names those to which an incomplete copy has no link yet. */
export async function removeParked(dataDir: string, label: string, tablespaces: readonly string[]): Promise<void> {
  const walHome = await walHomeOf(dataDir);
  const dir = parked(dataDir, label);
  const paths = [
    ...(await linksIn(dir)).filter((link) => homeOf(link, label) !== undefined).map(({ target }) => target),
    ...tablespaces.map((home) => parkedTablespace(home, label)),
    ...(walHome === undefined ? [] : [parked(walHome, label)]),
    dir,
  ];
  for (const path of paths) await removeTree(path);
}
