// The documents of `/kornak/monitor/sessions`, and the blocking tree.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import { DEFAULT_SESSIONS, type SESSION_ACTIONS } from '../choices.ts';

export type SessionAction = (typeof SESSION_ACTIONS)[number];

const SERVER_SESSION = z.object({
  /** 0 stands for the prepared transactions, which have no process. */
  pid: z.number(),
  /** In UTC, with microseconds. Together with the pid, it identifies the session. */
  started_at: z.string().nullable(),
  query_started_at: z.string().nullable(),
  transaction_started_at: z.string().nullable(),
  backend_type: z.string(),
  database: z.string().nullable(),
  user: z.string().nullable(),
  application: z.string().nullable(),
  client_addr: z.string().nullable(),
  /** The client behind PgBouncer, and the host of that PgBouncer. */
  pool_client: z.object({ address: z.string(), router: z.string() }).optional(),
  state: z.string().nullable(),
  wait_event: z.string().nullable(),
  /** The lock that it waits for. */
  lock: z.object({ mode: z.string(), target: z.string(), relation: z.number().nullable() }).nullable(),
  blocked_by: z.array(z.number()),
  /** Its transaction has committed locally, and no synchronous standby has confirmed it yet. */
  waits_for_standby: z.boolean(),
  is_kornak: z.boolean(),
  session_seconds: z.number().nullable(),
  transaction_seconds: z.number().nullable(),
  state_seconds: z.number().nullable(),
  /** The running query, or else the last one. */
  query: z.string().nullable(),
});
export type ServerSession = Shape<typeof SERVER_SESSION>;

const TREE_SESSION = SERVER_SESSION.extend({
  /** It waits for the nearest row above it with a lower depth. */
  depth: z.number(),
  /** The sessions that wait for it, directly or through others. */
  blocking_count: z.number(),
});
export type TreeSession = Shape<typeof TREE_SESSION>;

export const SESSION_LIST = z.object({
  member: z.string(),
  taken_at: z.string(),
  max_connections: z.number(),
  /** The counts cover all client connections, whatever the filters. */
  total: z.number(),
  active: z.number(),
  idle_in_transaction: z.number(),
  waiting_for_lock: z.number(),
  /** The sessions that match the filters, but are beyond the limit. */
  omitted_count: z.number(),
  rows: z.array(TREE_SESSION),
  /** The proxies that are at or near their limit on clients. */
  crowded_proxies: z.array(z.object({ is_full: z.boolean(), summary: z.string() })),
});
export type SessionList = Shape<typeof SESSION_LIST>;

export interface SessionFilter {
  readonly limit?: number | undefined;
  readonly pid?: number | undefined;
  readonly database?: string | undefined;
  /** Includes idle sessions and Kornak's own. */
  readonly all?: boolean | undefined;
}

/** The value of the parameter `transaction` for a session that had none. */
export const NO_TRANSACTION = 'none';

export interface SignalRequest {
  readonly started_at: string;
  /** If given, only the query that started at this time is cancelled. */
  readonly query_started_at?: string | undefined;
  readonly allow_unreplicated?: boolean | undefined;
}

export const SIGNAL_RESULT = z.object({
  /** False if the process has received the signal, but has not yet acted on it. */
  has_stopped: z.boolean(),
});
export type SignalResult = Shape<typeof SIGNAL_RESULT>;

/** In a queue, each session is blocked by all those ahead of it. */
const BLOCKERS_MAX = 20;

/** Other processes serve replication or the server itself. */
export function canBeSignalled({ backend_type: type }: ServerSession): boolean {
  return type === 'client backend' || type === 'autovacuum worker';
}

export function clientText({ pool_client: client, client_addr: address }: ServerSession): string | null {
  return client === undefined ? address : `${client.address} via ${client.router}`;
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
