// The database that gets the data, which must be missing or empty.
import { namesText } from '../../../core/basics/first-few.ts';
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type Catalog, membersOf, readCatalog, roleNamed } from '../../admin/roles/catalog.ts';
import { noRelease, releaseName } from '../../admin/roles/former-users.ts';
import { groupName, missingGroups } from '../../admin/roles/groups.ts';
import { checkDatabaseName } from '../../admin/roles/plan-database.ts';
import type { Query } from '../../feature.ts';
import { selectRow, selectRows } from '../../query.ts';
import { SCHEMAS } from '../source/signature.ts';
import { extensionOf, LOCALE_OPTIONS } from '../source/survey.ts';
import { asSuperuser, type Primary } from '../target.ts';

export interface Destination {
  readonly database: string;
  readonly owner: string;
  readonly version: number;
  readonly freeWorkers: number;
  /** Null if the database is missing. */
  readonly locale: Readonly<Record<string, string>> | null;
  readonly catalog: Catalog;
  /** The group roles that it does not have yet. Their statements also rename the roles of an earlier database. */
  readonly groups: ReturnType<typeof missingGroups>;
  /** The statements that give those roles their names back if the load fails, and those that remove them if it succeeds. */
  readonly formerGroups: Readonly<Record<'undo' | 'finish', readonly string[]>>;
  /** About the users of an earlier database with this name, who get no access. */
  readonly warnings: readonly string[];
}

interface Use {
  /** Gets a database that is missing, belongs to a superuser or has no owner login yet. Without it, the owner group does. */
  readonly user?: string;
  /** The users of a dropped database with this name keep their access. */
  readonly keepsUsers?: boolean;
  /** The database need not be empty. */
  readonly replaces?: boolean;
}

const OBJECTS = `
  select c.oid::regclass::text as name from pg_class c
    where relnamespace in ${SCHEMAS} and relkind not in ('i', 'I', 'c') and ${extensionOf('c')} is null
  union all select p.oid::regproc::text from pg_proc p where pronamespace in ${SCHEMAS} and ${extensionOf('p')} is null
  union all select t.oid::regtype::text from pg_type t where typnamespace in ${SCHEMAS} and typtype in ('d', 'e') and ${extensionOf('t')} is null
  union all select 'large objects' where exists (select from pg_largeobject_metadata)`;

const SERVER = `select current_setting('server_version_num')::int / 10000 as version,
  current_setting('max_logical_replication_workers')::int - (select count(pid) from pg_stat_subscription) as "freeWorkers",
  (select ${LOCALE_OPTIONS} from pg_database d where datname = $1) as locale`;

/** The objects in a database other than those of extensions, and pg_cron's jobs. */
export function objectsIn(primary: Primary, database: string): Promise<readonly string[]> {
  const list = async (query: Query): Promise<readonly string[]> => {
    const hasCron = (await query("select from pg_extension where extname = 'pg_cron'")).length > 0;
    const jobs = hasCron ? "union all select 'pg_cron job ' || jobid from cron.job" : '';
    return (await selectRows<{ name: string }>(query, `${OBJECTS} ${jobs}`, [[]])).map(({ name }) => name);
  };
  return asSuperuser(primary, list, database);
}

/** Throws Refusal if the database cannot be used. */
export async function readDestination(
  primary: Primary,
  database: string,
  { user, keepsUsers, replaces }: Use = {},
): Promise<Destination> {
  checkDatabaseName(database);
  if (database === primary.place.database || database === 'postgres')
    throw new Refusal(
      IMPORT_ERRORS.usage({ reason: `the cluster itself uses the database "${database}"; choose another name` }),
    );
  return asSuperuser(primary, async (query) => {
    const current = await readCatalog((_, work) => work(query));
    const existing = current.databases.find(({ name }) => name === database);
    if (existing !== undefined && replaces !== true) await assertEmpty(primary, database);
    const { catalog, statements, undo, finish, warnings } =
      keepsUsers === true ? noRelease(current) : releaseName(database, current);
    const isSuperuser = async (role: string): Promise<boolean> =>
      (await query("select from pg_roles where rolsuper and pg_has_role($1::name, oid, 'member')", [role])).length > 0;
    const group = groupName(database, 'owner');
    const kept = existing === undefined || (await isSuperuser(existing.owner)) ? group : existing.owner;
    // The group outlives a dropped copy, with its owner and those who act as it as members.
    const isFree =
      kept === group &&
      membersOf(catalog, group).every(
        ({ name, memberOf }) => [name, ...memberOf].includes(user ?? '') && existing === undefined,
      );
    const isUsable = user !== undefined && roleNamed(catalog, user) !== undefined && !(await isSuperuser(user));
    const owner = isFree && isUsable ? user : kept;
    const server = await selectRow<Pick<Destination, 'version' | 'locale' | 'freeWorkers'>>(query, SERVER, [database]);
    const groups = missingGroups(database, kept, catalog).map((each, index) =>
      index === 0 ? { ...each, statements: [...statements, ...each.statements] } : each,
    );
    return { ...server, database, owner, catalog, groups, warnings, formerGroups: { undo, finish } };
  });
}

async function assertEmpty(primary: Primary, database: string): Promise<void> {
  const objects = await objectsIn(primary, database);
  if (objects.length > 0) throw new Refusal(IMPORT_ERRORS.notEmpty({ database, objects: namesText(objects) }));
}
