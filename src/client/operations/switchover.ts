// Switchover and manual failover. The agents carry out the request; this module sends it and waits until the new primary accepts writes.
import type { ApiReply } from '../../api/client.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import { needsStandby } from '../../core/model/alone.ts';
import type { ClusterView, FailoverRequest, Member } from '../../core/model/cluster.ts';
import { isNeverLeader } from '../../core/model/tags.ts';
import { sizeText } from '../../core/model/units.ts';
import { holdFor } from '../../core/operations/holds.ts';
import {
  droppedProblem,
  LEADER_CHANGE_MS,
  type LeaderAction,
  type LeaderChangeStage,
  leaderChangeStage,
  promoting,
  siteProblem,
  switchoverDetail,
  unconfirmedProblem,
} from '../../core/operations/leader-change.ts';
import { progressText } from '../../core/operations/record.ts';
import { isStandbyCluster } from '../../core/settings/is-standby-cluster.ts';
import { lacksStandby, runningMembers } from '../../core/topology/possible-standby.ts';
import { API_ERRORS } from '../../errors/api.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import type { Problem, Warning } from '../../errors/problem.ts';
import { Refusal } from '../../system/refusal.ts';
import { callMember, documentOf, failureDetail, memberRefusal, statusOf } from '../call-member.ts';
import type { Client, Observer } from '../client.ts';
import { canTakeOver, followsLeader } from '../members/roles.ts';
import { memberStatusFrom } from '../members/status.ts';
import { memberNames, tryRead } from '../read-cluster.ts';
import type { OperationRequest } from '../record/operation.ts';
import { coldSuccessors, collecting, type PreparationOptions, prepareStop } from './preparation.ts';
import { quorumWarnings } from './quorum-warning.ts';
import { type RunOptions, runRecorded } from './recorded.ts';
import { isMigrating } from '../../core/model/migration.ts';
import { MIGRATE_ERRORS } from '../../errors/features/migrate.ts';
import { fitnessWarnings } from './fitness.ts';
import { watchUnheldClients } from './unheld-clients.ts';

export interface LeaderChange {
  /** A switchover needs a healthy leader, and a failover does not. */
  readonly action: LeaderAction;
  readonly cluster: string;
  readonly view: ClusterView;
  /** A switchover may name an asynchronous replica, which patronictl does not allow. */
  readonly allowsAsync?: boolean | undefined;
}

export interface LeaderChangePlan extends LeaderChange {
  readonly request: FailoverRequest;
  /** The mode is synchronous but the candidate is not, so it may lack acknowledged commits. */
  readonly isAsynchronous: boolean;
  readonly warnings: readonly Warning[];
}

export type LeaderChangeOutcome = (
  | Extract<LeaderChangeStage, { kind: 'promoted' }>
  | { readonly kind: 'scheduled' }
) & {
  /** The pooled clients that were not held, and a new primary that was not warmed. Absent if there were none. */
  readonly warnings?: readonly Warning[];
};

export interface LeaderChangeOptions extends RunOptions, PreparationOptions {
  /** An immediate switchover first waits for `prepareSwitchover`. */
  readonly prepares?: boolean | undefined;
  /** The result of `prepareSwitchover`, if the caller has run it. */
  readonly warmed?: readonly string[] | undefined;
  /** The REST API is unreachable, so the request is written directly to etcd. */
  readonly onFallback?: () => void;
}

/** The change was refused or, if `isUnknown`, may still take place. */
export class LeaderNotChanged extends Refusal {
  readonly reply: ApiReply;
  readonly isUnknown: boolean;

  constructor(problem: Problem, reply: ApiReply, isUnknown: boolean) {
    super(problem);
    this.reply = reply;
    this.isUnknown = isUnknown;
  }
}

/** The API answers when the leader lock has moved, or after 30 s + 2 * max(10 s, loop_wait). */
const REQUEST_MS = 180_000;
const PROBE_MS = 3_000;
/** How often, and for how long, only etcd is asked. */
const QUIET = { pollMs: 500, limitMs: 5_000 };
const AWAITING_LEADER = 'waiting for the new leader';
/** Each later poll also calls the member that is being promoted, so faster ones would delay it. */
const POLL_FIRST_MS = 400;
const POLL_MAX_MS = 1_000;
/** One WAL segment of the default size. Less than that is normally replayed within a second. */
const NOTICEABLE_BYTES = 16n * 1024n * 1024n;

/** Throws Refusal if there is no leader, or if it is not the `expected` one. */
export function currentLeader({ cluster, view }: LeaderChange, expected?: string): string {
  const leader = view.leader?.name;
  if (leader === undefined) throw new Refusal(CTL_ERRORS.noLeader());
  if (expected !== undefined && expected !== leader)
    throw new Refusal(CTL_ERRORS.notTheLeader({ name: expected, cluster, leader }));
  return leader;
}

/** Throws Refusal if there are none. */
export function possibleCandidates({ action, view }: LeaderChange): readonly Member[] {
  const candidates = view.members.filter(({ name, data }) => name !== view.leader?.name && !isNeverLeader(data.tags));
  if (candidates.length === 0) throw new Refusal(CTL_ERRORS.noCandidates({ action }));
  return candidates;
}

/** Throws Refusal if the request is invalid. Whether the candidate is healthy is left to the leader. */
export function planLeaderChange(
  change: LeaderChange,
  wanted: { readonly [Field in Exclude<keyof FailoverRequest, 'allowsAsync'>]?: string | undefined },
): LeaderChangePlan {
  const { action, view } = change;
  if (isMigrating(view)) throw new Refusal(MIGRATE_ERRORS.inProgress({ action: 'change the leader' }));
  const { candidate, site, scheduledAt } = wanted;
  const request = {
    ...(action === 'switchover' && { leader: currentLeader(change, wanted.leader) }),
    ...(candidate !== undefined && { candidate, ...asyncPermission(change) }),
    ...(site !== undefined && { site }),
    ...(scheduledAt !== undefined && { scheduledAt }),
  };
  const successors = successorsOf(change, request);
  const isVoter = view.sync.value.voters.some((voter) => voter.toLowerCase() === candidate?.toLowerCase());
  const isSynchronous = (view.config.value?.synchronousMode ?? 'off') !== 'off';
  // Today's lag says nothing about a scheduled switchover.
  const warnings = scheduledAt === undefined ? successors.flatMap((member) => replayWarning(action, member)) : [];
  warnings.push(...standbyWarnings(view, request, successors), ...fitnessWarnings(view, successors));
  if (action === 'failover') warnings.push(...successors.flatMap((member) => quorumWarnings(view, member)));
  return { ...change, request, isAsynchronous: isSynchronous && candidate !== undefined && !isVoter, warnings };
}

/** Sets `allowsAsync` even for a synchronous candidate, which may no longer be one when the switchover runs. */
function asyncPermission({ action, view, allowsAsync }: LeaderChange): Pick<FailoverRequest, 'allowsAsync'> {
  const isUnderstood = leaderMember(view)?.data.kornak !== undefined;
  return action === 'switchover' && allowsAsync === true && isUnderstood ? { allowsAsync } : {};
}

/** The named candidate, or else every replica that the cluster might choose. */
function successorsOf(change: LeaderChange, request: FailoverRequest): readonly Member[] {
  const { action, cluster, view } = change;
  const { candidate: name, site } = request;
  const problem = siteProblem(view, request);
  if (problem !== undefined) throw new Refusal(problem);
  const candidates = possibleCandidates(change);
  const names = memberNames(candidates);
  if (name === undefined) {
    if (action === 'failover') throw new Refusal(CTL_ERRORS.candidateRequired({ names }));
    if (site !== undefined) return candidates.filter(({ data }) => data.site === site);
    const { leader, voters } = view.sync.value;
    return candidates.filter((member) => leader === undefined || voters.includes(member.name));
  }
  if (name === view.leader?.name) throw new Refusal(CTL_ERRORS.alreadyLeader({ name, cluster, names }));
  const named = candidates.filter((member) => member.name === name);
  if (named.length === 0) throw new Refusal(CTL_ERRORS.invalidCandidate({ name, cluster, names }));
  return named;
}

function standbyWarnings(
  view: ClusterView,
  { site, allowsAsync }: FailoverRequest,
  successors: readonly Member[],
): readonly Warning[] {
  if ((site ?? allowsAsync) === undefined) return [];
  return successors
    .filter((member) => lacksStandby(member, runningMembers(view), view.config.value))
    .map(({ name }) => ({
      message: `As the primary, ${name} would have no synchronous standby, and no member could take over from it.`,
      hint: 'change synchronous_cross_site, or start a replica that it allows',
    }));
}

/** Both positions come from the same report, so a report that is a few seconds old does not inflate the difference. */
function replayWarning(action: LeaderAction, { name, data: { receiveLsn, replayLsn } }: Member): readonly Warning[] {
  const bytes = receiveLsn === undefined || replayLsn === undefined ? 0n : receiveLsn - replayLsn;
  if (bytes <= NOTICEABLE_BYTES) return [];
  const effect = action === 'switchover' ? 'It cannot take over' : 'If it is promoted, the cluster accepts no writes';
  return [
    {
      message: `${name} has ${sizeText(bytes)} of WAL left to replay. ${effect} until that is done.`,
      hint: 'wait until "kornakctl list" shows no replay lag, or choose another candidate',
    },
  ];
}

/**
 * Throws LeaderNotChanged, or OperationConflict. A failover takes no record, because nothing may block it. A scheduled switchover is
 * recorded by the leader's agent when it is due.
 */
export function runLeaderChange(
  plan: LeaderChangePlan,
  client: Client,
  options: LeaderChangeOptions,
): Promise<LeaderChangeOutcome> {
  const { action, cluster, request } = plan;
  if (action === 'failover' || request.scheduledAt !== undefined) return changeLeader(plan, client, options);
  // Aborting makes the record end as interrupted instead of failed.
  const givenUp = new AbortController();
  const record: OperationRequest = {
    kind: 'switchover',
    detail: switchoverDetail(request),
    withoutEtcd: 'continue',
    waitsFor: ({ kind }) => kind === 'switchover',
    signal: AbortSignal.any([givenUp.signal, ...(options.signal ? [options.signal] : [])]),
  };
  return runRecorded(client.dcs.operations(cluster), record, options, async (operation, observer) => {
    const shortfalls: Warning[] = [];
    const warmed =
      options.prepares === true
        ? await prepareSwitchover(plan, client, { ...options, observer, onWarning: collecting(shortfalls, options) })
        : options.warmed;
    const unheldClients = await watchUnheldClients(cluster, client);
    // Setting the progress now saves a write to etcd while clients wait.
    observer.progress(AWAITING_LEADER);
    await operation.passPointOfNoReturn({
      hold: holdFor('switchover', { members: [currentLeader(plan)] }),
      ...(shortfalls.length > 0 && { data: { shortfalls } }),
    });
    const outcome = await changeLeader(plan, client, { ...options, observer }).catch((error: unknown) => {
      if (error instanceof LeaderNotChanged && error.isUnknown) givenUp.abort(error);
      throw error;
    });
    const promoted = outcome.kind === 'promoted' ? [outcome.leader] : [];
    const warnings = [...coldSuccessors(promoted, warmed), ...(await unheldClients())];
    return warnings.length === 0 ? outcome : { ...outcome, warnings };
  });
}

/**
 * Returns the members that it has warmed or warned about, or undefined if there was no preparation. Throws like `prepareStop`. A request
 * without a fit candidate is not kept waiting, because the leader will probably refuse it.
 */
export async function prepareSwitchover(
  plan: LeaderChangePlan,
  client: Client,
  options: PreparationOptions,
): Promise<readonly string[] | undefined> {
  if (plan.view.config.value?.paused === true && plan.request.candidate === undefined) return undefined;
  const successors = fitSuccessors(plan);
  const view = successors.length > 0 ? await prepareStop({ ...plan, successors }, client, options) : undefined;
  if (view === undefined) return undefined;
  const warmed = successors.map(({ name }) => name);
  const current = fitSuccessors({ ...plan, view }).map(({ name }) => name);
  for (const warning of coldSuccessors(current, warmed)) options.onWarning?.(warning);
  return [...new Set([...warmed, ...current])];
}

function fitSuccessors(plan: LeaderChangePlan): readonly Member[] {
  return successorsOf(plan, plan.request).filter(({ data }) => followsLeader(data) && canTakeOver(data, undefined));
}

async function changeLeader(
  plan: LeaderChangePlan,
  client: Client,
  { observer, onFallback }: LeaderChangeOptions,
): Promise<LeaderChangeOutcome> {
  observer.progress(AWAITING_LEADER);
  const reply = await send(plan, client);
  if (reply.kind === 'unreachable') {
    onFallback?.();
    await writeRequest(plan, reply.isUnsent === true, client);
  }
  if (plan.request.scheduledAt !== undefined) {
    if (reply.kind === 'unreachable' || statusOf(reply) === 202) return { kind: 'scheduled' };
    const isUnknown = reply.kind === 'late' || reply.code === API_ERRORS.scheduleUnknown.code;
    throw new LeaderNotChanged(refusalOf(plan, reply), reply, isUnknown);
  }
  const stage = mayBeRunning(reply) ? await follow(plan, reply, client, observer) : ({ kind: 'dropped' } as const);
  observer.progress(undefined);
  if (stage.kind === 'promoted') return stage;
  if (stage.kind === 'dropped') throw new LeaderNotChanged(refusalOf(plan, reply), reply, false);
  throw new LeaderNotChanged(unconfirmedProblem(plan.action, stage.waiting_for), reply, true);
}

/** Asks the leader, or the candidate if there is none. Any other member would add a round trip through etcd. */
async function send({ action, request, view }: LeaderChangePlan, client: Client): Promise<ApiReply> {
  const member = leaderMember(view) ?? view.members.find(({ name }) => name === request.candidate);
  if (member === undefined) return { kind: 'unreachable', why: 'the leader has no member key', isUnsent: true };
  const body = {
    candidate: request.candidate ?? null,
    leader: request.leader,
    site: request.site,
    allow_async: request.allowsAsync,
    scheduled_at: request.scheduledAt,
  };
  const post = (path: LeaderAction): Promise<ApiReply> =>
    callMember(member, { method: 'POST', path: `/${path}`, body, budgetMs: REQUEST_MS }, client);
  const reply = await post(action);
  // An old Patroni has only /failover.
  return statusOf(reply) === 501 && action === 'switchover' ? post('failover') : reply;
}

async function writeRequest(
  { action, cluster, request, view }: LeaderChangePlan,
  isUnsent: boolean,
  { dcs }: Client,
): Promise<void> {
  try {
    await dcs.writeFailover(cluster, request, view.failover.revision);
    await dcs.record(cluster, `${action} ${JSON.stringify(request)}: written directly to etcd`);
  } catch (error) {
    // The member may have written the request before the connection broke. Following it shows whether it did.
    const isConflict = error instanceof Refusal && error.problem.code === CTL_ERRORS.failoverConflict.code;
    if (!isConflict || isUnsent || request.scheduledAt !== undefined) throw error;
  }
}

/** Patroni sends 503 without a code both for a failure and for a change that takes long. */
function mayBeRunning(reply: ApiReply): boolean {
  if (reply.kind !== 'answered' || reply.status === 200) return true;
  return reply.status === 503 && (reply.code === undefined || reply.code === API_ERRORS.leaderChangeUnknown.code);
}

function refusalOf({ action }: LeaderChangePlan, reply: ApiReply): Problem {
  if (reply.kind !== 'answered' || reply.status === 200 || reply.code === API_ERRORS.leaderChangeUnknown.code)
    return droppedProblem(action);
  return (
    reply.cause ?? memberRefusal(CTL_ERRORS.leaderUnchanged({ action, detail: failureDetail(reply) }), reply).problem
  );
}

/** Returns the last stage, which is `waiting` if the time is up. */
async function follow(
  plan: LeaderChangePlan,
  reply: ApiReply,
  client: Client,
  observer: Observer,
): Promise<LeaderChangeStage> {
  const endMs = observer.now().getTime() + LEADER_CHANGE_MS;
  // After any other answer, the change is slow or has failed, and the operator should see that at once.
  if (statusOf(reply) === 200) await awaitQuietly(plan, client, observer);
  for (let pauseMs = POLL_FIRST_MS; ; pauseMs = Math.min(1.25 * pauseMs, POLL_MAX_MS)) {
    const stage = await currentStage(plan, client);
    if (stage.kind !== 'waiting' || observer.now().getTime() >= endMs) return stage;
    observer.progress(progressText(stage));
    await observer.sleep(pauseMs);
  }
}

/**
 * Waits until the new leader has published its promotion, and its first clients have had time to log in. It calls no member and reports
 * no progress, because a TLS handshake or a write to etcd would take CPU time from the agent that clients are waiting for.
 */
async function awaitQuietly({ cluster, view }: LeaderChangePlan, client: Client, observer: Observer): Promise<void> {
  for (const endMs = observer.now().getTime() + QUIET.limitMs; observer.now().getTime() < endMs;) {
    await observer.sleep(QUIET.pollMs);
    const reading = await tryRead(cluster, client);
    if ('why' in reading) return;
    const { kind } = leaderChangeStage(reading.view, view.leader?.name);
    if (kind === 'promoted') await observer.sleep(QUIET.pollMs);
    if (kind !== 'waiting') return;
  }
}

/** A member's own answer counts before its key, which may be a cycle old. */
async function currentStage(plan: LeaderChangePlan, client: Client): Promise<LeaderChangeStage> {
  const previous = plan.view.leader?.name;
  const reading = await tryRead(plan.cluster, client);
  if ('why' in reading) {
    const stages = await Promise.all(possibleCandidates(plan).map((member) => probe(member, plan, client)));
    return (
      stages.find((it) => it?.kind === 'promoted') ?? {
        kind: 'waiting',
        phase: 'unknown',
        waiting_for: 'etcd to answer',
      }
    );
  }
  const leader = leaderMember(reading.view);
  const probed = leader === undefined || leader.name === previous ? undefined : await probe(leader, plan, client);
  return probed ?? leaderChangeStage(reading.view, previous);
}

/** Undefined if the member does not answer its health check. */
async function probe(
  member: Member,
  { action, view }: LeaderChangePlan,
  client: Client,
): Promise<LeaderChangeStage | undefined> {
  const isStandby = isStandbyCluster(view.config.raw ?? {});
  const reply = await callMember(
    member,
    { method: 'GET', path: isStandby ? '/standby-leader' : '/primary', budgetMs: PROBE_MS },
    client,
  );
  if (statusOf(reply) !== 200) return statusOf(reply) === 503 ? promoting(member.name) : undefined;
  if (isStandby || !awaitsStandby(view, reply)) return { kind: 'promoted', leader: member.name };
  // After a failover there may be no standby left to wait for.
  if (action === 'failover') return { kind: 'promoted', leader: member.name, lacksStandby: true };
  return { kind: 'waiting', phase: 'promotion', waiting_for: `a synchronous standby of ${member.name}` };
}

function awaitsStandby({ config: { value } }: ClusterView, status: ApiReply): boolean {
  if (value?.paused === true || !needsStandby(value)) return false;
  const senders = memberStatusFrom(documentOf(status))?.senders ?? [];
  return !senders.some(({ syncState }) => syncState === 'sync' || syncState === 'quorum');
}
