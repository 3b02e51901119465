// restart: the questions that patronictl asks, then one request to each member.
import type { ApiReply } from '../../../api/client.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { callMember, failureDetail } from '../../../client/call-member.ts';
import { chosenMembers, type MemberSelection, memberNames } from '../../chosen-members.ts';
import { scheduledTime } from '../../scheduled-time.ts';
import { Refusal } from '../../../system/refusal.ts';
import { refusedExit, type Session } from '../../session.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { printFailure } from '../../output/print-failure.ts';

export interface RestartOptions extends MemberSelection {
  /** Restart one of them, chosen at random. */
  readonly isAny: boolean;
  readonly scheduled: string | undefined;
  readonly version: string | undefined;
  readonly isPending: boolean;
  readonly timeout: string | undefined;
  readonly isForced: boolean;
}

/** The API answers when PostgreSQL is running again, which takes up to the stop time plus primary_start_timeout. */
const BUDGET_MS = 600_000;

export async function restart(options: RestartOptions, session: Session): Promise<number> {
  const { view, chosen } = await chosenMembers(options, session);
  const question = (example: string): string => `When should the restart take place (e.g. ${example}) `;
  const schedule = await scheduledTime({ ...options, action: 'restart', question, view }, session);
  const members = narrowed(chosen, options, schedule);
  await confirm(members, schedule, options, session);
  const version = options.version ?? (options.isForced ? '' : await askVersion(session));
  const body = {
    ...(schedule === undefined ? {} : { schedule }),
    ...(options.isPending ? { restart_pending: true } : {}),
    ...(version === '' ? {} : { postgres_version: version }),
    ...(options.timeout === undefined ? {} : { timeout: options.timeout }),
  };
  let hasFailed = false;
  for (const member of members) hasFailed = !(await restartOne(member, body, options, session)) || hasFailed;
  return hasFailed ? refusedExit(session) : 0;
}

function askVersion({ terminal }: Session): Promise<string> {
  return terminal.ask('Restart if the PostgreSQL version is less than provided (e.g. 9.5.2) ', '');
}

function narrowed(
  chosen: readonly Member[],
  { isPending, isAny }: RestartOptions,
  schedule: string | undefined,
): readonly Member[] {
  const waiting =
    isPending && schedule === undefined ? chosen.filter(({ data }) => data.pendingRestart === true) : chosen;
  const one = waiting[Math.floor(Math.random() * waiting.length)];
  return isAny ? (one === undefined ? [] : [one]) : waiting;
}

async function confirm(
  members: readonly Member[],
  schedule: string | undefined,
  { isForced, isPending }: RestartOptions,
  { terminal }: Session,
): Promise<void> {
  if (isForced) return;
  const what = `restart${schedule === undefined ? '' : ' of'} members ${memberNames(members)}`;
  const pending = isPending ? ' if they are pending restart then' : '';
  const question =
    schedule === undefined
      ? `Are you sure you want to ${what}?`
      : `Are you sure you want to schedule ${what} at ${schedule}${pending}?`;
  if (!(await terminal.confirm(question))) throw new Refusal(CTL_ERRORS.declined({ action: 'restart' }));
}

/** Returns false if the request failed. */
async function restartOne(
  member: Member,
  body: Readonly<Record<string, unknown>>,
  { isForced }: RestartOptions,
  session: Session,
): Promise<boolean> {
  const call = { path: '/restart', budgetMs: BUDGET_MS } as const;
  session.terminal.progress(`restarting ${member.name}`);
  if (isForced && 'schedule' in body && member.data.scheduledRestart !== undefined)
    await callMember(member, { ...call, method: 'DELETE' }, session);
  const reply = await callMember(member, { ...call, method: 'POST', body }, session);
  const isDone = reply.kind === 'answered' && (reply.status === 200 || reply.status === 202);
  if (isDone) session.terminal.out(outcome(member.name, reply));
  else printFailure(outcome(member.name, reply), reply, session.terminal);
  return isDone;
}

function outcome(name: string, reply: ApiReply): string {
  const status = reply.kind === 'answered' ? reply.status : undefined;
  if (status === 200) return `Success: restart on member ${name}`;
  if (status === 202) return `Success: restart scheduled on member ${name}`;
  if (status === 409) return `Failed: another restart is already scheduled on member ${name}`;
  return `Failed: restart for member ${name}, ${failureDetail(reply)}`;
}
