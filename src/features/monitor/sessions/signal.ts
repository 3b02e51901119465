// Plans and requests the cancelling of a query or the end of a session, for kornakctl and the dashboard.
import type { Client } from '../../../client/client.ts';
import { callFeature } from '../../../client/feature-client.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { Refusal } from '../../../system/refusal.ts';
import { MONITOR_API } from '../api.ts';
import {
  canBeSignalled,
  clientText,
  NO_TRANSACTION,
  type ServerSession,
  type SessionAction,
  type SessionFilter,
  type SessionList,
  type SignalRequest,
  type TreeSession,
} from './sessions.ts';

type Caller = Pick<Client, 'callApi'>;

export interface SignalTarget extends Omit<SignalRequest, 'started_at'> {
  readonly action: SessionAction;
  readonly pid: number;
  /** Undefined accepts the session that has the pid now. */
  readonly started_at: string | undefined;
  /** The transaction that the user has seen, or null for none. If given, the end of the session rolls back no other. */
  readonly transaction_started_at?: string | null | undefined;
}

export interface SignalPlan {
  readonly session: TreeSession;
  readonly steps: readonly string[];
  readonly warnings: readonly string[];
}

const UNREPLICATED = {
  cancel:
    'This commit waits for a synchronous standby. Cancelling does not roll it back: the client sees it succeed, and a failover can still lose it.',
  end: 'This commit waits for a synchronous standby. Ending the session does not roll it back: other sessions then see its changes, and a failover can still lose them.',
} as const;

export function fetchSessions(
  client: Caller,
  member: Member,
  { limit, pid, database, all }: SessionFilter,
): Promise<SessionList> {
  return callFeature(client, member, {
    ...MONITOR_API.sessions,
    params: { limit, pid, database, all: all || undefined },
  });
}

export function sessionText(session: ServerSession): string {
  const { pid, user, database, application } = session;
  const known = Object.entries({ user, database, application, client: clientText(session) }).filter(([, value]) =>
    Boolean(value),
  );
  return `session ${pid} (${known.map((pair) => pair.join(' ')).join(', ')})`;
}

/** The session that `target` names. Throws Refusal if it must not be signalled. */
export function checkedSession<Session extends ServerSession>(
  sessions: readonly Session[],
  target: SignalTarget & { readonly member: string },
): Session {
  const { pid, member } = target;
  if (pid === 0) throw new Refusal(MONITOR_ERRORS.preparedTransaction());
  const session = sessions.find((it) => it.pid === pid && it.started_at === (target.started_at ?? it.started_at));
  if (session === undefined) throw new Refusal(MONITOR_ERRORS.noSuchSession({ pid, member }));
  if (!canBeSignalled(session))
    throw new Refusal(MONITOR_ERRORS.serverProcess({ pid, member, type: session.backend_type }));
  if (session.waits_for_standby && target.allow_unreplicated !== true)
    throw new Refusal(MONITOR_ERRORS.waitsForStandby({ pid, member }));
  if (target.action === 'end') {
    const allowed = [null, undefined, target.transaction_started_at];
    if (target.transaction_started_at === undefined || allowed.includes(session.transaction_started_at)) return session;
    throw new Refusal(MONITOR_ERRORS.sessionChanged({ pid, member }));
  }
  if (session.state !== 'active') throw new Refusal(MONITOR_ERRORS.noRunningQuery({ pid, member }));
  if (session.query_started_at !== (target.query_started_at ?? session.query_started_at))
    throw new Refusal(MONITOR_ERRORS.sessionChanged({ pid, member }));
  return session;
}

/** Changes nothing. Throws Refusal. */
export async function planSignal(client: Caller, member: Member, target: SignalTarget): Promise<SignalPlan> {
  const { action, pid } = target;
  const session = checkedSession((await fetchSessions(client, member, { pid })).rows, {
    ...target,
    member: member.name,
  });
  const effect =
    action === 'cancel'
      ? 'The query fails with an error, and the client stays connected.'
      : 'The client is disconnected. PostgreSQL rolls back its open transaction and releases its locks.';
  return {
    session,
    steps: [
      `${action === 'cancel' ? 'Cancel the query of' : 'End'} ${sessionText(session)} on ${member.name}.`,
      ...(session.waits_for_standby ? [] : [effect]),
    ],
    warnings: [
      ...(session.waits_for_standby ? [UNREPLICATED[action]] : []),
      ...(session.is_kornak ? ['This session belongs to Kornak. The check or operation that uses it can fail.'] : []),
      ...(session.backend_type === 'autovacuum worker' ? ['Autovacuum will start on this table again.'] : []),
    ],
  };
}

/** Throws Refusal unless the query or the session has stopped. */
export async function runSignal(client: Caller, member: Member, target: SignalTarget): Promise<void> {
  const { action, pid, transaction_started_at: seen, ...body } = target;
  const transaction = seen === null ? NO_TRANSACTION : seen;
  const call = { ...MONITOR_API.signal, params: { pid, action, transaction }, body };
  if ((await callFeature(client, member, call)).has_stopped) return;
  const detail = 'it has received the signal, but is still running';
  throw new Refusal(MONITOR_ERRORS.signalUnconfirmed({ pid, member: member.name, detail }));
}
