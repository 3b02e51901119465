// Restarts PostgreSQL on single members, or reloads their configuration. Each member does the work and answers when it is done.
import type { ApiReply } from '../../api/client.ts';
import type { Member } from '../../core/model/cluster.ts';
import { serverVersionFrom } from '../../core/settings/server-version.ts';
import { API_ERRORS } from '../../errors/api.ts';
import { callMember, errorOf, type MemberOutcome, statusOf } from '../call-member.ts';
import type { Client } from '../client.ts';
import { probeMember } from '../members/probe.ts';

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
const PROBE_MS = 5_000;
/** These answers are Patroni's, and have no codes of their own. */
const FAILED = 'restart failed';
const STILL_STARTING = 'postgres is still starting';
const UNMET = 'restart conditions are not satisfied';
const DOWN_STATES: readonly (string | undefined)[] = ['stopped', 'crashed', 'start failed', 'restart failed'];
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

/** The request timed out during a long shutdown or recovery, or its answer was lost. */
export function mayStillRestart(reply: ApiReply): boolean {
  if (reply.kind !== 'answered') return reply.kind !== 'unreachable' || reply.isUnsent !== true;
  return errorOf(reply).code === API_ERRORS.outcomeUnknown.code || says(reply, STILL_STARTING);
}

/**
 * Whether an immediate restart that did not succeed has left a server stopped, or may have. `member` has the state from before the
 * request: a server that was down already is no sign that a restart would harm the others.
 */
export async function isLeftDown(member: Member, reply: ApiReply, client: Client): Promise<boolean> {
  const { state } = member.data;
  if (DOWN_STATES.includes(state)) return false;
  if (says(reply, FAILED)) return true;
  // A server that is starting refuses the request with the same text.
  if (says(reply, STILL_STARTING)) return state !== 'starting';
  if (!mayStillRestart(reply)) return false;
  return (await probeMember(member, client, { budgetMs: PROBE_MS })).status?.state !== 'running';
}

/**
 * Whether a member has declined a conditional restart because there is nothing to do. It gives the same answer if PostgreSQL is down,
 * so its status decides.
 */
export async function isNeedless(
  member: Member,
  { belowVersion, isPending }: RestartRequest,
  reply: ApiReply,
  client: Client,
): Promise<boolean> {
  if (!says(reply, UNMET)) return false;
  const { status } = await probeMember(member, client, { budgetMs: PROBE_MS });
  if (status?.state !== 'running') return false;
  const isNewEnough = (status.serverVersion ?? 0) >= (serverVersionFrom(belowVersion ?? '') ?? Infinity);
  return isNewEnough || (isPending === true && !status.pendingRestart);
}

function says(reply: ApiReply, text: string): boolean {
  return reply.kind === 'answered' && reply.body.includes(text);
}

export async function reloadMember(member: Member, client: Client): Promise<ReloadOutcome> {
  const reply = await callMember(member, { method: 'POST', path: '/reload', budgetMs: RELOAD_MS }, client);
  return { kind: RELOAD_STATUSES[statusOf(reply) ?? 0] ?? 'failed', reply };
}
