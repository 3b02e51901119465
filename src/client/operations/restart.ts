// Restarts PostgreSQL on single members, or reloads their configuration. Each member does the work and answers when it is done.
import type { Member } from '../../core/model/cluster.ts';
import { callMember, type MemberOutcome, statusOf } from '../call-member.ts';
import type { Client } from '../client.ts';

export interface RestartRequest {
  /** An ISO 8601 time. If undefined, the restart is immediate. */
  readonly schedule?: string | undefined;
  /** Cancel a restart that is already scheduled, instead of being refused. */
  readonly replacesSchedule?: boolean;
  /** The member checks these three conditions when the restart is due. */
  readonly isPending?: boolean;
  readonly belowVersion?: string | undefined;
  readonly role?: 'replica' | undefined;
  /** A primary fails over if its restart takes longer. */
  readonly timeout?: string | undefined;
}

export interface RestartPlan extends RestartRequest {
  readonly members: readonly Member[];
}

export type RestartOutcome = MemberOutcome<'restarted' | 'scheduled' | 'alreadyScheduled'>;
type ReloadOutcome = MemberOutcome<'unchanged' | 'accepted'>;

/** The API answers when PostgreSQL is running again, which takes up to the stop time plus primary_start_timeout. */
const RESTART_MS = 600_000;
const RELOAD_MS = 15_000;
const RESTART_STATUSES: Readonly<Record<number, RestartOutcome['kind']>> = {
  200: 'restarted',
  202: 'scheduled',
  409: 'alreadyScheduled',
};
const RELOAD_STATUSES: Readonly<Record<number, ReloadOutcome['kind']>> = { 200: 'unchanged', 202: 'accepted' };

/** With `isAny`, the plan has only one of the members, chosen at random. */
export function planRestart(chosen: readonly Member[], request: RestartRequest, isAny: boolean): RestartPlan {
  const isFiltered = request.isPending === true && request.schedule === undefined;
  const due = isFiltered ? chosen.filter(({ data }) => data.pendingRestart === true) : chosen;
  const at = Math.floor(Math.random() * due.length);
  return { ...request, members: isAny ? due.slice(at, at + 1) : due };
}

export async function restartMember(member: Member, request: RestartRequest, client: Client): Promise<RestartOutcome> {
  const { schedule, replacesSchedule, isPending, belowVersion, role, timeout } = request;
  const call = { path: '/restart', budgetMs: RESTART_MS } as const;
  if (replacesSchedule === true && schedule !== undefined && member.data.scheduledRestart !== undefined)
    await callMember(member, { ...call, method: 'DELETE' }, client);
  const body = { schedule, restart_pending: isPending || undefined, postgres_version: belowVersion, role, timeout };
  const reply = await callMember(member, { ...call, method: 'POST', body }, client);
  return { kind: RESTART_STATUSES[statusOf(reply) ?? 0] ?? 'failed', reply };
}

export async function reloadMember(member: Member, client: Client): Promise<ReloadOutcome> {
  const reply = await callMember(member, { method: 'POST', path: '/reload', budgetMs: RELOAD_MS }, client);
  return { kind: RELOAD_STATUSES[statusOf(reply) ?? 0] ?? 'failed', reply };
}
