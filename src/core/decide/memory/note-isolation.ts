// Since when the leader has reached neither etcd nor its synchronous standbys.
import { changed } from '../../basics/changed.ts';
import type { ClusterView } from '../../model/cluster.ts';
import type { PrimaryStatus } from '../../model/local-postgres.ts';
import type { Memory } from '../../model/memory.ts';
import type { Isolation, Voters } from '../../model/memory/leader.ts';
import type { Observation } from '../../model/observation.ts';
import { known } from '../../model/seen.ts';
import { isSameName } from '../../sync/sync-names.ts';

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

/** A renewal may have succeeded between two cycles, so an earlier time belongs to an earlier failure. */
function noticedAt(isolation: Isolation | undefined, failingSinceMs: number): number | undefined {
  return isolation !== undefined && isolation.noticedMs >= failingSinceMs ? isolation.noticedMs : undefined;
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
  const noticedMs = noticedAt(isolation, failingSinceMs) ?? obs.nowMs;
  return { confirmed, noticedMs, sinceMs: isReached ? obs.nowMs : Math.max(isolation?.sinceMs ?? 0, failingSinceMs) };
}

export function noteIsolation(mem: Memory, obs: Observation): Pick<Memory, 'voters' | 'isolation'> {
  const view = obs.lease.kind === 'held' ? known(obs.cluster) : undefined;
  const voters = view === undefined ? mem.voters : votersOf(view, mem.voters);
  return { voters, isolation: isolationOf(mem, voters, obs) };
}
