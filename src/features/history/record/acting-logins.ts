// pg_stat_statements credits a call to the current role. A login that acts as another role, such as a database's second owner,
// would then seem to do no work, although a refusal names it.
import { MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import type { Query } from '../../feature.ts';
import { detailKey } from '../details.ts';
import type { Series } from '../model.ts';
import { added } from '../series.ts';
import type { WorkingSessions } from './application-work.ts';

/** The role that each login starts as, and the roles without a login that it may switch to. */
const ROLES = `
  select wanted.user, wanted.database, array(
      select substr(setting, 6) from pg_db_role_setting, unnest(setconfig) setting
        where setrole = login.oid and setdatabase in (0, d.oid) and setting like 'role=%'
      union select rolname::text from pg_auth_members join pg_roles r on r.oid = roleid
        where member = login.oid and not rolcanlogin) as roles
  from unnest($1::text[], $2::text[]) wanted ("user", database)
    join pg_roles login on rolname = wanted.user join pg_database d on datname = wanted.database`;
const ASK_AGAIN_MS = 10 * MINUTE_MS;
const LOGINS_MAX = 1_000;

type Row = Readonly<{ user: string; database: string; roles: readonly string[] }>;
type Login = Pick<WorkingSessions, 'user' | 'database'>;

/** All keys are `detailKey(user, database)`, and all times are monotonic. */
export class ActingLogins {
  readonly #roles = new Map<string, { readonly askedMs: number; readonly keys: readonly string[] }>();
  /** When a session of each login was last seen working. */
  readonly #seenMs = new Map<string, number>();

  /** Notes the working sessions. Returns the logins without calls whose roles must be read, which is usually none. */
  note(sessions: readonly WorkingSessions[], calls: Series, nowMs: number): readonly Login[] {
    if (this.#seenMs.size > LOGINS_MAX) for (const each of [this.#roles, this.#seenMs]) each.clear();
    const logins = sessions.filter((it) => !it.is_own).map((it) => ({ ...it, key: detailKey(it.user, it.database) }));
    for (const { key } of logins) this.#seenMs.set(key, nowMs);
    const isDue = (key: string): boolean => nowMs - (this.#roles.get(key)?.askedMs ?? -Infinity) >= ASK_AGAIN_MS;
    return Object.keys(calls).length === 0 ? [] : logins.filter(({ key }) => !(key in calls) && isDue(key));
  }

  async read(query: Query, logins: readonly Login[], nowMs: number): Promise<void> {
    const rows = await query(ROLES, [logins.map(({ user }) => user), logins.map(({ database }) => database)]);
    for (const { user, database, roles } of rows as readonly Row[])
      this.#roles.set(detailKey(user, database), {
        askedMs: nowMs,
        keys: roles.map((role) => detailKey(role, database)),
      });
  }

  /** Shares each role's calls among its logins that were seen last. Short sessions are seen only now and then. */
  byLogin(calls: Series): Series {
    const actors = [...this.#roles].filter(([, { keys }]) => keys.length > 0);
    if (actors.length === 0) return calls;
    const shares = Object.entries(calls).flatMap(([role, rate]) => {
      const logins = [role, ...actors.filter(([, { keys }]) => keys.includes(role)).map(([login]) => login)];
      const lastMs = Math.max(...logins.map((login) => this.#seenMs.get(login) ?? -Infinity));
      const latest = logins.filter((login) => (this.#seenMs.get(login) ?? -Infinity) === lastMs);
      return latest.map((login) => ({ [login]: rate / latest.length }));
    });
    return added(shares);
  }
}
