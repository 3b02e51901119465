// `kornakctl setup plan` and `kornakctl setup apply`.
import { confirmPlan } from '../../ctl/confirm-plan.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { PROBE_ERRORS } from '../../errors/features/probe.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import { executePlan } from '../apply/execute-plan.ts';
import { runFinalProbe } from '../apply/final-probe.ts';
import { recorded } from '../apply/recorded.ts';
import type { ApplyContext } from '../apply/step-runner.ts';
import { type Host, hostLabel, hostsWith } from '../cluster-file/cluster-spec.ts';
import { readClusterFile } from '../cluster-file/read-cluster-file.ts';
import { stepsOf } from '../plan/step.ts';
import { closingLines } from './connection-lines.ts';
import { authorityNotes } from '../credentials/complete-secrets.ts';
import { knownHostsRecord, withAppliedFile } from '../credentials/directory.ts';
import { storeSecrets } from '../credentials/store.ts';
import { recordId } from '../installed/file-record.ts';
import { kornakctl } from '../observe/live-cluster.ts';
import { accessProblem, asInstalled } from '../observe/observe.ts';
import { virtualIpReachProblem } from '../observe/virtual-ip-reach.ts';
import { checkVrrp } from '../observe/vrrp.ts';
import { planId, planLines, summaryLines } from '../plan/plan-text.ts';
import { shortPlanLines } from '../plan/short-plan.ts';
import { type PlanOptions, type Prepared, preparePlan } from './prepare-plan.ts';
import { type ShellFor, withConnections } from '../remote/connections.ts';
import { mergeHosts } from '../render/manifest.ts';

export interface ShowOptions extends PlanOptions {
  readonly verbose?: boolean;
  readonly exitCode?: boolean;
}

export interface ApplyOptions extends ShowOptions {
  readonly force?: boolean;
  readonly prepare?: boolean;
  /** The id of a plan that was reviewed. */
  readonly plan?: string;
}

type Shown = Pick<Prepared, 'plan' | 'summary' | 'warnings'> & { readonly base: Pick<Prepared['base'], 'spec'> };

/** A longer plan would not fit a terminal of 24 lines, together with its summary and the question. */
const SCREEN_LINES = 18;
/** For `--exit-code`. 1 means an error, and 2 wrong usage. */
const HAS_CHANGES = 3;
const DOCTOR = { timeoutMs: 60_000, attempts: 4, pauseMs: 2_000, warningExitCode: 1 };

export function showPlan(options: ShowOptions, terminal: Terminal): Promise<number> {
  return withPlan(options, terminal, (prepared) => {
    printPlan(prepared, options, terminal);
    return Promise.resolve(options.exitCode === true && prepared.plan.stages.length > 0 ? HAS_CHANGES : 0);
  });
}

export function apply(options: ApplyOptions, terminal: Terminal): Promise<number> {
  return withPlan(options, terminal, async (prepared, shellFor) => {
    await approve(prepared, options, terminal);
    const untested = await checkVrrp(prepared.observation.hosts, { spec: prepared.base.spec, shellFor });
    if (untested !== undefined) terminal.talk(`Warning: ${untested}`);
    return applyPrepared(prepared, options, shellFor, terminal);
  });
}

/** Carries out an approved plan, and checks the result. */
export async function applyPrepared(
  prepared: Prepared,
  options: ApplyOptions,
  shellFor: ShellFor,
  terminal: Terminal,
): Promise<number> {
  const { plan, base, observation, secretsDir } = prepared;
  const hasSteps = plan.stages.length > 0;
  await carryOut({ ...prepared, prepares: options.prepare, confirm: prompter(options, terminal) }, shellFor, terminal);
  const reminders = [
    ...plan.notes.map((note) => `Note: ${note}`),
    ...prepared.warnings.map((text) => `Warning: ${text}`),
  ];
  if (hasSteps) reminders.forEach((line) => terminal.talk(line));
  const [node] = hostsWith('database', observation.hosts);
  if (!plan.isComplete || node === undefined) return 0;
  // A rehearsal may share the directory with its original.
  if (base.spec.rebuild?.isRehearsal !== true)
    await storeSecrets(secretsDir, base.spec, knownHostsRecord(base.spec.hosts));
  const uncarried = await virtualIpReachProblem(observation.hosts, { spec: base.spec, shellFor });
  const doEndpointsWork = await runFinalProbe(node, shellFor, terminal, options.local !== undefined);
  const isHealthy = await runDoctor(node, hasSteps, shellFor, terminal);
  const ctl = options.local === undefined ? `kornakctl -c ${shellQuote(options.file)}` : 'kornakctl';
  for (const line of closingLines(prepared, ctl, terminal.isOutputTerminal && options.verbose !== true))
    terminal.out(line);
  if (uncarried !== undefined) throw new KornakError(uncarried);
  if (!isHealthy) throw new KornakError(SETUP_ERRORS.unhealthy({ host: hostLabel(node) }));
  if (!doEndpointsWork) throw new KornakError(PROBE_ERRORS.endpointsFail({ host: hostLabel(node) }));
  return 0;
}

/** `command` names the run in its operation record, before the summary of its changes. */
export async function carryOut(
  {
    plan,
    summary,
    base,
    observation,
    secretsDir,
    record,
    executors = {},
    prepares,
    confirm,
  }: Prepared & Pick<ApplyContext, 'prepares' | 'confirm'>,
  shellFor: ShellFor,
  terminal: Terminal,
  command = 'apply',
): Promise<void> {
  await storeSecrets(
    secretsDir,
    base.spec,
    withAppliedFile(base.secrets, base.spec.text ?? '', record && recordId(record)),
  );
  const nodes = hostsWith('database', [
    ...mergeHosts([...base.spec.hosts, ...asInstalled(observation.hosts)]),
    ...observation.leaving.filter(({ facts }) => facts !== undefined),
  ]);
  const context = {
    ...base,
    shellFor,
    nodes,
    executors,
    prepares,
    confirm,
    warn: (text: string) => terminal.talk(`Warning: ${text}`),
  };
  const reachable = [...observation.hosts, ...observation.leaving].filter(({ facts }) => facts !== undefined);
  const holder = reachable.find(({ name }) => observation.cluster?.members.some((member) => member.name === name));
  const detail = summary.length === 0 ? command : `${command}: ${summary.join(' ')}`;
  await recorded(plan, holder, { ...context, detail }, (operation) => executePlan(plan, context, terminal, operation));
}

export async function approve(prepared: Shown, options: ApplyOptions, terminal: Terminal): Promise<void> {
  const { plan } = prepared;
  if (options.plan !== undefined && options.plan !== planId(plan))
    throw new Refusal(SETUP_ERRORS.planChanged({ current: planId(plan), expected: options.plan }));
  const needsAnswer = plan.stages.length > 0 && mayPrompt(options);
  printPlan(prepared, options, terminal, needsAnswer);
  const details = planLines(plan, false).join('\n');
  await confirmPlan({ needsAnswer, details, declined: SETUP_ERRORS.declined() }, {}, terminal);
}

function mayPrompt({ force, plan }: ApplyOptions): boolean {
  return force !== true && plan === undefined;
}

function prompter(options: ApplyOptions, terminal: Terminal): ApplyContext['confirm'] {
  if (!mayPrompt(options)) return undefined;
  return (question) => {
    terminal.progress(undefined);
    return terminal.confirm(question);
  };
}

async function withPlan(
  options: PlanOptions,
  terminal: Terminal,
  use: (prepared: Prepared, shellFor: ShellFor) => Promise<number>,
): Promise<number> {
  const spec = await readClusterFile(options.file);
  return withConnections(spec.ssh, options.local !== undefined, async (shellFor) =>
    use(withAuthorityWarnings(await preparePlan(options, { spec, shellFor }, terminal), terminal), shellFor),
  );
}

/** The commands that replace the CA do without these, because they are the remedy. */
export function withAuthorityWarnings(prepared: Prepared, terminal: Terminal): Prepared {
  const { base, secretsDir, warnings } = prepared;
  return { ...prepared, warnings: [...authorityNotes(base.secrets, secretsDir, terminal.now()), ...warnings] };
}

/** Shortens a long plan in a terminal. A pipe, a file and `--json` get all of it. */
export function printPlan(
  { plan, base, ...summary }: Shown,
  { verbose = false }: ShowOptions,
  terminal: Terminal,
  willAsk = false,
): void {
  const count = stepsOf(plan.stages).length;
  const all = planLines(plan, verbose);
  const isLong = terminal.isOutputTerminal && !verbose && all.length > SCREEN_LINES;
  const shown = isLong ? shortPlanLines(plan) : all;
  const more =
    shown.length < all.length ? ` To see each step and file, ${willAsk ? 'answer d' : 'add --verbose'}.` : '';
  for (const line of [...shown, ...summaryLines(summary)]) terminal.out(line);
  terminal.out(
    count === 0
      ? 'Nothing to change.'
      : `Plan ${planId(plan)} for ${base.spec.name}: ${count} ${count === 1 ? 'step' : 'steps'}.${more}`,
  );
}

/** A cluster that has just changed may need a moment, for example to choose its synchronous standby. Warnings count as healthy. */
export async function runDoctor(
  node: Host,
  hasChanged: boolean,
  shellFor: ShellFor,
  terminal: Terminal,
): Promise<boolean> {
  terminal.progress('running kornakctl doctor');
  for (let attempt = 1; ; attempt += 1) {
    const result = await shellFor(node).run(`${kornakctl('doctor')} 2>&1`, DOCTOR.timeoutMs);
    if (result.kind !== 'exited') throw new KornakError(accessProblem(node, result));
    if (isSettled(result) || !hasChanged || attempt === DOCTOR.attempts) {
      terminal.out(`\n${result.stdout.trimEnd()}`);
      if (result.code !== 0)
        terminal.out(
          `Doctor ran on ${node.name}. Outside a node, add -c and the cluster file to its kornakctl commands.`,
        );
      return result.code <= DOCTOR.warningExitCode;
    }
    await terminal.sleep(DOCTOR.pauseMs);
  }
}

/** Waiting does not end a known fault, which every distribution's PgBouncer has. */
function isSettled({ code, stdout }: { readonly code: number | undefined; readonly stdout: string }): boolean {
  return (
    code === 0 ||
    (code === DOCTOR.warningExitCode &&
      /^WARNING known_fault:/m.test(stdout) &&
      !/^WARNING (?!known_fault:)/m.test(stdout))
  );
}
