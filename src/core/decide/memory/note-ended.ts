import type { EventKind } from '../../model/event.ts';
import type { FinishedJob } from '../../model/job.ts';
import type { Memory } from '../../model/memory.ts';
import type { RoleSeen } from '../../model/memory/server.ts';
import type { Observation } from '../../model/observation.ts';
import { holdOffMs, LIMITS } from '../limits.ts';
import type { EventDraft } from '../context.ts';
import { promotedEvent } from '../failover/promoted-event.ts';
import { isCutOffAfter } from './note-cut-off.ts';
import { unreadySlots } from '../slots/slots-ready.ts';
import { noteSetAside } from './note-healing.ts';

export interface Noted {
  readonly memory: Memory;
  readonly events: readonly EventDraft[];
}

/** As a fourth try that failed. */
const RECORD_PACE = 4;

type Note = (mem: Memory, ended: FinishedJob, obs: Observation) => Noted;

function failure(ended: FinishedJob): string | undefined {
  return ended.outcome.kind === 'failed' ? ended.outcome.why : undefined;
}

function event(kind: EventKind, text: string, ended: FinishedJob): EventDraft {
  return { kind, text, evidence: { tookMs: ended.endedMs - ended.startedMs } };
}

function failed(ended: FinishedJob, kind: EventKind = 'job.failed'): EventDraft {
  return event(kind, `${ended.job.kind} failed: ${failure(ended) ?? ''}`, ended);
}

function retryLater(mem: Memory, ended: FinishedJob, tries: number): Memory {
  return { ...mem, holdOffMs: ended.endedMs + holdOffMs(tries) };
}

/** What a server receives from now on stands in no record. That nothing parts from the leader stays true. */
function recordedBefore({ recorded, reclone }: Memory): Memory['recorded'] {
  return recorded?.verdict === 'none' && reclone === undefined ? recorded : undefined;
}

function noteStart(before: Memory, ended: FinishedJob): Noted {
  const mem = { ...before, recorded: recordedBefore(before) };
  if (failure(ended) !== undefined) {
    const startTries = mem.startTries + 1;
    return { memory: retryLater({ ...mem, startTries }, ended, startTries), events: [failed(ended)] };
  }
  const text = ended.job.kind === 'startPrimary' ? 'PostgreSQL started as primary' : 'PostgreSQL started as standby';
  return {
    memory: { ...mem, startTries: 0, holdOffMs: 0, crashRecovered: false, remoteUnasked: false },
    events: [event('postgres.started', text, ended)],
  };
}

/** A server that went down for good counts as a failed start; one that still comes up does not. */
function noteRestart(mem: Memory, ended: FinishedJob, obs: Observation): Noted {
  const requestId = mem.restart?.requestId;
  if (failure(ended) === undefined) {
    const restart = { requestId, outcome: { ok: true, text: 'restarted successfully' } };
    const memory = { ...mem, restart, startTries: 0, holdOffMs: 0, crashRecovered: false };
    return { memory, events: [event('postgres.started', 'PostgreSQL restarted', ended)] };
  }
  const stillStarts = obs.postgres.postmaster !== undefined && obs.postgres.starting;
  const restart = {
    requestId,
    outcome: { ok: false, text: stillStarts ? 'postgres is still starting' : 'restart failed' },
  };
  const startTries = obs.postgres.postmaster === undefined ? mem.startTries + 1 : mem.startTries;
  const restartFailedTerm = obs.lease.kind === 'held' ? obs.lease.term : undefined;
  return { memory: { ...mem, restart, startTries, restartFailedTerm }, events: [failed(ended)] };
}

function noteClone(mem: Memory, ended: FinishedJob): Noted {
  if (failure(ended) !== undefined) {
    // One that was ended to begin anew says nothing against its source.
    const cloneTries = mem.cloneTries + (mem.reclone?.cause === 'reinitialize' && ended.wasCancelled === true ? 0 : 1);
    return { memory: retryLater({ ...mem, cloneTries }, ended, cloneTries), events: [failed(ended)] };
  }
  const memory = {
    ...mem,
    cloneTries: 0,
    cloneWantedMs: undefined,
    rewindTries: 0,
    reclone: undefined,
    recorded: undefined,
    role: 'replica' as RoleSeen,
    startTries: 0,
    // The time of the copy is not that of its start.
    startingSinceMs: undefined,
    // A fresh copy looks like a crashed primary, but its WAL ends where the backup says.
    crashRecovered: true,
  };
  return {
    memory,
    events: [event('member.cloned', clonedText(ended), ended)],
  };
}

function clonedText({ job }: FinishedJob): string {
  const source = job.kind === 'clone' ? job.from?.member : undefined;
  return source === undefined ? 'restored from a backup, without a leader' : `cloned from ${source}`;
}

function noteRewind(mem: Memory, ended: FinishedJob): Noted {
  if (ended.outcome.kind === 'failed') {
    // A source that is away says nothing against a rewind, and could not be cloned either.
    const rewindTries = mem.rewindTries + (ended.outcome.wasUnreached === true ? 0 : 1);
    return { memory: retryLater({ ...mem, rewindTries }, ended, rewindTries), events: [failed(ended)] };
  }
  // One that changed nothing must not be repeated for ever: it counts until the standby streams.
  const rewindTries = mem.rewindTries + 1;
  const reclone = mem.reclone?.cause === 'refused' ? undefined : mem.reclone;
  const memory = { ...mem, role: 'replica' as RoleSeen, startTries: 0, rewindTries, recorded: undefined, reclone };
  return {
    memory,
    events: [event('member.rewound', 'rewound to the leader; what was thrown away is recorded', ended)],
  };
}

/** Asked again at an easy pace: nothing is given up before it is written down. */
function noteRecord(mem: Memory, ended: FinishedJob): Noted {
  const { job, outcome } = ended;
  // The other cluster may be away for long; what is not known to part from it follows it as soon as it is back.
  const isRemote = job.kind === 'recordDivergence' && job.from.remote !== undefined;
  const failedNow = {
    memory: { ...retryLater(mem, ended, isRemote ? 1 : RECORD_PACE), remoteUnasked: isRemote },
    events: [failed(ended)],
  };
  if (outcome.kind === 'failed' || job.kind !== 'recordDivergence') return failedNow;
  const { recorded } = outcome.facts;
  if (recorded === undefined) return failedNow;
  return {
    memory: { ...mem, recorded: { ...recorded, leader: job.from.member, atMs: ended.endedMs } },
    events: [],
  };
}

function notePromote(mem: Memory, ended: FinishedJob, obs: Observation): Noted {
  if (failure(ended) !== undefined) {
    const standAsideUntilMs = ended.endedMs + LIMITS.othersFirstMs;
    return { memory: { ...mem, promoteTries: mem.promoteTries + 1, standAsideUntilMs }, events: [failed(ended)] };
  }
  return {
    memory: { ...mem, promoteTries: 0, standAsideUntilMs: 0 },
    events: [promotedEvent(ended, obs), ...unreadySlots(mem)],
  };
}

/** A reign that pre_promote refuses is given up; others first, for as long as the contract has it. */
function notePrePromote(mem: Memory, ended: FinishedJob, obs: Observation): Noted {
  const term = obs.lease.kind === 'held' ? obs.lease.term : undefined;
  if (failure(ended) === undefined) return { memory: { ...mem, prePromotedTerm: term }, events: [] };
  return { memory: { ...mem, prePromoteRefused: term }, events: [failed(ended)] };
}

function noteStop(mem: Memory, ended: FinishedJob): Noted {
  if (ended.outcome.kind === 'failed') {
    // Where PostgreSQL goes all the same, it is started again under the lease that is still held.
    const switchover = mem.switchover?.stoppedMs === undefined ? undefined : mem.switchover;
    return { memory: { ...mem, switchover }, events: [failed(ended)] };
  }
  const { shutdownLsn } = ended.outcome.facts;
  const switchover =
    mem.switchover === undefined ? undefined : { ...mem.switchover, shutdownLsn, stoppedMs: ended.endedMs };
  const events = mem.role === 'primary' ? [event('postgres.demoted', 'PostgreSQL stopped', ended)] : [];
  // Made a standby, it writes again only after a promotion.
  const isStandbyNow = ended.job.kind === 'stop' && ended.job.asStandby === true;
  const standby = isStandbyNow ? { servingTerm: undefined, role: 'replica' as RoleSeen } : {};
  return { memory: { ...mem, switchover, ...standby }, events };
}

function noteRest(mem: Memory, ended: FinishedJob): Noted {
  if (failure(ended) === undefined) return { memory: { ...mem, holdOffMs: 0 }, events: [] };
  return { memory: retryLater(mem, ended, 1), events: [failed(ended)] };
}

/** Whatever comes of it, the next one waits longer: a copy stops the server, and one that does not help is not repeated for ever. */
function noteCopy(mem: Memory, ended: FinishedJob): Noted {
  const wasLongAgo = ended.startedMs - mem.slots.copyHoldOffMs > LIMITS.copyPauseMaxMs;
  const copies = wasLongAgo ? 1 : mem.slots.copies + 1;
  const pauseMs = Math.min(LIMITS.copyPauseMs * 2 ** (copies - 1), LIMITS.copyPauseMaxMs);
  const slots = { ...mem.slots, copies, copyHoldOffMs: ended.endedMs + pauseMs, copyWantedMs: undefined };
  const events = failure(ended) === undefined ? [event('slots.copied', copiedText(ended), ended)] : [failed(ended)];
  return { memory: { ...mem, slots }, events };
}

function copiedText({ job }: FinishedJob): string {
  const names = job.kind === 'copySlots' ? job.slots.map(({ name }) => name) : [];
  return `logical slots copied from the leader: ${names.join(', ')}`;
}

function noteCrashRecovery(mem: Memory, ended: FinishedJob): Noted {
  const events = failure(ended) === undefined ? [] : [failed(ended)];
  return { memory: { ...mem, crashRecovered: true }, events };
}

function noteBootstrap(mem: Memory, ended: FinishedJob): Noted {
  if (failure(ended) === undefined) return { memory: { ...mem, role: 'primary' }, events: [] };
  return { memory: { ...mem, bootstrapFailed: true }, events: [failed(ended, 'bootstrap.failed')] };
}

const NOTES: Readonly<Record<FinishedJob['job']['kind'], Note>> = {
  bootstrap: noteBootstrap,
  clone: noteClone,
  startPrimary: noteStart,
  startStandby: noteStart,
  follow: noteRest,
  cutOff: noteRest,
  promote: notePromote,
  stop: noteStop,
  recoverCrash: noteCrashRecovery,
  recordDivergence: noteRecord,
  rewind: noteRewind,
  checkpoint: noteRest,
  copySlots: noteCopy,
  setAside: (mem, ended) => {
    const { memory, news } = noteSetAside(mem, ended);
    return { memory, events: news === undefined ? [] : [failed(ended)] };
  },
  prePromote: notePrePromote,
  restart: noteRestart,
};

/** What follows from the end of a job. */
export function noteEnded(mem: Memory, obs: Observation): Noted {
  const { ended } = obs;
  if (ended === undefined) return { memory: mem, events: [] };
  const { memory, events } = NOTES[ended.job.kind](mem, ended, obs);
  return { memory: { ...memory, isCutOff: isCutOffAfter(mem.isCutOff, ended) }, events };
}
