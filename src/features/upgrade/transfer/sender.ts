// The primary's side of the transfer. Clients are waiting and the files are small and cached, so each batch of them is read synchronously.
import { closeSync, constants, lstatSync, openSync, readSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { seal, transferFailure } from './channel.ts';
import { chunksOf, type Listing, type Manifest, manifestOf, type Piece } from './manifest.ts';

/** The replicas ask for the same chunks at about the same time. */
const CACHED_CHUNKS = 8;
/** Where a data directory may have a link to a directory. */
const LINK_PLACE = /^(pg_wal|pg_tblspc\/\d+)$/;

export interface VersionDirectory {
  readonly dir: string;
  readonly major: number;
}

export class Sender {
  readonly #key: Buffer;
  readonly #cache = new Map<string, Promise<string>>();
  #offer:
    | { readonly dir: string; readonly manifest: Manifest; readonly chunks: ReturnType<typeof chunksOf> }
    | undefined;

  constructor(key: Buffer) {
    this.#key = key;
  }

  /** `slots` names the replication slots that the replicas get too. */
  async offer(old: VersionDirectory, next: VersionDirectory, slots?: readonly string[]): Promise<void> {
    const manifest = manifestOf(await list(old, ['base', 'pg_tblspc']), await list(next, ['']), slots);
    this.#offer = { dir: next.dir, manifest, chunks: chunksOf(manifest) };
  }

  /** `name` is `probe`, `manifest` or the number of a chunk. */
  part(name: string): Promise<string> {
    const sealed = this.#cache.get(name) ?? seal(this.#key, name, this.#read(name));
    this.#cache.set(name, sealed);
    for (const oldest of [...this.#cache.keys()].slice(0, -CACHED_CHUNKS)) this.#cache.delete(oldest);
    return sealed;
  }

  #read(name: string): Buffer {
    const offer = this.#offer;
    if (name === 'probe') return Buffer.alloc(0);
    if (offer !== undefined && name === 'manifest') return Buffer.from(JSON.stringify(offer.manifest));
    const pieces = offer?.chunks[Number(name)];
    if (offer === undefined || pieces === undefined) throw transferFailure('the primary has no such part');
    return Buffer.concat(pieces.map((piece) => readPiece(offer.dir, piece)));
  }
}

function readPiece(dir: string, { path, offset, bytes }: Piece): Buffer {
  const buffer = Buffer.alloc(bytes);
  const file = openSync(join(dir, path), constants.O_RDONLY | constants.O_NOFOLLOW);
  try {
    if (readSync(file, buffer, 0, bytes, offset) !== bytes) throw transferFailure(`${path} has become shorter`);
    return buffer;
  } finally {
    closeSync(file);
  }
}

/** Of a tablespace, it lists only this version's subdirectory. */
async function list({ dir, major }: VersionDirectory, roots: readonly string[]): Promise<Listing> {
  const directories = [...roots];
  const files: Listing['files'][number][] = [];
  for (const parent of directories) {
    const isTablespace = /^pg_tblspc\/\d+$/.test(parent);
    for (const name of await readdir(join(dir, parent))) {
      if (isTablespace && !name.startsWith(`PG_${major}_`)) continue;
      const path = join(parent, name);
      const stat = lstatSync(join(dir, path), { bigint: true });
      if (stat.isFile()) files.push({ path, bytes: Number(stat.size), identity: `${stat.dev}:${stat.ino}` });
      else if (stat.isDirectory() || LINK_PLACE.test(path)) directories.push(path);
      else throw transferFailure(`${join(dir, path)} is neither a file nor a directory`);
    }
  }
  return { directories: directories.slice(roots.length), files };
}
