import { DAMAGED_WAL_ERRORS } from '../../../errors/damaged-wal.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { backOffMs } from '../../model/back-off.ts';
import type { EventKind } from '../../model/event.ts';
import { JOB_KINDS } from '../../model/job-kinds.ts';
import type { FinishedJob } from '../../model/job.ts';
import type { Memory } from '../../model/memory.ts';
import type { RoleSeen } from '../../model/memory/server.ts';
import type { Observation } from '../../model/observation.ts';
import { known } from '../../model/seen.ts';
import { holdOffMs, LIMITS } from '../context/limits.ts';
import type { EventDraft } from '../context/ruling.ts';
import { isCutOffAfter } from './note-cut-off.ts';
import { noteSetAside, spaceRefusal } from './note-healing.ts';
import { promotedEvent, unreadySlots } from './promoted-event.ts';

export interface Noted {
  readonly memory: Memory;
  readonly events: readonly EventDraft[];
}

/** A failure to save diverged WAL, or to prepare a rewind, backs off like a fourth failed attempt. */
const RECORD_BACKOFF_TRIES = 4;

/** Jobs whose failure is only a warning: they are retried, or another rule reports the consequence. */
const MINOR_JOBS: ReadonlySet<FinishedJob['job']['kind']> = new Set([
  'follow',
  'cutOff',
  'prePromote',
  'checkpoint',
  'recordDivergence',
]);

/** A successful start ends the retries that led to it. */
const STARTED = { startTries: 0, holdOffMs: 0, crashRecovered: false, crashRecoveryFailure: undefined } as const;

type Note = (mem: Memory, ended: FinishedJob, obs: Observation) => Noted;

function failure(ended: FinishedJob): string | undefined {
  return ended.outcome.kind === 'failed' ? ended.outcome.why : undefined;
}

/** Why a planned stop was cancelled while the primary was still serving. */
function notDrained({ outcome }: FinishedJob): string | undefined {
  return outcome.kind === 'failed' && outcome.problem?.code === ROUTING_ERRORS.notDrained.code
    ? outcome.why
    : undefined;
}

function event(kind: EventKind, text: string, ended: FinishedJob): EventDraft {
  return { kind, text, evidence: { tookMs: ended.endedMs - ended.startedMs } };
}

function failed(ended: FinishedJob, kind: EventKind = 'job.failed'): EventDraft {
  const { job, outcome, wasCancelled } = ended;
  const text = `${JOB_KINDS[job.kind].activity} failed: ${failure(ended) ?? 'it returned no result'}`;
  return {
    ...event(kind, text, ended),
    level: wasCancelled === true || MINOR_JOBS.has(job.kind) || notDrained(ended) !== undefined ? 'WARNING' : 'ERROR',
    problem: outcome.kind === 'failed' ? outcome.problem : undefined,
  };
}

function retryLater(mem: Memory, ended: FinishedJob, tries: number): Memory {
  return { ...mem, holdOffMs: ended.endedMs + holdOffMs(tries) };
}

/** A started server may receive WAL that the divergence record does not cover. A verdict of no divergence stays valid. */
function recordedBefore({ recorded, reclone }: Memory): Memory['recorded'] {
  return recorded?.verdict === 'none' && reclone === undefined ? recorded : undefined;
}

function noteStart(before: Memory, ended: FinishedJob): Noted {
  const hasFailed = failure(ended) !== undefined;
  const hasLockRoomFailed = hasFailed && ended.job.kind === 'startStandby' && ended.job.needsLockRoom === true;
  const mem = { ...before, recorded: recordedBefore(before), hasLockRoomFailed };
  if (hasFailed) {
    const startTries = mem.startTries + 1;
    return { memory: retryLater({ ...mem, startTries }, ended, startTries), events: [failed(ended)] };
  }
  const text = ended.job.kind === 'startPrimary' ? 'PostgreSQL started as primary' : 'PostgreSQL started as standby';
  return {
    memory: { ...mem, ...STARTED, remoteUnasked: false },
    events: [event('postgres.started', text, ended)],
  };
}

/** A restart that leaves the server down counts as a failed start. One that is still starting does not. */
function noteRestart(mem: Memory, ended: FinishedJob, obs: Observation): Noted {
  const requestId = mem.restart?.requestId;
  if (failure(ended) === undefined) {
    const restart = { requestId, outcome: { ok: true, text: 'restarted successfully' } };
    const memory = { ...mem, restart, ...STARTED };
    return { memory, events: [event('postgres.started', 'PostgreSQL restarted', ended)] };
  }
  const why = notDrained(ended);
  if (why !== undefined) {
    const restart = { requestId, outcome: { ok: false, text: `restart cancelled: ${why}` } };
    return { memory: { ...mem, restart }, events: [failed(ended)] };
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

function noteRefusal(mem: Memory, ended: FinishedJob): Noted {
  const { memory, news } = noteSetAside(mem, ended);
  return { memory, events: news === undefined ? [] : [failed(ended)] };
}

/** A repaired member can be synchronous at once. Its request to leave /sync might otherwise stay published for `loop_wait`. */
function afterRepair(mem: Memory): Memory {
  return { ...mem, syncWatch: { ...mem.syncWatch, leaving: undefined } };
}

function noteClone(before: Memory, ended: FinishedJob, obs: Observation): Noted {
  if (spaceRefusal(ended.outcome) !== undefined) return noteRefusal(before, ended);
  const mem = { ...before, asideRefused: undefined };
  if (failure(ended) !== undefined) {
    // A clone that was cancelled by a reinitialization does not count against its source.
    const cloneTries = mem.cloneTries + (mem.reclone?.cause === 'reinitialize' && ended.wasCancelled === true ? 0 : 1);
    return { memory: retryLater({ ...mem, cloneTries }, ended, cloneTries), events: [failed(ended)] };
  }
  const memory = {
    ...afterRepair(mem),
    cloneTries: 0,
    unprovenClones: mem.unprovenClones + 1,
    cloneWantedMs: undefined,
    rewindTries: 0,
    unstartedRewinds: 0,
    reclone: undefined,
    recorded: undefined,
    role: 'replica' as RoleSeen,
    startTries: 0,
    // The time spent cloning does not count as startup time.
    startingSinceMs: undefined,
    // A fresh copy looks like a crashed primary, but its WAL ends where the backup says.
    crashRecovered: true,
    crashRecoveryFailure: undefined,
  };
  return {
    memory,
    events: [event('member.cloned', clonedText(ended, obs), ended)],
  };
}

/** The texts that name a source are Patroni's. */
function clonedText({ job }: FinishedJob, { cluster }: Observation): string {
  const from = job.kind === 'clone' ? job.from : undefined;
  if (from === undefined) return 'restored from a backup, without a leader';
  if (from.remote !== undefined) return `bootstrapped from remote member ${from.member}`;
  return `bootstrapped from ${known(cluster)?.leader?.name === from.member ? 'leader' : 'replica'} '${from.member}'`;
}

/** pg_rewind has not run, so the data is intact. The divergence is recorded again, because its record may be what was missing. */
function noteUnstartedRewind(mem: Memory, ended: FinishedJob): Noted {
  const unstartedRewinds = mem.unstartedRewinds + (ended.wasCancelled === true ? 0 : 1);
  return {
    memory: retryLater({ ...mem, unstartedRewinds, recorded: undefined }, ended, RECORD_BACKOFF_TRIES),
    events: [failed(ended)],
  };
}

/** Data that could not be set aside gets another rewind first, because an operator may have removed the obstacle to that. */
function noteAside(mem: Memory, ended: FinishedJob): Noted {
  return noteRefusal({ ...mem, unstartedRewinds: Math.min(mem.unstartedRewinds, LIMITS.unstartedRewinds - 1) }, ended);
}

/** No retry would help, so the member is treated like one without pg_rewind. */
function noteMissingChecksums(mem: Memory, ended: FinishedJob): Noted {
  return {
    memory: { ...mem, recorded: mem.recorded && { ...mem.recorded, lacksChecksums: true } },
    events: [{ ...failed(ended), level: 'WARNING' }],
  };
}

function noteRewind(before: Memory, ended: FinishedJob): Noted {
  if (ended.outcome.kind === 'failed' && ended.outcome.problem?.code === POSTGRES_ERRORS.checksumsDiffer.code)
    return noteMissingChecksums(before, ended);
  if (ended.outcome.kind === 'failed' && ended.outcome.wasUnprepared === true)
    return noteUnstartedRewind(before, ended);
  const mem = { ...before, unstartedRewinds: 0 };
  if (ended.outcome.kind === 'failed') {
    // An unreachable source does not count as a failed rewind: a clone would fail too.
    const rewindTries = mem.rewindTries + (ended.outcome.wasUnreached === true ? 0 : 1);
    return { memory: retryLater({ ...mem, rewindTries }, ended, rewindTries), events: [failed(ended)] };
  }
  // A successful rewind also counts until the standby streams, so that one that changes nothing is not repeated forever.
  const rewindTries = mem.rewindTries + 1;
  const reclone = mem.reclone?.cause === 'refused' ? undefined : mem.reclone;
  const memory = { ...mem, role: 'replica' as RoleSeen, startTries: 0, rewindTries, recorded: undefined, reclone };
  return {
    memory: afterRepair(memory),
    events: [
      event('member.rewound', 'pg_rewind completed; run "kornakctl divergence" to see what was discarded', ended),
    ],
  };
}

/** Retried slowly on failure: no WAL is discarded before it has been recorded. */
function noteRecord(mem: Memory, ended: FinishedJob): Noted {
  const { job, outcome } = ended;
  // A remote cluster may be down for a long time. Unless it is known to have diverged, this member follows it as soon
  // as it is back.
  const isRemote = job.kind === 'recordDivergence' && job.from.remote !== undefined;
  const failedNow = {
    memory: { ...retryLater(mem, ended, isRemote ? 1 : RECORD_BACKOFF_TRIES), remoteUnasked: isRemote },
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

/** If pre_promote fails, the member gives up this term and stays out of the election for `ttl`, as in Patroni. */
function notePrePromote(mem: Memory, ended: FinishedJob, obs: Observation): Noted {
  const term = obs.lease.kind === 'held' ? obs.lease.term : undefined;
  if (failure(ended) === undefined) return { memory: { ...mem, prePromotedTerm: term }, events: [] };
  return { memory: { ...mem, prePromoteRefused: term }, events: [failed(ended)] };
}

function noteStop(mem: Memory, ended: FinishedJob): Noted {
  const why = notDrained(ended);
  if (why !== undefined && mem.switchover !== undefined) {
    const switchoverRefused = { revision: mem.switchover.revision, why };
    return { memory: { ...mem, switchover: undefined, switchoverRefused }, events: [failed(ended)] };
  }
  if (ended.outcome.kind === 'failed') {
    // If PostgreSQL stops anyway, it is restarted under the lease that is still held.
    const switchover = mem.switchover?.stoppedMs === undefined ? undefined : mem.switchover;
    return { memory: { ...mem, switchover }, events: [failed(ended)] };
  }
  const { shutdownLsn } = ended.outcome.facts;
  const switchover =
    mem.switchover === undefined ? undefined : { ...mem.switchover, shutdownLsn, stoppedMs: ended.endedMs };
  const events = mem.role === 'primary' ? [event('postgres.demoted', 'stopped the primary', ended)] : [];
  // As a standby, it accepts writes again only after a promotion.
  const isStandbyNow = ended.job.kind === 'stop' && ended.job.asStandby === true;
  const standby = isStandbyNow ? { servingTerm: undefined, role: 'replica' as RoleSeen } : {};
  return { memory: { ...mem, switchover, ...standby }, events };
}

function noteOtherJob(mem: Memory, ended: FinishedJob): Noted {
  if (failure(ended) === undefined) return { memory: { ...mem, holdOffMs: 0 }, events: [] };
  return { memory: retryLater(mem, ended, 1), events: [failed(ended)] };
}

/** The next copy waits longer whatever the outcome, because each one restarts the server and may not help. */
function noteCopy(mem: Memory, ended: FinishedJob): Noted {
  const wasLongAgo = ended.startedMs - mem.slots.copyHoldOffMs > LIMITS.copyPauseMaxMs;
  const copies = wasLongAgo ? 1 : mem.slots.copies + 1;
  const pauseMs = backOffMs(copies, LIMITS.copyPauseMs, LIMITS.copyPauseMaxMs);
  const slots = { ...mem.slots, copies, copyHoldOffMs: ended.endedMs + pauseMs, copyWantedMs: undefined };
  const events = failure(ended) === undefined ? [event('slots.copied', copiedText(ended), ended)] : [failed(ended)];
  return { memory: { ...mem, slots }, events };
}

function copiedText({ job }: FinishedJob): string {
  const names = job.kind === 'copySlots' ? job.slots.map(({ name }) => name) : [];
  return `copied logical slots from the leader: ${names.join(', ')}`;
}

function noteCrashRecovery(mem: Memory, ended: FinishedJob): Noted {
  const { outcome } = ended;
  if (outcome.kind !== 'failed')
    return { memory: { ...mem, crashRecovered: true, crashRecoveryFailure: undefined }, events: [] };
  if (ended.wasCancelled === true) return { memory: mem, events: [failed(ended)] };
  const problem = outcome.problem ?? POSTGRES_ERRORS.crashRecoveryFailed({ detail: outcome.why });
  // Failures with another cause, such as a full disk, must not count towards replacing the data.
  const tries = mem.crashRecoveryFailure?.problem.code === problem.code ? mem.crashRecoveryFailure.tries + 1 : 1;
  return {
    memory: retryLater({ ...mem, crashRecoveryFailure: { tries, problem } }, ended, tries),
    events: [failed(ended)],
  };
}

/** A check that failed is not repeated, because it must not keep an intact primary down. K55 prefers a standby then. */
function noteWalCheck(mem: Memory, ended: FinishedJob): Noted {
  const { outcome, wasCancelled, endedMs } = ended;
  const checked = { ...mem, isWalChecked: true, walCheckedMs: endedMs };
  if (outcome.kind !== 'failed')
    return { memory: { ...checked, crashedWal: outcome.facts.readable, walCheckFailedMs: undefined }, events: [] };
  if (wasCancelled === true) return { memory: { ...mem, isWalChecked: false }, events: [failed(ended)] };
  const { walUnchecked } = DAMAGED_WAL_ERRORS;
  const problem = outcome.problem?.code === walUnchecked.code ? outcome.problem : walUnchecked({ detail: outcome.why });
  return {
    memory: { ...checked, walCheckFailedMs: endedMs },
    events: [{ ...failed(ended), text: problem.message, problem }],
  };
}

function noteBootstrap(mem: Memory, ended: FinishedJob, { postgres: { postmaster }, nowMs }: Observation): Noted {
  const bootstrapServer = postmaster && { pid: postmaster.pid, sinceMs: nowMs };
  if (failure(ended) === undefined) return { memory: { ...mem, role: 'primary', bootstrapServer }, events: [] };
  return { memory: { ...mem, bootstrapFailed: true }, events: [failed(ended, 'bootstrap.failed')] };
}

const NOTES: Readonly<Record<FinishedJob['job']['kind'], Note>> = {
  bootstrap: noteBootstrap,
  clone: noteClone,
  startPrimary: noteStart,
  startStandby: noteStart,
  follow: noteOtherJob,
  cutOff: noteOtherJob,
  promote: notePromote,
  stop: noteStop,
  recoverCrash: noteCrashRecovery,
  checkWal: noteWalCheck,
  recordDivergence: noteRecord,
  rewind: noteRewind,
  checkpoint: noteOtherJob,
  copySlots: noteCopy,
  setAside: noteAside,
  prePromote: notePrePromote,
  restart: noteRestart,
};

/** Updates memory and reports events when a job has ended. */
export function noteEnded(mem: Memory, obs: Observation): Noted {
  const { ended } = obs;
  if (ended === undefined) return { memory: mem, events: [] };
  const { memory, events } = NOTES[ended.job.kind](mem, ended, obs);
  return { memory: { ...memory, isCutOff: isCutOffAfter(mem.isCutOff, ended) }, events };
}
