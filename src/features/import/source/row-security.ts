// Reads the tables with row security, and the objects through which their rows can be reached. Names are qualified and quoted for SQL.
import type { Query } from '../../feature.ts';
import { jsonRows, selectRow } from '../../query.ts';
import { SCHEMAS } from './signature.ts';
import { extensionOf, isKept } from './survey.ts';

interface Owned {
  readonly name: string;
  /** These two are not quoted. */
  readonly schema: string;
  readonly bareName: string;
  readonly owner: string;
}

/** The role is null for PUBLIC. */
export interface Privilege {
  readonly role: string | null;
  readonly privilege: string;
  readonly isOnColumn: boolean;
}

export interface Policy {
  readonly roles: readonly (string | null)[];
  readonly isPermissive: boolean;
  readonly allowsAll: boolean;
}

export interface Relation extends Owned {
  readonly kind: 'table' | 'view' | 'invoker view' | 'materialized view';
  /** Null without row security. */
  readonly policies: readonly Policy[] | null;
  readonly isForced: boolean;
  readonly parents: readonly string[];
  /** The relations in its query, and those in its other rules. */
  readonly reads: readonly string[];
  readonly ruleTargets: readonly string[];
  /** Without the owner's. */
  readonly grants: readonly Privilege[];
}

export interface RoleRights {
  readonly name: string;
  readonly bypasses: boolean;
  /** The roles whose privileges it has, with itself. */
  readonly inherits: readonly string[];
}

/** All lists are empty if no table has row security. */
export interface RowSecurity {
  readonly relations: readonly Relation[];
  readonly definers: readonly Owned[];
  /** The owners of those. */
  readonly roles: readonly RoleRights[];
}

const ruleRelations = (isQuery: boolean): string => `array(select distinct refobjid::regclass::text from pg_rewrite w
  join pg_depend on classid = w.tableoid and objid = w.oid and refclassid = c.tableoid and refobjid <> c.oid
  where ev_class = c.oid and (ev_type = '1') = ${isQuery})`;
const POLICIES = `select array(select pg_get_userbyid(nullif(role, 0)) from unnest(polroles) role) as roles, polpermissive as "isPermissive",
    polcmd = '*' and coalesce(pg_get_expr(polqual, polrelid) = 'true' and coalesce(pg_get_expr(polwithcheck, polrelid), 'true') = 'true', false) as "allowsAll"
  from pg_policy p where polrelid = c.oid and ${isKept('p', '$2')}`;
const GRANTS = `select distinct pg_get_userbyid(nullif(grantee, 0)) as role, privilege_type as privilege, "isOnColumn"
  from (select relacl, false union all select attacl, true from pg_attribute where attrelid = c.oid and attacl is not null) a(acl, "isOnColumn"),
    aclexplode(acl) where grantee <> relowner`;
const included = (row: string, schema: string): string =>
  `exists (select from pg_class where relrowsecurity and relnamespace in ${SCHEMAS})
    and ${schema} in ${SCHEMAS} and ${isKept(row, '$2')} and ${extensionOf(row)} is null`;

const FACTS = `with relations as (select c.oid::regclass::text as name, nspname as schema, relname as "bareName", pg_get_userbyid(relowner) as owner,
      case when relkind = 'm' then 'materialized view' when relkind <> 'v' then 'table'
        when (select option_value::bool from pg_options_to_table(reloptions) where option_name = 'security_invoker') then 'invoker view'
        else 'view' end as kind,
      case when relrowsecurity then ${jsonRows(POLICIES)} end as policies, relforcerowsecurity as "isForced",
      array(select inhparent::regclass::text from pg_inherits where inhrelid = c.oid) as parents,
      ${ruleRelations(true)} as reads, ${ruleRelations(false)} as "ruleTargets", ${jsonRows(GRANTS)} as grants
    from pg_class c join pg_namespace n on n.oid = relnamespace
    where relkind in ('r', 'p', 'v', 'm') and ${included('c', 'relnamespace')} order by 1),
  definers as (select p.oid::regprocedure::text as name, nspname as schema, proname as "bareName", pg_get_userbyid(proowner) as owner
    from pg_proc p join pg_namespace n on n.oid = pronamespace where prosecdef and ${included('p', 'pronamespace')} order by 1)
  select ${jsonRows('table relations')} as relations, ${jsonRows('table definers')} as definers,
    ${jsonRows(`select rolname as name, rolsuper or rolbypassrls as bypasses,
        array(select rolname from pg_roles g where pg_has_role(o.oid, g.oid, 'usage')) as inherits
      from pg_roles o where rolname in (select owner from relations union select owner from definers)`)} as roles`;

/** `excluded` has the ids of the objects that are left out. */
export function readRowSecurity(
  query: Query,
  omittedSchemas: readonly string[] = [],
  excluded: readonly string[] = [],
): Promise<RowSecurity> {
  return selectRow(query, FACTS, [omittedSchemas, excluded]);
}
