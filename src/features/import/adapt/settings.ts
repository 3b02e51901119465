// Reads the settings that sessions get on both sides, and stores those that are carried over.
import { identifier, literal } from '../../../core/model/sql-quote.ts';
import { type SqlPlace, withConnection } from '../../../postgres/access/sql/sql-connection.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import { atMost } from '../../../system/deadline.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { PROVIDER_ROLE } from '../source/providers.ts';
import { asSuperuser, type Primary } from '../target.ts';
import { pathLiterals, type SessionSetting, settingText, type StoredSetting } from './settings-plan.ts';

const READ_MS = 20_000;
/** Invalid values, unknown names, missing rights and removed features. */
const REFUSED = /^(22|42|0A|55|58)/;

/** It runs with the application's search path. */
const SESSION = `select pg_catalog.lower(name) as name, pg_catalog.current_setting(name) as value, source, context from pg_catalog.pg_settings`;

const STORED = `select rolname as role, lower(split_part(setting, '=', 1)) as name, substr(setting, strpos(setting, '=') + 1) as value
  from pg_db_role_setting left join pg_roles r on r.oid = setrole left join pg_database d on datname = $1, unnest(setconfig) setting
  where setdatabase in (0, d.oid) and setting !~ '^role=' and has_database_privilege(r.oid, d.oid, 'connect') is not false
  order by setrole, setdatabase`;

/** An extension declares who may change its settings only once it is loaded. */
const LOAD_EXTENSIONS = `DO $$DECLARE library text; BEGIN
  FOR library IN SELECT DISTINCT probin FROM pg_proc JOIN pg_depend ON classid = pg_proc.tableoid AND objid = oid
    WHERE deptype = 'e' AND probin <> '' LOOP EXECUTE format('LOAD %L', library); END LOOP; END$$`;
const IS_FOR_USERS = `select where coalesce((select context = 'user' from pg_settings where lower(name) = $1),
  strpos($1, '.') > 0 and split_part($1, '.', 1) not in (select name from pg_available_extensions union select 'auto_explain'))`;

/** Opens a session without any settings of ours. */
export function readSessionSettings(primary: Primary, place: SqlPlace): Promise<readonly SessionSetting[]> {
  const deadline = atMost(primary.deadline, READ_MS);
  return withConnection({ ...place, keepsDefaults: true }, 'import', deadline, async (connection) => {
    const all = (await connection.query(SESSION, deadline)) as unknown as readonly SessionSetting[];
    await connection.close(deadline);
    return all.filter(({ context }) => context === 'user' || context === 'superuser');
  });
}

/** Without those of a provider's roles, unless `user` is one. */
export async function readStoredSettings(
  query: Query,
  database: string,
  user?: string,
): Promise<readonly StoredSetting[]> {
  const all = await selectRows<StoredSetting>(query, STORED, [database]);
  return all.filter(({ role }) => role === user || !PROVIDER_ROLE.test(role ?? ''));
}

/** Returns notes about those that this server refuses. Only a superuser may store a setting that no module has declared. */
export function storeSettings(
  primary: Primary,
  staging: string,
  settings: readonly StoredSetting[],
): Promise<readonly string[]> {
  const storeAll = async (query: Query): Promise<readonly string[]> => {
    const notes: string[] = [];
    for (const setting of settings)
      await store(query, staging, setting).catch((error: unknown) => {
        if (!(error instanceof SqlFailure && REFUSED.test(error.code ?? ''))) throw error;
        notes.push(`The setting ${settingText(setting)} was not carried over: ${error.message}.`);
      });
    return notes;
  };
  return asSuperuser(primary, storeAll, staging);
}

export async function isForUsers(query: Query, name: string): Promise<boolean> {
  if (name.includes('.')) await query(LOAD_EXTENSIONS);
  return (await query(IS_FOR_USERS, [name])).length > 0;
}

/** SET with the value itself would quote a list as one item. */
async function store(query: Query, staging: string, { name, value, role }: StoredSetting): Promise<void> {
  if (!(await isForUsers(query, name))) throw new SqlFailure('users cannot set it here', '42501');
  const alter = `ALTER ${role === null ? '' : `ROLE ${identifier(role)} IN`} DATABASE ${staging} SET ${identifier(name)}`;
  await query(
    name === 'search_path'
      ? `${alter} TO ${pathLiterals(value)}`
      : `select set_config(${literal(name)}, ${literal(value)}, true); ${alter} FROM CURRENT`,
  );
}
