// Links a replica's own relation files into its new directory. It only adds and removes names there.
import { linkSync, unlinkSync } from 'node:fs';
import { chown, mkdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { removeTree, walkTree } from '../../../system/file-tree.ts';
import type { FileOwner } from '../../../system/write-file.ts';
import { placesOf } from '../data/directories.ts';
import { databasesIn, linkBatch, nameBatches } from '../data/relation-files.ts';
import type { UpgradingMember } from '../journal.ts';
import { transferFailure } from './channel.ts';
import { type Manifest, type RelationGroup, relationFileOf } from './manifest.ts';
import { programFailure } from '../../../system/run-program.ts';
import { hasSucceeded } from '../../copies/instance.ts';

export interface Target {
  readonly oldDir: string;
  readonly newDir: string;
  readonly major: number;
  readonly owner: FileOwner | undefined;
  /** Of a directory. */
  readonly mode: number;
  readonly signal: AbortSignal;
}

/** By directory, the relations whose files are linked under their old names, and whether each has its first file. */
export type EarlyLinks = Map<string, Map<number, boolean>>;

/** From this version on, pg_upgrade keeps the file numbers of databases and relations. */
export const KEEPS_NUMBERS_SINCE = 15;
const FIRST_USER_NUMBER = 16_384;
/** pg_largeobject and its index, which pg_upgrade links too. */
const LINKED_CATALOGS = new Set([2613, 2683]);

export async function targetOf({ dataDir, member, signal }: UpgradingMember, major: number): Promise<Target> {
  const mode = (await stat(dataDir)).mode & 0o750;
  return { oldDir: dataDir, newDir: placesOf(dataDir, major).newDir, major, owner: member.runAs, mode, signal };
}

export async function createDirectory({ mode, owner }: Target, dir: string): Promise<string> {
  await mkdir(dir, { mode });
  if (owner !== undefined) await chown(dir, owner.uid, owner.gid);
  return dir;
}

/** Links what pg_upgrade is expected to link in the default tablespace, while it is still running on the primary. */
export async function linkEarly(local: UpgradingMember, major: number): Promise<EarlyLinks> {
  const target = await targetOf(local, major);
  const { oldDir, newDir } = target;
  const early: EarlyLinks = new Map();
  for (const dir of ['', 'base']) await createDirectory(target, join(newDir, dir));
  for (const dir of await databasesIn(oldDir, 'base')) {
    const to = await createDirectory(target, join(newDir, dir));
    const linked = new Map<number, boolean>();
    early.set(dir, linked);
    for await (const batch of nameBatches(join(oldDir, dir))) {
      const names = chooseEarly(batch, linked);
      if (names.length === 0) continue;
      const result = await linkBatch(local, join(oldDir, dir), to, names);
      if (!hasSucceeded(result)) throw transferFailure(programFailure('ln', result));
    }
  }
  return early;
}

/** Returns the files to link, and adds their relations to `linked`. */
function chooseEarly(names: readonly string[], linked: Map<number, boolean>): readonly string[] {
  const chosen: string[] = [];
  for (const name of names) {
    const file = relationFileOf(name);
    if (file === undefined || (file.number < FIRST_USER_NUMBER && !LINKED_CATALOGS.has(file.number))) continue;
    chosen.push(name);
    linked.set(file.number, file.suffix === '' || linked.get(file.number) === true);
  }
  return chosen;
}

/** Removes the early links that the manifest does not confirm, such as those of unlogged tables and rewritten catalogs. */
export async function pruneEarlyLinks(
  target: Target,
  { directories, relations }: Manifest,
  early: EarlyLinks,
): Promise<void> {
  for (const [dir, linked] of early) {
    const unconfirmed = new Set(linked.keys());
    const group = relations.find(({ from, to }) => from === dir && to === dir);
    for (const [index, number] of group?.old.entries() ?? [])
      if (group?.new[index] === number && linked.get(number) === true) unconfirmed.delete(number);
    for (const number of unconfirmed) linked.delete(number);
    if (directories.includes(dir)) await unlinkRelations(target, dir, unconfirmed);
    else await removeTree(join(target.newDir, dir));
  }
}

async function unlinkRelations({ newDir }: Target, dir: string, numbers: ReadonlySet<number>): Promise<void> {
  if (numbers.size === 0) return;
  for await (const names of nameBatches(join(newDir, dir)))
    for (const name of names) if (numbers.has(relationFileOf(name)?.number ?? -1)) unlinkSync(join(newDir, dir, name));
}

/** Links the relations that `early` lacks. */
export async function linkRelations(
  { oldDir, newDir, signal }: Target,
  group: RelationGroup,
  early: EarlyLinks | undefined,
): Promise<void> {
  const linked = early?.get(group.from);
  const targets = new Map<number, number | undefined>();
  for (const [index, number] of group.old.entries())
    if (linked?.has(number) !== true) targets.set(number, group.new[index]);
  if (targets.size === 0) return;
  const missing = new Set(targets.keys());
  for await (const { path, relative: name } of walkTree(join(oldDir, group.from), { signal })) {
    const file = relationFileOf(name);
    if (file === undefined || !targets.has(file.number)) continue;
    linkSync(path, `${newDir}/${group.to}/${targets.get(file.number)}${file.suffix}`);
    if (file.suffix === '') missing.delete(file.number);
  }
  const [first] = missing;
  if (first !== undefined) throw transferFailure(`this replica lacks ${group.from}/${first}`);
}
