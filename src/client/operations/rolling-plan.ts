// The plan of a rolling restart: its steps and its warnings.
import { needsStandby } from '../../core/model/alone.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { Warning } from '../../errors/problem.ts';
import type { Client, Observer } from '../client.ts';
import { type ClusterFacts, factsOf, readFacts } from '../planned-work/facts.ts';
import { readDiagnosis, stops } from '../planned-work/findings.ts';
import { promotable, successorsOf } from '../planned-work/successors.ts';
import { ASK_DOCTOR, toleratedProblems } from '../planned-work/verdict.ts';
import { awaitSettingsTests } from './await-settings.ts';
import { expectedSteps, type Step } from './rolling-order.ts';
import { assertRestartable, memberStates } from './rolling-wait.ts';
import { survivalWarnings } from './survival.ts';

export interface RollingRequest {
  /** Restart only the members that have a pending restart. */
  readonly isPending: boolean;
  /** Continue an interrupted run, if there is one. */
  readonly resumes: boolean;
  /** How long to wait for a healthy cluster before each step. */
  readonly withinMs: number;
}

export interface RollingPlan extends RollingRequest {
  readonly cluster: string;
  readonly view: ClusterView;
  readonly facts: ClusterFacts;
  /** The expected steps of a new run. The run chooses each step again from the members' state at that time. */
  readonly steps: readonly Step[];
}

export const HEALTHY_WITHIN_MS = 300_000;

/** Throws Refusal if the cluster must not be restarted now. */
export function planRollingRestart(
  cluster: string,
  view: ClusterView,
  request: RollingRequest,
  facts = factsOf(view),
): RollingPlan {
  assertRestartable(view);
  const steps = expectedSteps(memberStates(facts), ({ pending }) => !request.isPending || pending !== undefined);
  return { ...request, cluster, view, facts, steps };
}

/**
 * Plans from the members' answers and doctor's findings, as the run does. After a change of the configuration, the members report their
 * pending restarts seconds apart. With an observer, it waits until all have.
 */
export async function readRollingPlan(
  { cluster, view: first }: Pick<RollingPlan, 'cluster' | 'view'>,
  request: RollingRequest,
  client: Client,
  observer: Observer | undefined,
): Promise<RollingPlan> {
  assertRestartable(first);
  const start = { view: first, chosen: first.members };
  const { view } = observer === undefined ? start : await awaitSettingsTests(cluster, start, client, observer);
  const diagnosis = await readDiagnosis(view, client);
  return planRollingRestart(cluster, view, request, { ...(await readFacts(view, client)), ...diagnosis });
}

export function plannedStepText({ kind, name, why, leads }: Step): string {
  if (kind === 'switchover')
    return `Switch over from ${name} to the best replica, which restarts ${name}. Writes pause briefly.`;
  return leads === true
    ? `Restart ${name} (${why}). Writes fail until it has started again.`
    : `Restart ${name} (${why}), and wait until the cluster is healthy.`;
}

function rollingWarnings(view: ClusterView, facts: ClusterFacts): readonly string[] {
  const { synchronousNodeCount = 1 } = view.config.value ?? {};
  if (successorsOf(facts).length === 0)
    return ['no replica can be promoted, so writes will fail while the leader restarts'];
  const isTight = needsStandby(view.config.value) && promotable(facts).length <= synchronousNodeCount;
  return isTight
    ? [
        `${view.config.value?.synchronousModeStrict === true ? 'strict synchronous mode' : 'the cluster'} has no spare standby, so commits may block while a standby restarts`,
      ]
    : [];
}

/** The warnings for a plan: what doctor finds, what would interrupt writes, and what a switchover would lose. */
export async function reviewRollingRestart(
  { view, facts, steps }: RollingPlan,
  client: Pick<Client, 'callApi'>,
): Promise<readonly Warning[]> {
  const awaited = facts.findings
    .filter((finding) => stops(finding, 'attended'))
    .map(({ summary }) => `no member restarts until this is repaired: ${summary}`);
  return [
    ...[...awaited, ...toleratedProblems(facts)].map((message) => ({ message, hint: ASK_DOCTOR })),
    ...rollingWarnings(view, facts).map((message) => ({ message })),
    // A primary that restarts in place keeps its unlogged tables and its slots.
    ...(steps.some(({ kind }) => kind === 'switchover') ? await survivalWarnings(view, client) : []),
  ];
}
