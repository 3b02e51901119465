// The documents of `/kornak/monitor/sessions`, and the blocking tree.

export const SESSION_ACTIONS = ['cancel', 'end'] as const;
export type SessionAction = (typeof SESSION_ACTIONS)[number];
export const DEFAULT_SESSIONS = 30;

export interface ServerSession {
  /** 0 stands for the prepared transactions, which have no process. */
  readonly pid: number;
  /** In UTC, with microseconds. Together with the pid, it identifies the session. */
  readonly started_at: string | null;
  readonly query_started_at: string | null;
  readonly backend_type: string;
  readonly database: string | null;
  readonly user: string | null;
  readonly application: string | null;
  readonly client_addr: string | null;
  readonly state: string | null;
  readonly wait_event: string | null;
  /** The lock that it waits for. */
  readonly lock: { readonly mode: string; readonly target: string; readonly relation: number | null } | null;
  readonly blocked_by: readonly number[];
  /** Its transaction has committed locally, and no synchronous standby has confirmed it yet. */
  readonly waits_for_standby: boolean;
  readonly is_kornak: boolean;
  readonly session_seconds: number | null;
  readonly transaction_seconds: number | null;
  readonly state_seconds: number | null;
  /** The running query, or else the last one. */
  readonly query: string | null;
}

export interface TreeSession extends ServerSession {
  /** It waits for the nearest row above it with a lower depth. */
  readonly depth: number;
  /** The sessions that wait for it, directly or through others. */
  readonly blocking_count: number;
}

export interface SessionList {
  readonly member: string;
  readonly taken_at: string;
  readonly max_connections: number;
  /** The counts cover all client connections, whatever the filters. */
  readonly total: number;
  readonly active: number;
  readonly idle_in_transaction: number;
  readonly waiting_for_lock: number;
  /** The sessions that match the filters, but are beyond the limit. */
  readonly omitted_count: number;
  readonly rows: readonly TreeSession[];
}

export interface SessionFilter {
  readonly limit?: number | undefined;
  readonly pid?: number | undefined;
  readonly database?: string | undefined;
  /** Includes idle sessions and Kornak's own. */
  readonly all?: boolean | undefined;
}

export interface SignalRequest {
  readonly started_at: string;
  /** If given, only the query that started at this time is cancelled. */
  readonly query_started_at?: string | undefined;
  readonly allow_unreplicated?: boolean | undefined;
}

export interface SignalResult {
  /** False if the process has received the signal, but has not yet acted on it. */
  readonly has_stopped: boolean;
}

/** In a queue, each session is blocked by all those ahead of it. */
const BLOCKERS_MAX = 20;

/** Other processes serve replication or the server itself. */
export function canBeSignalled({ backend_type: type }: ServerSession): boolean {
  return type === 'client backend' || type === 'autovacuum worker';
}

export function waitText({
  lock,
  waits_for_standby: waitsForStandby,
  state,
  wait_event: event,
}: ServerSession): string | null {
  if (lock !== null) return `${lock.mode} on ${lock.target}`;
  if (waitsForStandby) return 'synchronous standby';
  return state === 'active' ? event : null;
}

/** Each session once, below that blocker which is nearest to a root. The largest tree comes first, and otherwise the order is kept. */
export function blockingTree(sessions: readonly ServerSession[]): readonly TreeSession[] {
  const waiters = new Map(sessions.map(({ pid }) => [pid, [] as ServerSession[]]));
  for (const session of sessions) for (const pid of session.blocked_by) waiters.get(pid)?.push(session);
  const placed = new Set<ServerSession>();
  const children = new Map<ServerSession, readonly ServerSession[]>();
  const rowsOf = (session: ServerSession, depth: number, count?: number): readonly TreeSession[] => {
    const below = largestFirst((children.get(session) ?? []).map((child) => rowsOf(child, depth + 1)));
    const blockers = session.blocked_by.slice(0, BLOCKERS_MAX);
    return [{ ...session, blocked_by: blockers, depth, blocking_count: count ?? below.length }, ...below];
  };
  const treeOf = (root: ServerSession): readonly TreeSession[] => {
    if (placed.has(root)) return [];
    placed.add(root);
    // A root also counts the waiters that it shares with an earlier root.
    const reached = new Set([root]);
    for (const session of reached) {
      const direct = waiters.get(session.pid) ?? [];
      if (!children.has(session))
        children.set(
          session,
          direct.filter((it) => !placed.has(it)),
        );
      for (const waiter of direct) {
        placed.add(waiter);
        reached.add(waiter);
      }
    }
    return rowsOf(root, 0, reached.size - 1);
  };
  const roots = sessions.filter((session) => !session.blocked_by.some((pid) => waiters.has(pid)));
  // What no root reaches is in a deadlock, which PostgreSQL is about to resolve.
  return largestFirst([...roots, ...sessions].map(treeOf));
}

function largestFirst(trees: readonly (readonly TreeSession[])[]): readonly TreeSession[] {
  return trees.toSorted(([a], [b]) => (b?.blocking_count ?? 0) - (a?.blocking_count ?? 0)).flat();
}

/** Blockers are the last to be left out, so that one long queue cannot hide the cause of another. */
export function chosenSessions(
  tree: readonly TreeSession[],
  { limit = DEFAULT_SESSIONS, pid, database, all = false }: SessionFilter,
): Pick<SessionList, 'rows' | 'omitted_count'> {
  const isWanted = (row: TreeSession): boolean => {
    if (pid !== undefined) return row.pid === pid;
    if (row.blocking_count > 0) return true;
    if (database !== undefined && row.database !== database) return false;
    return row.lock !== null || (canBeSignalled(row) && (all || (row.state !== 'idle' && !row.is_kornak)));
  };
  const wanted = tree.filter(isWanted);
  const kept = new Set(wanted.toSorted((a, b) => b.blocking_count - a.blocking_count).slice(0, limit));
  return { rows: wanted.filter((row) => kept.has(row)), omitted_count: wanted.length - kept.size };
}
