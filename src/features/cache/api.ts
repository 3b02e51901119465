// The routes below /kornak/cache. Those of a preparation are in src/client/operations, beside their caller.
import { z } from 'zod';
import { endpointsOf, type Shape } from '../../client/endpoint.ts';
import { RELATION_FILE } from '../checksums/record.ts';

const CACHE_STATUS = z.object({
  /** `unused`: this replica is not next in line. `backoff`: the pages did not stay in memory, or could not be read. */
  state: z.enum(['off', 'primary', 'unused', 'starting', 'warming', 'warm', 'backoff']),
  /** The size of the primary's list, and how much of that this member has read. */
  wanted_bytes: z.number(),
  read_bytes: z.number(),
  reason: z.string().optional(),
});
export type CacheStatus = Shape<typeof CACHE_STATUS>;

const LISTED_FILE = z.object({
  /** Relative to the data directory. */
  path: z.string().regex(RELATION_FILE),
  count: z.int().positive(),
  /** One bit for each page, lowest first, compressed with raw DEFLATE and encoded in base64. */
  pages: z.string(),
});
export type ListedFile = Shape<typeof LISTED_FILE>;

const BUFFERS = z.object({
  /** Changes with each list. Null while one is being made. */
  id: z.string().nullable(),
  page_bytes: z.int().min(1_024).max(32_768),
  /** A counter of the pages that queries have used. */
  page_uses: z.number(),
  /** The most used first. Empty if the caller has this list. */
  files: z.array(LISTED_FILE),
  /** The `offset` of the next part. */
  next: z.int().nullable(),
});
export type Buffers = Shape<typeof BUFFERS>;

const { endpoint } = endpointsOf('cache');

export const CACHE_API = {
  status: endpoint('GET', '/', CACHE_STATUS),
  buffers: endpoint('GET', '/buffers', BUFFERS),
};
