// Reads which tables replicate. The reasons for publishing a table can change later, so only the publication itself can tell.
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { byKey, RELATION_KEY } from '../check/inventory.ts';
import type { Copy } from '../copy/tables.ts';
import { asOwner } from '../staging/staging.ts';

export interface PublishedTable {
  readonly key: string;
  readonly name: string;
  /** Changes if the publication is altered, or if the table leaves it and returns. */
  readonly entry: string;
}

const IS_INTACT =
  'select from pg_publication where pubname = $1 and pubinsert and pubupdate and pubdelete and pubtruncate';

/** A table with a row filter or a column list does not count. Those exist from PostgreSQL 15 on. */
const PUBLISHED = `
  select ${RELATION_KEY} as key, format('%I.%I', nspname, relname) as name, p.xmin || '/' || r.oid as entry
  from pg_publication p join pg_publication_rel r on prpubid = p.oid
    join pg_class c on c.oid = prrelid join pg_namespace n on n.oid = relnamespace
  where pubname = $1 and coalesce(to_jsonb(r) ->> 'prqual', to_jsonb(r) ->> 'prattrs') is null`;

const SUBSCRIBED = `
  select ${RELATION_KEY} as key from pg_subscription s join pg_subscription_rel on srsubid = s.oid
    join pg_class c on c.oid = srrelid join pg_namespace n on n.oid = relnamespace
  where subname = $1 and srsubstate = 'r'`;

/** Whether the publication exists, and has every kind of change. */
export async function isPublishing(source: Query, name: string): Promise<boolean> {
  return (await source(IS_INTACT, [name])).length > 0;
}

export function publishedTables(source: Query, name: string): Promise<readonly PublishedTable[]> {
  return selectRows(source, PUBLISHED, [name]);
}

/** By key. A subscription ignores the tables that were published after it began. Throws Refusal unless the source is publishing. */
export async function replicatedTables(copy: Copy, source: Query): Promise<ReadonlyMap<string, PublishedTable>> {
  const { name } = copy.loader;
  if (!(await isPublishing(source, name)))
    throw new Refusal(IMPORT_ERRORS.schemaChanged({ objects: `publication ${name}` }));
  const subscribed = byKey(
    await asOwner(copy, copy.loader, (here) => selectRows<{ key: string }>(here, SUBSCRIBED, [name])),
  );
  return byKey((await publishedTables(source, name)).filter(({ key }) => subscribed.has(key)));
}
