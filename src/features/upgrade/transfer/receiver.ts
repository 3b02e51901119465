// A replica's side of the transfer: builds the new directory from links to its own relation files, and from the primary's catalogs.
// It only creates files, so it cannot change the old directory.
import { closeSync, constants, fchownSync, linkSync, openSync, writeFileSync } from 'node:fs';
import { chown, mkdir, readdir, stat, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { allEnded } from '../../../system/all-ended.ts';
import type { FileOwner } from '../../../system/write-file.ts';
import { linksIn } from '../../copies/places.ts';
import { placesOf } from '../data/directories.ts';
import type { Site } from '../journal.ts';
import { transferFailure } from './channel.ts';
import { chunksOf, type Manifest, MANIFEST, type Piece, relationOf } from './manifest.ts';

interface Target {
  readonly oldDir: string;
  readonly newDir: string;
  readonly major: number;
  readonly owner: FileOwner | undefined;
  /** Of a directory. */
  readonly mode: number;
}

/** `fetch` returns an authenticated part. The result is not flushed to disk. */
export async function receive(
  { dataDir, member, signal }: Site,
  major: number,
  fetch: (name: string) => Promise<Buffer>,
): Promise<void> {
  const manifest = parseManifest(await fetch('manifest'), major);
  const mode = (await stat(dataDir)).mode & 0o750;
  const target = { oldDir: dataDir, newDir: placesOf(dataDir, major).newDir, major, owner: member.runAs, mode };
  await createDirectories(target, manifest);
  const chunks = chunksOf(manifest);
  // Two at a time, so that the primary compresses one while the other travels.
  for (let first = 0; first < chunks.length; first += 2) {
    signal.throwIfAborted();
    const batch = chunks
      .slice(first, first + 2)
      .map(async (pieces, index) => ({ pieces, data: await fetch(String(first + index)) }));
    for (const { pieces, data } of await allEnded(batch)) writeChunk(target, pieces, data);
  }
  await linkRelations(target, manifest);
}

function parseManifest(data: Buffer, major: number): Manifest {
  const { data: manifest } = MANIFEST.safeParse(JSON.parse(data.toString()));
  if (manifest === undefined) throw transferFailure('the manifest is invalid');
  const { directories, files, relations } = manifest;
  const otherVersion = new RegExp(String.raw`^pg_tblspc/[^/]+/(?!PG_${major}_)`);
  const stray = [...directories, ...files.map(([path]) => path), ...relations.map(([, to]) => to)].find((path) =>
    otherVersion.test(path),
  );
  if (stray !== undefined) throw transferFailure(`${stray} is outside the new version's part of a tablespace`);
  return manifest;
}

/** The WAL and the tablespaces go where this member has them, which may differ from the primary. */
async function createDirectories(
  { oldDir, newDir, major, owner, mode }: Target,
  { directories }: Manifest,
): Promise<void> {
  const links = new Map((await linksIn(oldDir)).map(({ name, target }) => [name, target]));
  const create = async (dir: string): Promise<string> => {
    await mkdir(dir, { mode });
    if (owner !== undefined) await chown(dir, owner.uid, owner.gid);
    return dir;
  };
  for (const path of ['', ...directories]) {
    const home = links.get(path);
    if (home === undefined) await create(join(newDir, path));
    else await symlink(path === 'pg_wal' ? await create(placesOf(home, major).newDir) : home, join(newDir, path));
  }
}

function writeChunk({ newDir, owner, mode }: Target, pieces: readonly Piece[], data: Buffer): void {
  if (data.length !== pieces.reduce((sum, { bytes }) => sum + bytes, 0))
    throw transferFailure('a chunk has the wrong length');
  let at = 0;
  for (const { path, offset, bytes } of pieces) {
    const flags = offset === 0 ? 'wx' : constants.O_WRONLY | constants.O_APPEND | constants.O_NOFOLLOW;
    const file = openSync(join(newDir, path), flags, mode & 0o640);
    try {
      if (owner !== undefined) fchownSync(file, owner.uid, owner.gid);
      writeFileSync(file, data.subarray(at, at + bytes));
    } finally {
      closeSync(file);
    }
    at += bytes;
  }
}

async function linkRelations({ oldDir, newDir }: Target, { relations }: Manifest): Promise<void> {
  const targets = new Map(relations);
  const missing = new Set(targets.keys());
  for (const dir of new Set(relations.map(([from]) => dirname(from))))
    for (const name of await readdir(join(oldDir, dir))) {
      const path = join(dir, name);
      const { relation = '', suffix = '' } = relationOf(path) ?? {};
      const to = targets.get(relation);
      if (to !== undefined) linkSync(join(oldDir, path), join(newDir, to + suffix));
      missing.delete(path);
    }
  const [first] = missing;
  if (first !== undefined) throw transferFailure(`this replica lacks ${first}`);
}
