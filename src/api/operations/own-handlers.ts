// Endpoints that Patroni does not have.
import { API_ERRORS } from '../../errors/api.ts';
import { problemFields } from '../../errors/problem.ts';
import type { Handler, Sent } from '../agent-api.ts';
import { errorText, json, text } from '../http/answer.ts';
import { outcomeProblem } from './outcome-problem.ts';
import { known } from '../../core/model/seen.ts';
import type { Situation } from '../status/situation.ts';
import { leaderLeaseMs } from '../../core/settings/leader-lease.ts';
import { forAnyone } from '../status/for-anyone.ts';
import { workFields } from '../status/status-document.ts';

type Explanation = Sent<'GET /kornak/explain'>;

export const postBootstrap: Handler<'POST /kornak/bootstrap'> = async (_, { runtimeApi }) => {
  const outcome = await runtimeApi.bootstrap();
  if (outcome.kind === 'done') return text(202, outcome.value);
  return errorText(outcome.kind === 'unknown' ? 503 : 409, outcomeProblem(outcome, API_ERRORS.bootstrapRefused));
};

export const getExplain: Handler<'GET /kornak/explain'> = ({ isAdmitted }, { runtimeApi, situation, scope, name }) => {
  const snapshot = runtimeApi.snapshot();
  if (situation === undefined || snapshot === undefined) return errorText(503, API_ERRORS.starting());
  const nowMs = runtimeApi.nowMs();
  const explanation: Explanation = {
    scope,
    member: name,
    age_ms: Math.round(situation.ageMs),
    rule: snapshot.rule,
    why: snapshot.why,
    ...(snapshot.problem && problemFields(snapshot.problem)),
    role: situation.role,
    state: situation.state,
    commits_wait: commitsWait(situation),
    work: workFields(situation.observation),
    healing: healingFields(situation, nowMs),
    health: healthFields(situation, nowMs),
    unready_slots: situation.unreadySlots,
    job: jobFields(situation, nowMs),
    timers: timerFields(situation, nowMs),
    failsafe: failsafeFields(situation, nowMs),
    leader_heartbeat: heartbeatFields(situation, nowMs),
    store: situation.observation.cluster.kind === 'seen' ? undefined : situation.observation.cluster.why,
    last_known: lastKnownFields(situation),
    nonsense: situation.view?.nonsense,
    events: snapshot.events,
    cluster_events: situation.view === undefined ? [] : situation.clusterEvents(),
  };
  return json(200, isAdmitted ? explanation : forAnyone(explanation));
};

export const getRecentLog: Handler<'GET /kornak/recent-log'> = (_, { recentLog }) => json(200, recentLog?.() ?? []);

/** Undefined unless this is a primary whose checkpointer is known to have loaded `synchronous_standby_names`. */
function commitsWait({ sql }: Situation): boolean | undefined {
  return sql?.kind === 'primary' && sql.sync.checkpointerAgrees ? sql.sync.names !== '' : undefined;
}

/** Lets kornakctl find the members while etcd is down. */
function lastKnownFields({ lastView }: Situation): Explanation['last_known'] {
  if (lastView === undefined) return undefined;
  const members = Object.fromEntries(lastView.members.map(({ name, data }) => [name, data.apiUrl]));
  return { leader: lastView.leader?.name, members };
}

function healingFields({ healing }: Situation, nowMs: number): Explanation['healing'] {
  if (healing === undefined) return undefined;
  const { rung, tries, why, sinceMs } = healing;
  return { rung, try: tries, why, for_ms: Math.round(nowMs - sinceMs) };
}

function healthFields({ observation, member }: Situation, nowMs: number): Explanation['health'] {
  const { server, storage } = observation.postgres.health;
  const age = (sinceMs: number | undefined): number | undefined =>
    sinceMs === undefined ? undefined : Math.round(nowMs - sinceMs);
  const volumes = known(storage)?.map(({ use, path, state, sinceMs, freeBytes, why }) => ({
    use,
    path,
    state,
    for_ms: age(sinceMs),
    free_bytes: freeBytes,
    why,
  }));
  return {
    answered_ms_ago: age(server.answeredMs),
    silent_ms: age(server.silentSinceMs),
    stuck_ms: age(server.stuckSinceMs),
    refusal: server.refusal,
    storage: volumes ?? (storage.kind === 'unknown' ? storage.why : undefined),
    unfenced: member?.kornak?.unfenced ?? 0,
  };
}

function jobFields({ observation }: Situation, nowMs: number): Explanation['job'] {
  const { job } = observation;
  if (job === undefined) return undefined;
  return {
    kind: job.job.kind,
    running_ms: Math.round(nowMs - job.startedMs),
    left_ms: Math.round(job.deadlineMs - nowMs),
    progress: job.progress?.text,
    percent: job.progress?.percent,
    cancelled: job.cancelled,
  };
}

/** Undefined unless failsafe mode is active. */
function failsafeFields({ observation, isFailsafe }: Situation, nowMs: number): Explanation['failsafe'] {
  const { lease, grant } = observation;
  if (!isFailsafe) return undefined;
  if (lease.kind === 'held') return { leads: true, since_ms: Math.round(nowMs - (lease.failsafeSinceMs ?? nowMs)) };
  if (grant.kind !== 'given') return undefined;
  return { leads: false, leader: grant.leader, promised_ms: Math.round(grant.untilMs - nowMs) };
}

/** The leader's heartbeat. Undefined if this member listens to none. */
function heartbeatFields({ observation }: Situation, nowMs: number): Explanation['leader_heartbeat'] {
  const { leaderSigns } = observation;
  if (leaderSigns === undefined) return undefined;
  const { term, beat, said, link, postgres, lease } = leaderSigns;
  return {
    reign: term,
    heard_ms_ago: beat && Math.round(nowMs - beat.atMs),
    said,
    link,
    postgres: postgres?.kind,
    lease_not_renewed_ms: lease && Math.round(lease.minAgeMs),
  };
}

/** The configured timeouts, and the remaining time of the lease and the guard. */
function timerFields({ observation, config }: Situation, nowMs: number): Explanation['timers'] {
  const { lease, guard } = observation;
  return {
    ttl_ms: config.ttlMs,
    loop_wait_ms: config.loopWaitMs,
    retry_timeout_ms: config.retryTimeoutMs,
    leader_ttl_ms: lease.kind === 'held' ? lease.ttlMs : leaderLeaseMs(config),
    health_timeout_ms: config.healthTimeoutMs,
    primary_start_timeout_ms: config.primaryStartTimeoutMs,
    lease_left_ms: lease.kind === 'held' ? Math.round(lease.deadlineMs - nowMs) : undefined,
    guard_left_ms: guard.kind === 'armed' ? Math.round(guard.deadlineMs - nowMs) : undefined,
  };
}
