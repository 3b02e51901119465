// Validates a switchover or failover request against the cluster, in Patroni's order. WAL positions are not compared here; the
// leader does that when it steps down.
import { unlistedBar } from '../../core/explain/candidates.ts';
import { awaitsManualFailover } from '../../core/explain/recovery-advice.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import { isNeverLeader } from '../../core/model/tags.ts';
import { siteProblem } from '../../core/operations/leader-change.ts';
import type { DynamicConfig } from '../../core/settings/dynamic-config.ts';
import { API_ERRORS } from '../../errors/api.ts';
import type { Problem } from '../../errors/problem.ts';
import type { RuntimeApi } from '../../ports/runtime-api.ts';
import { type Answer, errorText } from '../http/answer.ts';
import { failoverRequest, type Wanted } from './switchover-request.ts';
import { streamRefusal } from '../../core/model/fitness.ts';
import { loginProblem } from './login-repair.ts';
import { causeHeader } from '../http/cause-header.ts';

/** Undefined if the request may be written to etcd. */
export async function clusterRefusal(
  wanted: Wanted,
  view: ClusterView,
  runtimeApi: RuntimeApi,
): Promise<Answer | undefined> {
  const isSynchronous = isPriorityMode(view.config.value) && wanted.site === undefined;
  const refusal =
    namesRefusal(wanted, view, isSynchronous) ??
    siteProblem(view, failoverRequest(wanted)) ??
    failsafeRefusal(wanted, view);
  if (refusal !== undefined) return errorText(412, refusal);
  const eligible = eligibleMembers(wanted, view, isSynchronous);
  if (eligible.length === 0) return errorText(412, noEligibleMember(wanted, isSynchronous));
  const mayBeStopped = wanted.leader === undefined && wanted.candidate !== undefined && view.leader === undefined;
  const answers = await Promise.all(eligible.map((member) => canLead(member, mayBeStopped, runtimeApi)));
  const able = eligible.filter((_, index) => answers[index]).map(({ name }) => name);
  if (able.length > 0) return loginRefusal(wanted, able, runtimeApi);
  return errorText(412, API_ERRORS.noGoodCandidate({ action: wanted.action }));
}

/** Refuses a switchover after which the leader could follow none of the candidates. Only the leader can try that. */
async function loginRefusal(
  { leader, scheduledAt }: Wanted,
  candidates: readonly string[],
  runtimeApi: RuntimeApi,
): Promise<Answer | undefined> {
  if (leader === undefined || scheduledAt !== undefined || leader !== runtimeApi.snapshot()?.observation.self.name)
    return undefined;
  const refused = await runtimeApi.tryLogins(candidates);
  const [first, ...others] = candidates.map((name) => streamRefusal(refused, name));
  if (first === undefined || others.includes(undefined)) return undefined;
  const problem = loginProblem(leader, first);
  return { ...errorText(412, problem), headers: causeHeader(problem) };
}

function namesRefusal(wanted: Wanted, view: ClusterView, isSynchronous: boolean): Problem | undefined {
  const { leader, candidate, scheduledAt, action } = wanted;
  if (scheduledAt === undefined && leader !== undefined && leader !== view.leader?.name)
    return API_ERRORS.leaderMismatch();
  if (candidate === undefined) return undefined;
  if (action === 'switchover' && isSynchronous && wanted.allowsAsync !== true && !isVoter(view, candidate))
    return API_ERRORS.candidateNotSynchronous();
  return view.members.some(({ name }) => name === candidate) ? undefined : API_ERRORS.noSuchCandidate();
}

/** Applies only while the cluster has no leader. In a switchover, the leader deletes /failsafe with its leader key. */
function failsafeRefusal({ action, candidate, scheduledAt }: Wanted, view: ClusterView): Problem | undefined {
  if (candidate === undefined || view.leader !== undefined || scheduledAt !== undefined) return undefined;
  const bar = unlistedBar(view, candidate);
  return bar === undefined ? undefined : API_ERRORS.candidateNotInFailsafe({ action, candidate, reason: bar });
}

function eligibleMembers({ candidate, site }: Wanted, view: ClusterView, isSynchronous: boolean): readonly Member[] {
  const others = view.members.filter(({ name, data }) => name !== view.leader?.name && data.apiUrl !== undefined);
  if (candidate !== undefined) return others.filter(({ name }) => name === candidate);
  if (site !== undefined) return others.filter(({ data }) => data.site === site);
  return isSynchronous ? others.filter(({ name }) => isVoter(view, name)) : others;
}

function noEligibleMember({ action, candidate }: Wanted, isSynchronous: boolean): Problem {
  return isSynchronous && candidate === undefined
    ? API_ERRORS.noSynchronousStandby({ action })
    : API_ERRORS.noReplica({ action });
}

/** A stopped server has no status. That is no obstacle if its agent is only waiting for this request. */
async function canLead({ data }: Member, mayBeStopped: boolean, runtimeApi: RuntimeApi): Promise<boolean> {
  if (data.apiUrl === undefined) return false;
  const status = await runtimeApi.probe(data.apiUrl);
  if (status.kind === 'seen') return !isNeverLeader(status.value.tags) && !status.value.watchdogFailed;
  return mayBeStopped && status.hasAgentAnswered === true && awaitsManualFailover(data) && !isNeverLeader(data.tags);
}

function isVoter({ sync }: ClusterView, name: string): boolean {
  return sync.value.voters.some((voter) => voter.toLowerCase() === name.toLowerCase());
}

function isPriorityMode(config: DynamicConfig | undefined): boolean {
  return config?.synchronousMode === 'on';
}
