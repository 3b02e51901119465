// The libraries that sort text on this host. An index that was built with another version may give wrong results.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import type { Query } from '../../feature.ts';
import { jsonRows, selectRow } from '../../query.ts';
import { defaultCollationsSql, LIBRARY_VERSIONS } from '../../../postgres/observe/fitness/compatibility-queries.ts';

export const COLLATION_FACTS = z.object({
  /** Null if the cluster has no collation that depends on the library. */
  libc: z.string().nullable(),
  icu: z.string().nullable(),
  /** The recorded version is replicated. So if two members sort a database differently, at least one of them lists it. */
  mismatches: z.array(z.object({ database: z.string(), recorded: z.string(), actual: z.string() })),
});
export type CollationFacts = Shape<typeof COLLATION_FACTS>;

export function collationFacts(query: Query, serverVersion: number): Promise<CollationFacts> {
  const databases = defaultCollationsSql(Math.floor(serverVersion / 10_000));
  return selectRow<CollationFacts>(
    query,
    `select ${LIBRARY_VERSIONS.c} as libc,
      ${LIBRARY_VERSIONS.i} as icu,
      ${jsonRows(`select distinct database, recorded, actual from (${databases}) d where recorded <> actual order by 1 limit 10`)} as mismatches`,
  );
}
