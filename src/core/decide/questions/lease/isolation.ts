// A synchronous leader's lease lasts `ttl`, but its standbys can replace it within a second or two. If it is cut off from them and from
// etcd, it cannot learn that, and would serve stale reads until its deadline. It stops after `retry_timeout` instead.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import { RUNTIME_ERRORS } from '../../../../errors/runtime.ts';
import { changed } from '../../../basics/changed.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import type { PrimaryStatus } from '../../../model/local-postgres.ts';
import type { Memory } from '../../../model/memory.ts';
import type { Isolation, Voters } from '../../../model/memory/leader.ts';
import type { Observation } from '../../../model/observation.ts';
import type { PeerAddress } from '../../../model/plan.ts';
import { known } from '../../../model/seen.ts';
import { isSameName } from '../../../sync/sync-names.ts';
import type { Context, Rule, Ruling } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';

function votersOf({ sync, members }: ClusterView, before: Voters): Voters {
  const now = sync.value.voters.map((name) => ({
    name,
    apiUrl: members.find((member) => isSameName(member.name, name))?.data.apiUrl,
  }));
  const isSame =
    now.length === before.members.length &&
    now.every(({ name, apiUrl }, at) => before.members[at]?.name === name && before.members[at].apiUrl === apiUrl);
  return changed(before, { quorum: sync.value.quorum, members: isSame ? before.members : now });
}

/** The standby's agent answers, and has not moved on to a later leader. */
function answers({ peers }: Observation, name: string, primary: PrimaryStatus | undefined): boolean {
  const answer = peers.get(name);
  const status = answer && known(answer);
  if (status === undefined || (status.location ?? 0n) > 0n) return false;
  return primary === undefined || (status.timeline ?? 0) <= primary.timeline;
}

/** Grows whenever a synchronous standby confirms WAL, which it also does while its agent is down. */
function confirmedBy({ members }: Voters, primary: PrimaryStatus | undefined): bigint {
  const senders = (primary?.senders ?? []).filter((sender) =>
    members.some(({ name }) => isSameName(name, sender.name)),
  );
  return senders.reduce((sum, { flushLsn }) => sum + (flushLsn ?? 0n), 0n);
}

function isolationOf({ isolation }: Memory, voters: Voters, obs: Observation): Isolation | undefined {
  const failingSinceMs = obs.lease.kind === 'held' ? obs.lease.failingSinceMs : undefined;
  if (failingSinceMs === undefined) return undefined;
  const sql = known(obs.postgres.sql);
  const primary = sql?.kind === 'primary' ? sql : undefined;
  const confirmed = confirmedBy(voters, primary);
  // It takes `quorum + 1` standbys to replace the leader.
  const silent = voters.members.filter(({ name }) => !answers(obs, name, primary));
  const isReached = silent.length <= voters.quorum || confirmed > (isolation?.confirmed ?? confirmed);
  return { confirmed, sinceMs: isReached ? obs.nowMs : Math.max(isolation?.sinceMs ?? 0, failingSinceMs) };
}

export function noteIsolation(mem: Memory, obs: Observation): Pick<Memory, 'voters' | 'isolation'> {
  const view = obs.lease.kind === 'held' ? known(obs.cluster) : undefined;
  const voters = view === undefined ? mem.voters : votersOf(view, mem.voters);
  return { voters, isolation: isolationOf(mem, voters, obs) };
}

/** With an explicit `kornak.leader_ttl`, the lease alone decides. In maintenance mode nothing is fenced. */
function isWatched({ held, mem, config, paused }: Context): boolean {
  if (held === undefined || held.unguarded || held.failsafeSinceMs !== undefined) return false;
  return mem.isolation !== undefined && config.leaderTtlMs === undefined && !paused;
}

/** The synchronous standbys, once a second while the lease cannot be renewed. */
export function votersToAsk(ctx: Context): readonly PeerAddress[] {
  if (!isWatched(ctx) || ctx.nowMs - ctx.mem.probedMs < LIMITS.probeEveryMs) return [];
  return ctx.mem.voters.members.flatMap(({ name, apiUrl }) => (apiUrl === undefined ? [] : [{ name, apiUrl }]));
}

/** How long the leader has been isolated, less `kornak.pause_tolerance`, for which the standbys wait too. */
function isolatedForMs(ctx: Context): number {
  const { nowMs, mem, config } = ctx;
  return isWatched(ctx) ? nowMs - (mem.isolation?.sinceMs ?? nowMs) - config.pauseToleranceMs : 0;
}

/** Health checks fail from then on, so that proxies do not see two primaries. PostgreSQL keeps running in case the network returns. */
export function mayBeReplaced(ctx: Context): boolean {
  return isolatedForMs(ctx) >= LIMITS.isolatedMs;
}

function abandonLease(ctx: Context): Ruling | undefined {
  const { config } = ctx;
  if (isolatedForMs(ctx) < config.retryTimeoutMs) return undefined;
  const problem = HA_ERRORS.leaderIsolated({ seconds: config.retryTimeoutMs / 1000 });
  const why = problem.message;
  const step = { kind: 'abandonLease', problem: RUNTIME_ERRORS.leaseAbandoned({ reason: why }) } as const;
  return { why, level: 'ERROR', problem, steps: [step], wakeInMs: LIMITS.paceMs };
}

export const ISOLATION_RULE: Rule = {
  id: 'F28',
  title: 'give up the lease when cut off from etcd and the synchronous standbys',
  match: abandonLease,
};
