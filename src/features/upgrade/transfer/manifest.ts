// What a replica needs in order to build the new directory: which of its own relations to link, and which files to fetch. Pure.
import { z } from 'zod';

/** Relative to the data directory. No part starts with a dot, so it cannot lead outside. */
const PATH = z.string().regex(/^\w[\w.-]*(\/\w[\w.-]*)*$/);
export const DATABASE_DIRECTORY = /^(base|pg_tblspc\/\d+\/PG_\w+)\/\d+$/;
const RELATION_FILE = /^([1-9]\d*)((?:_fsm|_vm|_init)?(?:\.\d+)?)$/;
const NUMBERS = z.array(z.uint32());

/** Relation `old[i]` in the directory `from` becomes `new[i]` in `to`. */
const RELATION_GROUP = z
  .object({
    from: z.string().regex(DATABASE_DIRECTORY),
    to: z.string().regex(DATABASE_DIRECTORY),
    old: NUMBERS,
    new: NUMBERS,
  })
  .refine((group) => group.old.length === group.new.length);
export type RelationGroup = z.infer<typeof RELATION_GROUP>;

export const MANIFEST = z.object({
  version: z.literal(2),
  /** Parents come first. */
  directories: z.array(PATH),
  /** It names relations, not their files, because a replica's maps and empty trailing segments differ from the primary's. */
  relations: z.array(RELATION_GROUP),
  files: z.array(z.tuple([PATH, z.int().min(0)])),
});
export type Manifest = z.infer<typeof MANIFEST>;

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

/** The relation that a file in a database's directory belongs to, and the suffix of its fork and segment. */
export function relationFileOf(name: string): { readonly number: number; readonly suffix: string } | undefined {
  const match = RELATION_FILE.exec(name);
  return match === null ? undefined : { number: Number(match[1]), suffix: match[2] ?? '' };
}

/** For paths outside the databases' directories. */
export function isSent(path: string, isDirectory: boolean, slots: readonly string[]): boolean {
  if (!isDirectory && !path.includes('/')) return path === 'PG_VERSION';
  return !NOT_SENT.test(path) || slots.some((name) => `${path}/`.startsWith(`pg_replslot/${name}/`));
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
