import { changed } from '../../basics/changed.ts';
import type { ClusterView } from '../../model/cluster.ts';
import { jobHas } from '../../model/job-kinds.ts';
import type { LocalPostgres } from '../../model/local-postgres.ts';
import { type Memory, revised } from '../../model/memory.ts';
import type { RoleSeen } from '../../model/memory/server.ts';
import type { MemberSlotsSeen } from '../../model/memory/slots.ts';
import type { Observation } from '../../model/observation.ts';
import { known } from '../../model/seen.ts';
import { memberSlotsSeen } from '../../slots/member-slots-seen.ts';
import { isSlotStep } from '../../slots/plan-slots.ts';
import { LIMITS } from '../context/limits.ts';
import { noteConfig } from './note-config.ts';
import { noteCrash } from './note-crash.ts';
import { type Noted, noteEnded } from './note-ended.ts';
import { failsafeSeen, votingStandbys } from './note-failsafe.ts';
import { follows, noteHealing } from './note-healing.ts';
import { noteHealth } from './note-health.ts';
import { noteIsolation } from './note-isolation.ts';
import { noteLeader } from './note-leader.ts';
import { noteRestarts } from './note-restarts.ts';
import { noteSyncNames } from './note-sync-names.ts';
import { noteWal } from './note-wal.ts';

function roleNow(postgres: LocalPostgres, mem: Memory): RoleSeen {
  const sql = known(postgres.sql);
  if (sql !== undefined) return sql.kind === 'primary' ? 'primary' : 'replica';
  if (mem.role !== 'none' || postgres.data.kind !== 'cluster') return mem.role;
  const { state } = postgres.data.control;
  if (state === 'in archive recovery' || state === 'shut down in recovery') return 'replica';
  return state === 'shut down' && postgres.data.standbySignal ? 'replica' : 'primary';
}

function isReceiverStreaming({ sql }: LocalPostgres): boolean {
  return sql.kind === 'seen' && sql.value.kind === 'standby' && sql.value.receiver?.status === 'streaming';
}

function loginRefusal(mem: Memory, { loginRefused }: LocalPostgres, answered: boolean): string | undefined {
  return mem.wasLetIn || answered ? undefined : (loginRefused ?? mem.loginRefused);
}

/**
 * A plan that ended early may not have applied the settings. They are not applied again needlessly, because that calls
 * on_reload.
 */
function mayLackSettings({ gaveSettings }: Memory, { undone, postgres, job }: Observation): boolean {
  if (postgres.postmaster === undefined && job === undefined) return true;
  return gaveSettings && undone !== undefined && !isSlotStep(undone);
}

function jobStopsServer({ job, ended }: Observation): boolean {
  return jobHas(job?.job, 'serverDown') || jobHas(ended?.job, 'serverDown');
}

function notePause({ pause }: Memory, obs: Observation): Memory['pause'] {
  const gone = obs.postgres.postmaster === undefined;
  // A failed job is not retried in maintenance mode: an operator may be repairing the data directory.
  const hasFailed = obs.job === undefined && obs.ended?.outcome.kind === 'failed';
  return changed(pause, { downByUs: gone && !hasFailed && (pause.downByUs || jobStopsServer(obs)) });
}

function noteUnreadable({ dataUnreadableMs }: Memory, { postgres, nowMs }: Observation): number | undefined {
  return postgres.data.kind === 'unreadable' ? (dataUnreadableMs ?? nowMs) : undefined;
}

function noteServer(mem: Memory, obs: Observation): Memory {
  const { postgres } = obs;
  const answered = postgres.sql.kind === 'seen';
  const gone = postgres.postmaster === undefined;
  const busy = !answered && (postgres.starting || gone);
  return revised(mem, {
    role: roleNow(postgres, mem),
    wasLetIn: mem.wasLetIn || answered,
    loginRefused: loginRefusal(mem, postgres, answered),
    pause: notePause(mem, obs),
    dataUnreadableMs: noteUnreadable(mem, obs),
    startingSinceMs: busy ? (mem.startingSinceMs ?? obs.nowMs) : undefined,
    // A long recovery can succeed after its job has ended.
    ...(answered && { answeredMs: obs.nowMs, startTries: 0 }),
    rewindTries: follows(obs) ? 0 : mem.rewindTries,
    unprovenClones: follows(obs) ? 0 : mem.unprovenClones,
    received: noteReceived(mem, obs),
    connectingSinceMs: connectingSince(mem, obs),
    hasStreamed: mem.hasStreamed || isReceiverStreaming(postgres),
    syncMark: gone ? undefined : mem.syncMark,
    appliedConfig: mayLackSettings(mem, obs) ? undefined : mem.appliedConfig,
  });
}

function connectingSince({ connectingSinceMs }: Memory, { postgres, nowMs }: Observation): number | undefined {
  const sql = known(postgres.sql);
  const connects = sql?.kind === 'standby' && sql.receiverRuns && sql.receiver === undefined;
  return connects ? (connectingSinceMs ?? nowMs) : undefined;
}

function noteReceived({ received }: Memory, { postgres, nowMs }: Observation): Memory['received'] {
  const sql = known(postgres.sql);
  if (sql?.kind !== 'standby') return sql === undefined ? received : undefined;
  return received?.lsn === sql.receivedLsn ? received : { lsn: sql.receivedLsn, movedMs: nowMs };
}

/** A switchover belongs to one term. It is remembered after the lease only if the leader lock was released. */
function noteSwitchover({ switchover }: Memory, { lease }: Observation): Memory['switchover'] {
  const isCurrent = lease.kind === 'held' ? switchover?.term === lease.term : switchover?.releasedMs !== undefined;
  return isCurrent ? switchover : undefined;
}

/** A primary that has not been demoted yet is not a standby leader. */
function standbyLedNow({ lastConfig, standbyLedMs }: Memory, { postgres, nowMs }: Observation): number | undefined {
  const isPrimary = known(postgres.sql)?.kind === 'primary';
  return lastConfig?.standbyCluster === undefined || isPrimary ? standbyLedMs : nowMs;
}

/** State that belongs to a term is dropped when its lease is no longer held. */
function noteLease(mem: Memory, obs: Observation): Memory {
  if (obs.lease.kind === 'held') {
    const { term } = obs.lease;
    const sql = known(obs.postgres.sql);
    const serving = sql?.kind === 'primary' ? term : mem.servingTerm;
    // The same primary continues under a re-created leader key, so no checkpoint after promotion is needed.
    const goesOn = sql?.kind === 'primary' && mem.servingTerm !== undefined && mem.servingTerm !== term;
    const checkpointed = goesOn && mem.checkpointTerm === mem.servingTerm;
    return revised(mem, {
      checkpointTerm: checkpointed ? term : mem.checkpointTerm,
      servingTerm: serving === term ? term : undefined,
      switchover: noteSwitchover(mem, obs),
      vote: undefined,
      candidateSinceMs: undefined,
      standbyLedMs: standbyLedNow(mem, obs),
    });
  }
  return revised(mem, {
    standbyLedMs: undefined,
    servingTerm: undefined,
    switchover: noteSwitchover(mem, obs),
    syncMark: undefined,
    promoteTries: 0,
    historyTerm: undefined,
    checkpointTerm: undefined,
  });
}

/** Only the leader decides which members' slots are retained. */
function membersSeen(mem: Memory, obs: Observation, view: ClusterView): MemberSlotsSeen | undefined {
  if (obs.lease.kind !== 'held') return undefined;
  const ttlMs = (view.config.value ?? mem.lastConfig)?.memberSlotsTtlMs;
  if (ttlMs === undefined) return mem.slots.membersSeen;
  return memberSlotsSeen(mem.slots.membersSeen, {
    term: obs.lease.term,
    nowMs: obs.nowMs,
    ttlMs,
    topology: { members: view.members, leader: view.leader?.name },
    retained: view.status.retainSlots,
    wasSilent: mem.silentSinceMs !== undefined,
  });
}

/** Failed slot copies under earlier leaders say little about the new one, so the delay is capped. */
function copyHoldOff({ slots, termSeen }: Memory, { nowMs }: Observation, { term }: ClusterView): number {
  const isNewTerm = termSeen?.revision !== term.revision;
  return isNewTerm ? Math.min(slots.copyHoldOffMs, nowMs + LIMITS.copyPauseOfTermMs) : slots.copyHoldOffMs;
}

/** A standby cluster drops logical slots on purpose, so copying them afterwards does not count as a repeated failure. */
function slotsNow(mem: Memory, obs: Observation, view: ClusterView): Memory['slots'] {
  const isStandbyCluster = view.config.value?.standbyCluster !== undefined;
  const pace = isStandbyCluster ? { copies: 0, copyHoldOffMs: 0 } : { copyHoldOffMs: copyHoldOff(mem, obs, view) };
  const hasOriginals = obs.lease.kind === 'held' || known(obs.postgres.sql)?.kind === 'primary';
  const hasCopies = !hasOriginals && (mem.slots.hasCopies || view.config.value?.useSlots === true);
  return changed(mem.slots, { membersSeen: membersSeen(mem, obs, view), hasCopies, ...pace });
}

function noteTerm({ termSeen }: Memory, revision: number, nowMs: number): Memory['termSeen'] {
  return termSeen?.revision === revision ? termSeen : { revision, sinceMs: nowMs };
}

function noteView(mem: Memory, obs: Observation): Memory {
  const view = known(obs.cluster);
  if (view === undefined) return revised(mem, { silentSinceMs: mem.silentSinceMs ?? obs.nowMs });
  const other = view.leader !== undefined && view.leader.name !== obs.self.name;
  return revised(mem, {
    silentSinceMs: undefined,
    slots: slotsNow(mem, obs, view),
    votingStandbys: votingStandbys(mem, view),
    failsafe: failsafeSeen(mem, view, obs),
    candidateSinceMs: view.leader !== undefined ? undefined : (mem.candidateSinceMs ?? obs.nowMs),
    better: view.leader === undefined || mem.suspicion !== undefined ? mem.better : undefined,
    leaderSeen: noteLeader(mem, view, obs.self.name),
    termSeen: noteTerm(mem, view.term.revision, obs.nowMs),
    switchover: other && mem.switchover?.releasedMs !== undefined ? undefined : mem.switchover,
  });
}

/** A device that failed to arm looks usable again between tries, which must not change the lease each time. */
function noteFencing(mem: Memory, obs: Observation): Memory {
  const { kind } = obs.watchdog;
  const watchdogFailed = kind === 'idle' ? mem.watchdogFailed : kind === 'unusable';
  return revised(mem, { watchdogFailed, ...noteIsolation(mem, obs) });
}

/** The updates that need only the observation and the earlier memory. */
export function note(obs: Observation, before: Memory): Noted {
  const job = noteEnded(before, obs);
  const server = noteCrash(noteSyncNames(noteServer(job.memory, obs), obs), obs);
  const config = noteConfig(noteView(noteLease(noteFencing(server, obs), obs), obs), obs);
  const health = noteHealth(noteRestarts(config.memory, obs), obs);
  return {
    memory: noteWal(noteHealing(health.memory, obs), obs),
    events: [...job.events, ...config.events, ...health.events],
  };
}
