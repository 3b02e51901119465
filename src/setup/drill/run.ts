// Runs the faults in turn under one operation record, and puts the primary back.
import { operatorIdentity, PARENT_VARIABLE } from '../../client/operator-identity.ts';
import { problemOfWork } from '../../client/record/remote-owner.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { DRILL_ERRORS } from '../../errors/features/drill.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { AlertStatus } from '../../features/alerts/status.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import { BEGIN_RECORD, runHeld, type SetupOperation } from '../apply/recorded.ts';
import { unprepared } from '../apply/step-runner.ts';
import { hostLabel } from '../cluster-file/cluster-spec.ts';
import { kornakctl } from '../observe/live-cluster.ts';
import { HostSession } from '../remote/call-host.ts';
import type { UpdateContext } from '../update/observe.ts';
import { ANNOUNCE, isolationScript, killAgentScript, killPostgresScript } from './fault-scripts.ts';
import { chooseTarget, type FaultName, FAULTS, type Survey } from './faults.ts';
import { failureOf, probeSql, readAlerts } from './observe.ts';
import { type DrillPlan, healthySurvey } from './plan.ts';
import { type DrillResult, rowSummary } from './report.ts';
import { type Row, runTrial } from './trial.ts';
import { Watcher } from './watcher.ts';
import { DROP_TABLE_SQL } from './writer.ts';

interface Run {
  readonly plan: DrillPlan;
  readonly context: UpdateContext;
  readonly terminal: Terminal;
  readonly operation: SetupOperation;
  readonly rows: Row[];
  /** The members remember only the latest resolved alerts, so they are read after each fault. */
  readonly alertReadings: (readonly AlertStatus[] | undefined)[];
}

const REJOIN_MS = 120_000;

/** Throws Refusal if it cannot start. A later failure is part of the result. */
export async function runDrill(plan: DrillPlan, context: UpdateContext, terminal: Terminal): Promise<DrillResult> {
  const node = plan.survey.primary;
  const session = new HostSession({ host: node, shellFor: context.shellFor });
  try {
    terminal.progress('waiting for other operations');
    const detail = plan.faults.join(', ');
    const begun = await session.try(BEGIN_RECORD, { kind: 'fire drill', requestedBy: operatorIdentity(), detail });
    if (begun.kind !== 'answered') throw new Refusal(begun.problem);
    const { id, problem: refusal } = begun.value;
    if (id === undefined)
      throw new Refusal(refusal ?? DRILL_ERRORS.noHelper({ host: hostLabel(node), detail: 'it took no record' }));
    const run: Omit<Run, 'operation'> = { plan, context, terminal, rows: [], alertReadings: [] };
    const problem = await problemOfWork(
      runHeld({ id, node, session, isBinding: () => true }, (operation) => runFaults({ ...run, operation })),
    );
    const alerts = new Map(run.alertReadings.flatMap((all = []) => all.map((alert) => [alert.id, alert] as const)));
    const areKnown = run.alertReadings.at(-1) !== undefined;
    const cluster = context.spec.name;
    return { cluster, operation: id, rows: run.rows, alerts: areKnown ? [...alerts.values()] : undefined, problem };
  } finally {
    session.close();
  }
}

async function runFaults(run: Run): Promise<void> {
  const { plan, context, terminal } = run;
  terminal.progress('checking the cluster');
  // The prompt may have been open for a long time.
  let survey = await healthySurvey(context);
  const causeAll = async (): Promise<void> => {
    for (const fault of plan.faults) survey = await runFault(fault, survey, run);
  };
  const problem = await problemOfWork(causeAll());
  if (problem === undefined) return finish(survey, run, (before) => runFault('switchback', before, run));
  // After a cancellation or a loss, the operator decides what happens next.
  const mayTidy = !run.operation.signal.aborted && problem.code !== DRILL_ERRORS.commitsLost.code;
  const untidy = mayTidy ? await problemOfWork(tidyAfterFailure(run)) : problem;
  if (untidy !== undefined)
    terminal.talk(`Warning: the primary may no longer be ${plan.survey.primary.name}: ${untidy.message}`);
  throw new KornakError(problem);
}

/** Without the writer, which may be unable to connect. */
async function tidyAfterFailure(run: Run): Promise<void> {
  const { context, operation } = run;
  await finish(await healthySurvey(context), run, async (before) => {
    await operation.confirm();
    const detail = await failureOf(before.primary, switchoverScript('switchback', before, run), context);
    if (detail !== undefined)
      throw new KornakError(DRILL_ERRORS.notCaused({ fault: 'switchback', host: before.primary.name, detail }));
    const watcher = new Watcher(before.primary, context.shellFor);
    return healthySurvey(context, REJOIN_MS, watcher).finally(() => watcher.close());
  });
}

async function finish(
  survey: Survey,
  { plan, context, terminal }: Run,
  switchBack: (before: Survey) => Promise<Survey>,
): Promise<void> {
  const home = plan.survey.primary.name;
  const { primary } = survey.primary.name === home ? survey : await switchBack(survey);
  await probeSql(primary, DROP_TABLE_SQL, context);
  if (primary.name !== home)
    terminal.talk(
      `Warning: the primary is on ${primary.name}. "kornakctl switchover --candidate ${home}" moves it back.`,
    );
}

/** Returns the cluster once it is healthy again. */
async function runFault(fault: FaultName, before: Survey, run: Run): Promise<Survey> {
  const { plan, context, terminal, operation } = run;
  const target = chooseTarget(fault, before, plan.allowsLoss);
  const report = (text: string): void => {
    const phase = `${fault} on ${target.host.name}: ${text}`;
    const fraction = run.rows.length / (plan.faults.length + 1);
    terminal.progress(phase, fraction);
    operation.progress({ phase, fraction });
  };
  report(FAULTS[fault].action);
  await operation.confirm();
  const shell = plan.whyOnNode === undefined ? undefined : context.shellFor(target.witness);
  const request = { ...target, before, report, isolation: plan.isolation, signal: operation.signal };
  const script = scriptOf(fault, before, run);
  const result = await runTrial({ ...request, script, writerPlace: { ...plan.writer, shell } }, context);
  run.rows.push(result.row);
  terminal.talk(rowSummary(result.row));
  run.alertReadings.push(await readAlerts(target.witness, context));
  if (result.problem !== undefined) throw new KornakError(result.problem);
  return result.after;
}

function scriptOf(fault: FaultName, before: Survey, run: Run): string {
  const { plan, context } = run;
  if (FAULTS[fault].isNetwork) return isolationScript(context.spec, plan.undoS);
  if (fault === 'postgres') return killPostgresScript(context.fixed['postgresql.data_dir']);
  // The drill's times count from the announcement, so nothing may wait after it.
  return fault === 'agent' ? killAgentScript('kill') : `${ANNOUNCE}\n${switchoverScript(fault, before, run)}`;
}

function switchoverScript(fault: FaultName, before: Survey, { plan, operation }: Run): string {
  const flags = fault === 'switchback' ? ['--candidate', plan.survey.primary.name] : [];
  // With its output captured, the command finishes even if the connection ends.
  return unprepared(`export ${PARENT_VARIABLE}=${shellQuote(operation.id ?? '')}
errors=$(${kornakctl('switchover', '--leader', before.primary.name, ...flags, '--force')} 2>&1 >/dev/null </dev/null) || { echo "$errors"; exit 1; }`);
}
