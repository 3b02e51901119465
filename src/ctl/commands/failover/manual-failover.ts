// switchover and failover, with patronictl's questions and output.
import { errorOf, statusOf } from '../../../client/call-member.ts';
import {
  currentLeader,
  type LeaderChange,
  type LeaderChangeOutcome,
  type LeaderChangePlan,
  LeaderNotChanged,
  planLeaderChange,
  possibleCandidates,
  runLeaderChange,
} from '../../../client/operations/switchover.ts';
import { memberNames, namedCluster, readExisting, tryRead } from '../../../client/read-cluster.ts';
import { OperationConflict } from '../../../client/record/operation.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { siteOf } from '../../../core/model/sites.ts';
import { type LeaderAction, targetText } from '../../../core/operations/leader-change.ts';
import { isStandbyCluster } from '../../../core/settings/is-standby-cluster.ts';
import { API_ERRORS } from '../../../errors/api.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { formatProblem, type Warning } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import { shellQuote } from '../../../system/shell-quote.ts';
import { warningText } from '../../output/code-lines.ts';
import { localStamp } from '../../output/local-time.ts';
import { printFailure } from '../../output/print-failure.ts';
import { printedMembers } from '../../output/print-members.ts';
import { confirmPlan, type PlanFlags } from '../../confirm-plan.ts';
import { siteError } from '../../known-site.ts';
import { preparationIn, runFromTerminal } from '../../run-operation.ts';
import { assertNoNewLeader } from '../../same-leader.ts';
import { scheduledTime } from '../../time-options.ts';
import { refusedExit, type Session } from '../../session.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import { survivalWarnings } from '../../../client/operations/survival.ts';
import { withLoginsTried } from '../../../client/operations/fitness.ts';
import type { SwitchoverFlags } from './command.ts';

export interface ManualFailoverOptions extends SwitchoverFlags {
  readonly cluster: string | undefined;
  readonly allowsAsync?: boolean;
}

type Ask = (question: string, fallback: string) => Promise<string>;

const WORDS = {
  switchover: { title: 'Switchover', done: 'Switched over' },
  failover: { title: 'Failover', done: 'Failed over' },
} as const;

export async function manualFailover(
  action: LeaderAction,
  options: ManualFailoverOptions,
  session: Session,
): Promise<number> {
  const { terminal } = session;
  const cluster = namedCluster(options.cluster, session);
  const { view: stored } = await readExisting(cluster, session);
  const view = action === 'switchover' ? await withLoginsTried(stored, session) : stored;
  terminal.out('Current cluster topology');
  terminal.table(printedMembers({ cluster, view, format: 'pretty' }));
  const plan = await askForPlan({ action, cluster, view, allowsAsync: options.allowsAsync }, options, session);
  // A failover must not wait for the primary.
  const losses = action === 'switchover' ? await survivalWarnings(view, session, plan.request.candidate) : [];
  for (const warning of [...plan.warnings, ...losses]) terminal.talk(warningText(warning));
  if (options.dryRun === true) checkCandidate(plan, terminal);
  if (!(await confirm(plan, options, session))) return 0;
  const print = (text: string): void => terminal.out(`${localStamp(terminal.now())} ${text}`);
  const onFallback = (): void => print(`Could not ${action} using Patroni api, falling back to DCS`);
  let isAsAsked: boolean;
  try {
    const outcome = await runFromTerminal(terminal, (run) =>
      runLeaderChange(plan, session, { ...run, ...preparationIn(terminal), prepares: options.prepare, onFallback }),
    );
    print(outcomeText(plan, outcome));
    isAsAsked = missedTarget(plan, outcome) === undefined;
    for (const warning of warningsAfter(plan, outcome)) terminal.talk(warningText(warning));
  } catch (error) {
    if (error instanceof LeaderNotChanged) return reportFailure(plan, error, session);
    throw withWayPastPreparation(error);
  }
  const after = await tryRead(cluster, session);
  if ('why' in after) terminal.talk(`Warning: the new state of the cluster is unknown: ${after.why}`);
  else terminal.table(printedMembers({ cluster, view: after.view, format: 'pretty' }));
  return isAsAsked ? 0 : refusedExit(session);
}

/** Another switchover can be cancelled for as long as it only prepares. It may be someone else's, so the operator decides. */
function withWayPastPreparation(error: unknown): unknown {
  if (!(error instanceof OperationConflict)) return error;
  const { kind, state, id, is_irreversible: isRequested } = error.blocker;
  if (kind !== 'switchover' || state !== 'running' || isRequested === true) return error;
  const hint = `that switchover is still preparing, and the primary is running; to switch over immediately, run "kornakctl operations cancel ${id}", and then "kornakctl switchover --no-prepare"`;
  return new Refusal({ ...error.problem, hint });
}

function warningsAfter({ view }: LeaderChangePlan, outcome: LeaderChangeOutcome): readonly Warning[] {
  const { warnings = [] } = outcome;
  if (outcome.kind !== 'promoted' || !outcome.lacksStandby) return warnings;
  const message =
    view.config.value?.synchronousModeStrict === true
      ? `synchronous_mode_strict blocks commits until a standby connects to ${outcome.leader}`
      : `commits have one copy until a standby streams from ${outcome.leader}`;
  return [...warnings, { message }];
}

/** A dry run sends no request, so it says what the member would answer. */
function checkCandidate({ action, request, isAsynchronous }: LeaderChangePlan, terminal: Terminal): void {
  if (isAsynchronous && action === 'failover')
    terminal.talk(
      `Warning: ${request.candidate} is not synchronous. Unless a healthy leader hands over to it, commits may be lost`,
    );
  else if (isAsynchronous && (request.site ?? request.allowsAsync) === undefined)
    throw new Refusal(API_ERRORS.candidateNotSynchronous());
}

/** Each answer is checked before the next question. */
async function askForPlan(
  change: LeaderChange,
  options: ManualFailoverOptions,
  session: Session,
): Promise<LeaderChangePlan> {
  const { terminal } = session;
  const { action, view } = change;
  const isForced = options.force === true || options.dryRun === true;
  const ask = async (question: string, fallback: string): Promise<string> =>
    isForced ? fallback : terminal.ask(question, fallback);
  const title = isStandbyCluster(view.config.raw ?? {}) ? 'Standby Leader' : 'Primary';
  const leader =
    action === 'switchover'
      ? currentLeader(change, options.leader ?? options.primary ?? (await ask(title, currentLeader(change))))
      : undefined;
  const { candidate, site } = await askForTarget(change, options, siteOnlyFilters(action, session), ask);
  const immediate = planLeaderChange(change, { leader, candidate, site });
  if (action === 'failover') return immediate;
  const question = (example: string): string => `When should the switchover take place (e.g. ${example} ) `;
  const scheduledAt = await scheduledTime(
    { scheduled: options.scheduled, isForced, action, question, view },
    { terminal },
  );
  return planLeaderChange(change, { leader, candidate, site, scheduledAt });
}

/** As in patronictl, --site then narrows the question for a candidate. kornakctl's switchover takes it as the answer. */
function siteOnlyFilters(action: LeaderAction, { isPatronictl }: Session): boolean {
  return action === 'failover' || isPatronictl === true;
}

async function askForTarget(
  change: LeaderChange,
  { candidate: given, site }: ManualFailoverOptions,
  isFilter: boolean,
  ask: Ask,
): Promise<{ readonly candidate: string | undefined; readonly site?: string | undefined }> {
  if (site !== undefined && !isFilter) return { candidate: given || undefined, site };
  if (site !== undefined && given !== undefined) throw new Refusal(CTL_ERRORS.candidateAndSite());
  const candidate = given ?? (await askForCandidate(change, site, ask));
  return candidate === '' ? { candidate: undefined, site } : { candidate };
}

/** Empty leaves the choice to the cluster. */
async function askForCandidate(change: LeaderChange, site: string | undefined, ask: Ask): Promise<string> {
  const offered = candidatesIn(site, change);
  const name = await ask(`Candidate [${offered.map((each) => `'${each.name}'`).join(', ')}]`, '');
  const names = memberNames(offered);
  if (name === '' && change.action === 'failover') throw new Refusal(CTL_ERRORS.candidateRequired({ names }));
  if (
    site !== undefined &&
    name !== '' &&
    name !== change.view.leader?.name &&
    !offered.some((each) => each.name === name)
  )
    throw new Refusal(CTL_ERRORS.candidateOutsideSite({ name, site, cluster: change.cluster, names }));
  return name;
}

/** Throws Refusal if there are none. */
function candidatesIn(site: string | undefined, change: LeaderChange): readonly Member[] {
  const typo = siteError(change.cluster, change.view, site);
  if (typo !== undefined) throw new Refusal(typo);
  const members = change.view.members.filter(({ data }) => site === undefined || data.site === site);
  return possibleCandidates({ ...change, view: { ...change.view, members } });
}

/** What the question says about the current leader, and about a change of site. */
function demotionText({ view, request: { candidate, site } }: LeaderChangePlan): string {
  const from = view.status.currentSite;
  const to = candidate === undefined ? site : siteOf(view.members, candidate);
  const move =
    from === undefined || to === undefined || from === to ? '' : ` in site ${from} and switching to site ${to}`;
  return `${view.leader === undefined ? '' : `, demoting current leader ${view.leader.name}`}${move}`;
}

async function confirm(change: LeaderChangePlan, flags: PlanFlags, session: Session): Promise<boolean> {
  const { terminal } = session;
  const { action, cluster, request, isAsynchronous } = change;
  const { candidate, scheduledAt } = request;
  const demoting = demotionText(change);
  const subjects = [
    ...(action === 'failover' && isAsynchronous ? [`failover to the asynchronous node ${candidate}`] : []),
    scheduledAt === undefined
      ? `perform ${action} in cluster ${cluster}${demoting}`
      : `schedule ${action} of cluster ${cluster} at ${scheduledAt}${demoting}`,
  ];
  const when = scheduledAt === undefined ? '' : ` at ${scheduledAt}`;
  const plan = {
    action: `request a ${action} to ${targetText(request) ?? 'the best replica'}${when}`,
    declined: CTL_ERRORS.failoverDeclined({ action }),
  };
  for (const subject of subjects)
    if (!(await confirmPlan({ ...plan, question: `Are you sure you want to ${subject}?` }, flags, terminal)))
      return false;
  // A switchover's request names the leader, and a failover's does not.
  if (action === 'failover' && flags.force !== true) await assertNoNewLeader(change, () => true, session);
  return true;
}

/** What was asked for, if another member was promoted. */
function missedTarget(
  { view, request: { candidate, site } }: LeaderChangePlan,
  outcome: LeaderChangeOutcome,
): string | undefined {
  if (outcome.kind === 'scheduled') return undefined;
  if (site !== undefined && siteOf(view.members, outcome.leader) !== site) return `a member of site ${site}`;
  return candidate === undefined || candidate === outcome.leader ? undefined : `"${candidate}"`;
}

function outcomeText(plan: LeaderChangePlan, outcome: LeaderChangeOutcome): string {
  if (outcome.kind === 'scheduled') return 'Switchover scheduled';
  const { done } = WORDS[plan.action];
  const missed = missedTarget(plan, outcome);
  return missed === undefined
    ? `Successfully ${done.toLowerCase()} to "${outcome.leader}"`
    : `${done} to "${outcome.leader}" instead of ${missed}`;
}

/** A request that the REST API did not accept gets patronictl's line and exit code. A later failure is an ordinary error. */
function reportFailure(
  { action, cluster, request }: LeaderChangePlan,
  error: LeaderNotChanged,
  session: Session,
): number {
  const { reply, isUnknown, problem } = error;
  if (statusOf(reply) === 200) throw error;
  const details = reply.kind === 'answered' ? `${reply.status}, ${reply.body}` : reply.why;
  printFailure(
    `${WORDS[action].title} ${isUnknown ? 'result unknown' : 'failed'}, details: ${details}`,
    reply,
    session.terminal,
  );
  if (reply.kind !== 'answered' || problem.code !== CTL_ERRORS.leaderUnchanged.code)
    session.terminal.talk(formatProblem(problem));
  if (errorOf(reply).code === API_ERRORS.candidateNotSynchronous.code)
    session.terminal.talk(
      `  command: kornakctl failover ${shellQuote(cluster)} --candidate ${shellQuote(request.candidate ?? '')}`,
    );
  return refusedExit(session);
}
