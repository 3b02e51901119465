// Finds the sequences of one database that are running out of values.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import type { Query } from '../../feature.ts';
import { jsonRows, selectRows } from '../../query.ts';

const WARNING_PERCENT = 75;

/** Names are quoted for SQL. Values are text, because they have 64 bits. */
export const SEQUENCE_FACTS = z.object({
  database: z.string(),
  oid: z.number(),
  name: z.string(),
  last_value: z.string(),
  /** Its own MAXVALUE, or MINVALUE if it descends. */
  limit: z.string(),
  is_descending: z.boolean(),
  /** Of its own range. It is 0 if the sequence cycles. */
  own_percent: z.number(),
  /** The columns whose type is nearly too small, the fullest first. */
  columns: z.array(z.object({ table: z.string(), name: z.string(), type: z.string(), percent: z.number() })),
  /** The highest of those shares. */
  percent: z.number(),
});
export type SequenceFacts = Shape<typeof SEQUENCE_FACTS>;

/** A statement keeps a lock on each sequence that it has read, and the lock table may have room for only a few thousand. */
const BATCH = 200;
/** In a sequence's comment. A retired sequence would otherwise keep the alert open, and so hide the next one. */
const IGNORED = 'kornak:ignore';
const COLUMNS_MAX = 20;
/** A smaller value is far from the limit of a smallint, so its columns are not looked up. */
const SMALL_VALUE = 16_000;

const SEQUENCES = `
  select seqrelid::bigint as oid, seqrelid in (
    select relation from pg_locks where locktype = 'relation' and mode in ('ShareRowExclusiveLock', 'AccessExclusiveLock')
      and database = (select oid from pg_database where datname = current_database())) as is_locked
  from pg_sequence join pg_class c on c.oid = seqrelid where relpersistence <> 't'`;

/** A default such as `nextval('s') % 100` does not store the value. Without a relation, pg_get_expr takes no lock. */
const IS_NEXTVAL = String.raw`pg_get_expr(adbin, 0) ~ '^\(*nextval\(''([^'']|'''')*''::regclass\)(\)::[\w."]+)*$'`;

/** One lookup by a catalog's index. After a restore or a large migration, stale statistics would make a plain join quadratic. */
function lookup(catalog: string, key: string): string {
  return `lateral (select * from ${catalog} where ${key} offset 0) ${catalog}`;
}

/** The columns with the sequence as their default, and its owner if that has no default. */
const FILLED_COLUMNS = `
  select adrelid as relid, adnum as num
  from ${lookup('pg_depend', `refclassid = 'pg_class'::regclass and refobjid = seqrelid`)}, ${lookup('pg_attrdef', 'oid = objid')}
  where classid = 'pg_attrdef'::regclass and case when adbin::text like '%{VAR %' then false else ${IS_NEXTVAL} end
  union all
  select attrelid, attnum from ${lookup('pg_depend', `classid = 'pg_class'::regclass and objid = seqrelid`)},
    ${lookup('pg_attribute', 'attrelid = refobjid and attnum = refobjsubid')}
  where refclassid = 'pg_class'::regclass and not atthasdef`;

/** Foreign keys are often forgotten when a key is widened. pg_constraint has no index on the referenced table. */
const REFERRING_COLUMNS = `
  select conrelid, conkey[array_position(confkey, filled.num)]
  from ${lookup('pg_depend', `refclassid = 'pg_class'::regclass and refobjid = filled.relid and refobjsubid = filled.num`)},
    ${lookup('pg_constraint', 'oid = objid')}
  where classid = 'pg_constraint'::regclass and confrelid = filled.relid`;

/** A domain has the output function of its base type. An inherited column is widened through its parent. */
const NARROW_COLUMNS = `
  select distinct attrelid::regclass::text as table, quote_ident(attname) as name, type, percent
  from (${FILLED_COLUMNS}) filled, lateral (select filled.relid, filled.num union all ${REFERRING_COLUMNS}) used,
  ${lookup('pg_attribute', 'attrelid = used.relid and attnum = used.num')}, ${lookup('pg_type', 'oid = atttypid')}
  join (values ('int2out'::regproc, 'smallint', 32767), ('int4out', 'integer', 2147483647)) types (output, type, top)
    on output = typoutput,
  lateral (select least(100, trunc(100 * reached / top, 1)) as percent) share
  where attinhcount = 0 and top <= high and not (seqcycle and high <= top::bigint + (seqincrement < 0)::int)
    and percent >= ${WARNING_PERCENT}
  order by percent desc, 1, 2 limit ${COLUMNS_MAX}`;

/** `low`, `reached` and `high` are mirrored for a descending sequence. Negative values before its start were never used. */
const READINGS = `
  readings as materialized (
    select s.*, direction, direction * pg_sequence_last_value(seqrelid) as reached,
      greatest(least(direction * seqmin, direction * seqmax), least(0, direction * seqstart)) as low,
      greatest(direction * seqmin, direction * seqmax) as high
    from pg_sequence s, sign(seqincrement::numeric) direction where seqrelid = any($1::oid[]))`;

const OWN_PERCENT = `case when seqcycle then 0 when reached + direction * seqincrement > high then 100
  else trunc(100 * (reached - low) / greatest(1, high - low), 1) end`;

/** Planning the next statement takes longer than the rest of a visit to a small database, which seldom needs it. */
const CANDIDATES = `with ${READINGS}
  select seqrelid::bigint as oid from readings where reached >= ${SMALL_VALUE} or ${OWN_PERCENT} >= ${WARNING_PERCENT}`;

const NEARLY_USED = `
  with ${READINGS},
  shares as materialized (
    select *, ${OWN_PERCENT} as own_percent,
      case when reached < ${SMALL_VALUE} then '[]' else ${jsonRows(NARROW_COLUMNS)} end as columns
    from readings where reached is not null)
  select current_database() as database, seqrelid::bigint as oid, seqrelid::regclass::text as name,
    (direction * reached)::text as last_value, (direction * high)::text as limit, direction < 0 as is_descending,
    own_percent, columns, percent
  from shares, greatest(own_percent, (columns -> 0 ->> 'percent')::numeric) percent
  where case when percent >= ${WARNING_PERCENT} then coalesce(obj_description(seqrelid, 'pg_class'), '') !~ '${IGNORED}' end`;

/** A sequence that a migration has locked keeps its `earlier` reading. */
export async function nearlyUsedSequences(
  query: Query,
  earlier: readonly SequenceFacts[],
): Promise<readonly SequenceFacts[]> {
  const all = await selectRows<{ oid: number; is_locked: boolean }>(query, SEQUENCES);
  const found = earlier.filter(({ oid }) => all.some((each) => each.oid === oid && each.is_locked));
  const oids = all.filter((each) => !each.is_locked).map(({ oid }) => oid);
  for (let first = 0; first < oids.length; first += BATCH) {
    const candidates = await selectRows<{ oid: number }>(query, CANDIDATES, [oids.slice(first, first + BATCH)]);
    if (candidates.length > 0)
      found.push(...(await selectRows<SequenceFacts>(query, NEARLY_USED, [candidates.map(({ oid }) => oid)])));
  }
  return found.toSorted((a, b) => b.percent - a.percent);
}
