// Restarts all members one at a time. The operation's record holds each server's start time from when the run began. A server that
// still has that start time needs a restart, so another process can resume the run at any point.
import { textField } from '../../core/layout/fields.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { failoverPriority } from '../../core/model/tags.ts';
import { type Hold, holdFor } from '../../core/operations/holds.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { CACHE_ERRORS } from '../../errors/features/cache.ts';
import type { Warning } from '../../errors/problem.ts';
import { Refusal } from '../../system/refusal.ts';
import { failureDetail, memberRefusal } from '../call-member.ts';
import type { Client, Observer } from '../client.ts';
import { isSynchronousStandby } from '../members/roles.ts';
import type { ClusterFacts } from '../planned-work/facts.ts';
import { promotable, successorsOf } from '../planned-work/successors.ts';
import type { OperationRequest, RunningOperation } from '../record/operation.ts';
import { awaitCarriedSlots } from './await-slots.ts';
import { collecting, type PreparationOptions, prepareStop } from './preparation.ts';
import { type RunOptions, runRecorded } from './recorded.ts';
import { mayStillRestart, restartMember } from './restart.ts';
import {
  awaitsReplay,
  expectedSteps,
  type MemberState,
  nextConfirmedStep,
  nextStep,
  type Step,
} from './rolling-order.ts';
import type { RollingPlan } from './rolling-plan.ts';
import { type HealthCheck, type HealthyCluster, waitUntilHealthy } from './rolling-wait.ts';
import { type LeaderChangePlan, planLeaderChange, prepareSwitchover, runLeaderChange } from './switchover.ts';
import { watchUnheldClients } from './unheld-clients.ts';
import { assertCanReconnect } from './fitness.ts';

export interface FinishedStep extends Step {
  /** The new leader, after a switchover. */
  readonly leader?: string | undefined;
  /** The pooled clients that a stop of the leader did not hold, and a new primary that was not warmed. */
  readonly warnings?: readonly Warning[] | undefined;
}

export interface RollingOutcome {
  readonly warnings: readonly Warning[];
}

export interface RollingRunOptions extends RunOptions, PreparationOptions {
  /** The leader's step first waits for `prepareStop`. */
  readonly prepares?: boolean | undefined;
  /** The steps that the operator has agreed to. The run throws UnconfirmedSteps instead of taking another. Undefined allows any. */
  readonly confirmed: readonly Step[] | undefined;
  readonly onResume?: (began: string) => void;
  readonly onStep?: (step: FinishedStep) => void;
}

interface Run extends RollingRunOptions, Pick<PreparedStep, 'warmed'> {
  readonly plan: RollingPlan;
  readonly client: Client;
  readonly operation: RunningOperation;
  readonly shortfalls: readonly Warning[];
  /** Unlike `observer`, it keeps sleeping after a cancellation, so that a switchover is followed to its end. */
  readonly clock: Pick<Observer, 'sleep'>;
}

interface PreparedStep extends Pick<Step, 'name'> {
  /** The cluster after the preparation. */
  readonly healthy: HealthyCluster;
  readonly warmed?: readonly string[] | undefined;
}

interface InitialState {
  readonly began: string;
  readonly started: JsonRecord;
  /** The member of the most recent step. */
  readonly turn?: string | undefined;
}

/** An older record is assumed to belong to an unrelated restart, so all members are restarted again. */
const RESUMED_MS = 3_600_000;
/** If one parameter is raised and another lowered, a standby restarts both before and after its leader. */
const TURNS_MAX = 2;

/** The run has stopped, because its next step is not in the confirmed plan. */
export class UnconfirmedSteps extends Refusal {
  /** What is left to do. */
  readonly steps: readonly Step[];

  constructor(steps: readonly Step[]) {
    super(CTL_ERRORS.rollingUnconfirmed({ steps: steps.map(({ name, why }) => `${name} (${why})`).join(', ') }));
    this.steps = steps;
  }
}

/** Throws Refusal unless it succeeded. A cancellation takes effect after the current step. */
export function runRollingRestart(
  plan: RollingPlan,
  client: Client,
  options: RollingRunOptions,
): Promise<RollingOutcome> {
  const request: OperationRequest = {
    kind: 'rolling restart',
    detail: plan.isPending ? 'of members with a pending restart' : undefined,
    resumes: plan.resumes,
    waitsFor: ({ kind }) => kind === 'rolling restart' || kind === 'switchover',
  };
  return runRecorded(client.dcs.operations(plan.cluster), request, options, async (operation, observer) => {
    const shortfalls: Warning[] = [];
    const onWarning = collecting(shortfalls, options);
    const run = { ...options, shortfalls, onWarning, plan, client, operation, observer, clock: options.observer };
    const { members, config } = plan.view;
    await assertCanReconnect(plan.view, client);
    // Patroni rereads the configuration once per cycle and does not report which revision it has.
    if (members.some(({ data }) => data.kornak === undefined)) {
      observer.progress('waiting for the Patroni members to read the configuration');
      await observer.sleep(config.value?.loopWaitMs ?? 0);
    }
    return roll(run, earlierRun(run));
  });
}

function earlierRun({ plan, operation, observer }: Run): InitialState | undefined {
  const data = plan.resumes ? (operation.previous?.data ?? {}) : {};
  const { began, started } = data;
  const isRecent = observer.now().getTime() - Date.parse(textField(data, 'stepped') ?? '') < RESUMED_MS;
  return isRecent && typeof began === 'string' && isRecord(started)
    ? { began, started, turn: textField(data, 'turn') }
    : undefined;
}

async function roll(run: Run, earlier: InitialState | undefined): Promise<RollingOutcome> {
  const { plan, client, operation, observer } = run;
  if (earlier !== undefined) run.onResume?.(earlier.began);
  const names = [...plan.view.members.map(({ name }) => name), ...Object.keys(earlier?.started ?? {})];
  let healthy = await waitUntilHealthy({ ...plan, names, part: 0, isDue: dueSince(earlier, plan) }, client, observer);
  const initial: InitialState = earlier ?? {
    began: observer.now().toISOString(),
    started: Object.fromEntries(healthy.states.map(({ name, startedAt }) => [name, startedAt])),
  };
  const isDue = dueSince(initial, plan);
  const steps: FinishedStep[] = [];
  let prepared: PreparedStep | undefined;
  const next = (begun?: string): Step | undefined =>
    run.confirmed === undefined
      ? nextStep(healthy.states, isDue, begun)
      : nextConfirmedStep(stillConfirmed(run.confirmed, steps), healthy.states, isDue, begun);
  const progressNow = () => ({ ...initial, stepped: observer.now().toISOString(), shortfalls: run.shortfalls });
  for (let step = next(initial.turn); step !== undefined; step = next()) {
    const { name } = step;
    if (steps.filter((each) => each.name === name).length >= TURNS_MAX)
      throw new Refusal(CTL_ERRORS.rollingStillPending({ name, count: TURNS_MAX }));
    const part = 1 - healthy.states.filter(isDue).length / healthy.states.length;
    if (needsPreparation(step, healthy, prepared, run)) {
      // That can take many minutes, so the checks and the choice of the step are repeated.
      prepared = await prepareLeader(step, healthy, { ...plan, names, part, isDue }, run);
      ({ healthy } = prepared);
      continue;
    }
    const data = { ...progressNow(), turn: name };
    observer.progress(`${step.kind} of ${name}`, part);
    await operation.confirm({ data: { ...data, steps: [...steps] }, hold: holdOf(step, healthy.view, plan) });
    const finished =
      step.kind === 'restart'
        ? await restart(step, healthy, part, run)
        : await switchOver(step, healthy, part, { ...run, warmed: prepared?.warmed });
    prepared = undefined;
    steps.push(finished);
    run.onStep?.(finished);
    await operation.confirm({ data: { ...data, steps: [...steps] } });
    healthy = await waitUntilHealthy({ ...plan, names, part, isDue }, client, observer);
  }
  return outcomeOf(healthy, isDue, { ...progressNow(), steps }, operation);
}

/** Throws UnconfirmedSteps if a member has yet to restart. `data` then lets the next run resume this one. */
async function outcomeOf(
  { states }: HealthyCluster,
  isDue: HealthCheck['isDue'],
  data: JsonRecord,
  operation: RunningOperation,
): Promise<RollingOutcome> {
  const left = expectedSteps(states, isDue);
  if (left.length === 0)
    return { warnings: states.filter(awaitsReplay).map(({ name }) => CTL_ERRORS.rollingAwaitsReplay({ name })) };
  await operation.confirm({ data });
  throw new UnconfirmedSteps(left);
}

/** A plan stops the leader once. */
function stillConfirmed(confirmed: readonly Step[], finished: readonly Step[]): readonly Step[] {
  return finished.some(({ leads }) => leads) ? confirmed.map((step) => ({ ...step, leads: undefined })) : confirmed;
}

/** Says whether a member has yet to restart. Without `initial`, none has restarted so far. */
function dueSince(initial: InitialState | undefined, { isPending }: RollingPlan): (state: MemberState) => boolean {
  return (state) =>
    initial === undefined || initial.started[state.name] === state.startedAt
      ? !isPending || state.pending !== undefined
      : state.pending !== undefined && !awaitsReplay(state);
}

/** A switchover has a record of its own, which holds `no_primary` back. */
function holdOf({ kind, name }: Step, view: ClusterView, { withinMs }: RollingPlan): Hold {
  return kind === 'restart' && name === view.leader?.name
    ? holdFor('leader restart', { members: [name] })
    : holdFor('member restart', { members: [name], estimateMs: withinMs });
}

function needsPreparation(step: Step, { view }: HealthyCluster, prepared: PreparedStep | undefined, run: Run): boolean {
  return run.prepares === true && step.name === view.leader?.name && step.name !== prepared?.name;
}

async function prepareLeader(step: Step, before: HealthyCluster, check: HealthCheck, run: Run): Promise<PreparedStep> {
  const { kind, name } = step;
  const { view, facts } = before;
  const { client } = run;
  let healthy = before;
  const recheck = async (): Promise<void> => {
    healthy = await waitUntilHealthy({ ...check, earlier: before.states }, client, run.observer);
    assertAsPrepared(step, healthy);
  };
  if (kind === 'restart') {
    await prepareStop({ cluster: check.cluster, view }, client, { ...run, recheck });
    return { name, healthy };
  }
  const warmed = await prepareSwitchover(switchoverFrom(name, view, facts, run), client, { ...run, recheck });
  return { name, healthy, warmed };
}

/** Throws Refusal if the leader has changed since, or would now restart in place instead of handing over. */
function assertAsPrepared({ name, kind }: Step, { view, facts }: HealthyCluster): void {
  if (view.leader?.name !== name) throw new Refusal(CACHE_ERRORS.overtaken({ reason: `${name} lost the leader lock` }));
  if (kind === 'switchover' && successorsOf(facts).length === 0)
    throw new Refusal(CACHE_ERRORS.cannotSpare({ reason: 'no replica can be promoted' }));
}

function switchoverFrom(leader: string, view: ClusterView, facts: ClusterFacts, { plan }: Run): LeaderChangePlan {
  return planLeaderChange(
    { action: 'switchover', cluster: plan.cluster, view, allowsAsync: true },
    { leader, candidate: namedSuccessor(facts) },
  );
}

async function restart(step: Step, before: HealthyCluster, part: number, run: Run): Promise<FinishedStep> {
  const { plan, client, observer } = run;
  const { view } = before;
  const { name } = step;
  const member = view.members.find((each) => each.name === name);
  if (member === undefined) throw new Refusal(CTL_ERRORS.rollingMemberGone({ name }));
  const unheldClients = name === view.leader?.name ? await watchUnheldClients(plan.cluster, client) : undefined;
  const finished = async (): Promise<FinishedStep> => ({ ...step, warnings: await unheldClients?.() });
  // The condition makes a standby refuse if it has been promoted in the meantime.
  const { kind, reply } = await restartMember(
    member,
    { role: name === view.leader?.name ? undefined : 'replica' },
    client,
  );
  if (kind === 'restarted') return finished();
  if (mayStillRestart(reply)) {
    const after = await waitUntilHealthy(
      { ...plan, names: [name], part, isDue: (state) => state.name !== name && state.isStuck === true },
      client,
      observer,
    );
    if (startTimeOf(name, after) !== startTimeOf(name, before)) return finished();
  }
  throw memberRefusal(CTL_ERRORS.rollingStepFailed({ action: 'restart', name, detail: failureDetail(reply) }), reply);
}

function startTimeOf(name: string, { states }: HealthyCluster): string | undefined {
  return states.find((state) => state.name === name)?.startedAt;
}

async function switchOver(step: Step, before: HealthyCluster, part: number, run: Run): Promise<FinishedStep> {
  const { plan, client, operation, observer, clock, requestedBy, signal, warmed } = run;
  const view = await awaitCarriedSlots(plan.cluster, before.view, client, observer);
  const outcome = await runLeaderChange(switchoverFrom(step.name, view, before.facts, run), client, {
    requestedBy,
    signal,
    warmed,
    parent: operation.id,
    observer: { ...observer, sleep: (ms) => clock.sleep(ms), progress: (what) => observer.progress(what, part) },
  });
  return { ...step, leader: outcome.kind === 'promoted' ? outcome.leader : undefined, warnings: outcome.warnings };
}

/** The candidate to name, if the leader could otherwise choose one that the verdict excludes. */
function namedSuccessor(facts: ClusterFacts): string | undefined {
  const successors = successorsOf(facts).toSorted(
    (a, b) =>
      Number(isSynchronousStandby(b)) - Number(isSynchronousStandby(a)) ||
      failoverPriority(b.data.tags) - failoverPriority(a.data.tags),
  );
  return successors.length === promotable(facts).length ? undefined : successors[0]?.name;
}

export function stepText({ name, why, leader }: FinishedStep): string {
  return `${name} (${why}): ${leader === undefined ? 'restarted successfully' : `Successfully switched over to "${leader}"`}`;
}
