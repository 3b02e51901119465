// The database that is loaded under a temporary name, and the unprivileged user of the same name that loads it. A superuser's
// session with SET ROLE would not do, because a function from the source could run RESET ROLE.
import { randomBytes } from 'node:crypto';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { Redacted } from '../../../core/model/redacted.ts';
import { identifier, literal } from '../../../core/model/sql-quote.ts';
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { scramVerifier } from '../../../postgres/access/sql/password-verifier.ts';
import { newerTimeouts } from '../../../postgres/access/sql/session-settings.ts';
import type { SqlPlace } from '../../../postgres/access/sql/sql-connection.ts';
import { Refusal } from '../../../system/refusal.ts';
import { groupName } from '../../admin/roles/groups.ts';
import { accessStatements } from '../../admin/roles/plan-database.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { AUTH_FUNCTION_SQL, HAS_POOLER_SQL } from '../../routing/pgbouncer/auth-sql.ts';
import { type Extension, extensionOf, EXTENSIONS } from '../source/survey.ts';
import { asSuperuser, inParallel, type LoadTarget, type Primary, type SqlWork, withSession } from '../target.ts';
import { rolesOf } from './administered.ts';
import type { Destination } from './destination.ts';

export interface Staging {
  /** The temporary name, which needs no quotes in SQL. */
  readonly name: string;
  /** The final name. */
  readonly database: string;
  readonly owner: string;
  /** The group roles that were created for it. */
  readonly newRoles: readonly string[];
  readonly formerGroups?: Destination['formerGroups'];
  /** Whether it takes the place of a database that has data. An import never does. */
  readonly replaces?: boolean;
}

export interface Loader extends Staging {
  readonly place: SqlPlace;
}

/** The settings of a session that loads. Those of the database must not change how rows are read, or stop pg_restore or a subscription. */
export function loadSettings(version: number): Readonly<Record<string, string>> {
  const timeouts = [
    'statement_timeout',
    'lock_timeout',
    'idle_in_transaction_session_timeout',
    ...newerTimeouts(version),
  ];
  return {
    array_nulls: 'on',
    xmloption: 'content',
    transform_null_equals: 'off',
    quote_all_identifiers: 'off',
    default_transaction_isolation: 'read committed',
    temp_file_limit: '-1',
    ...Object.fromEntries(timeouts.map((name) => [name, '0'])),
  };
}

/** For a database that has no users yet. No trigger fires on copied rows, and only the last commit waits for a standby. */
export const UNUSED_DATABASE = { session_replication_role: 'replica', synchronous_commit: 'local' };

const SUBSCRIPTIONS = `SELECT subname FROM pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE datname = $1`;
const IS_TRUSTED = `select from pg_available_extension_versions join pg_available_extensions using (name)
  where name = $1 and version = default_version and trusted and requires is null`;
const EXTENSION_TABLES = `select c.oid::regclass::text as relation,
    case when c.oid = any(extconfig) then 'SELECT, INSERT, UPDATE, DELETE' else 'SELECT' end as privileges
  from pg_extension, pg_class c
  where extname = $1 and (c.oid = any(extconfig) or relkind in ('r', 'p', 'S') and ${extensionOf('c')} = extname)`;

export function stagingFor({ database, owner, groups, formerGroups }: Destination, name: string): Staging {
  return { name, database, owner, formerGroups, newRoles: groups.map((group) => group.name) };
}

/**
 * Default privileges give the read-write and read-only roles their rights on all that is loaded later. Only the loading user can
 * connect until the rename, because row security is off during the load.
 */
export async function createStaging(
  primary: Primary,
  { database, owner, groups, locale, catalog, version }: Destination,
  name: string,
  extensions: readonly Extension[],
): Promise<void> {
  const options = Object.entries(locale ?? {}).map(
    ([key, text]) => `${identifier(key.toLowerCase())} ${literal(text)}`,
  );
  const roles = [
    ...groups.flatMap(({ statements }) => statements),
    `CREATE ROLE ${name} LOGIN IN ROLE ${identifier(owner)}`,
    ...Object.entries({ ...loadSettings(version), ...UNUSED_DATABASE, lc_monetary: 'C' }).map(
      ([setting, value]) => `ALTER ROLE ${name} SET ${setting} = ${literal(value)}`,
    ),
  ];
  await asSuperuser(primary, async (query) => {
    await query(roles.join('; '));
    // A session that began before the REVOKE would outlast it.
    await query(
      `CREATE DATABASE ${name} TEMPLATE template0 CONNECTION LIMIT 0 OWNER ${identifier(owner)} ${options.join(' ')}`,
    );
  });
  // Extensions come first, so that no object from the source can be called by their scripts. pg_cron needs the final name.
  const inherited = catalog.databases.some((it) => it.name === database) ? await extensionsIn(primary, database) : [];
  const all = [...extensions, ...inherited.filter((it) => it.name !== 'pg_cron')];
  const isPooled = await asSuperuser(primary, hasPgbouncer);
  const prepare = async (query: Query): Promise<void> => {
    await query('SET search_path = pg_catalog');
    await admitPgbouncer(query, isPooled);
    await query(
      [`ALTER SCHEMA public OWNER TO ${identifier(owner)}`, ...accessStatements(database, owner, name)].join('; '),
    );
    await query(`REVOKE CONNECT ON DATABASE ${name} FROM ${rolesOf({ database, owner }).map(identifier).join(', ')};
      GRANT CONNECT ON DATABASE ${name} TO ${name}; ALTER DATABASE ${name} CONNECTION LIMIT -1`);
    for (const extension of all) await createExtension(query, extension, owner);
  };
  // The script of PostGIS's geocoder looks for the other extensions in the path that the session started with.
  const searchPath = [...new Set(['pg_catalog', ...all.map(({ schema }) => schema)])].map(identifier).join(',');
  await asSuperuser({ ...primary, place: { ...primary.place, searchPath } }, prepare, name);
}

export function extensionsIn(primary: Primary, database: string): Promise<readonly Extension[]> {
  return asSuperuser(primary, (query) => selectRows<Extension>(query, EXTENSIONS), database);
}

/** The owner gets a trusted extension. It may read the tables of any extension, and write to those that keep the user's data. */
async function createExtension(query: Query, { name, schema }: Extension, owner: string): Promise<void> {
  if ((await query('select from pg_extension where extname = $1', [name])).length > 0) return;
  const statements = [
    `SET LOCAL ROLE ${identifier(owner)}`,
    schema === 'pg_catalog' ? '' : `CREATE SCHEMA IF NOT EXISTS ${identifier(schema)}`,
    (await query(IS_TRUSTED, [name])).length > 0 ? '' : 'SET LOCAL ROLE NONE',
    `CREATE EXTENSION ${identifier(name)} SCHEMA ${identifier(schema)} CASCADE`,
    'SET search_path = pg_catalog',
  ];
  await query(statements.join('; '));
  for (const { relation, privileges } of await query(EXTENSION_TABLES, [name]))
    await query(`GRANT ${String(privileges)} ON ${String(relation)} TO ${identifier(owner)}`);
}

/** Runs in the agent's own database. */
export async function hasPgbouncer(query: Query): Promise<boolean> {
  return (await query(HAS_POOLER_SQL)).length > 0;
}

/** Neither template0 nor a dump has PgBouncer's lookup function. */
export async function admitPgbouncer(query: Query, isPooled: boolean): Promise<void> {
  await query('SET session_replication_role = replica');
  if (isPooled) await query(AUTH_FUNCTION_SQL);
}

/** Gives the loading user a new password, which only this process knows, and finds an address at which it can log in. */
export async function openLoader(target: LoadTarget, { name, database, owner, newRoles }: Staging): Promise<Loader> {
  const password = randomBytes(24).toString('hex');
  await asSuperuser(target, async (query) => {
    await query(`ALTER ROLE ${name} PASSWORD ${literal(scramVerifier(password))}`);
    // A statement of a command that was killed could still commit rows.
    await query(
      "select pg_terminate_backend(pid) from pg_stat_activity where usename = $1 and backend_type = 'client backend'",
      [name],
    );
  });
  const { sslcert: _, sslkey: __, ...options } = target.place.login.options ?? {};
  const login = { username: name, password: new Redacted(password), options };
  const failures: string[] = [];
  for (const { host, port } of [target.place, ...target.addresses]) {
    const place = { host, port, database: name, login };
    try {
      return await withSession(place, target.deadline, () =>
        Promise.resolve({ name, database, owner, newRoles, place }),
      );
    } catch (error) {
      failures.push(reasonOf(error));
    }
  }
  throw new Refusal(IMPORT_ERRORS.loaderRefused({ detail: failures.join('; ') }));
}

export function asOwner<T>({ deadline }: Primary, { place, owner }: Loader, work: SqlWork<T>): Promise<T> {
  return withSession(place, deadline, async (query) => {
    // Somebody who inspects the copy must not hold up a finish, during which the source is read-only.
    await query(`SET ROLE ${identifier(owner)}; SET lock_timeout = '10s'`);
    return work(query);
  });
}

/** Analyzes the tables, and grants the rights on large objects, which default privileges do not cover. */
export async function completeLoad(primary: Primary, loader: Loader, jobs: number): Promise<void> {
  const [writers, readers] = (['read-write', 'read-only'] as const).map((access) =>
    literal(groupName(loader.database, access)),
  );
  const grants = `DECLARE id oid; BEGIN FOR id IN SELECT oid FROM pg_largeobject_metadata LOOP
    EXECUTE format('GRANT ALL ON LARGE OBJECT %1$s TO %2$I; GRANT SELECT ON LARGE OBJECT %1$s TO %3$I', id, ${writers}, ${readers});
    COMMIT; END LOOP; END`;
  const items = await asOwner(primary, loader, async (query) => {
    await query(`DO ${literal(grants)}`);
    return query(`select oid::regclass::text as name from pg_class
      where relkind in ('r', 'p', 'm') and not relispartition and pg_has_role(relowner, 'usage') order by relpages desc`);
  });
  await inParallel(primary, { items, jobs }, (worker, queue) =>
    asOwner(worker, loader, async (query) => {
      await query('SET lock_timeout = 0');
      for (const { name } of queue) await query(`ANALYZE ${String(name)}`);
    }),
  );
}

/** Drops a database's subscriptions, or `only` one, and leaves their slots at the publisher. */
export async function dropSubscriptions(query: Query, database: string, only?: string): Promise<void> {
  // Event triggers of the loaded database must not fire.
  await query('SET session_replication_role = replica');
  for (const { subname } of await query(SUBSCRIPTIONS, [database])) {
    if (subname !== (only ?? subname)) continue;
    const name = identifier(String(subname));
    await query(`ALTER SUBSCRIPTION ${name} DISABLE`);
    await query(`ALTER SUBSCRIPTION ${name} SET (slot_name = NONE)`);
    await query(`DROP SUBSCRIPTION ${name}`);
  }
}

/** Drops an unfinished copy, and those of its roles that nothing else uses. It can be repeated. */
export function dropStaging(primary: Primary, { name, newRoles, formerGroups }: Staging): Promise<void> {
  return asSuperuser(primary, async (query) => {
    await dropDatabase(primary, name);
    const undo = newRoles.length === 0 ? [] : (formerGroups?.undo ?? []);
    const drops = newRoles.map((role) => `DROP ROLE IF EXISTS ${identifier(role)}`);
    // Unless the former groups are still set aside, the names belong to them, so the drops must fail with the renames.
    for (const text of [
      `DROP ROLE IF EXISTS ${name}`,
      ...(undo.length === 0 ? drops : [[...drops, ...undo].join('; ')]),
    ])
      await query(unlessRolesChanged(text));
  });
}

/** The statements have no effect if one of their roles is missing, or has come into use. */
export function unlessRolesChanged(statements: string): string {
  const block = `BEGIN ${statements}; EXCEPTION WHEN undefined_object OR duplicate_object OR dependent_objects_still_exist THEN NULL; END`;
  return `DO ${literal(block)}`;
}

/** `name` needs no quotes. */
export function dropDatabase(primary: Primary, name: string): Promise<void> {
  return asSuperuser(primary, async (query) => {
    if ((await query(SUBSCRIPTIONS, [name])).length > 0)
      await asSuperuser(primary, (inside) => dropSubscriptions(inside, name), name);
    await query(`DROP DATABASE IF EXISTS ${name} WITH (FORCE)`);
  });
}
