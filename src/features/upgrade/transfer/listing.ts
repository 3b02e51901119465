// Builds the manifest from the primary's directories. It keeps two numbers for each linked relation, and nothing for its files.
import { type BigIntStats, lstatSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { walkTree } from '../../../system/file-tree.ts';
import { databaseDirectories, nameBatches, type VersionDirectory } from '../data/relation-files.ts';
import { transferFailure } from './channel.ts';
import { DATABASE_DIRECTORY, isSent, type Manifest, type RelationGroup, relationFileOf } from './manifest.ts';

/** Where a data directory may have a link to a directory. */
const LINK_PLACE = /^(pg_wal|pg_tblspc\/\d+)$/;
const NO_RELATION = 0;

interface OldRelation {
  readonly dir: string;
  readonly number: number;
}

/** `slots` names the replication slots that the replicas get too. */
export async function readManifest(
  old: VersionDirectory,
  next: VersionDirectory,
  slots: readonly string[] = [],
): Promise<Manifest> {
  const manifest: Manifest = { version: 2, directories: [], relations: [], files: [] };
  const oldFiles = new OldFiles(old.dir, await databaseDirectories(old));
  const list = async (parent: string): Promise<void> => {
    for (const name of await readdir(join(next.dir, parent))) {
      if (/^pg_tblspc\/\d+$/.test(parent) && !name.startsWith(`PG_${next.major}_`)) continue;
      const path = join(parent, name);
      const isDirectory = LINK_PLACE.test(path) || lstatSync(join(next.dir, path)).isDirectory();
      if (!isSent(path, isDirectory, slots)) continue;
      if (isDirectory) {
        manifest.directories.push(path);
        await (DATABASE_DIRECTORY.test(path) ? listDatabase(manifest, next.dir, path, oldFiles) : list(path));
      } else addFile(manifest, next.dir, path);
    }
  };
  await list('');
  return manifest;
}

function addFile({ files }: Manifest, root: string, path: string): void {
  const stats = lstatSync(join(root, path));
  if (!stats.isFile()) throw transferFailure(`${join(root, path)} is neither a file nor a directory`);
  files.push([path, stats.size]);
}

async function listDatabase(manifest: Manifest, root: string, dir: string, oldFiles: OldFiles): Promise<void> {
  const sources = new Map<number, OldRelation | undefined>([[NO_RELATION, undefined]]);
  const unlogged: number[] = [];
  for await (const names of nameBatches(join(root, dir)))
    for (const name of names) {
      const { number = NO_RELATION, suffix } = relationFileOf(name) ?? {};
      if (!sources.has(number)) sources.set(number, await oldFiles.sourceOf(root, dir, number));
      if (suffix === '_init') unlogged.push(number);
      else if (sources.get(number) !== undefined || name === 'pg_internal.init') continue;
      addFile(manifest, root, `${dir}/${name}`);
    }
  // Of an unlogged relation, a replica has only the init fork.
  for (const number of unlogged) sources.delete(number);
  manifest.relations.push(...groupsOf(dir, sources));
}

function groupsOf(to: string, sources: ReadonlyMap<number, OldRelation | undefined>): Iterable<RelationGroup> {
  const groups = new Map<string, RelationGroup>();
  for (const [number, source] of sources) {
    if (source === undefined) continue;
    const group = groups.get(source.dir) ?? { from: source.dir, to, old: [], new: [] };
    group.old.push(source.number);
    group.new.push(number);
    groups.set(source.dir, group);
  }
  return groups.values();
}

/** Finds the old relation that pg_upgrade has linked a new one to. */
class OldFiles {
  readonly #root: string;
  /** The database directories, by their paths without a tablespace's version. */
  readonly #dirs: ReadonlyMap<string, string>;
  #byIdentity: ReadonlyMap<bigint, OldRelation> | undefined;

  constructor(root: string, dirs: readonly string[]) {
    this.#root = root;
    this.#dirs = new Map(dirs.map((dir) => [withoutVersion(dir), dir]));
  }

  /** From PostgreSQL 15 on, a relation keeps its numbers, so the old directory need not be read. */
  async sourceOf(newRoot: string, newDir: string, number: number): Promise<OldRelation | undefined> {
    const identity = linkIdentity(`${newRoot}/${newDir}/${number}`);
    if (identity === undefined) return undefined;
    const dir = this.#dirs.get(withoutVersion(newDir));
    if (dir !== undefined && linkIdentity(`${this.#root}/${dir}/${number}`) === identity) return { dir, number };
    this.#byIdentity ??= await this.#index();
    return this.#byIdentity.get(identity);
  }

  async #index(): Promise<ReadonlyMap<bigint, OldRelation>> {
    const index = new Map<bigint, OldRelation>();
    for (const dir of this.#dirs.values())
      for await (const { path, relative: name } of walkTree(join(this.#root, dir))) {
        const identity = relationFileOf(name)?.suffix === '' ? linkIdentity(path) : undefined;
        if (identity !== undefined) index.set(identity, { dir, number: Number(name) });
      }
    return index;
  }
}

function withoutVersion(dir: string): string {
  return dir.replace(/\/PG_\w+/, '');
}

/** The same for all hard links to one file. Undefined if the file is missing or has no other link. */
function linkIdentity(path: string): bigint | undefined {
  const stats: BigIntStats | undefined = lstatSync(path, { bigint: true, throwIfNoEntry: false });
  return stats === undefined || stats.nlink < 2n ? undefined : (stats.dev << 64n) + stats.ino;
}
