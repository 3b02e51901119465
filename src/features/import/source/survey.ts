// Reads what the source database has, and what the user may do there. Names of objects are qualified and quoted for SQL.
import type { Query } from '../../feature.ts';
import { jsonRows, selectRow, selectRows } from '../../query.ts';
import type { ImportRequest } from '../api.ts';
import { type Exclusions, readExclusions } from './exclusions.ts';
import { IS_LAUNCHER, isProviderSchema, OMITTED_EXTENSION } from './providers.ts';
import { readSignature, SCHEMAS, type Signature } from './signature.ts';

type Names = readonly string[];

export interface Extension {
  readonly name: string;
  readonly schema: string;
}

export interface Table {
  readonly name: string;
  /** Without generated columns. */
  readonly columns: string;
  /** For an extension's table: the WHERE clause that selects the user's rows, which may be empty. */
  readonly filter: string | null;
  /** With its indexes. */
  readonly bytes: number;
  /** Why it must not be published. */
  readonly unpublished: string | null;
}

interface Server {
  readonly version: number;
  readonly user: string;
  readonly locale: Readonly<Record<string, string>>;
  readonly extensions: readonly Extension[];
  readonly schemas: readonly { readonly name: string; readonly extension: string | null }[];
  readonly roles: Names;
  readonly otherSessions: number;
  readonly walLevel: string;
  readonly freeSlots: number;
  readonly slotLimit: string | null;
  readonly isStandby: boolean;
  readonly isOwner: boolean;
}

interface Contents {
  readonly bytes: number;
  readonly largeObjects: number;
  readonly sequences: Names;
  readonly populatedViews: Names;
  readonly unlogged: Names;
  readonly partitioned: Names;
  readonly unreadable: Names;
  readonly filtered: Names;
  readonly secured: Names;
  readonly forced: Names;
  readonly policyRoles: Names;
  readonly usedRoles: Names;
  readonly privateRoutines: Names;
  /** Whether an owner's default privileges keep PUBLIC from new functions. */
  readonly closesRoutines: boolean;
  readonly untrustedRoutines: Names;
  readonly replicaTriggers: Names;
  readonly omittedObjects: Names;
}

export interface Survey extends Server, Contents {
  readonly tables: readonly Table[];
  readonly omittedExtensions: Names;
  /** The tables, sequences and materialized views that `exclude_objects` leaves out. */
  readonly excludedRelations: Names;
  readonly exclusions: Exclusions;
  readonly signature: Signature;
}

/** An expression for the options of CREATE DATABASE that give the encoding and the locale of the pg_database row `d`. */
export const LOCALE_OPTIONS = `(SELECT json_strip_nulls(json_build_object(
    'ENCODING', pg_encoding_to_char(encoding), 'LC_COLLATE', datcollate, 'LC_CTYPE', datctype,
    'LOCALE_PROVIDER', CASE provider WHEN 'i' THEN 'icu' WHEN 'b' THEN 'builtin' WHEN 'c' THEN 'libc' END,
    CASE provider WHEN 'b' THEN 'BUILTIN_LOCALE' ELSE 'ICU_LOCALE' END, coalesce(j->>'datlocale', j->>'daticulocale'),
    'ICU_RULES', j->>'daticurules'))
  FROM to_jsonb(d) j, jsonb_extract_path_text(j, 'datlocprovider') provider)`;

export const EXTENSIONS = `select extname as name, nspname as schema from pg_extension e
  join pg_namespace n on n.oid = extnamespace where extname <> 'plpgsql' order by e.oid`;

/** An expression for the name of the extension that the row `alias` of a catalog belongs to. */
export function extensionOf(alias: string): string {
  return `(select extname from pg_depend join pg_extension x on x.oid = refobjid
    where classid = ${alias}.tableoid and objid = ${alias}.oid and deptype = 'e')`;
}

const SERVER = `
  select current_setting('server_version_num')::int / 10000 as version, session_user as user, ${LOCALE_OPTIONS} as locale,
    ${jsonRows(EXTENSIONS)} as extensions,
    ${jsonRows(`select nspname as name, ${extensionOf('n')} as extension from pg_namespace n`)} as schemas,
    array(select rolname from pg_roles) as roles,
    (select count(*) from pg_stat_activity
      where datid = d.oid and usesysid is not null and pid <> pg_backend_pid() and not ${IS_LAUNCHER}) as "otherSessions",
    current_setting('wal_level') as "walLevel", nullif(current_setting('max_slot_wal_keep_size', true), '-1') as "slotLimit",
    current_setting('max_replication_slots')::int - (select count(*) from pg_replication_slots) as "freeSlots",
    pg_is_in_recovery() as "isStandby", pg_has_role(datdba, 'usage') as "isOwner"
  from pg_database d where datname = current_database()`;

/** The parameter `excluded` lists the ids of the excluded objects. */
export function isKept(row: string, excluded = '$3'): string {
  return `${row}.tableoid || ' ' || ${row}.oid not in (select unnest(${excluded}::text[]))`;
}

/** Whether another object, such as a policy, calls the function `p`. That needs no privilege on its schema. */
export const IS_REFERENCED = `exists (select from pg_depend where refclassid = p.tableoid and refobjid = p.oid and deptype = 'n')`;
/** Whether only its schema keeps PUBLIC from the SECURITY DEFINER function `p`. In a copy, the groups may use every schema. */
export const IS_HIDDEN = `prosecdef and has_function_privilege('public', p.oid, 'execute')
  and not has_schema_privilege('public', pronamespace, 'usage') and not ${IS_REFERENCED}`;

/** $2 lists the imported extensions. Of their relations, only those with the user's data count. */
const RELATIONS = `relations as (
  select c.*, c.oid::regclass::text as name, filter from pg_class c
    left join (select unnest(extconfig) as oid, unnest(extcondition) as filter from pg_extension where extname = any($2::text[])) e using (oid)
  where relnamespace in ${SCHEMAS} and ${isKept('c')}
    and relkind in ('r', 'p', 'm', 'S', 'f') and (filter is not null or ${extensionOf('c')} is null))`;

/**
 * Publishing a table without a replica identity makes its updates fail, and so does a generated column in the identity from
 * PostgreSQL 18 on. Without a key, the subscriber compares whole rows, which some types do not allow.
 */
const TABLES = `with ${RELATIONS}
  select name, filter, coalesce(columns, '') as columns, pg_total_relation_size(t.oid) as bytes, case
    when filter is not null then 'part of an extension'
    when relpersistence = 'u' then 'unlogged'
    when not pg_has_role(relowner, 'usage') then 'another owner'
    when relreplident = 'n' or (indkey is null and (relreplident <> 'f' or lacks_equality)) then 'no replica identity'
    when has_generated then 'generated column in the replica identity' end as unpublished
  from relations t
    left join pg_index on indrelid = t.oid and indisvalid and indimmediate and case relreplident when 'i' then indisreplident else indisprimary end,
    lateral (select string_agg(quote_ident(attname), ', ' order by attnum) filter (where attgenerated = '') as columns,
        bool_or(attgenerated <> '' and (relreplident = 'f' or attnum = any(indkey))) as has_generated,
        bool_or(typcategory = 'G' or typname ~ '^_?(json|xml|point)$') as lacks_equality
      from pg_attribute join pg_type y on y.oid = atttypid where attrelid = t.oid and attnum > 0) a
  where relkind = 'r' order by bytes desc, name`;

const relations = (condition: string): string => `array(select name from relations where ${condition} order by 1)`;
const routines = (condition: string): string => `array(select p.oid::regprocedure::text from pg_proc p
  where pronamespace in ${SCHEMAS} and ${condition} and ${isKept('p')} and ${extensionOf('p')} is null order by 1)`;

const CONTENTS = `with ${RELATIONS}, here as (select oid from pg_database where datname = current_database())
  select (select coalesce(sum(pg_total_relation_size(oid)), 0) from relations) + pg_total_relation_size('pg_largeobject') as bytes,
    (select count(*) from pg_largeobject_metadata) as "largeObjects",
    ${relations("relkind = 'S'")} as sequences,
    ${relations("relkind = 'm' and relispopulated")} as "populatedViews",
    ${relations("relkind = 'r' and relpersistence = 'u'")} as unlogged,
    ${relations("relkind = 'p' and not relispartition")} as partitioned,
    ${relations("relkind in ('r', 'p', 'S') and not (has_table_privilege(oid, 'select') and has_schema_privilege(relnamespace, 'usage'))")} as unreadable,
    ${relations("relkind = 'r' and row_security_active(oid)")} as filtered,
    ${relations('relrowsecurity')} as secured,
    ${relations('relforcerowsecurity and filter is null')} as forced,
    ${relations(`oid in (select tgrelid from pg_trigger t where tgenabled in ('A', 'R') and ${isKept('t')})`)} as "replicaTriggers",
    array(select distinct rolname from pg_policy p join pg_roles r on r.oid = any(polroles)
      where ${isKept('p')} and polrelid in (select oid from relations) order by 1) as "policyRoles",
    array(select rolname from pg_roles where rolname !~ '^pg_'
      and oid in (select refobjid from pg_shdepend where dbid = (table here)) order by 1) as "usedRoles",
    ${routines(`(prosecdef and not has_function_privilege('public', p.oid, 'execute') or ${IS_HIDDEN})`)} as "privateRoutines",
    exists (select from pg_default_acl where defaclobjtype = 'f' and defaclnamespace = 0
      and not exists (select from aclexplode(defaclacl) where grantee = 0)
      and defaclrole in (select relowner from relations union select proowner from pg_proc where pronamespace in ${SCHEMAS})) as "closesRoutines",
    ${routines(`prokind <> 'a' and prolang in (select oid from pg_language where not lanpltrusted)
      and not exists (select from pg_depend where classid = p.tableoid and objid = p.oid and deptype = 'i')`)} as "untrustedRoutines",
    array(select 'event trigger ' || evtname from pg_event_trigger t where ${extensionOf('t')} is null
      union all select 'foreign server ' || srvname from pg_foreign_server
      union all select 'foreign table ' || name from relations where relkind = 'f'
      union all select 'publication ' || pubname from pg_publication where pubname !~ '^kornak_import_'
      union all select 'subscription ' || subname from pg_subscription where subdbid = (table here)) as "omittedObjects"`;

export async function surveySource(source: Query, request: ImportRequest): Promise<Survey> {
  const server = await selectRow<Server>(source, SERVER);
  const omittedExtensions = server.extensions
    .map(({ name }) => name)
    .filter((name) => OMITTED_EXTENSION.test(name) || request.exclude_extensions?.includes(name));
  const extensions = server.extensions.filter(({ name }) => !omittedExtensions.includes(name));
  const omittedSchemas = server.schemas
    .filter(
      ({ name, extension }) =>
        isProviderSchema(name, server.roles) ||
        omittedExtensions.includes(extension ?? '') ||
        request.exclude_schemas?.includes(name),
    )
    .map(({ name }) => name);
  // It is read first, so that a later check of it also covers the lists below.
  const signature = await readSignature(source, { version: 2, omittedSchemas });
  const exclusions = await readExclusions(source, request.exclude_objects);
  const values = [omittedSchemas, extensions.map(({ name }) => name), exclusions.objects.map(({ id }) => id)];
  const tables = await selectRows<Table>(source, TABLES, values);
  return {
    ...server,
    ...(await selectRow<Contents>(source, CONTENTS, values)),
    extensions,
    omittedExtensions,
    exclusions,
    excludedRelations: [...new Set(exclusions.objects.flatMap(({ relation }) => relation ?? []))],
    tables,
    signature,
  };
}
