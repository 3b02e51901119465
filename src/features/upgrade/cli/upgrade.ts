// `kornakctl upgrade`. The work runs as a task on a member, so it continues if this command is interrupted.
import { callFeature, type FeatureCall } from '../../../client/feature-client.ts';
import { CONFIRMED_VARIABLE, unconfirmedLines } from '../../../client/operations/confirmed.ts';
import { PARENT_VARIABLE } from '../../../client/operator-identity.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import type { TaskRecord } from '../../../core/model/task.ts';
import { followTask } from '../../../ctl/follow-task.ts';
import type { Session } from '../../../ctl/session.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { HOST_ERRORS } from '../../../errors/features/host.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import { timeToText } from '../../../ctl/typed-time.ts';
import { failureJson, reportingFailure } from '../../../ctl/output/json-failure.ts';
import { confirmPlan, print } from '../../../ctl/confirm-plan.ts';
import { UPGRADE_API } from '../api.ts';
import { clusterObstacle, refusalOf } from '../check/review.ts';
import { confirmationOf } from '../costs.ts';
import type { UpgradePlan, UpgradeStatus } from '../protocol.ts';
import { hasPrimary } from '../run/afterwards.ts';
import { upgradeStandby } from './standby.ts';
import { outcomeLines, planLines } from './texts.ts';
import type { UpgradeFlags } from '../commands.ts';

interface Command {
  readonly session: Session;
  readonly cluster: string;
  readonly view: ClusterView;
  readonly flags: UpgradeFlags;
  /** Fails the command after its result has been printed, without a second JSON object. */
  readonly unfinished: Problem[];
}

const ACTIONS = { to: start, resume, undo, finish };
const LOST = new Set<string>([HOST_ERRORS.taskInterrupted.code, HOST_ERRORS.taskLost.code]);
const RESUME_MS = 180_000;
const POLL_MS = 500;

export async function upgrade(named: string | undefined, flags: UpgradeFlags, session: Session): Promise<number> {
  const unfinished: Problem[] = [];
  await reportingFailure(session.terminal, flags.json === true, async () => {
    const action = actionOf(flags);
    const cluster = namedCluster(named, session);
    const { view } = await readExisting(cluster, session);
    await ACTIONS[action]({ session, cluster, view, flags, unfinished });
    return 0;
  });
  if (unfinished[0] !== undefined) throw new KornakError(unfinished[0]);
  return 0;
}

function usage(reason: string): Refusal {
  return new Refusal(UPGRADE_ERRORS.usage({ reason }));
}

function actionOf(flags: UpgradeFlags): keyof typeof ACTIONS {
  const [action, ...others] = (['to', 'resume', 'undo', 'finish'] as const).filter((name) => flags[name] !== undefined);
  if (action === undefined || others.length > 0) throw usage('give exactly one of --to, --resume, --undo and --finish');
  if (
    action !== 'to' &&
    [
      flags.binDir,
      flags.keep,
      flags.rehearse,
      flags.reindexFirst,
      flags.reindexLater,
      flags.acceptStale,
      flags.disableSubscriptions,
      flags.allowUnknownVersion,
    ].some((flag) => flag !== undefined)
  )
    throw usage(
      '--bin-dir, --keep, --rehearse, --reindex-first, --reindex-later, --accept-stale, --disable-subscriptions and --allow-unknown-version need --to',
    );
  if (action === 'resume' && flags.dryRun === true) throw usage('--resume has no dry run');
  if (flags.to !== undefined && !/^\d\d$/.test(flags.to)) throw usage('--to must be a major version, such as 18');
  return action;
}

async function start(command: Command): Promise<void> {
  const { session, cluster, view, flags } = command;
  const request = {
    to: Number(flags.to),
    bin_dir: flags.binDir,
    keep: flags.keep,
    reindex_first: flags.reindexFirst,
    reindex_later: flags.reindexLater,
    accept_stale: flags.acceptStale,
    disable_subscriptions: flags.disableSubscriptions,
    allow_unknown_version: flags.allowUnknownVersion,
  };
  if (view.config.value?.standbyCluster !== undefined) return upgradeStandby(command, request);
  const primary = leaderOf(view);
  const obstacle = clusterObstacle(view, primary.name);
  if (obstacle !== undefined) throw new Refusal(obstacle);
  const planning = await post(command, primary, UPGRADE_API.plan, { ...request, rehearse: flags.rehearse });
  const plan = await followTask(session, primary, UPGRADE_API.plan, planning);
  if (plan.problems.length > 0) throw new Refusal(refusalOf(plan.problems));
  if (!(await confirm(command, planLines(cluster, plan), plan, `Upgrade cluster ${cluster}?`))) return;
  const params = { confirmed: confirmation(command, plan) };
  const task = await post(command, primary, { ...UPGRADE_API.start, params }, request);
  session.terminal.talk(
    `This runs on ${primary.name} even if you interrupt the command. "kornakctl upgrade --resume" waits again.`,
  );
  await follow(command, primary, task, plan);
}

/** Undefined if nobody was asked. Throws Refusal if the plan says more than the one that setup has shown. */
function confirmation({ cluster, flags }: Command, plan: UpgradePlan): string | undefined {
  const shown = process.env[CONFIRMED_VARIABLE]?.split('\n');
  if (shown === undefined) return flags.force === true ? undefined : confirmationOf(plan);
  const [added] = unconfirmedLines(planLines(cluster, { ...plan, warnings: [] }), shown);
  if (added !== undefined) throw new Refusal(CTL_ERRORS.planChanged({ detail: added.trim() }));
  return confirmationOf(plan);
}

/** The members need no help to end an interrupted upgrade, so this waits for them. */
async function resume(command: Command): Promise<void> {
  const { session, cluster } = command;
  const { terminal } = session;
  const endMs = terminal.now().getTime() + RESUME_MS;
  for (;;) {
    const { view } = await readExisting(cluster, session);
    const statuses = await statusesOf({ ...command, view });
    for (const { member, task } of statuses) if (task !== null) return follow(command, member, task);
    const isSettled = hasPrimary(view) && statuses.some(({ member }) => member.name === view.leader?.name);
    if (isSettled || terminal.now().getTime() > endMs) {
      terminal.progress(undefined);
      return follow(command, leaderOf(view), await post(command, leaderOf(view), UPGRADE_API.resume));
    }
    terminal.progress('waiting for a primary');
    await terminal.sleep(POLL_MS);
  }
}

async function undo(command: Command): Promise<void> {
  const { member, part } = (await statusesOf(command)).find((status) => status.part?.role === 'kept') ?? {};
  if (member === undefined || typeof part?.stopped_at !== 'string')
    throw new Refusal(
      UPGRADE_ERRORS.nothingTo({ action: 'undo', reason: 'no member that answers was kept with --keep' }),
    );
  const lines = [
    `${member.name} becomes the primary with PostgreSQL ${part.from}, and the other members are cloned from it.`,
    `This discards every commit since ${timeToText(part.stopped_at)}: all that were made on PostgreSQL ${part.to}. Unlogged tables will be empty.`,
    'Subscriptions and the consumers of logical slots must be resynchronized afterwards.',
  ];
  const plan = { member: member.name, ...part };
  if (await confirm(command, lines, plan, `Return cluster ${command.cluster} to PostgreSQL ${part.from}?`))
    await follow(command, member, await post(command, member, UPGRADE_API.undo), plan);
}

async function finish(command: Command): Promise<void> {
  const primary = leaderOf(command.view);
  const statuses = await statusesOf(command);
  const members = statuses.flatMap(({ member, part }) => (part === null ? [] : [{ name: member.name, ...part }]));
  const lines = members.map(({ name, role, from }) =>
    role === 'kept'
      ? `${name} deletes its data of PostgreSQL ${from}, and is cloned. After that, --undo is impossible.`
      : `${name} deletes its old data directory, with any server logs in it.`,
  );
  for (const { name } of command.view.members.filter((each) => !statuses.some(({ member }) => member === each)))
    lines.push(
      `${name} does not answer. If it returns meanwhile, it deletes its old data too, also if it was kept for --undo.`,
    );
  lines.push('Any backups from before the upgrade then expire according to the retention.');
  if (await confirm(command, lines, { members }, `Finish the upgrade of cluster ${command.cluster}?`))
    await follow(command, primary, await post(command, primary, UPGRADE_API.finish), { members });
}

function leaderOf(view: ClusterView): Member {
  const leader = leaderMember(view);
  if (leader !== undefined) return leader;
  throw new Refusal(
    UPGRADE_ERRORS.notReady({ reason: 'it has no leader', remedy: 'run "kornakctl explain" to see why' }),
  );
}

/** Of the members that answer. */
async function statusesOf({ session, view }: Command): Promise<readonly (UpgradeStatus & { member: Member })[]> {
  const answers = await Promise.allSettled(
    view.members.map(async (member) => ({
      member,
      ...(await callFeature(session, member, UPGRADE_API.status)),
    })),
  );
  return answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
}

function post(
  { session }: Command,
  member: Member,
  endpoint: FeatureCall<TaskRecord>,
  fields: object = {},
): Promise<TaskRecord> {
  const body = { ...fields, parent: process.env[PARENT_VARIABLE] || undefined };
  return callFeature(session, member, { ...endpoint, body });
}

function confirm(
  { session, flags }: Command,
  lines: readonly string[],
  plan: object,
  question: string,
): Promise<boolean> {
  const dryRun = flags.dryRun === true || flags.rehearse === true;
  const declined = UPGRADE_ERRORS.notConfirmed();
  return confirmPlan({ lines, document: plan, question, declined }, { ...flags, dryRun }, session.terminal);
}

async function follow(command: Command, member: Member, task: TaskRecord, plan?: object): Promise<void> {
  const result = await followTask(command.session, member, UPGRADE_API.start, task).catch((error: unknown) => {
    if (!(error instanceof Refusal) || !LOST.has(error.problem.code)) throw error;
    throw new Refusal(UPGRADE_ERRORS.interrupted({ member: member.name, detail: error.message }));
  });
  const { version, failed_steps: steps = [] } = result;
  const problem = steps.length === 0 ? undefined : UPGRADE_ERRORS.unfinished({ version, steps: steps.join('; ') });
  print(command, outcomeLines(command.cluster, result), { ...(problem && failureJson(problem)), plan, result });
  if (problem !== undefined) command.unfinished.push(problem);
}
