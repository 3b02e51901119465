// Reads the pgbouncer.ini that the hosts have now. Any release may have written it.
import { AUTH_QUERY } from '../../features/routing/pgbouncer/auth-sql.ts';
import { allowsEntry } from '../../features/routing/pgbouncer/config.ts';
import { OLD_AUTH_QUERY } from '../../features/routing/pgbouncer/old-lookup/sql.ts';
import type { Blueprint } from './blueprint.ts';

type Installed = Pick<Blueprint, 'installedPool'>;

/** Releases up to 0.7 installed the old query. A plan that does not change the lookup function keeps the one that is known to work. */
export function installedAuthQuery({ installedPool = '' }: Installed): string | undefined {
  return [AUTH_QUERY, OLD_AUTH_QUERY].find((query) => installedPool.includes(`\nauth_query = ${query}\n`));
}

/** The entries that 0.6.0 installed. They stay, because a reload disconnects the clients of an entry that has been removed. */
export function pooledDatabases({ installedPool = '' }: Installed): readonly string[] {
  return (installedPool.match(/^\S+(?= = host=)/gm) ?? []).filter(allowsEntry);
}

/** Its max_user_connections, or 0 if it has no limit. */
export function installedUserLimit({ installedPool = '' }: Installed): number {
  return Number(/^max_user_connections = (\d+)$/m.exec(installedPool)?.[1] ?? 0);
}
