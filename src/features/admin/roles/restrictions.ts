// Reads what can make a user fail although its rights are in order: an expiry, a connection limit and its own settings.
import { withoutLikelySecrets } from '../../../core/settings/hidden-secrets.ts';
import { HIDDEN, isSecretPath } from '../../../core/settings/mask.ts';
import type { UserInfo } from '../status.ts';
import { type RunSql, SQL_TIMEOUT_MS } from './catalog.ts';

type Restrictions = Pick<UserInfo, 'expiry' | 'connectionLimit' | 'settings'>;

const RESTRICTIONS = `
  SELECT rolname::text AS name, json_strip_nulls(json_build_object(
    'expiry', CASE WHEN rolvaliduntil < 'infinity' THEN json_build_object(
      'at', coalesce(to_char(rolvaliduntil AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"'), '-infinity'),
      'hasPassed', rolvaliduntil < now()) END,
    'connectionLimit', nullif(rolconnlimit, -1),
    'settings', (
      SELECT json_agg(json_build_object('name', option_name, 'value', option_value, 'database', datname)
        ORDER BY datname NULLS FIRST, option_name)
      FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase, pg_options_to_table(setconfig)
      WHERE setrole = r.oid)
  ))::text AS restrictions FROM pg_roles r`;

/** By role name. The secrets in the settings are hidden. */
export async function readRestrictions(sql: RunSql): Promise<ReadonlyMap<string, Restrictions>> {
  const rows = await sql({ timeoutMs: SQL_TIMEOUT_MS }, (query) => query(RESTRICTIONS));
  return new Map(
    rows.map((row) => {
      const found = JSON.parse(String(row['restrictions'])) as Restrictions;
      const settings = found.settings?.map((it) => ({ ...it, value: shownValue(it.name, it.value) }));
      return [String(row['name']), { ...found, settings }];
    }),
  );
}

/** Applications choose these names, so `app.key` and `app.secret_v2` count as secrets too. */
function shownValue(name: string, value: string): string {
  const key = name.replaceAll('.', '_');
  return isSecretPath([key]) ? HIDDEN : String(withoutLikelySecrets({ [key]: value })[key]);
}
