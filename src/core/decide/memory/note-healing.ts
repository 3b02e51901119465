import { leaderMember } from '../../layout/decode-cluster.ts';
import { type Detour, lacksSpace } from '../../model/healing.ts';
import type { FinishedJob } from '../../model/job.ts';
import type { StandbyStatus } from '../../model/local-postgres.ts';
import { LSN_ZERO } from '../../model/lsn.ts';
import { type Memory, revised } from '../../model/memory.ts';
import type { Observation } from '../../model/observation.ts';
import { known } from '../../model/seen.ts';
import { LIMITS } from '../context/limits.ts';
import { isReplayStuck } from '../questions/server/progress.ts';

type HealingFacts = Pick<
  Memory,
  | 'healing'
  | 'reclone'
  | 'cloneTurn'
  | 'recorded'
  | 'asideRefused'
  | 'notStreamingSinceMs'
  | 'progress'
  | 'restartedForLibrary'
  | 'unstartedRewinds'
>;

const HEALTHY: HealingFacts = {
  healing: undefined,
  reclone: undefined,
  cloneTurn: undefined,
  recorded: undefined,
  asideRefused: undefined,
  notStreamingSinceMs: undefined,
  progress: undefined,
  restartedForLibrary: false,
  unstartedRewinds: 0,
};

/** Tracks a standby's progress. A primary, or a standby that streams and replays, is healthy, which resets its repair state. */
export function noteHealing(before: Memory, obs: Observation): Memory {
  const isDetourOver = before.detour !== undefined && isOver(before.detour, obs);
  const mem = noteFilesBack(noteSpaceFound(isDetourOver ? { ...before, detour: undefined } : before, obs), obs);
  const sql = known(obs.postgres.sql);
  if (sql?.kind === 'primary') return revised(mem, HEALTHY);
  const progress = sql === undefined ? mem.progress : progressOf(mem, sql, obs.nowMs);
  if (sql === undefined || !follows(obs)) return revised(mem, { progress, notStreamingSinceMs: sinceMs(mem, obs) });
  const isAsked = mem.reclone?.cause === 'reinitialize' || mem.walLoss !== undefined;
  if (isReplayStuck(sql, progress, obs.nowMs)) return revised(mem, { progress, notStreamingSinceMs: undefined });
  return revised(mem, { ...HEALTHY, progress, ...(isAsked ? { reclone: mem.reclone } : {}) });
}

/** Crash recovery comes next and writes WAL, which the divergence record of the withdrawn clone would not cover. */
function noteFilesBack(mem: Memory, { postgres: { lostFiles, data } }: Observation): Memory {
  if (mem.reclone?.isForLostFiles !== true || lostFiles !== undefined || data.kind !== 'cluster') return mem;
  return { ...mem, reclone: undefined, recorded: undefined };
}

/** Compares with the upstream's current position, because the upstream may keep no slot for a member that does not follow it. */
function isOver({ term, hasFailed }: Detour, { postgres, cluster, self }: Observation): boolean {
  const view = known(cluster);
  if (view === undefined) return false;
  if (view.leader?.term !== term) return true;
  const sql = known(postgres.sql);
  if (sql?.kind !== 'standby' || sql.receiver?.status !== 'streaming') return false;
  const upstream = view.members.find(({ name }) => name === self.tags['replicatefrom']);
  return hasFailed || sql.receivedLsn >= (upstream?.data.xlogLocation ?? LSN_ZERO);
}

/** The standby streams, or is tagged `nostream` and has reached the leader's timeline through the archive. */
export function follows({ postgres, self, cluster }: Observation): boolean {
  const sql = known(postgres.sql);
  if (sql?.kind !== 'standby') return false;
  if (sql.receiver?.status === 'streaming') return true;
  const view = known(cluster);
  if (self.tags['nostream'] !== true || view === undefined || postgres.trouble?.kind === 'diverged') return false;
  const leader = leaderMember(view);
  // The leader of a standby cluster streams whatever its tags say.
  return leader?.name !== self.name && leader?.data.timeline === sql.timeline;
}

function sinceMs(mem: Memory, obs: Observation): number | undefined {
  const leader = known(obs.cluster)?.leader;
  const hasNoUpstream = leader?.name === obs.self.name && mem.lastConfig?.standbyCluster === undefined;
  if (leader === undefined || hasNoUpstream) return undefined;
  return mem.notStreamingSinceMs ?? obs.nowMs;
}

function progressOf({ progress }: Memory, { receivedLsn, replayedLsn }: StandbyStatus, nowMs: number) {
  const isSame = progress?.receivedLsn === receivedLsn && progress.replayedLsn === replayedLsn;
  return isSame ? progress : { receivedLsn, replayedLsn, atMs: nowMs };
}

interface AsideNoted {
  readonly memory: Memory;
  /** The failure, unless it has been reported already. */
  readonly news: string | undefined;
}

/** A failure usually needs an operator, so it is reported once, stays visible in the member key, and is retried slowly. */
export function noteSetAside(mem: Memory, { outcome, endedMs }: FinishedJob): AsideNoted {
  if (outcome.kind === 'done') return { memory: { ...mem, holdOffMs: 0, asideRefused: undefined }, news: undefined };
  const why = spaceRefusal(outcome) ?? outcome.why;
  // The sizes in the text change with each attempt.
  const isKnown = mem.asideRefused === why || (lacksSpace(mem.asideRefused) && lacksSpace(why));
  const before = mem.healing?.why === why ? mem.healing : undefined;
  const healing = before ?? { rung: 'clone' as const, tries: mem.cloneTries + 1, why, sinceMs: endedMs };
  const memory = { ...mem, healing, asideRefused: why, holdOffMs: endedMs + LIMITS.holdOffMaxMs };
  return { memory, news: isKnown ? undefined : why };
}

/** The text to publish if the job failed for lack of disk space. */
export function spaceRefusal(outcome: FinishedJob['outcome']): string | undefined {
  const problem = outcome.kind === 'failed' ? outcome.problem : undefined;
  return problem && lacksSpace(problem.code) ? `${problem.message} (${problem.code}: ${problem.hint})` : undefined;
}

/** A clone reports progress only after it has passed its check of space. */
function noteSpaceFound(mem: Memory, { job }: Observation): Memory {
  if (job?.job.kind !== 'clone' || job.progress === undefined || !lacksSpace(mem.asideRefused)) return mem;
  return { ...mem, asideRefused: undefined, healing: mem.healing && { ...mem.healing, why: job.progress.text } };
}
