// Refreshes materialized views as one of the application's sessions would.
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import type { Query } from '../../feature.ts';

export const NOT_POPULATED = '55000';

/** Replaces our session's settings with the database's. */
const AS_APPLICATION = `SET row_security = on; RESET timezone; RESET datestyle; RESET intervalstyle;
  select set_config(name, value, false) from (select 'search_path', 'public'
    union all select split_part(setting, '=', 1), substr(setting, strpos(setting, '=') + 1)
      from pg_db_role_setting join pg_database d on d.oid = setdatabase, unnest(setconfig) setting
      where datname = current_database() and setrole = 0 and setting ~ '^(search_path|lc_monetary|extra_float_digits|bytea_output)=') s(name, value)`;

/** A view that reads another one fails until that is populated, which gives the order. `onFailure` may throw to stop. */
export async function refreshViews(
  here: Query,
  names: readonly string[],
  onFailure: (name: string, error: SqlFailure) => void,
): Promise<void> {
  await here(AS_APPLICATION);
  const waiting = [...names];
  for (const name of waiting) await here(`REFRESH MATERIALIZED VIEW ${name} WITH NO DATA`);
  let failures = 0;
  for (let name = waiting.shift(); name !== undefined; name = waiting.shift())
    try {
      await here(`REFRESH MATERIALIZED VIEW ${name}; ANALYZE ${name}`);
      failures = 0;
    } catch (error) {
      if (!(error instanceof SqlFailure) || error.code === undefined) throw error;
      failures = error.code === NOT_POPULATED ? failures + 1 : 0;
      if (failures > 0 && failures <= waiting.length) waiting.push(name);
      else onFailure(name, error);
    }
}
