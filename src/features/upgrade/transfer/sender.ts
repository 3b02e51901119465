// The primary's side of the transfer. Clients are waiting and the files are small and cached, so each batch of them is read synchronously.
import { closeSync, constants, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { seal, transferFailure } from './channel.ts';
import { chunksOf, type Manifest, type Piece } from './manifest.ts';
import type { VersionDirectory } from '../data/relation-files.ts';
import { readManifest } from './listing.ts';

/** The replicas ask for the same chunks at about the same time. */
const CACHED_CHUNKS = 8;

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
    const manifest = await readManifest(old, next, slots);
    this.#offer = { dir: next.dir, manifest, chunks: chunksOf(manifest) };
  }

  /** `name` is `probe`, `manifest-2` or the number of a chunk. */
  part(name: string): Promise<string> {
    const sealed = this.#cache.get(name) ?? seal(this.#key, name, this.#read(name));
    this.#cache.set(name, sealed);
    for (const oldest of [...this.#cache.keys()].slice(0, -CACHED_CHUNKS)) this.#cache.delete(oldest);
    return sealed;
  }

  #read(name: string): Buffer {
    const offer = this.#offer;
    if (name === 'probe') return Buffer.alloc(0);
    if (offer !== undefined && name === 'manifest-2') return Buffer.from(JSON.stringify(offer.manifest));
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
