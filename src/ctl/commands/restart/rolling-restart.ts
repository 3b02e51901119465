import type { Step } from '../../../client/operations/rolling-order.ts';
import {
  HEALTHY_WITHIN_MS,
  plannedStepText,
  readRollingPlan,
  reviewRollingRestart,
  type RollingPlan,
} from '../../../client/operations/rolling-plan.ts';
import { runRollingRestart, stepText, UnconfirmedSteps } from '../../../client/operations/rolling-restart.ts';
import { memberNames, readExisting } from '../../../client/read-cluster.ts';
import { OperationConflict } from '../../../client/record/operation.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import type { Problem } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import { chosenMembers } from '../../chosen-members.ts';
import { warningText } from '../../output/code-lines.ts';
import { confirmPlan } from '../../confirm-plan.ts';
import { NO_PREPARE_VARIABLE } from '../../prepare-option.ts';
import { preparationIn, runFromTerminal } from '../../run-operation.ts';
import type { Session } from '../../session.ts';
import { timeoutMsOf } from '../../time-options.ts';

export interface RollingOptions {
  readonly cluster: string;
  readonly isPending: boolean;
  readonly isForced: boolean;
  /** The operator has already agreed to restart any member, if the leader switches over. */
  readonly isAgreed?: boolean;
  /** Ignore an interrupted rolling restart. */
  readonly ignoresEarlierRun: boolean;
  /** How long to wait for a healthy cluster before each step. */
  readonly timeout: string | undefined;
  /** The default comes from the environment. */
  readonly prepares?: boolean | undefined;
  readonly isDryRun?: boolean | undefined;
}

/** Unless it is forced, it takes only the steps that the operator has seen, and asks again for any others. */
export async function rollingRestart(options: RollingOptions, session: Session): Promise<number> {
  const { cluster, timeout, isForced, isDryRun = false, isPending, ignoresEarlierRun } = options;
  const { terminal } = session;
  const request = { isPending, resumes: !ignoresEarlierRun, withinMs: timeoutMsOf(timeout, HEALTHY_WITHIN_MS) };
  const { view } = await chosenMembers({ cluster, members: [], role: 'any' }, session);
  let plan = await readRollingPlan({ cluster, view }, request, session, isForced && !isDryRun ? undefined : terminal);
  if (!(await confirm(plan, options, CTL_ERRORS.declined({ action: 'restart' }), session))) return 0;
  for (;;) {
    const stop = await run(plan, options, session).catch(stopOf);
    if (stop === undefined) return 0;
    terminal.talk('The cluster has changed since the plan was shown. These steps remain:');
    const now = { cluster, view: (await readExisting(cluster, session)).view };
    plan = { ...(await readRollingPlan(now, { ...request, resumes: true }, session, undefined)), steps: stop.steps };
    await confirm(plan, { ...options, isAgreed: false }, stop.problem, session);
  }
}

async function confirm(
  plan: RollingPlan,
  { isForced: force, isDryRun: dryRun, isAgreed = false }: RollingOptions,
  declined: Problem,
  session: Session,
): Promise<boolean> {
  const { terminal } = session;
  const { view, steps, isPending } = plan;
  for (const warning of await reviewRollingRestart(plan, session)) terminal.talk(warningText(warning));
  const names = memberNames(view.members.filter(({ name }) => steps.some((step) => step.name === name)));
  const leaderStep = steps.find(({ leads }) => leads);
  const shown = {
    lines: force && dryRun !== true ? [] : planLines(steps),
    action: `restart ${memberNames(view.members)} one at a time${isPending ? ', where a restart is pending' : ''}`,
    question: `Are you sure you want to restart members ${names} one at a time${leaderStep ? ', including the leader' : ''}?`,
    needsAnswer: isAgreed ? leaderStep?.kind === 'restart' : steps.length > 0,
    declined,
  };
  return confirmPlan(shown, { force, dryRun }, terminal);
}

function planLines(steps: readonly Step[]): readonly string[] {
  if (steps.length === 0) return ['No member has a pending restart.'];
  return ['Plan:', ...steps.map((step, index) => `  ${index + 1}. ${plannedStepText(step)}`)];
}

async function run(plan: RollingPlan, { isForced, prepares }: RollingOptions, session: Session): Promise<undefined> {
  const { terminal } = session;
  const { warnings } = await runFromTerminal(terminal, (options) =>
    runRollingRestart(plan, session, {
      ...options,
      ...preparationIn(terminal),
      confirmed: isForced ? undefined : plan.steps,
      prepares: prepares ?? !(NO_PREPARE_VARIABLE in process.env),
      onResume: (began) => terminal.out(`Resuming the rolling restart that began at ${began}`),
      onStep(step) {
        terminal.out(stepText(step));
        for (const warning of step.warnings ?? []) terminal.talk(warningText(warning));
      },
    }),
  );
  for (const warning of warnings) terminal.talk(warningText(warning));
  terminal.out(`Success: rolling restart of ${plan.cluster}`);
}

/** Throws any other error, with the way to resume. */
function stopOf(error: unknown): UnconfirmedSteps {
  if (error instanceof UnconfirmedSteps) return error;
  if (!(error instanceof Refusal) || error instanceof OperationConflict) throw error;
  const hint = `${error.problem.hint}; run the same command again to resume the rolling restart`;
  throw new Refusal({ ...error.problem, hint });
}
