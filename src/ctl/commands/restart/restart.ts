// restart: the questions that patronictl asks, then one request to each member.
import { awaitSettingsTests } from '../../../client/operations/await-settings.ts';
import { awaitSpare } from '../../../client/operations/await-spare.ts';
import { prepareStop } from '../../../client/operations/preparation.ts';
import {
  isLeftDown,
  isNeedless,
  planRestart,
  restartMember,
  type RestartOutcome,
  type RestartPlan,
  type RestartRequest,
} from '../../../client/operations/restart.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { failureDetail } from '../../../client/call-member.ts';
import { chosenMembers } from '../../chosen-members.ts';
import { memberNames } from '../../../client/read-cluster.ts';
import { confirmPlan } from '../../confirm-plan.ts';
import { preparationIn } from '../../run-operation.ts';
import { assertNoNewLeader } from '../../same-leader.ts';
import { durationForApi, scheduledTime } from '../../time-options.ts';
import { Refusal } from '../../../system/refusal.ts';
import { refusedExit, type Session } from '../../session.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { formatProblem, type Problem } from '../../../errors/problem.ts';
import { codeLines } from '../../output/code-lines.ts';
import { printFailure } from '../../output/print-failure.ts';
import type { RestartOptions } from './command.ts';

export async function restart(options: RestartOptions, session: Session): Promise<number> {
  const selection = await chosenMembers(options, session);
  const question = (example: string): string => `When should the restart take place (e.g. ${example}) `;
  const { scheduled, pending: isPending = false, force = false, dryRun = false } = options;
  const schedule = await scheduledTime(
    { scheduled, isForced: force || dryRun, action: 'restart', question, view: selection.view },
    session,
  );
  const timeout = options.timeout && durationForApi(options.timeout);
  const request = { schedule, isPending, timeout, role: requiredRole(options, schedule), replacesSchedule: force };
  const { view, planned, hasUndecided } = await planAfterTests(selection, request, options, session);
  const plan = {
    action: planText(planned, options),
    question: questionText(planned),
    declined: CTL_ERRORS.declined({ action: 'restart' }),
  };
  if (!(await confirmPlan(plan, options, session.terminal))) return Number(selection.lacksMember);
  const belowVersion = await versionLimit(options, session);
  const stops = (name: string): boolean => planned.members.some((member) => member.name === name);
  if (!force) await assertNoNewLeader({ cluster: options.cluster, view: selection.view }, stops, session);
  const code = await restartAll({ ...planned, belowVersion }, view, options, session);
  return hasUndecided || selection.lacksMember ? refusedExit(session) : code;
}

/** A replica may have been promoted by the time that its scheduled restart is due. */
function requiredRole({ role }: RestartOptions, schedule: string | undefined): RestartRequest['role'] {
  return schedule !== undefined && (role === 'replica' || role === 'standby') ? 'replica' : undefined;
}

/** A member shows a pending restart only when it has tested the change. Prints the members for which that is still unknown. */
async function planAfterTests(
  selection: { readonly view: ClusterView; readonly chosen: readonly Member[] },
  request: RestartRequest,
  { cluster, any: isAny = false }: RestartOptions,
  session: Session,
): Promise<{ readonly view: ClusterView; readonly planned: RestartPlan; readonly hasUndecided: boolean }> {
  const { view, members, untested } =
    request.isPending === true && request.schedule === undefined
      ? await awaitSettingsTests(cluster, selection, session, session.terminal)
      : { view: selection.view, members: selection.chosen, untested: [] };
  const planned = planRestart(members, request, isAny);
  const isSatisfied = isAny && planned.members.length > 0;
  const undecided = isSatisfied ? [] : untested.filter(({ data }) => data.pendingRestart !== true);
  for (const { name } of undecided) printRefusal(name, CTL_ERRORS.restartUndecided({ name }), session);
  return { view, planned, hasUndecided: undecided.length > 0 };
}

async function restartAll(
  plan: RestartPlan,
  view: ClusterView,
  options: RestartOptions,
  session: Session,
): Promise<number> {
  let hasFailed = false;
  const prepared = options.prepare && plan.schedule === undefined ? view.leader?.name : undefined;
  for (const [index, member] of plan.members.entries()) {
    if (member.name === prepared) await prepareLeader(options.cluster, view, plan.members.slice(0, index), session);
    const outcome = await restartOne(member, plan, view, session);
    if (outcome === 'needless' || (outcome !== undefined && isDone(outcome))) continue;
    hasFailed = true;
    const skipped = plan.members.slice(index + 1);
    if (skipped.length > 0 && (await endsCommand(member, outcome, plan, session))) {
      session.terminal.talk(skippedText(options.cluster, member, skipped));
      break;
    }
  }
  return hasFailed ? refusedExit(session) : 0;
}

/** The replicas that this command has just restarted may not stream yet, which is no reason to stop it. */
async function prepareLeader(
  cluster: string,
  view: ClusterView,
  restarted: readonly Member[],
  session: Session,
): Promise<void> {
  const members = view.members.filter(({ name }) => !restarted.some((each) => each.name === name));
  await prepareStop({ cluster, view: { ...view, members } }, session, preparationIn(session.terminal));
}

/** Whatever keeps this server from starting, such as a setting, probably applies to the others too. */
async function endsCommand(
  member: Member,
  outcome: RestartOutcome | undefined,
  { schedule }: RestartPlan,
  session: Session,
): Promise<boolean> {
  return outcome !== undefined && schedule === undefined && isLeftDown(member, outcome.reply, session);
}

function skippedText(cluster: string, failed: Member, skipped: readonly Member[]): string {
  const names = skipped.map(({ name }) => name).join(' ');
  return formatProblem(CTL_ERRORS.restartStopped({ cluster, name: failed.name, skipped: memberNames(skipped), names }));
}

function planText(
  { members, schedule, isPending }: RestartPlan,
  { pgVersion: version, any: isAny }: RestartOptions,
): string {
  const parts = [
    `restart ${memberNames(members)}`,
    isAny && 'or another member chosen at random',
    schedule && `at ${schedule}`,
    isPending && 'where a restart is pending',
    version && `where the version is below ${version}`,
  ];
  return parts.filter(Boolean).join(', ');
}

async function versionLimit({ pgVersion, force }: RestartOptions, { terminal }: Session): Promise<string | undefined> {
  const question = 'Restart if the PostgreSQL version is less than provided (e.g. 9.5.2) ';
  return (pgVersion ?? (force === true ? '' : await terminal.ask(question, ''))) || undefined;
}

function questionText({ members, schedule, isPending }: RestartPlan): string {
  const what = `restart${schedule === undefined ? '' : ' of'} members ${memberNames(members)}`;
  const pending = isPending ? ' if they are pending restart then' : '';
  return schedule === undefined
    ? `Are you sure you want to ${what}?`
    : `Are you sure you want to schedule ${what} at ${schedule}${pending}?`;
}

/** Prints why not, like a member's refusal, so that the other members are still restarted. */
async function hasSpare(member: Member, view: ClusterView, session: Session): Promise<boolean> {
  try {
    await awaitSpare([member], view, session, session.terminal);
    return true;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    printRefusal(member.name, error.problem, session);
    return false;
  }
}

function printRefusal(name: string, problem: Problem, { terminal }: Session): void {
  terminal.out(`Failed: restart for member ${name}, ${problem.message}`);
  for (const line of codeLines(problem)) terminal.talk(line);
}

/** Returns undefined if no request was sent. */
async function restartOne(
  member: Member,
  plan: RestartPlan,
  view: ClusterView,
  session: Session,
): Promise<RestartOutcome | 'needless' | undefined> {
  if (plan.schedule === undefined && !(await hasSpare(member, view, session))) return undefined;
  session.terminal.progress(`restarting ${member.name}`);
  const outcome = await restartMember(member, plan, session);
  if (session.isStrict && (await isNeedless(member, plan, outcome.reply, session))) {
    session.terminal.out(`No restart is needed on member ${member.name}`);
    return 'needless';
  }
  if (isDone(outcome)) session.terminal.out(outcomeText(member, outcome));
  else printFailure(outcomeText(member, outcome), outcome.reply, session.terminal);
  return outcome;
}

function isDone({ kind }: RestartOutcome): boolean {
  return kind === 'restarted' || kind === 'scheduled';
}

function outcomeText({ name }: Member, { kind, reply }: RestartOutcome): string {
  if (kind === 'restarted') return `Success: restart on member ${name}`;
  if (kind === 'scheduled') return `Success: restart scheduled on member ${name}`;
  if (kind === 'alreadyScheduled') return `Failed: another restart is already scheduled on member ${name}`;
  return `Failed: restart for member ${name}, ${failureDetail(reply)}`;
}
