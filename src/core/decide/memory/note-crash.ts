import { changed } from '../../basics/changed.ts';
import type { Member, MemberData } from '../../model/cluster.ts';
import { jobHas } from '../../model/job-kinds.ts';
import type { PrimaryStatus } from '../../model/local-postgres.ts';
import { type Memory, revised } from '../../model/memory.ts';
import type { Observation } from '../../model/observation.ts';
import { known } from '../../model/seen.ts';
import { isSameName } from '../../sync/sync-names.ts';
import { LIMITS } from '../context/limits.ts';

/** Remembers the facts about a primary that are needed after it has crashed. */
export function noteCrash(mem: Memory, obs: Observation): Memory {
  const { postgres, lease, nowMs } = obs;
  const sql = known(postgres.sql);
  const hasServed = lease.kind === 'held' && mem.servingTerm === lease.term;
  return revised(mem, {
    goneMs: postgres.postmaster === undefined ? (mem.goneMs ?? nowMs) : undefined,
    ...(sql?.kind === 'primary' && {
      synchronousCommit: sql.sync.synchronousCommit,
      fullPageWrites: sql.fullPageWrites !== false,
    }),
    crash: hasServed && sql === undefined ? crashNow(mem, obs) : undefined,
    reopenedMs: hasServed ? reopenedNow(mem, obs) : undefined,
    formerPrimary: formerPrimaryNow(mem, obs),
    leaderCrashes: leaderCrashesNow(mem, obs),
  });
}

function crashNow({ crash, goneMs, switchover }: Memory, { postgres, job, nowMs }: Observation): Memory['crash'] {
  if (switchover !== undefined) return undefined;
  const isBackend = postgres.exitedAfterCrash === true;
  if (crash !== undefined) return changed(crash, { isBackend: crash.isBackend || isBackend });
  const isPlanned = jobHas(job?.job, 'plannedStop') || jobHas(job?.job, 'startsServer');
  if (postgres.postmaster !== undefined || isPlanned) return undefined;
  return { sinceMs: goneMs ?? nowMs, isBackend, interruptions: 0 };
}

function reopenedNow({ reopenedMs }: Memory, { postgres, ended, nowMs }: Observation): Memory['reopenedMs'] {
  if (postgres.postmaster === undefined || postgres.starting || postgres.recovers === true) return 'pending';
  if (reopenedMs !== 'pending' && !jobHas(ended?.job, 'startsServer')) return reopenedMs;
  return postgres.sql.kind === 'seen' ? nowMs : 'pending';
}

function formerPrimaryNow({ formerPrimary }: Memory, { cluster, postgres, self }: Observation): string | undefined {
  const view = known(cluster);
  if (view?.leader !== undefined && view.leader.name !== self.name) return view.leader.name;
  const sql = known(postgres.sql);
  if (formerPrimary === undefined || sql?.kind !== 'primary') return formerPrimary;
  return streamsFrom(sql, formerPrimary, view?.members) ? undefined : formerPrimary;
}

/** Whether the member streams this primary's WAL, directly or through another replica. */
function streamsFrom({ senders, timeline }: PrimaryStatus, member: string, members: readonly Member[] = []): boolean {
  if (senders.some(({ name, state }) => state === 'streaming' && isSameName(name, member))) return true;
  const data = members.find(({ name }) => name === member)?.data;
  return data?.replicationState === 'streaming' && data.timeline === timeline;
}

function isRecovering({ role, state }: MemberData): boolean {
  return role === 'primary' && (state === 'starting' || state === 'crashed');
}

function leaderCrashesNow({ leaderCrashes }: Memory, { cluster, self, nowMs }: Observation): Memory['leaderCrashes'] {
  const view = known(cluster);
  if (view === undefined) return leaderCrashes;
  const { leader, members } = view;
  if (leader === undefined || leader.name === self.name) return undefined;
  const isRecent = leaderCrashes?.term === leader.term && nowMs - leaderCrashes.lastMs < LIMITS.stableLeaderMs;
  const before = isRecent ? leaderCrashes : undefined;
  const isDown = members.some(({ name, data }) => name === leader.name && isRecovering(data));
  return isDown ? { term: leader.term, firstMs: before?.firstMs ?? nowMs, lastMs: nowMs } : before;
}
