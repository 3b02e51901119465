// Refreshes materialized views as one of the application's sessions would.
import { identifier, literal } from '../../../core/model/sql-quote.ts';
import type { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import type { Query } from '../../feature.ts';
import { pathLiterals, schemasIn } from '../adapt/settings-plan.ts';
import { isStatementFailure } from '../target.ts';
import type { Unfinished } from './unfinished.ts';

export interface UnfilledView extends Unfinished {
  /** Qualified and quoted for SQL. */
  readonly view: string;
  readonly error: SqlFailure;
}

export const NOT_POPULATED = '55000';
const DISK_FULL = '53100';

/** Replaces our session's settings with the database's, and returns its search path. */
const AS_APPLICATION = `select name, case name when 'search_path' then value else set_config(name, value, false) end as value
  from (select split_part(setting, '=', 1), substr(setting, strpos(setting, '=') + 1)
      from pg_db_role_setting join pg_database d on d.oid = setdatabase, unnest(setconfig) setting
      where datname = current_database() and setrole = 0 and setting ~ '^(search_path|lc_monetary|extra_float_digits|bytea_output)=') s(name, value)`;

/** A condition on a row of pg_class. */
export const OWNER_CAN_REFRESH = `has_schema_privilege(relowner, relnamespace, 'usage') and not (select rolsuper from pg_roles r where r.oid = relowner)`;
const OWNERS = `select name, pg_get_userbyid(relowner) as owner
  from unnest($1::text[]) name join pg_class c on c.oid = to_regclass(name) where ${OWNER_CAN_REFRESH}`;
/** The schemas in $1 in which only superusers can create objects. */
const TRUSTED = `select name from unnest($1::text[]) with ordinality given(name, position) join pg_namespace n on nspname = name
  where not exists (select from pg_roles r where not rolsuper and rolname <> 'pg_database_owner'
    and (has_schema_privilege(r.oid, n.oid, 'create') or pg_has_role(r.oid, nspowner, 'member'))) order by position`;

/**
 * Returns a function that gives the statements that prepare the transaction of one view. A superuser's session becomes that of the
 * view's owner, whose functions cannot change it back during a refresh. If it stays a superuser's, its path has no schema in which
 * another role can create objects.
 */
async function preparation(here: Query, names: readonly string[], path: string): Promise<(name: string) => string> {
  const setPath = `SET LOCAL search_path TO ${pathLiterals(path)}`;
  if ((await here("select where current_setting('is_superuser')::bool")).length === 0) return () => setPath;
  const owners = new Map((await here(OWNERS, [names])).map(({ name, owner }) => [name, String(owner)]));
  const trusted = (await here(TRUSTED, [schemasIn(path)])).map(({ name }) => literal(String(name)));
  return (name) => {
    const owner = owners.get(name);
    return owner === undefined
      ? `SET LOCAL search_path TO ${trusted.join(', ') || "''"}`
      : `SET LOCAL SESSION AUTHORIZATION ${identifier(owner)}; ${setPath}`;
  };
}

/**
 * Returns the views that stay empty, in an order in which they can be filled. A view that reads another one fails until that is
 * populated, and is then tried again. `names` has the views that others read first, as far as that is known.
 */
export async function refreshViews(
  here: Query,
  names: readonly string[],
  searchPath?: string,
): Promise<readonly UnfilledView[]> {
  await here('SET row_security = on; RESET timezone; RESET datestyle; RESET intervalstyle');
  const stored = (await here(AS_APPLICATION)).find(({ name }) => name === 'search_path')?.['value'];
  const prepare = await preparation(here, names, searchPath ?? (typeof stored === 'string' ? stored : 'public'));
  const unfilled: UnfilledView[] = [];
  const waiting = [...names];
  for (const name of waiting) await here(`REFRESH MATERIALIZED VIEW ${name} WITH NO DATA`);
  let failures = 0;
  for (let name = waiting.shift(); name !== undefined; name = waiting.shift())
    try {
      await here(`${prepare(name)}; REFRESH MATERIALIZED VIEW ${name}; ANALYZE ${name}`);
      failures = 0;
    } catch (error) {
      if (!isStatementFailure(error) || error.code === DISK_FULL) throw error;
      failures = error.code === NOT_POPULATED ? failures + 1 : 0;
      if (failures > 0 && failures <= waiting.length) waiting.push(name);
      else
        unfilled.push({
          name: `materialized view ${name}`,
          view: name,
          error,
          reason: error.message,
          sql: `REFRESH MATERIALIZED VIEW ${name};`,
        });
    }
  const rank = ({ view, error }: UnfilledView): number => (error.code === NOT_POPULATED ? names.indexOf(view) : -1);
  return unfilled.toSorted((a, b) => rank(a) - rank(b));
}
