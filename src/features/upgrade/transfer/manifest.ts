// What a replica needs in order to build the new directory: which of its own relations to link, and which files to fetch. Pure.
import { posix } from 'node:path';
import { z } from 'zod';

/** Relative to the data directory. No part starts with a dot, so it cannot lead outside. */
const PATH = z.string().regex(/^\w[\w.-]*(\/\w[\w.-]*)*$/);
const RELATION = /^((?:base|pg_tblspc\/\d+\/PG_\w+)\/\d+\/\d+)((?:_fsm|_vm|_init)?(?:\.\d+)?)$/;

export const MANIFEST = z.object({
  version: z.literal(1),
  /** Parents come first. */
  directories: z.array(PATH),
  /** The first file of a relation in the old directory, and in the new one. */
  relations: z.array(z.tuple([z.string().regex(RELATION), z.string().regex(RELATION)])),
  files: z.array(z.tuple([PATH, z.int().min(0)])),
});
export type Manifest = z.infer<typeof MANIFEST>;

export interface Listing {
  readonly directories: readonly string[];
  /** `identity` is the same for hard links to one file. */
  readonly files: readonly { readonly path: string; readonly bytes: number; readonly identity: string }[];
}

/** A part of a file. */
export interface Piece {
  readonly path: string;
  readonly offset: number;
  readonly bytes: number;
}

/** In base64, a chunk that does not compress still fits in a response of the feature host. */
export const CHUNK_BYTES = 4 << 20;
const CHUNK_PIECES = 256;
/** The primary's own state. Its configuration files are at the top level, from which only PG_VERSION is sent. */
const NOT_SENT =
  /^(pg_(replslot|stat|stat_tmp|wal\/archive_status|wal\/summaries)\/|pg_upgrade_output\.d)|\/pg_internal\.init$/;

/** The relation that a file belongs to, and the suffix of its fork and segment. */
export function relationOf(path: string): { readonly relation: string; readonly suffix: string } | undefined {
  const [, relation, suffix = ''] = RELATION.exec(path) ?? [];
  return relation === undefined ? undefined : { relation, suffix };
}

/** It names relations, not their files, because a replica's maps and empty trailing segments differ from the primary's. */
export function manifestOf(old: Listing, next: Listing, slots: readonly string[] = []): Manifest {
  const isShared = (path: string): boolean =>
    !NOT_SENT.test(path) || slots.some((name) => `${path}/`.startsWith(`pg_replslot/${name}/`));
  const oldPaths = new Map(old.files.map(({ identity, path }) => [identity, path]));
  const paths = new Set(next.files.map(({ path }) => path));
  const linked = new Map<string, string>();
  for (const { path, identity } of next.files) {
    const from = oldPaths.get(identity);
    if (from !== undefined && relationOf(path)?.suffix === '') linked.set(path, from);
  }
  const isSent = (path: string): boolean => {
    const { relation = '', suffix } = relationOf(path) ?? {};
    if (linked.has(relation)) return suffix === '_init';
    return posix.dirname(path) === '.' ? path === 'PG_VERSION' : isShared(path);
  };
  return {
    version: 1,
    directories: next.directories.filter(isShared),
    // Of an unlogged relation, a replica has only the init fork.
    relations: [...linked].filter(([to]) => !paths.has(`${to}_init`)).map(([to, from]) => [from, to]),
    files: next.files.filter(({ path }) => isSent(path)).map(({ path, bytes }) => [path, bytes]),
  };
}

/** Both sides cut the files in the same way, so a request names a number and never a path. */
export function chunksOf({ files }: Manifest): readonly (readonly Piece[])[] {
  const chunks: Piece[][] = [];
  let room = 0;
  for (const [path, size] of files) {
    let offset = 0;
    do {
      if (room === 0 || chunks.at(-1)?.length === CHUNK_PIECES) {
        chunks.push([]);
        room = CHUNK_BYTES;
      }
      const bytes = Math.min(room, size - offset);
      chunks.at(-1)?.push({ path, offset, bytes });
      offset += bytes;
      room -= bytes;
    } while (offset < size);
  }
  return chunks;
}
