// `kornakctl restore`. The work runs as a task on a member, so it continues if this command is interrupted.
import type { Member } from '../../../core/model/cluster.ts';
import type { TaskRecord } from '../../../core/model/task.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { callFeature, type FeatureCall, isUnsupported } from '../../../client/feature-client.ts';
import { followTask, taskCommands, withInterruptNotice } from '../../../ctl/follow-task.ts';
import type { Session } from '../../../ctl/session.ts';
import { HOST_ERRORS } from '../../../errors/features/host.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { Refusal } from '../../../system/refusal.ts';
import { withJsonFailure } from '../../../ctl/output/json-failure.ts';
import { RESTORE_API, TABLES_API } from '../api.ts';
import type { RestoreRequest } from '../request.ts';
import { INSPECTION, type RestoreOutcome, type RestoreStatus } from '../status.ts';
import type { TablesRequest } from '../tables.ts';
import { memberToRestoreOn, memberWithRecord } from './choose-member.ts';
import { confirmCurrentPlan, confirmPlan, print } from '../../../ctl/confirm-plan.ts';
import { actionOf, namedMember, requestOf, tablesRequestOf } from './flags.ts';
import { tablesPlanLines, tablesRestoredLines } from './table-texts.ts';
import { inspectionLines, outcomeLines, planLines, undoLines } from './texts.ts';
import type { RestoreFlags } from '../commands.ts';

/** Listing a large archive takes a while. */
const CALL_MS = 65_000;
const LOST = new Set<string>([HOST_ERRORS.taskInterrupted.code, HOST_ERRORS.taskLost.code]);

interface Command {
  readonly session: Session;
  readonly cluster: string;
  readonly member: Member;
  readonly flags: RestoreFlags;
}

interface PlanText {
  readonly lines: readonly string[];
  /** Undefined if the plan needs no answer. */
  readonly question: string | undefined;
}

export const restore = withJsonFailure(runRestore);

async function runRestore(named: string | undefined, flags: RestoreFlags, session: Session): Promise<number> {
  const action = actionOf(flags);
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  const request = action === undefined ? requestOf(flags, session.terminal.now(), timeZone) : undefined;
  const tables = request && tablesRequestOf(flags, request);
  const cluster = namedCluster(named, session);
  const { view } = await readExisting(cluster, session);
  const member = memberToRestoreOn(view, {
    cluster,
    named: namedMember(flags) ?? (action === undefined ? undefined : memberWithRecord(view)),
    localApiUrl: prefersThisHost(flags) ? session.ownApiUrl : undefined,
  });
  const command = { session, cluster, member, flags };
  if (tables !== undefined) await restoreTables(command, tables);
  else if (request !== undefined) await start(command, request);
  else if (action === 'resume') await resume(command);
  else if (action === 'undo') await undo(command);
  else await endInspections(command, flags.member === undefined ? view.members : [member]);
  return 0;
}

/** A path refers to this host, and a copy beside the cluster is made where the operator is. */
function prefersThisHost({ fromBasebackup, inspect, table }: RestoreFlags): boolean {
  return fromBasebackup !== undefined || inspect === true || table.length > 0;
}

function call<Body>({ session, member }: Command, what: FeatureCall<Body>): Promise<Body> {
  return callFeature(session, member, { budgetMs: CALL_MS, ...what });
}

function post<Body>(command: Command, endpoint: FeatureCall<Body>, body: unknown = {}): Promise<Body> {
  return call(command, { ...endpoint, body });
}

/** Without --force, the member lets the operator decide about a target that leaves a database invalid. */
function asking<Body>({ flags }: Command, endpoint: FeatureCall<Body>): FeatureCall<Body> {
  return { ...endpoint, params: { ask: flags.force === true ? undefined : true } };
}

function shown(document: object, { lines, question }: PlanText) {
  return { lines, document, question, needsAnswer: question !== undefined, declined: RESTORE_ERRORS.notConfirmed() };
}

function confirm(
  { flags, session }: Command,
  lines: readonly string[],
  plan: object,
  question: string,
): Promise<boolean> {
  return confirmPlan(shown(plan, { lines, question }), flags, session.terminal);
}

/** Asks again if the plan has changed meanwhile. Returns the one that was confirmed, or undefined after a dry run. */
function confirmed<Plan extends object>(
  { flags, session }: Command,
  read: () => Promise<Plan>,
  textOf: (plan: Plan) => PlanText,
): Promise<Plan | undefined> {
  return confirmCurrentPlan(read, (plan) => shown(plan, textOf(plan)), flags, session.terminal);
}

async function start(command: Command, request: RestoreRequest): Promise<void> {
  const { session, member, cluster } = command;
  const plan = await confirmed(
    command,
    () => post(command, RESTORE_API.plan, request),
    (it) => ({
      lines: planLines(it, request.exclusive === true),
      question: it.mode === 'inspect' ? undefined : `Restore cluster ${cluster}?`,
    }),
  );
  if (plan === undefined) return;
  const task = await post(command, asking(command, RESTORE_API.start), request);
  if (plan.mode !== 'inspect') return finish(command, { plan }, task);
  const result = await followTask(session, member, { ...RESTORE_API.start, result: INSPECTION }, task);
  print(command, inspectionLines(result), { plan, result });
}

/**
 * The copies get the names that the plan has shown. Those contain the time, so a second plan would always differ. A table that the plan
 * has called gone must still be gone.
 */
async function restoreTables(command: Command, request: TablesRequest): Promise<void> {
  const { session, member, cluster } = command;
  const plan = await post(command, TABLES_API.plan, request);
  const lines = tablesPlanLines(plan, request.source.exclusive === true);
  if (!(await confirm(command, lines, plan, `Restore into database ${plan.database}?`))) return;
  const tables = request.tables.map(({ name, as }, at) => ({
    name,
    as: as ?? plan.tables[at]?.as ?? undefined,
    is_gone: plan.tables[at]?.as === null,
  }));
  const task = await post(command, TABLES_API.start, { ...request, tables });
  const notice = `The restore goes on.\n${taskCommands(task, cluster)}`;
  const result = await withInterruptNotice(session, notice, () => followTask(session, member, TABLES_API.start, task));
  print(command, tablesRestoredLines(result), { plan, result });
}

/** The cluster may have accepted commits since the operator confirmed the restore, so an interrupted one is confirmed again. */
async function resume(command: Command): Promise<void> {
  const { session, cluster, flags } = command;
  const status = flags.force === true ? undefined : await call(command, RESTORE_API.status);
  if (status?.task === null && status.undo === 'abort') {
    session.terminal.talk('Resuming discards every commit after the target, including those since the interruption.');
    if (!(await confirm(command, [], {}, `Resume the restore of cluster ${cluster}?`))) return;
  }
  await finish(command, {}, await post(command, asking(command, RESTORE_API.resume)));
}

async function undo(command: Command): Promise<void> {
  const { member, cluster } = command;
  const status = await confirmed(
    command,
    () => undoableStatus(command),
    (it) => ({
      lines: undoLines(it, member.name),
      question: it.undo === 'abort' ? undefined : `Return cluster ${cluster} to its earlier data?`,
    }),
  );
  if (status !== undefined)
    await finish(command, { plan: status }, await post(command, RESTORE_API.undo, { action: status.undo }));
}

async function undoableStatus(command: Command): Promise<RestoreStatus> {
  const status = await call(command, RESTORE_API.status);
  if (status.undo !== null) return status;
  const reason = `no restore is unfinished, and ${command.member.name} does not keep the data from before the last one`;
  throw new Refusal(RESTORE_ERRORS.nothingToContinue({ action: 'undo', reason }));
}

async function finish(command: Command, document: object, task: TaskRecord): Promise<void> {
  const { session, member, cluster } = command;
  session.terminal.talk(
    `This runs on ${member.name} even if you interrupt the command. "kornakctl restore --resume" waits again, and asks any question that has come up.`,
  );
  const result = await outcomeOf(command, task).catch((error: unknown) => {
    if (!(error instanceof Refusal) || error.problem.code !== RESTORE_ERRORS.invalidDatabase.code) throw error;
    return askToGoOn(command, error.message);
  });
  print(command, outcomeLines(cluster, result), { ...document, result });
}

function outcomeOf({ session, member }: Command, task: TaskRecord): Promise<RestoreOutcome> {
  return followTask(session, member, RESTORE_API.resume, task).catch((error: unknown) => {
    if (!(error instanceof Refusal) || !LOST.has(error.problem.code)) throw error;
    throw new Refusal(RESTORE_ERRORS.interrupted({ member: member.name, detail: error.message }));
  });
}

/** The end of the input counts as no. If the command is killed instead, the restore waits for --resume or --undo. */
async function askToGoOn(command: Command, warning: string): Promise<RestoreOutcome> {
  const { session, cluster, flags } = command;
  session.terminal.talk(`Warning: ${warning}`);
  const question = `Restore cluster ${cluster} to this target anyway?`;
  try {
    await confirmPlan({ question, declined: RESTORE_ERRORS.targetDeclined() }, flags, session.terminal);
  } catch (error) {
    await outcomeOf(command, await post(command, RESTORE_API.undo, { action: 'abort' }));
    throw error;
  }
  return outcomeOf(command, await post(command, RESTORE_API.resume));
}

async function endInspections(command: Command, members: readonly Member[]): Promise<void> {
  const answers = await Promise.allSettled(
    members.map((member) => call({ ...command, member }, RESTORE_API.endInspection)),
  );
  const removed = members
    .filter((_, index) => answers[index]?.status === 'fulfilled' && answers[index].value.removed)
    .map(({ name }) => name);
  const line = removed.length === 0 ? 'No copy is open for inspection.' : `Removed the copy on ${removed.join(', ')}.`;
  // A member that has not answered may have a copy too. One that runs Patroni has none.
  const failure = answers
    .filter((answer) => answer.status === 'rejected')
    .find(({ reason }) => removed.length === 0 || !isUnsupported(reason));
  if (failure !== undefined && removed.length > 0) command.session.terminal.talk(line);
  if (failure !== undefined) throw failure.reason;
  print(command, [line], { removed });
}
