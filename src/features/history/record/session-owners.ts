// Setup's log_line_prefix has no names, because a client could forge lines with them. A session that is still open has them in its
// process title.
import type { LogEntry } from '../../../postgres/access/logs/log-entries.ts';
import { childOf, type SessionOwner } from '../../../postgres/access/processes/server-children.ts';

/** Adds the user and the database to the errors that lack them. */
export function withOwners(
  entries: readonly LogEntry[],
  ownerOf: (pid: number) => SessionOwner | undefined = childOf,
): readonly LogEntry[] {
  const unnamed = (entry: LogEntry): number | undefined =>
    entry.severity === 'ERROR' && entry.user === undefined ? entry.pid : undefined;
  const pids = new Set(entries.flatMap((entry) => unnamed(entry) ?? []));
  const owners = new Map<number | undefined, SessionOwner | undefined>([...pids].map((pid) => [pid, ownerOf(pid)]));
  return entries.map((entry) => {
    const { user, database } = owners.get(unnamed(entry)) ?? {};
    return user === undefined ? entry : { ...entry, user, database };
  });
}
