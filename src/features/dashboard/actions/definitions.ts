// The dashboard's front end to the operations: how each plan is worded, and how it is run.
import { randomUUID } from 'node:crypto';
import { failedRequest } from '../../../client/call-member.ts';
import type { Client, Observer } from '../../../client/client.ts';
import { mapFromYaml } from '../../../client/config-text.ts';
import { callFeature } from '../../../client/feature-client.ts';
import { awaitLeaderTask } from '../../../client/leader-task.ts';
import {
  currentConfig,
  overrideWarnings,
  planConfigChange,
  runConfigChange,
  validateOnMember,
} from '../../../client/operations/config-change.ts';
import { planAlone, runAlone } from '../../../client/operations/continue-alone.ts';
import { awaitPause, type PauseAction, planPause, runPause } from '../../../client/operations/pause.ts';
import { type RunOptions, runRecorded } from '../../../client/operations/recorded.ts';
import { awaitSpare } from '../../../client/operations/await-spare.ts';
import { completedCopies, COPY_WITHIN_MS, planReinit, startReinit } from '../../../client/operations/reinit.ts';
import {
  HEALTHY_WITHIN_MS,
  plannedStepText,
  readRollingPlan,
  reviewRollingRestart,
} from '../../../client/operations/rolling-plan.ts';
import { runRollingRestart } from '../../../client/operations/rolling-restart.ts';
import { planLeaderChange, runLeaderChange } from '../../../client/operations/switchover.ts';
import { memberNames } from '../../../client/read-cluster.ts';
import type { OperationRequest, RunningOperation } from '../../../client/record/operation.ts';
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import type { TaskRecord } from '../../../core/model/task.ts';
import type { OperationRecord } from '../../../core/operations/record.ts';
import { masked } from '../../../core/settings/mask.ts';
import { ALONE_ERRORS } from '../../../errors/alone.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import type { Warning } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import { BACKUP_API } from '../../backup/api.ts';
import type { BackupType } from '../../repository/status.ts';
import { planSignal, runSignal } from '../../monitor/sessions/signal.ts';
import { shownProblem } from '../failure.ts';
import type { Action, ConfigDocument, Overview, Plan } from '../protocol.ts';
import { type EditedRevisions, withPauseOf } from '../state/edited-config.ts';
import { survivalWarnings } from '../../../client/operations/survival.ts';

export interface ActionFacts {
  readonly cluster: string;
  readonly view: ClusterView;
  readonly overview: Overview;
  readonly revisions: EditedRevisions;
  /** Acts in the name of the dashboard's user. */
  readonly client: Client;
  /** For the waits of a plan. */
  readonly observer: Observer;
}

type Preview = Omit<Plan, 'command'>;

export interface PlannedAction {
  /** The action itself says what the user saw, and is refused if that has changed, so its start needs no second preview. */
  readonly isExact?: true;
  /** Changes nothing. */
  preview(): Preview | Promise<Preview>;
  /** Reports its record to `onChange`. Throws Refusal unless it succeeded. */
  run(options: RunOptions): Promise<unknown>;
}

/** Throws Refusal if the action cannot run. */
export function planAction(action: Action, facts: ActionFacts): PlannedAction | Promise<PlannedAction> {
  if (action.kind === 'switchover') return switchover(action, facts);
  if (action.kind === 'restart') return rollingRestart(action, facts);
  if (action.kind === 'reinitialize') return reinitialize(action.member, facts);
  if (action.kind === 'continue-alone') return continueAlone(action.leader, facts);
  if (action.kind === 'backup') return backup(action.type, facts);
  if (action.kind === 'edit-config') return configChange(action, facts);
  if (action.kind === 'session') return signalSession(action, facts);
  return pause(action.kind, facts);
}

/** The arguments with which kornakctl does the same. */
export function commandOf(action: Action, cluster: string): readonly string[] {
  if (action.kind === 'switchover')
    return ['switchover', cluster, '--leader', action.leader, '--candidate', action.candidate, ...prepareFlags(action)];
  if (action.kind === 'restart')
    return ['restart', cluster, '--rolling', ...(action.isPendingOnly ? ['--pending'] : []), ...prepareFlags(action)];
  if (action.kind === 'reinitialize') return ['reinit', cluster, action.member, '--wait'];
  if (action.kind === 'backup') return ['backup', 'create', cluster, '--type', action.type];
  if (action.kind === 'session') {
    const { signal, member, pid, startedAt } = action;
    return ['sessions', signal, cluster, '-m', member, '--pid', String(pid), '--started', startedAt];
  }
  return action.kind === 'pause' || action.kind === 'resume'
    ? [action.kind, cluster, '--wait']
    : [action.kind, cluster];
}

function prepareFlags({ prepares = true }: Action & { readonly kind: 'switchover' | 'restart' }): readonly string[] {
  return prepares ? [] : ['--no-prepare'];
}

function switchover(
  { leader, candidate, prepares = true }: Action & { readonly kind: 'switchover' },
  { cluster, view, overview, client }: ActionFacts,
): PlannedAction {
  const plan = planLeaderChange({ action: 'switchover', cluster, view, allowsAsync: true }, { leader, candidate });
  if (!overview.switchoverCandidates.includes(candidate))
    throw new Refusal(DASHBOARD_ERRORS.unfitCandidate({ name: candidate }));
  return {
    preview: async () => ({
      steps: [
        `Wait until ${candidate} has caught up${prepares ? ', and for cache warming and checkpoints' : ''}. ${leader} still accepts writes meanwhile.`,
        `Stop PostgreSQL on ${leader}. Clients that connect to it directly are disconnected.`,
        `Promote ${candidate} once it has all WAL, so that no commit is lost. Writes are then possible again.`,
        `Start ${leader} as a replica of ${candidate}.`,
      ],
      warnings: messagesOf([...plan.warnings, ...(await survivalWarnings(view, client, candidate))]),
    }),
    run: (options) => runLeaderChange(plan, client, { ...options, prepares }),
  };
}

async function rollingRestart(
  { isPendingOnly: isPending, prepares = true }: Action & { readonly kind: 'restart' },
  { cluster, view, overview, client, observer }: ActionFacts,
): Promise<PlannedAction> {
  if (view.leader === undefined) throw new Refusal(CTL_ERRORS.noLeader());
  // The plan lists every member, so an interrupted run is not resumed.
  const request = { isPending, resumes: false, withinMs: HEALTHY_WITHIN_MS };
  const plan = await readRollingPlan({ cluster, view }, request, client, observer);
  const unhealthy = overview.members.filter(({ level }) => level !== 'ok');
  const effectOn = (name: string): string =>
    plan.view.members.some((it) => it.name === name)
      ? 'The restart waits up to 5 minutes for it.'
      : 'This plan leaves it out.';
  return {
    preview: async () => ({
      steps: plan.steps.map(plannedStepText),
      warnings: [
        ...unhealthy.map(({ name, state }) => `${name} is ${state}. ${effectOn(name)}`),
        ...messagesOf(await reviewRollingRestart(plan, client)),
      ],
    }),
    run: (options) => runRollingRestart(plan, client, { ...options, prepares, confirmed: plan.steps }),
  };
}

function reinitialize(name: string, facts: ActionFacts): PlannedAction {
  const { view, overview, client } = facts;
  const plan = planReinit(view, { names: [name], isForced: false, fromLeader: false });
  if (!plan.hasLeader) throw new Refusal(CTL_ERRORS.noLeader());
  const isLast = overview.candidates.length === 1 && overview.candidates[0] === name;
  const warnings = plan.warnings.map(({ message }) => message);
  return {
    preview: () => ({
      steps: [
        `Stop PostgreSQL on ${name} and move its data directory aside.`,
        `Copy the database to ${name} again. For a large database this can take hours.`,
        `Start ${name} as a replica.`,
      ],
      warnings: warnings.length === 0 && isLast ? [`${name} is the only replica that can take over now.`] : warnings,
    }),
    run: recorded(
      facts,
      { kind: 'reinitialize', detail: name, withoutEtcd: 'continue' },
      async (operation, observer) => {
        await awaitSpare(plan.members, view, client, observer);
        await operation.passPointOfNoReturn();
        for (const member of plan.members) {
          const { kind, reply } = await startReinit(member, plan, client);
          if (kind !== 'started') throw failedRequest(name, reply);
        }
        await completedCopies(plan.members, COPY_WITHIN_MS, client, observer).next();
      },
    ),
  };
}

function pause(action: PauseAction, facts: ActionFacts): PlannedAction {
  const { cluster, view, client } = facts;
  const plan = planPause(cluster, view, action);
  if (plan.needless !== undefined) throw new Refusal(plan.needless);
  return {
    preview: () => ({
      steps: [
        plan.isPaused
          ? 'Turn maintenance mode on. PostgreSQL keeps running on every member.'
          : 'Turn maintenance mode off. The agents start, stop and promote PostgreSQL again as needed.',
        'Wait until every member has seen the change.',
      ],
      warnings: plan.isPaused ? ['If the primary fails during maintenance mode, no replica is promoted.'] : [],
    }),
    run: recorded(
      facts,
      { kind: action, detail: 'automatic failover', withoutEtcd: 'continue' },
      async (operation, observer) => {
        await operation.passPointOfNoReturn();
        const outcome = await runPause(plan, client);
        if (outcome.kind === 'refused') throw failedRequest(outcome.member, outcome.reply);
        const late = (await awaitPause(plan, client, observer)) ?? plan.members;
        const detail = `the change was written, but ${memberNames(late)} did not confirm it`;
        if (late.length > 0) throw new Refusal(DASHBOARD_ERRORS.actionFailed({ detail }));
      },
    ),
  };
}

function continueAlone(leader: string, facts: ActionFacts): PlannedAction {
  const plan = planAlone(facts.cluster, facts.view);
  if (plan.leader.name !== leader) throw new Refusal(ALONE_ERRORS.conflict());
  return {
    preview: () => ({
      steps: [plan.effect, 'Commits require a standby again as soon as one is synchronous.'],
      warnings: [plan.risk],
    }),
    // The audit has the permission.
    run: unstored({ kind: 'continue alone', detail: `on ${leader}`, member: leader }, (observer) =>
      runAlone(plan, facts.client, observer),
    ),
  };
}

const CONFIG_STEPS = [
  'Write the configuration to etcd.',
  'Every member applies it. Parameters that need a restart stay pending until you restart.',
];

function configChange({ yaml, revision }: ConfigDocument, facts: ActionFacts): PlannedAction {
  const { cluster, view, revisions, client } = facts;
  const stored = currentConfig(cluster, view);
  // The text replaces the whole document, so it must not be applied to a version that the user has not seen.
  if (revisions.of(stored, view.config.revision) !== revision) throw new Refusal(DASHBOARD_ERRORS.configChanged());
  const syntax: Warning[] = [];
  const wanted = mapFromYaml(yaml, 'the edited configuration', (message) => syntax.push({ message }));
  const plan = planConfigChange(cluster, view, withPauseOf(stored, wanted));
  return {
    isExact: true,
    async preview() {
      if (plan === undefined) return { steps: [], warnings: messagesOf(syntax) };
      // The first two lines of a diff name the files.
      const diff = plan.diff.length === 0 ? ['Only secret values differ'] : plan.diff.slice(2);
      if (plan.refusal !== undefined)
        return { steps: [], warnings: messagesOf(syntax), diff, refusal: shownProblem(plan.refusal) };
      const [overrides, { report, refusal }] = await Promise.all([
        overrideWarnings(plan, client),
        validateOnMember(plan, client),
      ]);
      return {
        steps: refusal === undefined ? CONFIG_STEPS : [],
        // These warnings describe the applied change.
        warnings: messagesOf(refusal === undefined ? [...syntax, ...plan.warnings, ...overrides] : syntax),
        diff,
        validation: report.map((line) => masked(line)),
        refusal: refusal && shownProblem(refusal),
      };
    },
    run: recorded(facts, { kind: 'edit-config' }, async (operation, observer) => {
      if (plan === undefined) return;
      const refusal = plan.refusal ?? (await validateOnMember(plan, client, observer)).refusal;
      // The message is stored in etcd, and may quote a value.
      if (refusal !== undefined) throw new Refusal(shownProblem(refusal));
      await operation.passPointOfNoReturn();
      await runConfigChange(plan, client);
    }),
  };
}

const BACKUP_CONTENT = {
  full: 'the whole database',
  diff: 'the files that changed since the last full backup',
  incr: 'the files that changed since the last backup',
} as const;

function backup(type: BackupType, { cluster, view, client }: ActionFacts): PlannedAction {
  const member = leaderMember(view);
  if (member === undefined) throw new Refusal(BACKUP_ERRORS.noLeader({ cluster }));
  return {
    async preview() {
      const { listing, running, problems } = await callFeature(client, member, BACKUP_API.status);
      // Without a sound backup to build on, the leader takes a full one.
      const call = { ...BACKUP_API.plan, params: { type } };
      const taken = type === 'full' ? undefined : await callFeature(client, member, call).catch(() => undefined);
      return {
        steps: [
          `Copy ${BACKUP_CONTENT[taken?.type ?? type]} to ${listing?.repository ?? 'the repository'}. The cluster stays online.`,
          'Wait until the WAL that the backup needs is in the archive.',
          'Remove the backups that are beyond the retention.',
        ],
        warnings: [
          ...(running === null ? [] : [`A ${running.kind} is running on ${running.member}.`]),
          ...problems.map(({ message }) => message),
        ],
      };
    },
    // The leader owns the record. Its task stands in for that, so the page need not wait for etcd.
    async run({ observer, onChange, requestedBy = '' }) {
      const started = await callFeature(client, member, { ...BACKUP_API.create, body: { type } });
      const onTask = (task: TaskRecord): void =>
        onChange?.({ ...task, detail: type, requested_by: requestedBy, excludes: [] });
      onTask(started);
      await awaitLeaderTask(cluster, client, { member, endpoint: BACKUP_API.create, started, onTask }, observer);
    },
  };
}

function signalSession(
  { signal: action, member: name, pid, startedAt, waitsForStandby, ...shown }: Action & { kind: 'session' },
  { view, client }: ActionFacts,
): PlannedAction {
  const member = view.members.find((it) => it.name === name);
  if (member === undefined) throw new Refusal(DASHBOARD_ERRORS.noMemberAnswers({ name }));
  const target = {
    action,
    pid,
    started_at: startedAt,
    query_started_at: shown.queryStartedAt,
    transaction_started_at: shown.transactionStartedAt,
  };
  return {
    isExact: true,
    async preview() {
      const { session, steps, warnings } = await planSignal(client, member, { ...target, allow_unreplicated: true });
      // The action may release a waiting commit only if this plan warns of it.
      if (session.waits_for_standby !== waitsForStandby)
        throw new Refusal(MONITOR_ERRORS.sessionChanged({ pid, member: name }));
      return { steps, warnings, query: session.query ?? undefined };
    },
    // The member publishes an event.
    run: unstored(
      {
        kind: action === 'cancel' ? 'cancel the query of session' : 'end session',
        detail: `${pid} on ${name}`,
        member: name,
      },
      () => runSignal(client, member, { ...target, allow_unreplicated: waitsForStandby }),
    ),
  };
}

/** For a short action. Its record is not stored, so that it does not displace those of long operations. */
function unstored(
  names: Pick<OperationRecord, 'kind' | 'detail' | 'member'>,
  work: (observer: Observer) => Promise<unknown>,
): PlannedAction['run'] {
  return async ({ observer, onChange, requestedBy = '' }) => {
    const began = observer.now().toISOString();
    await work(observer);
    onChange?.({
      version: 1,
      id: randomUUID(),
      ...names,
      state: 'succeeded',
      started_at: began,
      ended_at: observer.now().toISOString(),
      requested_by: requestedBy,
      excludes: [],
    });
  };
}

/** Gives a record to an action that excludes no other, so that every dashboard and `kornakctl operations` show it. */
function recorded(
  { cluster, client }: ActionFacts,
  request: OperationRequest,
  work: (operation: RunningOperation, observer: Observer) => Promise<void>,
): PlannedAction['run'] {
  return (options) => runRecorded(client.dcs.operations(cluster), request, options, work);
}

function messagesOf(warnings: readonly Warning[]): readonly string[] {
  return warnings.map(({ message }) => masked(message));
}
