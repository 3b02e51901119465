// Finds the indexes and other stored results that a new major version, or a new collation library, would compute differently.
// In a major upgrade, the same statement runs on the old version for the plan, and on the new one for the rebuild.
import { z } from 'zod';

export type Query = (text: string, values?: readonly unknown[]) => Promise<readonly Record<string, unknown>[]>;

export const TEXT_CHANGES = z.object({
  from: z.int(),
  to: z.int(),
  /** The databases that use a collation with a new version. */
  icu: z.array(z.string()),
  libc: z.array(z.string()),
  /** Those with a dictionary file that differs. */
  dictionaries: z.array(z.string()),
  unaccent: z.array(z.string()),
});
export type TextChanges = z.infer<typeof TEXT_CHANGES>;

/** The first transaction ID and OID after the change. An index with a later catalog row and file has been rebuilt. */
export const BOUNDARY = z.object({ xid: z.string(), oid: z.string() });
export type Boundary = z.infer<typeof BOUNDARY>;

export interface Affected {
  readonly database: string;
  /** leftover: an invalid index from a concurrent rebuild. */
  readonly kind:
    | 'unique index'
    | 'index'
    | 'exclusion constraint'
    | 'leftover'
    | 'partition key'
    | 'check constraint'
    | 'column'
    | 'materialized view';
  /** Quoted for SQL. */
  readonly name: string;
  readonly reason: string;
  readonly bytes: number;
}

/** As in pg_collation. */
export function changedProviders({ icu, libc }: TextChanges, database: string): readonly string[] {
  return [...(icu.includes(database) ? ['i'] : []), ...(libc.includes(database) ? ['c'] : [])];
}

/** Nearly every major version has new Unicode tables. They change the builtin provider's letters and cases, but not its order. */
const CHANGED_COLLATIONS = `db AS (SELECT coalesce(j ->> 'datlocprovider', 'c') AS provider, coalesce(j ->> 'datlocale', datcollate::text) AS locale,
    pg_encoding_max_length(encoding) > 1 AS is_multibyte FROM pg_database d, to_jsonb(d) j WHERE datname = current_database()),
  changed AS (SELECT oid, is_exact, provider <> 'b' AS sorts,
      CASE provider WHEN 'b' THEN 'Unicode' WHEN 'i' THEN 'ICU' ELSE 'libc' END || ' version' AS reason
    FROM (SELECT 100::oid AS oid, true AS is_exact, provider, locale FROM db
      UNION ALL SELECT oid, collisdeterministic, collprovider::text, coalesce(to_jsonb(c) ->> 'colllocale', collcollate::text) FROM pg_collation c) c
    WHERE CASE provider WHEN 'b' THEN locale <> 'C' AND $2::int <> $3::int ELSE provider = ANY ($1::text[]) AND (provider = 'i' OR locale !~* '^(C|POSIX)([.]|$)') END)`;

/**
 * Changes to single functions, by a pattern for their source or library. PostgreSQL 18 and 19 moved text search and some extensions
 * from LC_CTYPE to the database's locale provider. 18 also changed how ltree folds case. Stemmers change without
 * advice to reindex: "added" is "ad" in 17 and "add" in 18, and "university" is "univers" in 18 and "universiti" in 19.
 */
const TEXT_SEARCH = 'to_tsvector|to_tsquery|ts_lexize';
const CHANGED_FUNCTIONS = `patterns(pattern, reason) AS (
    SELECT 'unicode_(normalize|is_normalized|assigned)|\\m(normalize *[(]|normalized\\M)', 'Unicode version' WHERE $2::int <> $3::int
    UNION ALL SELECT '${TEXT_SEARCH}|trgm|ltree|citext', reason FROM changed WHERE oid = 100
    UNION ALL SELECT '${TEXT_SEARCH}|trgm|ltree|fuzzystrmatch', 'locale handling' FROM db WHERE provider <> 'c' AND $2::int < 19 AND $3::int >= 18 AND $2 <> $3
    UNION ALL SELECT 'ltree', 'case folding' FROM db WHERE is_multibyte AND $2 < 18 AND $3 >= 18
    UNION ALL SELECT '${TEXT_SEARCH}', 'stemmers' WHERE $2 <> $3 AND ($2 < 14 OR $3 >= 18)
    UNION ALL SELECT '${TEXT_SEARCH}', 'dictionary files' WHERE $4::bool OR $5::bool AND EXISTS (
      SELECT FROM pg_ts_config_map JOIN pg_ts_dict d ON d.oid = mapdict WHERE dictinitoption ~ 'rules')
    UNION ALL SELECT 'unaccent', 'unaccent rules' WHERE $5)`;

const OBJECTS = `objects(kind, name, bytes, collations, classes, tree) AS (
    SELECT CASE WHEN NOT indisvalid THEN 'leftover' WHEN indisexclusion THEN 'exclusion constraint' WHEN indisunique THEN 'unique index' ELSE 'index' END,
      c.oid::regclass::text, relpages::float8 * current_setting('block_size')::int, indcollation::oid[], indclass::oid[], concat(indexprs, indpred)
    FROM pg_index JOIN pg_class c ON c.oid = indexrelid
    WHERE indrelid >= 16384 AND relkind = 'i' AND relpersistence <> 't' AND relnamespace <> 'pg_toast'::regnamespace
      AND CASE WHEN indisvalid THEN (age(c.xmin) BETWEEN 0 AND age($6::xid) - 1 AND relfilenode > $7::oid) IS NOT TRUE
        ELSE $7 IS NOT NULL AND relname ~ '_cc(new|old)[0-9]*$' END
    UNION ALL SELECT 'partition key', partrelid::regclass::text, 0, ARRAY(SELECT CASE WHEN partstrat = 'r' OR NOT collisdeterministic THEN k END
        FROM unnest(partcollation::oid[]) WITH ORDINALITY u(k, n) LEFT JOIN pg_collation ON oid = k ORDER BY n), partclass::oid[], partexprs::text
      FROM pg_partitioned_table
    UNION ALL SELECT 'check constraint', format('%I on %s', conname, CASE conrelid WHEN 0 THEN contypid::regtype::text ELSE conrelid::regclass::text END),
      0, NULL, NULL, conbin::text FROM pg_constraint WHERE contype = 'c' AND oid >= 16384 AND conislocal
    UNION ALL SELECT 'column', format('%s.%I', attrelid::regclass, attname), 0, NULL, NULL, CASE attgenerated WHEN 's' THEN adbin::text
        ELSE format(':funcid %s :inputcollid 0', 'to_tsvector(text)'::regprocedure::oid) END
      FROM pg_attribute JOIN pg_class c ON c.oid = attrelid LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
      WHERE (attgenerated = 's' OR atttypid = 'tsvector'::regtype) AND relkind IN ('r', 'p') AND attislocal AND NOT attisdropped
    UNION ALL SELECT 'materialized view', ev_class::regclass::text, 0, NULL, NULL, ev_action::text
      FROM pg_rewrite JOIN pg_class c ON c.oid = ev_class WHERE relkind = 'm')`;

/** Hashes and the pattern classes compare bytes. A jsonb, row or range value has no collation, but the text inside it has one. */
const BY_KEY = `keys AS (SELECT kind, name, bytes, coll, opcname, opcfamily, opcintype, amname
    FROM objects, unnest(collations, classes) k(coll, class) JOIN pg_opclass o ON o.oid = class JOIN pg_am a ON a.oid = opcmethod),
  by_key AS (SELECT kind, name, bytes, reason FROM keys JOIN changed ON oid = coll
      WHERE sorts AND (NOT is_exact OR amname <> 'hash' AND opcname !~ '_pattern_ops$')
    UNION ALL SELECT kind, name, bytes, reason FROM keys, changed WHERE sorts AND oid = 100 AND amname = 'btree' AND opcintype = 'jsonb'::regtype
    UNION ALL SELECT kind, name, bytes, reason FROM keys, changed WHERE sorts AND opcintype = 'record'::regtype
      AND oid IN (SELECT attcollation FROM pg_attribute WHERE attrelid >= 16384)
    UNION ALL SELECT kind, name, bytes, reason FROM keys, changed WHERE sorts AND opcname ~ 'range_'
      AND oid IN (SELECT rngcollation FROM pg_range)
    UNION ALL SELECT kind, name, bytes, reason FROM keys JOIN pg_amproc ON amprocfamily = opcfamily JOIN pg_proc p ON p.oid = amproc
      JOIN patterns ON probin ~* pattern)`;

/** A function in SQL or a procedural language is read as text, with those that it names. It may use the default collation or that of its input. */
const BY_CALL = `calls AS (SELECT DISTINCT kind, name, bytes, coalesce(m[1]::oid, 'text_lt'::regproc::oid) AS func, m[2]::oid AS coll
    FROM objects, regexp_matches(tree, '(?:funcid ([0-9]+)|MINMAXEXPR|ROWCOMPAREEXPR) [^{}]*:inputcollids? (?:[(]o (?:0 )*)?([0-9]+)', 'g') m),
  functions AS NOT MATERIALIZED (SELECT oid, proname, oid >= 16384 AND prolang NOT IN (12, 13) AS is_text,
    CASE WHEN prosrc = '' THEN pg_get_functiondef(oid) ELSE concat(probin, ' ', prosrc) END AS source FROM pg_proc WHERE prokind = 'f'),
  reached AS (SELECT oid AS func, is_text, source FROM functions WHERE oid IN (SELECT func FROM calls)
    UNION SELECT func, f.is_text, f.source FROM reached r, regexp_matches(r.source, '(\\w+)"?\\s*[(]', 'g') m, functions f
      WHERE r.is_text AND f.oid >= 16384 AND lower(f.proname) = lower(m[1])),
  by_call AS (SELECT kind, name, bytes, reason FROM calls JOIN reached USING (func) JOIN patterns ON source ~* pattern
    UNION ALL SELECT kind, name, bytes, reason FROM calls JOIN functions f ON f.oid = func JOIN changed c ON c.oid = coll
      WHERE func >= 16384 OR NOT is_exact OR sorts AND proname ~ '(lt|le|gt|ge|cmp|larger|smaller)$'
        OR proname ~ '^(lower|upper|initcap|casefold|regexp_.*)$|(regexeq|regexne|icn?like)$' OR source ~ 'textregexsubstr|similar'
    UNION ALL SELECT kind, name, bytes, reason FROM calls JOIN reached USING (func), changed c
      WHERE is_text AND (c.oid = 100 OR source ~* '\\mcollate\\M' AND sorts))`;

const AFFECTED = `WITH RECURSIVE ${CHANGED_COLLATIONS}, ${CHANGED_FUNCTIONS}, ${OBJECTS}, ${BY_KEY}, ${BY_CALL}
SELECT current_database() AS database, kind, name, bytes, min(reason) AS reason FROM (TABLE by_key UNION ALL TABLE by_call) found
GROUP BY kind, name, bytes ORDER BY kind, name`;

/** In the database that `query` is connected to. With `since`, it leaves out the indexes that have been rebuilt. */
export async function affectedIn(
  query: Query,
  database: string,
  changes: TextChanges,
  since?: Boundary,
): Promise<readonly Affected[]> {
  const { from, to, dictionaries, unaccent } = changes;
  const files = [dictionaries.includes(database), unaccent.includes(database)];
  // The planner expects few rows here, and its nested loops would take quadratic time on a large schema.
  await query('SET standard_conforming_strings = on; SET enable_nestloop = off');
  const values = [changedProviders(changes, database), from, to, ...files, since?.xid ?? null, since?.oid ?? null];
  return (await query(AFFECTED, values)) as unknown as readonly Affected[];
}
