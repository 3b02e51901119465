// Tells the applications' work from Kornak's own. An application is a user in a database, and `detailKey(user, database)` names it.
import { PROBE_NAME } from '../../../config/features/probe.ts';
import { AUTH_USER } from '../../routing/pgbouncer/auth-sql.ts';
import { detailKey, detailParts } from '../details.ts';
import type { Series } from '../model.ts';
import { OWN_APPLICATIONS } from '../own-statements.ts';
import { sum } from '../series.ts';
import { SLICE_MS } from '../tiers.ts';
import type { StatementResults } from './failing-statements.ts';

/** What a slice has shown about the applications, besides what is stored. */
export interface ApplicationActivity {
  /** Statements a second, by application. Undefined if the server did not answer. */
  readonly work?: Series | undefined;
  /** The number of refused logins, by `refusalKey`. */
  readonly refusals: Series;
  /** The number of errors whose message may be shown, by `detailKey(kind, message)`. */
  readonly messages: Series;
  readonly statements?: StatementResults | undefined;
}

export interface WorkingSessions {
  readonly user: string;
  readonly database: string;
  /** They are Kornak's, or those of a dump or its restore. */
  readonly is_own: boolean;
  /** The running total of that database. */
  readonly commits: number;
}

/** SQL for the `WorkingSessions` that have run a statement during the slice. It needs pg_stat_get_activity as `activity`. */
export const WORKING_SESSIONS = `
  select pg_get_userbyid(usesysid) as user, datname as database, application_name ~ '${OWN_APPLICATIONS}|^pg_(dump|restore)$' as is_own,
    pg_stat_get_db_xact_commit(datid) as commits
  from activity join pg_database d on d.oid = datid
  where backend_type = 'client backend' and usesysid is not null and query <> ''
    and (state = 'active' or state_change > now() - interval '${SLICE_MS}ms')
  group by usesysid, datname, datid, 3`;

export interface WorkReading {
  readonly sessions: readonly WorkingSessions[];
  /** Those of the previous reading, `ms` earlier. */
  readonly earlier: readonly WorkingSessions[];
  readonly ms: number;
}

interface Sources extends WorkReading {
  /** Calls a second from pg_stat_statements, by user and database. Empty without the extension. */
  readonly calls: Series;
  /** The work in the slice before. */
  readonly previous: Series;
  /** The roles that the agent logs in as, and its database. */
  readonly agent: { readonly roles: readonly string[]; readonly database: string };
}

/**
 * pg_stat_statements also counts short sessions, but cannot tell who used a role. Sessions have a name, but no counter. Without
 * calls, the commits of the database therefore stand for the work of a user whose sessions were working.
 */
export function applicationWork({ sessions, earlier, ms, calls, previous, agent }: Sources): {
  readonly work: Series;
  readonly ownTransactions: number;
} {
  const commitsIn = (name: string): number => {
    const [now, before] = [sessions, earlier].map((all) => all.find(({ database }) => database === name)?.commits);
    return now === undefined || before === undefined ? 0 : Math.max(0, now - before);
  };
  // A restore or an import acts as the owner of its database. Beside it, only an application that was already working counts.
  const ownDatabases = new Set(sessions.filter((it) => it.is_own).map(({ database }) => database));
  ownDatabases.delete(agent.database);
  const rates = Object.entries(calls).map(([key, rate]) => ({ key, rate, parts: detailParts(key) }));
  const counted = rates
    .filter(({ parts: [user = ''] }) => !isServiceRole(user) && !agent.roles.includes(user))
    .filter(({ key, parts: [, database = ''] }) => key in previous || !ownDatabases.has(database))
    .map(({ key, rate }) => [key, rate] as const);
  const seen = sessions
    .filter(({ user, is_own: isOwn }) => !isOwn && !isServiceRole(user))
    .map(({ user, database }) => {
      const key = detailKey(user, database);
      const rate = rates.length > 0 ? (calls[key] ?? 0) : (1_000 * commitsIn(database)) / ms;
      return [key, Math.max(rate, 1_000 / SLICE_MS)] as const;
    });
  const work = Object.fromEntries([...counted, ...seen]);
  const sharesDatabase = Object.keys(work).some((key) => detailParts(key)[1] === agent.database);
  const lookups = rates.filter(
    ({ parts: [user, database] }) => user === AUTH_USER && database !== PROBE_NAME && database !== agent.database,
  );
  const lookupCount = (sum(lookups.map(({ rate }) => rate)) * ms) / 1_000;
  return { work, ownTransactions: lookupCount + (sharesDatabase ? 0 : commitsIn(agent.database)) };
}

function isServiceRole(user: string): boolean {
  return user === PROBE_NAME || user === AUTH_USER;
}
