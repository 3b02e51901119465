// Compares what the catalogs need with what this host has. The queries use indexes or small catalogs, and load no library.
import type { Deadline } from '../../../system/deadline.ts';
import type { Sql } from '../../access/sql/sql-connection.ts';
import { type CollationVersion, isMarked, type Provider, type SortLibraries } from '../../../core/model/collations.ts';

/** PostgreSQL 13 gives C.UTF-8 a version too. */
const HAS_VERSION = `collversion is not null and coalesce(collcollate, '') !~* '^C[.]'`;

const DATABASES = `
  select datname as database, datlocprovider::text as provider, datcollversion as recorded, pg_database_collation_actual_version(oid) as actual
  from pg_database where datallowconn and datconnlimit <> -2 and datcollversion is not null`;

/** Before PostgreSQL 15, only the collation that initdb created for the same locale has a version. It may spell UTF-8 as utf8. */
const DATABASES_BEFORE_15 = `
  select datname as database, 'c' as provider, collversion as recorded, pg_collation_actual_version(c.oid) as actual
  from pg_database join pg_collation c on lower(replace(collname, '-', '')) = lower(replace(datcollate, '-', ''))
  where datallowconn and datconnlimit <> -2 and collprovider = 'c' and ${HAS_VERSION}`;

/** Selects the `recorded` and the `actual` version of the default collation of each `database`. */
export function defaultCollationsSql(majorVersion: number): string {
  return majorVersion >= 15 ? DATABASES : DATABASES_BEFORE_15;
}

/** initdb imports hundreds of collations. Only those that an object depends on matter. pg_depend omits the built-in `unicode`, 963. */
const USED_COLLATIONS = `
  with used as materialized (
    select c.oid, collname, collprovider, collversion from pg_collation c, lateral (
      select from pg_depend where refclassid = 'pg_collation'::regclass and refobjid = c.oid and objid >= 16384
      union all select from pg_index where c.oid = 963 and c.oid = any (indcollation) limit 1) d
    where ${HAS_VERSION})
  select collname as name, collprovider::text as provider, collversion as recorded, pg_collation_actual_version(oid) as actual from used`;

/** Selects each `file` of each `extension` in the current database. */
export const LIBRARIES = `
  select distinct extname as extension, probin as file
  from pg_extension e
    join pg_depend d on refclassid = 'pg_extension'::regclass and refobjid = e.oid and deptype = 'e'
    join pg_proc p on classid = 'pg_proc'::regclass and p.oid = objid
  where probin is not null order by 1, 2`;

/** Searches as the server does. From PostgreSQL 18, it also looks for `$libdir/NAME` in dynamic_library_path. */
const MISSING_FILES = String.raw`
  select file from unnest($1::text[], $2::text[]) f(file, search),
    (select setting as libdir from pg_config where name = 'PKGLIBDIR') c,
    lateral (select case when current_setting('server_version_num')::int >= 180000
      then regexp_replace(file, '^\$libdir/', '') else file end as name) n
  where not exists (
    select from (select file union all select dir || '/' || name from unnest(string_to_array(search, ':')) dir) p(path),
      unnest(array['', '.so']) suffix
    where not (pg_stat_file(replace(path, '$libdir', libdir) || suffix, true)).isdir)`;

export interface Library {
  readonly extension: string;
  readonly file: string;
  /** The database's `dynamic_library_path`. */
  readonly search: string;
}

export interface DatabaseNeeds {
  readonly libraries: readonly Library[];
  readonly collations: readonly UsedCollation[];
  readonly lacksLocale?: true;
}

export interface UsedCollation extends CollationVersion {
  readonly database: string;
  /** Undefined for the database's default. */
  readonly name?: string;
}

/** Templates are left out, because a session there delays CREATE DATABASE. */
export const DATABASE_NAMES =
  'select datname from pg_database where datallowconn and datconnlimit <> -2 and not datistemplate order by 1';

export async function listDatabases(sql: Sql, deadline: Deadline): Promise<readonly string[]> {
  return (await sql.query(DATABASE_NAMES, deadline)).map((row) => String(row['datname']));
}

export function defaultCollations(sql: Sql, major: number, deadline: Deadline): Promise<readonly UsedCollation[]> {
  return versionRows(sql, defaultCollationsSql(major), deadline);
}

/** Those that objects in the session's database name. */
export async function usedCollations(
  sql: Sql,
  database: string,
  deadline: Deadline,
): Promise<readonly UsedCollation[]> {
  // If many columns share a collation, the planner could otherwise scan pg_depend once for each unused one.
  await sql.query('set enable_seqscan = off', deadline);
  return (await versionRows(sql, USED_COLLATIONS, deadline)).map((each) => ({ ...each, database }));
}

/** Expressions for the version of each library. Each is NULL if no collation depends on it. */
export const LIBRARY_VERSIONS = {
  c: libraryVersion(`collprovider = 'c' and collversion is not null`),
  i: libraryVersion(`collname = 'und-x-icu'`),
};

export async function sortLibraries(sql: Sql, deadline: Deadline): Promise<SortLibraries> {
  const [row] = await sql.query(`select ${LIBRARY_VERSIONS.c} as c, ${LIBRARY_VERSIONS.i} as i`, deadline);
  const { c, i } = row as Record<Provider, string | null>;
  return { c: c ?? undefined, i: i ?? undefined };
}

export async function loginRoles(sql: Sql, deadline: Deadline): Promise<readonly string[]> {
  const rows = await sql.query('select rolname from pg_authid where rolcanlogin order by 1', deadline);
  return rows.map(({ rolname }) => String(rolname));
}

export async function databaseNeeds(sql: Sql, database: string, deadline: Deadline): Promise<DatabaseNeeds> {
  const collations = await usedCollations(sql, database, deadline);
  const search = (await sql.value('show dynamic_library_path', 'dynamic_library_path', deadline)) ?? '';
  const libraries = await sql.query(LIBRARIES, deadline);
  return {
    libraries: libraries.map((each) => ({ extension: String(each['extension']), file: String(each['file']), search })),
    collations,
  };
}

export async function missingFiles(
  sql: Sql,
  libraries: readonly Library[],
  deadline: Deadline,
): Promise<ReadonlySet<string>> {
  const distinct = [...new Map(libraries.map((each) => [`${each.file}\0${each.search}`, each])).values()];
  const values = [distinct.map(({ file }) => file), distinct.map(({ search }) => search)];
  return new Set((await sql.query({ text: MISSING_FILES, values }, deadline)).map((row) => String(row['file'])));
}

function libraryVersion(condition: string): string {
  return `pg_collation_actual_version((select oid from pg_collation where ${condition} limit 1))`;
}

async function versionRows(sql: Sql, versions: string, deadline: Deadline): Promise<readonly UsedCollation[]> {
  const text = `select * from (${versions}) v where provider in ('c', 'i') and actual is not null order by 1`;
  return (await sql.query(text, deadline)) as unknown as readonly UsedCollation[];
}

export function mismatchText(collation: UsedCollation): string {
  const { name, database, recorded, actual } = collation;
  const subject =
    name === undefined ? `the collation of database ${database}` : `collation ${name} in database ${database}`;
  if (isMarked(collation)) return `the rebuild for ${subject} has not finished`;
  return `${subject} has version ${actual} on this host, but ${recorded} is recorded`;
}
