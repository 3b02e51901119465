// Refreshes materialized views as one of the application's sessions would.
import { identifier, literal } from '../../../core/model/sql-quote.ts';
import type { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { pathLiterals, schemasIn } from '../adapt/settings-plan.ts';
import { isStatementFailure } from '../target.ts';
import type { Unfinished } from './unfinished.ts';

export interface UnfilledView extends Unfinished {
  /** Qualified and quoted for SQL. */
  readonly view: string;
  readonly error: SqlFailure;
}

interface Owned {
  readonly name: string;
  readonly owner: string;
  /** The view's schema, quoted for SQL, if its owner may not use it. */
  readonly closedSchema: string | null;
}

export const NOT_POPULATED = '55000';
const DISK_FULL = '53100';

/** Replaces our session's settings with the database's, and returns its search path. */
const AS_APPLICATION = `select name, case name when 'search_path' then value else set_config(name, value, false) end as value
  from (select split_part(setting, '=', 1), substr(setting, strpos(setting, '=') + 1)
      from pg_db_role_setting join pg_database d on d.oid = setdatabase, unnest(setconfig) setting
      where datname = current_database() and setrole = 0 and setting ~ '^(search_path|lc_monetary|extra_float_digits|bytea_output)=') s(name, value)`;

/** A condition on a row of pg_class. */
export const OF_SUPERUSER = '(select rolsuper from pg_roles r where r.oid = relowner)';
const OWNERS = `select name, pg_get_userbyid(relowner) as owner,
    case when not has_schema_privilege(relowner, relnamespace, 'usage') then relnamespace::regnamespace::text end as "closedSchema"
  from unnest($1::text[]) name join pg_class c on c.oid = to_regclass(name) where not ${OF_SUPERUSER}`;
/** It exists only inside the transaction of one view. */
const DEPUTY = 'kornak_view_deputy';
/** The schemas in $1 in which only superusers can create objects. */
const TRUSTED = `select name from unnest($1::text[]) with ordinality given(name, position) join pg_namespace n on nspname = name
  where not exists (select from pg_roles r where not rolsuper and rolname <> 'pg_database_owner'
    and (has_schema_privilege(r.oid, n.oid, 'create') or pg_has_role(r.oid, nspowner, 'member'))) order by position`;

/** Whether a superuser's session has to do without some schema of this path. */
export async function isUntrusted(here: Query, path: string): Promise<boolean> {
  const schemas = [schemasIn(path)];
  const present = await here('select from unnest($1::text[]) name join pg_namespace on nspname = name', schemas);
  return (await here(TRUSTED, schemas)).length < present.length;
}

/**
 * Returns a function that gives the transaction that fills one view. A superuser's session becomes that of the view's owner, whose
 * functions cannot change it back during a refresh. If it stays a superuser's, its path has no schema in which another role can
 * create objects.
 */
async function transactions(here: Query, names: readonly string[], path: string): Promise<(name: string) => string> {
  const fill = (name: string, schemas = pathLiterals(path)): string =>
    `SET LOCAL search_path TO ${schemas}; REFRESH MATERIALIZED VIEW ${name}; ANALYZE ${name}`;
  if ((await here("select where current_setting('is_superuser')::bool")).length === 0) return fill;
  const owners = new Map((await selectRows<Owned>(here, OWNERS, [names])).map((it) => [it.name, it]));
  const trusted = (await here(TRUSTED, [schemasIn(path)])).map(({ name }) => literal(String(name)));
  return (name) => {
    const { owner, closedSchema = null } = owners.get(name) ?? {};
    if (owner === undefined) return fill(name, trusted.join(', ') || "''");
    if (closedSchema === null) return `SET LOCAL SESSION AUTHORIZATION ${identifier(owner)}; ${fill(name)}`;
    // The owner cannot name its view, so a member does. PostgreSQL still runs the query with the owner's rights alone.
    return `CREATE ROLE ${DEPUTY} IN ROLE ${identifier(owner)}; GRANT USAGE ON SCHEMA ${closedSchema} TO ${DEPUTY};
      SET LOCAL SESSION AUTHORIZATION ${DEPUTY}; ${fill(name)}; SET LOCAL search_path TO ''; SET LOCAL SESSION AUTHORIZATION DEFAULT;
      REVOKE USAGE ON SCHEMA ${closedSchema} FROM ${DEPUTY}; DROP ROLE ${DEPUTY}`;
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
  const transactionOf = await transactions(here, names, searchPath ?? (typeof stored === 'string' ? stored : 'public'));
  const unfilled: UnfilledView[] = [];
  const waiting = [...names];
  for (const name of waiting) await here(`REFRESH MATERIALIZED VIEW ${name} WITH NO DATA`);
  let failures = 0;
  for (let name = waiting.shift(); name !== undefined; name = waiting.shift())
    try {
      await here(transactionOf(name));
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
