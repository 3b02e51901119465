// Removes the original's large objects from a masked copy. Deleting the rows that refer to them leaves them readable.
import type { Query } from '../../feature.ts';
import { asSuperuser } from '../../import/target.ts';
import { selectRow } from '../../query.ts';
import type { Job } from '../as-dumped.ts';
import { SESSION } from '../replace-role.ts';

/** Each removal holds a lock until its commit. */
const PER_TRANSACTION = 500;
const UNLINK = 'select count(lo_unlink(oid)) as count from pg_largeobject_metadata where oid = any($1::oid[])';

/** `mask` can still read them, and those that it creates stay. Returns notes. */
export function withoutLargeObjects({ target, scratch }: Job, mask: () => Promise<void>): Promise<readonly string[]> {
  const work = async (query: Query): Promise<readonly string[]> => {
    await query(`${SESSION}; SET search_path = pg_catalog`);
    // The mask would find a temporary table if it loops over the catalog.
    await query('DECLARE originals CURSOR WITH HOLD FOR SELECT oid FROM pg_largeobject_metadata');
    await mask();
    let removed = 0;
    for (;;) {
      const oids = (await query(`FETCH ${PER_TRANSACTION} FROM originals`)).map(({ oid }) => oid);
      if (oids.length === 0) break;
      removed += (await selectRow<{ count: number }>(query, UNLINK, [oids])).count;
    }
    return removed === 0
      ? []
      : [
          `removed the original's large objects (${removed}); if the copy's users may read them, add --keep-large-objects`,
        ];
  };
  return asSuperuser(target, work, scratch);
}
