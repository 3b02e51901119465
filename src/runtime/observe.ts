import type { GuardView, Observation, Self } from '../core/model/observation.ts';
import type { LocalPostgres } from '../core/model/local-postgres.ts';
import type { Clock } from '../ports/clock.ts';
import type { Guard, GuardAnswer } from '../ports/guard.ts';
import type { Postgres } from '../ports/postgres.ts';
import type { Random } from '../ports/random.ts';
import type { Watchdog } from '../ports/watchdog.ts';
import { BUDGETS } from './budgets.ts';
import type { Fence } from './lease/fence.ts';
import type { AgentChecks } from './peers/agent-checks.ts';
import type { Inspector } from './peers/inspector.ts';
import type { JobRunner } from './jobs.ts';
import type { LeaderWatch } from './peers/leader-watch.ts';
import { rereadVotes, type VoteSources } from './lease/reread-votes.ts';
import type { Probes } from './peers/probes.ts';
import type { FailsafeGrants } from './lease/failsafe-grants.ts';
import type { Requests } from './operator/requests.ts';
import type { Unsettled } from './cluster/unsettled.ts';
import type { VacancyWatch } from './cluster/vacancy.ts';
import { epochMsFromIso } from './wall-time.ts';
import type { MinimumLease } from './lease/minimum-lease.ts';

/** The sources of an observation. */
export interface Sources extends VoteSources {
  readonly self: Self;
  readonly clock: Clock;
  readonly random: Random;
  readonly postgres: Postgres;
  readonly guard: Guard;
  readonly watchdog: Pick<Watchdog, 'state'>;
  readonly vacancy: VacancyWatch;
  readonly leaderWatch: LeaderWatch;
  readonly minimumLease: MinimumLease;
  readonly jobs: JobRunner;
  readonly fence: Fence;
  readonly probes: Probes;
  readonly agentChecks: AgentChecks;
  readonly inspector: Inspector;
  readonly requests: Requests;
  readonly unsettled: Unsettled;
  readonly grants: FailsafeGrants;
}

function guardView(answer: GuardAnswer): GuardView {
  if (answer.kind === 'unanswered') return answer;
  if (answer.state.kind !== 'armed') return answer.state;
  const { term, leaseId, deadlineMs } = answer.state.order;
  return { kind: 'armed', term, leaseId, deadlineMs };
}

/** Whether this is a standby without a WAL receiver. A server that does not answer counts too. */
function hasLostReceiver({ sql }: LocalPostgres): boolean {
  return sql.kind === 'unknown' || (sql.value.kind === 'standby' && sql.value.receiver === undefined);
}

/**
 * Queries all sources in parallel, each with its own timeout, then reads the clock once. A job that ends meanwhile is still
 * reported as running, because the observation may predate its end. Its end has already triggered the next cycle.
 * PostgreSQL is not queried if the caller has a recent, `unchanged` observation of it.
 */
export async function observe(
  from: Sources,
  undone: Observation['undone'],
  unchanged?: LocalPostgres,
): Promise<Observation> {
  const jobBefore = from.jobs.running();
  const ended = from.jobs.ended();
  const [observed, guard, hasRereadVotes] = await Promise.all([
    unchanged ?? from.postgres.observe(BUDGETS.observe),
    from.guard.state(BUDGETS.guard),
    rereadVotes(from),
  ]);
  const postgres = from.suspension.review(observed);
  from.fence.noteSeen(postgres, jobBefore);
  from.vacancy.noteReceiver(hasLostReceiver(postgres));
  const nowMs = from.clock.bootMs();
  const wallAt = from.clock.wallAt();
  const cluster = from.mirror.view();
  from.minimumLease.refresh(cluster.kind === 'seen');
  return {
    nowMs,
    wallAt,
    wallMs: epochMsFromIso(wallAt),
    self: from.self,
    cluster,
    vacancy: cluster.kind === 'seen' ? from.vacancy.vacancy() : undefined,
    leaderSigns: from.leaderWatch.signs(),
    postgres,
    suspendedSinceMs: from.suspension.sinceMs(),
    hasRereadVotes,
    lease: from.keeper.state(),
    etcdMinimumLeaseMs: from.minimumLease.ms(),
    guard: guardView(guard),
    watchdog: from.watchdog.state(),
    job: jobBefore === undefined ? undefined : (from.jobs.running() ?? jobBefore),
    ended,
    inspection: from.inspector.latest(),
    peers: from.probes.all(),
    silentAgents: from.agentChecks.silences(),
    unsettled: from.unsettled.all(),
    grant: from.grants.view(),
    requests: from.requests.all(),
    undone,
    random: from.random.next(),
  };
}
