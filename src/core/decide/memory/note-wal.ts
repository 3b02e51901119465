// Remembers how far the local WAL has reached, and finds the proof that a former primary went backwards.
import { probedPosition } from '../../election/contenders.ts';
import { ledLast } from '../../election/remembered.ts';
import { containsName } from '../../election/sync-set.ts';
import { highest, lacksRecord } from '../../election/wal-evidence.ts';
import type { ClusterView } from '../../model/cluster.ts';
import { jobHas } from '../../model/job-kinds.ts';
import type { ControlData, SqlStatus } from '../../model/local-postgres.ts';
import type { WalPosition } from '../../model/lsn.ts';
import { type Memory, revised } from '../../model/memory.ts';
import { hasWalCheckFailed, INITIAL_WAL_MEMORY, type WalLoss } from '../../model/memory/wal.ts';
import type { Observation } from '../../model/observation.ts';
import { predatesRestore } from '../../model/restore.ts';
import { known } from '../../model/seen.ts';
import type { ReadableWal } from '../../model/wal-report.ts';

/** A server can also come up after its start job was cancelled or timed out. */
const STARTED = { crashRecovered: false } as const;

export function noteWal(before: Memory, obs: Observation): Memory {
  const sql = known(obs.postgres.sql);
  const stopped = noteStopped(ofCurrentData(before, obs), obs);
  const mem = sql === undefined ? stopped : noteRunning(revised(stopped, STARTED), sql, obs);
  const walLoss = lossOf(mem, obs) ?? mem.walLoss;
  if (walLoss === undefined) return mem;
  const term = known(obs.cluster)?.term;
  // Replicas do not wait for a last leader that has resigned.
  const hasResigned = term?.value?.name === obs.self.name && obs.lease.kind !== 'held';
  return revised(mem, { walLoss, resignedTerm: hasResigned ? term.revision : mem.resignedTerm });
}

/** Forgets everything about data that has been replaced. */
function ofCurrentData(mem: Memory, obs: Observation): Memory {
  const { data, postmaster } = obs.postgres;
  if (data.kind !== 'cluster') return data.kind === 'unreadable' ? mem : revised(mem, INITIAL_WAL_MEMORY);
  const isBackup = data.backupLabel === true && postmaster === undefined;
  const forgotten = isBackup || isReplaced(mem, obs, data.control) ? INITIAL_WAL_MEMORY : {};
  return revised(mem, { ...forgotten, walSystemId: data.control.systemId });
}

function isReplaced(
  mem: Memory,
  { ended, cluster }: Observation,
  { systemId, checkpointTimeline }: ControlData,
): boolean {
  if (ended?.outcome.kind === 'done' && jobHas(ended.job, 'replacesData')) return true;
  if ((mem.walSystemId ?? systemId) !== systemId) return true;
  const view = known(cluster);
  const crashed = mem.walLoss?.end ?? mem.crashedWal;
  if (view === undefined || crashed === undefined) return false;
  return predatesRestore(view, crashed.timeline) && !predatesRestore(view, checkpointTimeline);
}

function noteStopped(mem: Memory, obs: Observation): Memory {
  const { postmaster } = obs.postgres;
  const hasRun = postmaster !== undefined || jobHas(obs.ended?.job, 'startsServer');
  // In maintenance mode an operator can start and stop the server between two observations.
  const isPaused = mem.lastConfig?.paused === true;
  return revised(mem, {
    isWalChecked: mem.isWalChecked && !hasRun && !isPaused,
    crashedWal: isPaused ? undefined : (crashedWalNow(mem, obs, hasRun) ?? endAfterRecovery(mem, obs)),
    uncheckedTimeline: isPaused ? undefined : (timelineOfFailedCheck(mem, obs) ?? mem.uncheckedTimeline),
  });
}

/** The timeline comes from `kornak/last`. It must be remembered, because the next leader overwrites that key. */
function timelineOfFailedCheck(mem: Memory, { cluster, self }: Observation): number | undefined {
  const last = known(cluster)?.last.value;
  return hasWalCheckFailed(mem) && last?.name === self.name ? last.timeline : undefined;
}

/** The result of the check holds until another member could have received WAL that was written after it. */
function crashedWalNow(
  { crashedWal }: Memory,
  { postgres, ended }: Observation,
  hasRun: boolean,
): Memory['crashedWal'] {
  const kind = ended?.job.kind;
  if (crashedWal === undefined || kind === 'startPrimary') return undefined;
  if (kind === 'recoverCrash') return { ...crashedWal, isRecovered: true };
  const isStandby = postgres.data.kind === 'cluster' && postgres.data.standbySignal;
  return hasRun && (!isStandby || crashedWal.isRecovered === true) ? undefined : crashedWal;
}

/**
 * Stands in for a check that failed: crash recovery writes a few records where the readable WAL ends. The last of them
 * switches to a new segment, so the shutdown checkpoint itself can be a whole segment further.
 */
function endAfterRecovery(mem: Memory, { postgres: { data }, ended }: Observation): Memory['crashedWal'] {
  if (ended?.job.kind !== 'recoverCrash' || !hasWalCheckFailed(mem) || data.kind !== 'cluster') return undefined;
  const { state, checkpointTimeline, checkpointLsn, beforeCheckpointLsn } = data.control;
  const lsn = beforeCheckpointLsn ?? checkpointLsn;
  return state === 'shut down' ? { timeline: checkpointTimeline, lsn, isRecovered: true } : undefined;
}

function noteRunning(mem: Memory, sql: SqlStatus, obs: Observation): Memory {
  if (sql.kind === 'primary') {
    const lastStandbys = sql.senders.filter(({ state }) => state === 'streaming').map(({ name }) => name);
    return revised(mem, {
      ...INITIAL_WAL_MEMORY,
      walSystemId: mem.walSystemId,
      walCheckFailedMs: mem.walCheckFailedMs,
      flushed: { timeline: sql.timeline, lsn: sql.flushLsn },
      lastStandbys,
    });
  }
  const position = { timeline: sql.timeline, lsn: sql.receivedLsn };
  const isCaughtUp =
    sql.receiver?.status === 'streaming' && sql.mayLackWal !== true && known(obs.cluster)?.leader !== undefined;
  return revised(mem, {
    flushed: isCaughtUp ? position : highest([position, mem.flushed]),
    crashedWal: isCaughtUp ? undefined : mem.crashedWal,
    uncheckedTimeline: isCaughtUp ? undefined : mem.uncheckedTimeline,
    unreadableSinceMs: sql.hasUnreadableWal === true ? (mem.unreadableSinceMs ?? obs.nowMs) : undefined,
  });
}

function lossOf(mem: Memory, obs: Observation): WalLoss | undefined {
  const { crashedWal, walLoss } = mem;
  const view = known(obs.cluster);
  if (crashedWal === undefined) return walLoss ?? (view && lossOfRestartedLeader(mem, obs, view));
  const recorded = view === undefined ? [] : recordedPositions(view, obs.self.name);
  const positions = [mem.flushed, walLoss?.flushed, ...recorded, ...standbyPositions(mem, obs)];
  return provenLoss(crashedWal, positions) ?? lossBeforeFork(crashedWal, view);
}

/** Other positions on a page boundary may be inside a record. A fork never is, and lies there after a WAL switch. */
function lossBeforeFork(
  { timeline, lsn, nextEndLsn }: ReadableWal,
  view: ClusterView | undefined,
): WalLoss | undefined {
  const fork = view?.history.value?.find((entry) => entry.timeline === timeline);
  if (nextEndLsn !== undefined || fork === undefined || fork.lsn <= lsn) return undefined;
  return { end: { timeline, lsn }, flushed: { timeline, lsn: fork.lsn } };
}

/** Only this member wrote WAL on its timeline, so it has flushed every position that is known on that timeline. */
function provenLoss(end: ReadableWal, positions: readonly (WalPosition | undefined)[]): WalLoss | undefined {
  const { timeline, lsn } = end;
  const flushed = highest(positions.filter((each) => each?.timeline === timeline && lacksRecord(end, each)));
  return flushed && { end: { timeline, lsn }, flushed: { timeline, lsn: flushed.lsn } };
}

/** A former leader runs as a standby, and this agent did not check its WAL before the start. */
function lossOfRestartedLeader(mem: Memory, obs: Observation, view: ClusterView): WalLoss | undefined {
  const { postgres, self } = obs;
  const sql = known(postgres.sql);
  if (sql?.kind !== 'standby' || !sql.replayedAll || sql.mayLackWal !== true) return undefined;
  const wasLastLeader = ledLast(self.name, view);
  if (!wasLastLeader && mem.uncheckedTimeline === undefined) return undefined;
  if (view.config.value?.standbyCluster !== undefined) return undefined;
  return provenLoss({ timeline: sql.timeline, lsn: sql.receivedLsn }, [
    wasLastLeader ? view.last.value : undefined,
    ...uncheckedPositions(mem, obs, view),
  ]);
}

/** What a check that failed would have been compared with, on the timeline that this member wrote. */
function uncheckedPositions(mem: Memory, obs: Observation, view: ClusterView): readonly (WalPosition | undefined)[] {
  const last = view.last.value;
  const timeline = last?.name === obs.self.name ? last.timeline : mem.uncheckedTimeline;
  if (mem.walCheckFailedMs === undefined || timeline === undefined) return [];
  const positions = [mem.flushed, ...recordedPositions(view, obs.self.name), ...standbyPositions(mem, obs)];
  return positions.filter((each) => each?.timeline === timeline);
}

function recordedPositions(
  { last, term, history, votes, members }: ClusterView,
  me: string,
): readonly (WalPosition | undefined)[] {
  const reports = members.map(({ data }) => data.kornak?.wal);
  return [
    last.value?.name === me ? last.value : undefined,
    term.value?.from,
    ...(history.value ?? []),
    ...votes.map(({ position }) => position),
    ...reports.map((report) => (report?.state === 'unverified' ? report.end : undefined)),
  ];
}

/** Only members that streamed from this one count: another may have been promoted by hand to the same timeline ID. */
function standbyPositions(
  { lastStandbys }: Memory,
  { peers, cluster }: Observation,
): readonly (WalPosition | undefined)[] {
  const names = [...lastStandbys, ...(known(cluster)?.sync.value.voters ?? [])];
  return [...peers].map(([name, answer]) => {
    const status = known(answer);
    return status?.role === 'replica' && containsName(names, name) ? probedPosition(status) : undefined;
  });
}
