// A replica's side of the transfer: builds the new directory from links to its own relation files, and from the primary's catalogs.
// It writes only to files that it has created, so it cannot change the old directory.
import { closeSync, constants, fchownSync, openSync, writeFileSync } from 'node:fs';
import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { allEnded } from '../../../system/all-ended.ts';
import { linksIn } from '../../copies/places.ts';
import { placesOf } from '../data/directories.ts';
import type { UpgradingMember } from '../journal.ts';
import { transferFailure } from './channel.ts';
import { chunksOf, type Manifest, MANIFEST, type Piece } from './manifest.ts';
import { createDirectory, type EarlyLinks, linkRelations, pruneEarlyLinks, type Target, targetOf } from './links.ts';

/** `fetch` returns an authenticated part. Without `early`, the new directory must not exist. The result is not flushed to disk. */
export async function receive(
  local: UpgradingMember,
  major: number,
  fetch: (name: string) => Promise<Buffer>,
  early?: EarlyLinks,
): Promise<void> {
  const manifest = parseManifest(await fetch('manifest-2'), major);
  const target = await targetOf(local, major);
  if (early !== undefined) await pruneEarlyLinks(target, manifest, early);
  await createDirectories(target, manifest, new Set(early && ['', 'base', ...early.keys()]));
  const chunks = chunksOf(manifest);
  // Two at a time, so that the primary compresses one while the other travels.
  for (let first = 0; first < chunks.length; first += 2) {
    local.signal.throwIfAborted();
    const batch = chunks
      .slice(first, first + 2)
      .map(async (pieces, index) => ({ pieces, data: await fetch(String(first + index)) }));
    for (const { pieces, data } of await allEnded(batch)) writeChunk(target, pieces, data);
  }
  for (const group of manifest.relations) await linkRelations(target, group, early);
}

function parseManifest(data: Buffer, major: number): Manifest {
  const { data: manifest } = MANIFEST.safeParse(JSON.parse(data.toString()));
  if (manifest === undefined) throw transferFailure('the manifest is invalid');
  const { directories, files, relations } = manifest;
  const otherVersion = new RegExp(String.raw`^pg_tblspc/[^/]+/(?!PG_${major}_)`);
  const stray = [...directories, ...files.map(([path]) => path), ...relations.map(({ to }) => to)].find((path) =>
    otherVersion.test(path),
  );
  if (stray !== undefined) throw transferFailure(`${stray} is outside the new version's part of a tablespace`);
  return manifest;
}

/** The WAL and the tablespaces go where this member has them, which may differ from the primary. */
async function createDirectories(
  target: Target,
  { directories }: Manifest,
  existing: ReadonlySet<string>,
): Promise<void> {
  const { oldDir, newDir, major } = target;
  const links = new Map((await linksIn(oldDir)).map((link) => [link.name, link.target]));
  const create = (dir: string): Promise<string> => createDirectory(target, dir);
  for (const path of ['', ...directories].filter((each) => !existing.has(each))) {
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
