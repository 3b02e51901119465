// Keeps the source's grants to PUBLIC and to the roles that also exist here.
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { ifAny } from '../lists.ts';
import { PROVIDER_ROLE } from '../source/providers.ts';
import { SCHEMAS } from '../source/signature.ts';
import { extensionOf, IS_HIDDEN, type Survey } from '../source/survey.ts';

export interface Grants {
  /** The roles that keep theirs. */
  readonly roles: readonly string[];
  readonly statements: readonly string[];
  readonly notes: readonly string[];
}

/** The object or the column is missing in the copy, or the name belongs to an object of another kind. */
const UNDEFINED_OBJECT = /^(42P01|42883|42704|3F000|42703|42809)$/;

const imported = (schema: string): string => `${schema} in ${SCHEMAS} and ${extensionOf('o')} is null`;

/**
 * `is_open` marks the kinds that PUBLIC may use by default. All owners become one here, so only the default privileges of the user
 * and of the database's owner count.
 */
const ACLS = `all_acls(prefix, object, columns, owner, acl, is_open) as (
    select '', 'SCHEMA ' || oid::regnamespace, '', nspowner, nspacl, false from pg_namespace o where ${imported('o.oid')}
    union all select '', case relkind when 'S' then 'SEQUENCE ' else 'TABLE ' end || oid::regclass, '', relowner, relacl, false
      from pg_class o where relacl is not null and ${imported('relnamespace')}
    union all select '', 'TABLE ' || oid::regclass, format(' (%I)', attname), relowner, attacl, false
      from pg_class o join pg_attribute on attrelid = oid where attacl is not null and not attisdropped and ${imported('relnamespace')}
    union all select '', 'ROUTINE ' || oid::regprocedure, '', proowner, proacl, true from pg_proc o
      where proacl is not null and ${imported('pronamespace')}
        and not exists (select from pg_depend where classid = o.tableoid and objid = o.oid and deptype = 'i')
    union all select '', 'TYPE ' || oid::regtype, '', typowner, typacl, true from pg_type o
      where typacl is not null and ${imported('typnamespace')}
    union all select 'ALTER DEFAULT PRIVILEGES ' || coalesce('IN SCHEMA ' || nullif(defaclnamespace, 0)::regnamespace || ' ', ''),
        case defaclobjtype when 'r' then 'TABLES' when 'S' then 'SEQUENCES' when 'f' then 'ROUTINES' when 'T' then 'TYPES' when 'n' then 'SCHEMAS' end,
        '', defaclrole, defaclacl, defaclnamespace = 0 and defaclobjtype in ('f', 'T')
      from pg_default_acl join pg_database on datname = current_database()
      where (defaclrole = datdba or pg_get_userbyid(defaclrole) = session_user) and (defaclnamespace = 0 or defaclnamespace in ${SCHEMAS})),
  acls as (select * from all_acls where object is not null),
  grants as (select acls.*, a.*, rolname from acls, aclexplode(acl) a left join pg_roles r on r.oid = grantee where grantee <> owner)`;

const GRANTEES = `with ${ACLS} select distinct rolname as name from grants where rolname !~ '^pg_' order by 1`;

/** Before PostgreSQL 15, PUBLIC may create in the schema public, which would include our read-only users. */
const STATEMENTS = `with ${ACLS}
  select format('%sREVOKE ALL ON %s FROM PUBLIC', prefix, object) as text from acls
    where is_open and not exists (select from aclexplode(acl) where grantee = 0)
  union all select format('%sGRANT %s ON %s TO %s%s', prefix, string_agg(privilege_type || columns, ', '), object,
      coalesce(quote_ident(rolname), 'PUBLIC'), case when is_grantable then ' WITH GRANT OPTION' end)
    from grants where rolname = any($2::name[]) or grantee = 0 and (object, privilege_type) <> ('SCHEMA public', 'CREATE')
    group by prefix, object, columns, rolname, is_grantable`;

/** PUBLIC loses these functions, so the roles that may use their schemas get them. */
const HIDDEN_ROUTINES = `select format('GRANT EXECUTE ON ROUTINE %s TO %I', p.oid::regprocedure, rolname) as text
  from pg_proc p join pg_namespace n on n.oid = pronamespace, aclexplode(nspacl) join pg_roles r on r.oid = grantee
  where n.oid in ${SCHEMAS} and ${IS_HIDDEN} and ${extensionOf('p')} is null and privilege_type = 'USAGE' and rolname = any($2::name[])`;

export async function readGrants(
  source: Query,
  { signature, user }: Survey,
  ownRoles: readonly string[],
  isWanted: boolean,
): Promise<Grants> {
  const grantees = (await selectRows<{ name: string }>(source, GRANTEES, [signature.omittedSchemas])).map(
    ({ name }) => name,
  );
  const roles = isWanted ? grantees.filter((name) => ownRoles.includes(name)) : [];
  const lost = grantees.filter((name) => !roles.includes(name) && name !== user && !PROVIDER_ROLE.test(name));
  const hidden = await selectRows<{ text: string }>(source, HIDDEN_ROUTINES, [signature.omittedSchemas, roles]);
  const statements = isWanted
    ? [...(await grantStatements(source, roles, signature.omittedSchemas)), ...hidden.map(({ text }) => text)]
    : [];
  const notes = [
    ...ifAny(roles, (names) => `The grants to ${names} are kept. Memberships in these roles are not imported.`),
    ...ifAny(
      lost,
      (names) => `The grants to ${names} are lost. To keep them, create those roles here and use --keep-grants.`,
    ),
  ];
  return { roles, statements, notes };
}

/** The statements that give PUBLIC and these roles the privileges that they have in this database. */
export async function grantStatements(
  query: Query,
  roles: readonly string[],
  omittedSchemas: readonly string[] = [],
): Promise<readonly string[]> {
  return (await selectRows<{ text: string }>(query, STATEMENTS, [omittedSchemas, roles])).map(({ text }) => text);
}

/** `here` is a session of the owner, after the whole schema has been restored. */
export async function applyGrants(here: Query, { statements }: Pick<Grants, 'statements'>): Promise<void> {
  for (const statement of statements)
    await here(statement).catch((error: unknown) => {
      if (!(error instanceof SqlFailure && UNDEFINED_OBJECT.test(error.code ?? ''))) throw error;
    });
}
