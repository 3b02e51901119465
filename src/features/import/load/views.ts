// Refreshes materialized views as one of the application's sessions would.
import type { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import type { Query } from '../../feature.ts';
import { pathLiterals } from '../adapt/settings-plan.ts';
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

/**
 * Returns the views that stay empty, in an order in which they can be filled. A view that reads another one fails until that is
 * populated, and is then tried again. `names` has the views that others read first, as far as that is known.
 * PostgreSQL runs each view's query with the rights of its owner, whose functions cannot return to the session's role.
 */
export async function refreshViews(
  here: Query,
  names: readonly string[],
  searchPath?: string,
): Promise<readonly UnfilledView[]> {
  await here('SET row_security = on; RESET timezone; RESET datestyle; RESET intervalstyle');
  const stored = (await here(AS_APPLICATION)).find(({ name }) => name === 'search_path')?.['value'];
  const path = pathLiterals(searchPath ?? (typeof stored === 'string' ? stored : 'public'));
  const unfilled: UnfilledView[] = [];
  const waiting = [...names];
  for (const name of waiting) await here(`REFRESH MATERIALIZED VIEW ${name} WITH NO DATA`);
  let failures = 0;
  for (let name = waiting.shift(); name !== undefined; name = waiting.shift())
    try {
      await here(`SET LOCAL search_path TO ${path}; REFRESH MATERIALIZED VIEW ${name}; ANALYZE ${name}`);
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
