// The libraries that sort text on this host. An index that was built with another version may give wrong results.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import type { Query } from '../../feature.ts';
import { jsonRows, selectRow } from '../../query.ts';
import { defaultCollationsSql } from '../../../postgres/fitness/compatibility-queries.ts';

export const COLLATION_FACTS = z.object({
  /** Null if the cluster has no collation that depends on the library. */
  libc: z.string().nullable(),
  icu: z.string().nullable(),
  /** The recorded version is replicated. So if two members sort a database differently, at least one of them lists it. */
  mismatches: z.array(z.object({ database: z.string(), recorded: z.string(), actual: z.string() })),
});
export type CollationFacts = Shape<typeof COLLATION_FACTS>;

function libraryVersion(condition: string): string {
  return `pg_collation_actual_version((select oid from pg_collation where ${condition} limit 1))`;
}

export function collationFacts(query: Query, serverVersion: number): Promise<CollationFacts> {
  const databases = defaultCollationsSql(Math.floor(serverVersion / 10_000));
  return selectRow<CollationFacts>(
    query,
    `select ${libraryVersion(`collprovider = 'c' and collversion is not null`)} as libc,
      ${libraryVersion(`collname = 'und-x-icu'`)} as icu,
      ${jsonRows(`select distinct * from (${databases}) d where recorded <> actual order by 1 limit 10`)} as mismatches`,
  );
}
