// Adds what doctor finds to a plan that stops a node's PostgreSQL, and gives the warnings of `setup update` for it.
import { loweredLimit } from '../../client/operations/rolling-order.ts';
import { downtimeWithout } from '../../client/planned-work/successors.ts';
import { toleratedProblems } from '../../client/planned-work/verdict.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { controlledParameter } from '../../core/settings/controlled-parameters.ts';
import { mapAt } from '../cluster-file/setting-paths.ts';
import { leaderOf, type MemberState } from '../observe/facts.ts';
import { diagnose } from '../observe/diagnosis.ts';
import type { Observer } from '../observe/observe.ts';
import { switchoverWarnings } from '../observe/switchover-warnings.ts';
import type { PlanInput } from '../plan/make-plan.ts';
import { clusterFacts, lastCopyWarnings } from '../plan/node-removal.ts';
import { type Plan, type Step, stepsOf } from '../plan/step.ts';
import { parametersIn } from '../render/dynamic-config.ts';

/** Doctor takes seconds, so it runs only if a first plan needs it. Throws Refusal. */
export async function planWithHealth(
  planner: (input: PlanInput) => Plan,
  input: PlanInput,
  observer: Observer,
): Promise<{ readonly plan: Plan; readonly warnings: readonly string[] }> {
  const first = planner(input);
  const has = (...kinds: readonly Step['kind'][]): boolean =>
    stepsOf(first.stages).some(({ kind }) => kinds.includes(kind));
  const { hosts, leaving, cluster } = input.observation;
  const leader = leaderOf(cluster?.members ?? []);
  const host = [...leaving, ...hosts].find(({ name, facts }) => name === leader?.name && facts !== undefined);
  if (cluster === undefined || host === undefined || !has('leaveCluster', 'forgetMember', 'rollingRestart'))
    return { plan: first, warnings: [] };
  const movesPrimary = has('switchover', 'rollingRestart') && cluster.members.length > 1;
  const [diagnosis, losses] = await Promise.all([
    diagnose(host, observer),
    movesPrimary ? switchoverWarnings(host, observer) : [],
  ]);
  const observation = { ...input.observation, cluster: { ...cluster, diagnosis } };
  const facts = clusterFacts(observation.cluster);
  const downtime = has('rollingRestart') ? (downtimeWithout(host.name, facts) ?? whyInPlace(first, leader)) : undefined;
  return {
    plan: planner({ ...input, observation }),
    warnings: [
      ...toleratedProblems(facts).map((text) => `Check this first: ${text}.`),
      ...(downtime === undefined ? [] : [`The service is interrupted while ${host.name} restarts: ${downtime}.`]),
      ...losses,
      ...lastCopyWarnings(input.base, observation),
    ],
  };
}

function whyInPlace(plan: Plan, leader: MemberState | undefined): string | undefined {
  const lowered = loweredLimit(parameterChanges(plan, leader?.data.pendingRestartReason));
  return lowered && `it cannot switch over first, because ${lowered} is lowered`;
}

/** The `old_value` and `new_value` of the parameters that the plan changes, and of those that are `pending` already. */
function parameterChanges({ stages }: Plan, pending: JsonRecord = {}): JsonRecord {
  const edits = stepsOf(stages).flatMap((step) => (step.kind === 'editConfig' ? [step] : []));
  const changes = edits.flatMap(({ before, patch }) =>
    Object.entries(parametersIn(patch)).map(([name, value]) => {
      const fallback = controlledParameter(name)?.fallback;
      const running = mapAt(pending, [name])['old_value'] ?? parametersIn(before)[name] ?? fallback;
      return [name, { old_value: running, new_value: value ?? fallback }] as const;
    }),
  );
  return { ...pending, ...Object.fromEntries(changes) };
}
