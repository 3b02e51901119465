// Gives a loaded database its final name. An earlier database of that name passes on its grants, settings and extensions.
import { reasonOf } from '../../../core/basics/thrown.ts';
import { identifier } from '../../../core/model/sql-quote.ts';
import { allEnded } from '../../../system/all-ended.ts';
import { pause } from '../../../system/deadline.ts';
import { SCHEDULER_ACCESS_SQL } from '../../admin/roles/scheduler-access.ts';
import type { Query } from '../../feature.ts';
import { asSuperuser, type Primary, type SqlWork } from '../target.ts';
import { objectsIn } from './destination.ts';
import { dropSubscriptions, extensionsIn, type Staging, unlessRolesChanged } from './staging.ts';

/** Admits those whom the earlier database admits. Unless $3, it also admits the owner, and the roles that have privileges on the loaded objects. */
const GRANTS = `
  select format('GRANT %s ON DATABASE %I TO %s', privilege_type, $2::text,
    case grantee when 0 then 'PUBLIC' else grantee::regrole::text end) as statement
  from pg_database, aclexplode(coalesce(datacl, acldefault('d', datdba))) where datname = $1
  union select format('GRANT CONNECT ON DATABASE %I TO %s', datname, role::regrole) from pg_database d,
    lateral (select datdba union select refobjid from pg_shdepend where dbid = d.oid and deptype = 'a') roles(role)
    where not $3::boolean and datname = $2::text and pg_get_userbyid(role) !~ '^pg_'
  union all select format('ALTER DATABASE %I CONNECTION LIMIT %s', $2::text, datconnlimit) from pg_database where datname = $1`;

/** ALTER ROLE cannot take a stored value as it is, because it would quote a list as one item. The earlier database's values win. */
const SETTINGS = `
  with loaded as (select oid from pg_database where datname = $2),
    own as (delete from pg_db_role_setting where setdatabase = (table loaded) returning *),
    merged as (select distinct on (setrole, split_part(setting, '=', 1)) setrole, setting
      from (table own union all select s.* from pg_db_role_setting s join pg_database d on d.oid = setdatabase where datname = $1) s,
        unnest(setconfig) setting
      order by setrole, split_part(setting, '=', 1), setdatabase = (table loaded))
  insert into pg_db_role_setting select (table loaded), setrole, array_agg(setting) from merged group by setrole`;

const END_SESSIONS = 'select pg_terminate_backend(pid) from pg_stat_activity where datname in ($1, $2)';

async function hasDatabase(query: Query, name: string): Promise<boolean> {
  return (await query('select from pg_database where datname = $1', [name])).length > 0;
}

/** The name of the earlier database after the rename. */
export function asideName({ name, replaces }: Staging): string {
  return `${name}_${replaces === true ? 'replaced' : 'empty'}`;
}

/** `alongside` runs in the same transaction. The caller has checked that the destination is empty, or may be replaced. */
export function renameStaging(primary: Primary, staging: Staging, alongside: SqlWork<unknown>): Promise<void> {
  const { name, database } = staging;
  return asSuperuser(primary, async (query) => {
    await query("BEGIN; SET LOCAL lock_timeout = '10s'");
    for (const text of staging.formerGroups?.finish ?? []) await query(unlessRolesChanged(text));
    for (const { statement } of await query(GRANTS, [database, name, staging.replaces === true]))
      await query(String(statement));
    await query(SETTINGS, [database, name]);
    const aside = (await hasDatabase(query, database))
      ? `ALTER DATABASE ${identifier(database)} RENAME TO ${asideName(staging)};`
      : '';
    // A rename keeps new sessions out, and waits five seconds for the others to end.
    await asSuperuser(primary, async (other) => {
      const renamed = new AbortController();
      const endSessions = async (): Promise<void> => {
        while (!renamed.signal.aborted) {
          await other(END_SESSIONS, [database, name]);
          await pause(50, { ...primary.deadline, signal: renamed.signal });
        }
      };
      const renaming = query(`${aside} ALTER DATABASE ${name} RENAME TO ${identifier(database)}`);
      await allEnded([renaming.finally(() => renamed.abort()), endSessions()]);
    });
    await alongside(query);
    await query('COMMIT');
  });
}

/** Removes the loading user and the empty database after the rename. The caller drops a replaced one. Returns notes. It can be repeated. */
export function tidyAfterRename(primary: Primary, staging: Staging): Promise<readonly string[]> {
  const { name, database, owner } = staging;
  const removeLoader = async (query: Query): Promise<void> => {
    await dropSubscriptions(query, database, name);
    await query(`DROP SCHEMA IF EXISTS ${name} CASCADE; REASSIGN OWNED BY ${name} TO ${identifier(owner)};
      DROP OWNED BY ${name}; DROP ROLE ${name}`);
  };
  return asSuperuser(primary, async (query) => {
    if ((await query('select from pg_roles where rolname = $1', [name])).length > 0)
      await asSuperuser(primary, removeLoader, database);
    const empty = asideName(staging);
    if (!(await hasDatabase(query, empty))) return [];
    const notes = await lateExtensions(primary, database, empty);
    if (staging.replaces === true) return notes;
    if ((await objectsIn(primary, empty)).length > 0)
      return [...notes, `The earlier database "${database}" was no longer empty, and is kept as ${empty}.`];
    await query(`DROP DATABASE ${empty} WITH (FORCE)`);
    return notes;
  });
}

/** Creates pg_cron if the empty database has it, and names the extensions that it has gained since the copy began. */
async function lateExtensions(primary: Primary, database: string, empty: string): Promise<readonly string[]> {
  const present = (await extensionsIn(primary, database)).map(({ name }) => name);
  const notes: string[] = [];
  for (const { name } of await extensionsIn(primary, empty)) {
    if (present.includes(name)) continue;
    const note = `The extension ${name} of the earlier database must be created again`;
    if (name === 'pg_cron')
      await asSuperuser(
        primary,
        (query) => query(`CREATE EXTENSION pg_cron SCHEMA pg_catalog; ${SCHEDULER_ACCESS_SQL}`),
        database,
      ).catch((error: unknown) => notes.push(`${note}: ${reasonOf(error)}.`));
    else notes.push(`${note}.`);
  }
  return notes;
}
