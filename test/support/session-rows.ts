// Sessions as a member reports them.
import { blockingTree, type ServerSession, type SessionList } from '../../src/features/monitor/sessions/sessions.ts';

export const STARTED_AT = '2026-05-01T03:00:00.123456Z';

export function sessionRow(
  pid: number,
  blockedBy: readonly number[] = [],
  more: Partial<ServerSession> = {},
): ServerSession {
  return {
    pid,
    started_at: STARTED_AT,
    query_started_at: STARTED_AT,
    transaction_started_at: STARTED_AT,
    backend_type: 'client backend',
    database: 'shop',
    user: 'app',
    application: 'shop-api',
    client_addr: '10.0.0.21',
    state: 'active',
    wait_event: null,
    lock: blockedBy.length === 0 ? null : { mode: 'AccessShareLock', target: 'relation public.orders', relation: 1 },
    blocked_by: blockedBy,
    waits_for_standby: false,
    is_kornak: false,
    session_seconds: 900,
    transaction_seconds: 42,
    state_seconds: 42,
    query: "select * from orders where email = 'ann@example.com'",
    ...more,
  };
}

export function sessionList(...sessions: readonly ServerSession[]): SessionList {
  const counts = { max_connections: 100, total: 21, active: 2, idle_in_transaction: 1, waiting_for_lock: 2 };
  const rows = blockingTree(sessions);
  return { member: 'pg1', taken_at: STARTED_AT, ...counts, omitted_count: 0, rows, crowded_proxies: [] };
}
