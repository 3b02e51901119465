// Drops the copy's foreign keys that would stop a replicated TRUNCATE, and creates them again at the finish. A subscription truncates
// only the published tables, and fails if any other table refers to them. That includes the parent of published partitions.
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { RELATION_KEY, smallest } from '../check/inventory.ts';
import type { Copy } from '../copy/tables.ts';
import { asOwner } from '../staging/staging.ts';

export interface ForeignKey {
  readonly drop: string;
  readonly create: string;
  /** Whether checking it takes too long for the time in which writes are stopped. */
  readonly isLarge: boolean;
}

/** How much replicated data the finish may read to check foreign keys. */
const CHECKED_BYTES = 128 * 2 ** 20;
export const FOREIGN_KEY_VIOLATION = '23503';

const leavesOf = (table: string): string =>
  `array(select oid from pg_class where relkind = 'r' and oid = any(array(select relid::oid from pg_partition_tree(${table})) || ${table}))`;

/** $1 has the keys of the replicated tables. A key's size counts only those, because the finish reads the others anyway. */
const BLOCKING = `
  with replicated(tables) as (select array_agg(c.oid) from pg_class c join pg_namespace n on n.oid = relnamespace
    where ${RELATION_KEY} in (select unnest($1::text[])))
  select format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname) as drop,
    format('ALTER TABLE %1$s ADD CONSTRAINT %2$I %3$s; COMMENT ON CONSTRAINT %2$I ON %1$s IS %4$L', conrelid::regclass, conname,
      pg_get_constraintdef(k.oid), obj_description(k.oid, 'pg_constraint')) as create,
    (select coalesce(sum(pg_relation_size(leaf)), 0) from unnest(referring) leaf where leaf = any(tables)) as bytes
  from pg_constraint k join pg_class t on t.oid = conrelid, replicated,
    lateral (select ${leavesOf('conrelid')} as referring, ${leavesOf('confrelid')} as referred offset 0) leaves
  where contype = 'f' and conparentid = 0 and conrelid <> all(tables) and referred && tables and pg_has_role(relowner, 'usage')`;

/** `replicated` has the keys of the tables that replicate. */
export async function blockingKeys(copy: Copy, replicated: Iterable<string>): Promise<readonly ForeignKey[]> {
  const keys = await asOwner(copy, copy.loader, (here) =>
    selectRows<{ drop: string; create: string; bytes: number }>(here, BLOCKING, [[...replicated]]),
  );
  const small = new Set(smallest(keys, CHECKED_BYTES));
  return keys.map((key) => ({ drop: key.drop, create: key.create, isLarge: !small.has(key) }));
}

/** Each key's definition is stored in the copy, by the transaction that drops it. Row security keeps all but the owner out. */
export async function suspendKeys(copy: Copy, keys: readonly ForeignKey[]): Promise<void> {
  const { name } = copy.loader;
  if (keys.length === 0) return;
  await asOwner(copy, copy.loader, async (here) => {
    await here(`CREATE SCHEMA IF NOT EXISTS ${name};
      CREATE TABLE IF NOT EXISTS ${name}.foreign_keys (statement text NOT NULL, is_large bool NOT NULL);
      ALTER TABLE ${name}.foreign_keys ENABLE ROW LEVEL SECURITY`);
    for (const { drop, create, isLarge } of keys) {
      await here(`BEGIN; ${drop}`);
      await here(`insert into ${name}.foreign_keys values ($1, $2)`, [create, isLarge]);
      await here('COMMIT');
    }
  });
}

/** Undefined if no key was ever suspended. */
async function storedKeys({ loader }: Copy, here: Query): Promise<string | undefined> {
  const table = `${loader.name}.foreign_keys`;
  return (await here('select where to_regclass($1) is not null', [table])).length > 0 ? table : undefined;
}

/** Deletes the suspended keys of tables that are about to be dropped. */
export async function forgetKeys(copy: Copy, here: Query, names: readonly string[]): Promise<void> {
  const table = await storedKeys(copy, here);
  if (table === undefined) return;
  await here(
    `delete from ${table} using unnest($1::text[]) name where starts_with(statement, format('ALTER TABLE %s ADD ', to_regclass(name)))`,
    [names],
  );
}

/** A large key that fails for rows that do not replicate stays suspended until the finish has copied them. */
export function restoreKeys(copy: Copy, which: 'large' | 'all'): Promise<void> {
  return asOwner(copy, copy.loader, async (here) => {
    const table = await storedKeys(copy, here);
    if (table === undefined) return;
    for (const { statement } of await here(`select statement from ${table} where is_large or $1`, [which === 'all'])) {
      copy.progress({ phase: 'checking foreign keys' });
      try {
        await here(`BEGIN; ${String(statement)}`);
        await here(`delete from ${table} where statement = $1`, [statement]);
        await here('COMMIT');
      } catch (error) {
        if (which === 'all' || !(error instanceof SqlFailure && error.code === FOREIGN_KEY_VIOLATION)) throw error;
        await here('ROLLBACK');
      }
    }
  });
}
