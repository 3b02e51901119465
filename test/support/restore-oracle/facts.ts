// Describes a database as named facts, so that two databases can be compared object by object.
import { reasonOf } from '../../../src/core/basics/thrown.ts';
import type { Query } from '../../../src/features/feature.ts';
import { type LoneServer, withQuery } from '../lone-server.ts';
import { definitionsOf } from '../round-trip.ts';
import { GRANTEES, type Probe } from './script.ts';

/** Each key starts with the kind of fact, as in `COMMENT public INDEX by_day` or `ROWS public.orders`. */
export type Facts = ReadonlyMap<string, string>;

const HEADING = /^-- Name: (.*); Type: ([A-Z ]+); Schema: (.*); Owner: (.*)\n/;
const OWNERSHIP = /^ALTER .* OWNER TO .*;$\n?/gm;
const OWN = "c.oid >= 16384 and not exists (select from pg_depend where objid = c.oid and deptype = 'e')";
const CHECKSUM = "count(*), md5(string_agg(whole::text, '''' order by whole::text))";
const nameOf = (catalog: string, oid = 'oid', column = '0'): string =>
  `(pg_identify_object('${catalog}'::regclass, ${oid}, ${column})).identity`;
const GRANTEE = `pg_get_userbyid(grantee) in (${GRANTEES.map((name) => `'${name}'`).join(', ')})`;

/** What pg_dump --schema-only does not show, and the rights of the generated roles without the grantors. */
const CATALOG = `
  select 'ROWS ' || ${nameOf('pg_class')} as key, case when relispopulated then query_to_xml(format('select %s from only %s whole',
      case relkind when 'S' then 'last_value, is_called' else '${CHECKSUM}' end, c.oid::regclass), true, true, '')::text end as value
    from pg_class c where ${OWN} and relkind in ('r', 'm', 'S')
  union all select 'VALID ' || ${nameOf('pg_class', 'indexrelid')}, indisvalid::text from pg_index join pg_class c on c.oid = indrelid where ${OWN} and relkind <> 't'
  union all select 'LARGE OBJECT ' || oid, md5(lo_get(oid)) from pg_largeobject_metadata
  union all select 'COMMENT LARGE OBJECT ' || oid, obj_description(oid, 'pg_largeobject') from pg_largeobject_metadata
  union all select 'ACL LARGE OBJECT ' || oid, lomowner::regrole || ' ' || coalesce(lomacl::text, '') from pg_largeobject_metadata
  union all select 'ACL DATABASE', datdba::regrole || ' ' || array(select unnest(datacl)::text order by 1)::text from pg_database where datname = current_database()
  union all select 'SETTING ' || lower(split_part(setting, '=', 1)), replace(setting, '"$user", ', '')
    from pg_db_role_setting join pg_database d on d.oid = setdatabase, unnest(setconfig) setting where datname = current_database() and setrole = 0
  union all select format('GRANT %s ON %s TO %s', privilege_type, object, grantee::regrole), is_grantable::text from (
      select ${nameOf('pg_class')}, relacl from pg_class where relacl is not null
      union all select ${nameOf('pg_class', 'attrelid', 'attnum')}, attacl from pg_attribute where attacl is not null
      union all select ${nameOf('pg_proc')}, proacl from pg_proc where proacl is not null union all select nspname, nspacl from pg_namespace
      union all select ${nameOf('pg_type')}, typacl from pg_type where typacl is not null) objects(object, acl), aclexplode(acl) where ${GRANTEE}`;

/** Planning a query on a table already looks into the functions of its indexes, so the session searches every schema. */
export function inDatabase<T>(
  { target }: LoneServer,
  database: string,
  work: (query: Query) => Promise<T>,
): Promise<T> {
  return withQuery({ ...target, database }, async (query) => {
    await query(`set timezone = UTC; set datestyle = ISO; set extra_float_digits = 3; set jit = off;
      select set_config('search_path', string_agg(quote_ident(nspname), ',' order by nspname), false) from pg_namespace where nspname !~ '^(pg_|inform)'`);
    return work(query);
  });
}

export async function factsOf(server: LoneServer, database: string, probes: readonly Probe[]): Promise<Facts> {
  const facts = new Map<string, string>();
  for (const entry of await definitionsOf(server, database)) {
    const [heading = '', name, type, schema, owner = ''] = HEADING.exec(`${entry}\n`) ?? [];
    const key = `${type} ${schema} ${name}`;
    const text = `${entry}\n`.slice(heading.length).replaceAll(OWNERSHIP, '').trim();
    facts.set(key, type === 'ACL' ? text.split('\n').toSorted().join('\n') : text);
    facts.set(`OWNER OF ${key}`, owner);
  }
  for (const { key, value } of await inDatabase(server, database, (query) => query(CATALOG)))
    facts.set(String(key), String(value));
  return new Map([...facts, ...(await answersOf(server, database, probes))]);
}

/** The queries use the indexes, so they show one that was built with another meaning of its function. */
export function answersOf(server: LoneServer, database: string, probes: readonly Probe[]): Promise<Facts> {
  return inDatabase(server, database, async (query) => {
    await query('set enable_seqscan = off; set enable_sort = off');
    const answers = new Map<string, string>();
    for (const { path, sql } of probes) {
      await query(`set search_path = ${path}`);
      answers.set(`ANSWER ${sql}`, await query(sql).then((rows) => rows.map(({ id }) => id).join(), reasonOf));
    }
    return answers;
  });
}

/** A table and its children, described without any name that a copy beside them must change. */
const SHAPE = `with recursive family(oid) as (select $1::regclass::oid union select inhrelid from pg_inherits join family on inhparent = family.oid)
  select kind as key, string_agg(text, E'\\n' order by text) as value from family f, lateral (
    select 'TABLE', concat_ws(' ', relkind, relpersistence, relowner::regrole, array(select unnest(relacl)::text order by 1), reloptions, relreplident, relrowsecurity, obj_description(oid, 'pg_class'))
      from pg_class where oid = f.oid
    union all select 'ROWS', query_to_xml(format('select ${CHECKSUM} from only %s whole', f.oid::regclass), true, true, '')::text
    union all select 'COLUMNS', concat_ws(' ', attname, atttypid::regtype, attnotnull, atthasdef, attgenerated, attstorage, attacl, col_description(f.oid, attnum))
      from pg_attribute where attrelid = f.oid and attnum > 0 and not attisdropped
    union all select 'INDEXES', concat_ws(' ', indisunique, indisvalid, indisclustered, substring(pg_get_indexdef(indexrelid) from ' USING .*'), obj_description(indexrelid, 'pg_class'))
      from pg_index where indrelid = f.oid
    union all select case contype when 'f' then 'FOREIGN KEYS' else 'CONSTRAINTS' end, concat_ws(' ', pg_get_constraintdef(oid), obj_description(oid, 'pg_constraint'))
      from pg_constraint where conrelid = f.oid and contype <> 'n'
    union all select 'POLICIES', concat_ws(' ', polname, polcmd, polroles, pg_get_expr(polqual, f.oid), obj_description(oid, 'pg_policy')) from pg_policy where polrelid = f.oid
    union all select 'TRIGGERS', concat_ws(' ', tgname, tgenabled, tgfoid::regproc, obj_description(oid, 'pg_trigger')) from pg_trigger where tgrelid = f.oid and not tgisinternal
    union all select 'RULES', concat_ws(' ', rulename, obj_description(oid, 'pg_rewrite')) from pg_rewrite where ev_class = f.oid
    union all select 'STATISTICS', concat_ws(' ', pg_get_statisticsobjdef_columns(oid), obj_description(oid, 'pg_statistic_ext')) from pg_statistic_ext where stxrelid = f.oid
  ) parts(kind, text) group by kind`;

export async function shapeOf(server: LoneServer, database: string, table: string): Promise<Facts> {
  const rows = await inDatabase(server, database, (query) => query(SHAPE, [table]));
  return new Map(rows.map(({ key, value }) => [String(key), String(value)]));
}

export function only(facts: Facts, isWanted: (key: string) => boolean): Facts {
  return new Map([...facts].filter(([key]) => isWanted(key)));
}

/** Lists the facts in which a copy differs. If pg_restore's copy words a definition in another way, ours may do so too. */
export function differences(original: Facts, copy: Facts, reference: Facts = original): readonly string[] {
  const isReworded = (key: string): boolean =>
    !/^(ROWS|ANSWER|VALID) /.test(key) && reference.has(key) && copy.get(key) === reference.get(key);
  return [...new Set([...original.keys(), ...copy.keys()])]
    .filter((key) => copy.get(key) !== original.get(key) && !isReworded(key))
    .map((key) => {
      const verdict = reference.get(key) === original.get(key) ? '' : ' (pg_restore differs too)';
      const wanted = original.get(key);
      const found = copy.get(key);
      return `${key}: expected ${linesOnlyIn(wanted, found)}, found ${linesOnlyIn(found, wanted)}${verdict}`;
    });
}

function linesOnlyIn(text: string | undefined, other = ''): string {
  if (text === undefined) return 'nothing';
  return JSON.stringify(
    text
      .split('\n')
      .filter((line) => !other.split('\n').includes(line))
      .join('\n') || '...',
  );
}
