// Whether the requests in one reading failed or waited far more than usual.
import { errorKindNamed } from '../error-kinds.ts';
import type { Series } from '../model.ts';
import { roughText } from '../report/words.ts';
import { lowerMedian, sum, total } from '../series.ts';
import type { Signs } from './cause.ts';
import type { Reading } from './reading.ts';
import { BUSY_PER_S, regularStatements, type Usual } from './usual.ts';

/**
 * Trouble is `factor` times the usual level, and more than this many waiting `requests`, or this many errors. A request waits if it
 * takes `slowS`, or if the work done has fallen to `pace`. Jobs count as waiting requests if it has fallen to `jobPace`.
 */
export const TO_BEGIN = {
  factor: 5,
  requests: 3,
  slowS: 0.25,
  pace: 0.7,
  jobPace: 0.2,
  errorsPerS: 0.5,
  errorShare: 0.02,
};
type Limits = typeof TO_BEGIN;
/** Lower, so that trouble near a limit is one alert. */
export const TO_LAST: Limits = {
  factor: 3,
  requests: 2,
  slowS: 0.15,
  pace: 0.8,
  jobPace: 0.5,
  errorsPerS: 0.25,
  errorShare: 0.01,
};
/** Without a comparison, only what no application could take for usual counts. */
export const WHILE_YOUNG: Limits = { ...TO_BEGIN, slowS: 0.5, errorShare: 0.25 };
/** The work has all but stopped. Less traffic than this often pauses by chance. */
const COLLAPSE = { pace: 0.2, calls: 10, transactions: 50 };

export interface Symptom extends Omit<Signs, 'messages'> {
  readonly text: string;
}

export function symptomIn(reading: Reading, usual: Usual, limits: Limits): Symptom | undefined {
  const pace = paceOf(reading, usual);
  const isStalled = pace <= limits.pace;
  const { errorsPerS, countsRoutineKinds } = failuresIn(reading, usual, limits, isStalled);
  const failed = errorsPerS + total(reading.lockouts);
  const isJobsQueue = !isStalled && jobSessions(reading, usual) > total(reading.sessions) / 2;
  const waiting = Math.max(
    isJobsQueue ? 0 : queuedRequests(reading, usual, limits),
    slowRequests(reading, usual, limits),
    isStalled ? stalledRequests(reading, usual, limits) : 0,
    pace <= limits.jobPace ? addedClients(reading, usual) : 0,
  );
  const parts = [
    failed > 0 && `${roughText(failed)} requests a second fail`,
    waiting > limits.requests && `${roughText(Math.max(waiting, reading.figures.requests))} requests wait at a time`,
  ].filter((part) => part !== false);
  if (parts.length === 0) return undefined;
  return {
    text: parts.join(', and '),
    errors: errorsPerS > 0 ? unusualErrors(reading, usual, countsRoutineKinds) : {},
    refusals: reading.lockouts,
    isWaiting: waiting > limits.requests,
  };
}

/** The routine kinds count only if the regular work suffers. The faults also count by themselves, because many routine errors would hide their growth. */
function failuresIn(
  reading: Reading,
  usual: Usual,
  limits: Limits,
  isStalled: boolean,
): { errorsPerS: number; countsRoutineKinds: boolean } {
  const all = isStalled || hasFailingStatement(reading, usual) ? failedPerS(reading, usual, limits, 'errors') : 0;
  return { errorsPerS: all || failedPerS(reading, usual, limits, 'faults'), countsRoutineKinds: all > 0 };
}

/** The routine kinds or the others, whichever have grown more. */
function unusualErrors({ errors, figures }: Reading, { daily }: Usual, countsRoutineKinds: boolean): Series {
  const areRoutine = countsRoutineKinds && figures.errors - daily.errors > 2 * (figures.faults - daily.faults);
  return Object.fromEntries(
    Object.entries(errors).filter(([kind]) => (errorKindNamed(kind).mayBeRoutine === true) === areRoutine),
  );
}

/** The successful calls, or without pg_stat_statements the transactions. */
function workUnit({ hasCalls }: Reading, { daily }: Usual): 'calls' | 'transactions' {
  return hasCalls && daily.calls > 0 ? 'calls' : 'transactions';
}

/** The work done against that of the last minutes. The typical statement must agree, because the end of a job lowers the total too. */
export function paceOf(reading: Reading, usual: Usual): number {
  const unit = workUnit(reading, usual);
  if (usual.recent[unit] < BUSY_PER_S[unit]) return 1;
  const paces = regularStatements(usual, reading).map((it) => ratio(reading.calls[it.name], it.recent_calls));
  return Math.max(reading.figures[unit] / usual.recent[unit], lowerMedian(paces));
}

/** Whether regular statements have stopped succeeding, and their missing calls can account for the errors. */
function hasFailingStatement(reading: Reading, usual: Usual): boolean {
  const { calls, figures } = reading;
  const stopped = regularStatements(usual, reading).filter(
    (it) => (calls[it.name] ?? 0) < COLLAPSE.pace * it.recent_calls,
  );
  return Math.min(figures.rollbacks, sum(stopped.map((it) => it.recent_calls))) >= figures.errors / 2;
}

function failedPerS({ figures }: Reading, { daily }: Usual, limits: Limits, kind: 'errors' | 'faults'): number {
  const expected = (name: typeof kind | 'rollbacks'): number =>
    Math.max(daily[name], figures.transactions * ratio(daily[name], daily.transactions));
  if (figures[kind] < Math.max(limits.errorsPerS, limits.factor * expected(kind))) return 0;
  // Only the end of a flooded log is read, but each error also rolls a transaction back.
  const addedRollbacks = daily.transactions === 0 ? 0 : figures.rollbacks - expected('rollbacks');
  const failed = Math.max(figures[kind], addedRollbacks * ratio(figures[kind], figures.errors));
  // Clients that wait before they fail are a small share of a busy server's transactions.
  const hasQueue = figures.queued > Math.max(limits.requests, limits.factor * daily.queued);
  return hasQueue || failed >= limits.errorShare * figures.transactions ? failed : 0;
}

/** The requests in a long queue for a lock or for PgBouncer. Its length over the throughput is the wait of each. */
function queuedRequests({ figures }: Reading, { daily }: Usual, limits: Limits): number {
  const longS = Math.max(limits.slowS, limits.factor * ratio(daily.queued, daily.transactions));
  return figures.queued >= longS * figures.transactions ? figures.queued : 0;
}

/** The sessions that run a statement which is usually quick, and is slow now. */
function slowRequests(reading: Reading, usual: Usual, limits: Limits): number {
  const added = regularStatements(usual, reading).map(({ name, calls, sessions }) => {
    const count = reading.calls[name] ?? 0;
    const running = reading.sessions[name] ?? 0;
    const isSlow = running >= count * Math.max(limits.slowS, limits.factor * ratio(sessions, calls));
    return isSlow ? Math.max(0, running - sessions) : 0;
  });
  return sum(added);
}

/** A queue in an application's own pool is not visible. It shows as connections that are all in use, and get less done. */
function stalledRequests(reading: Reading, usual: Usual, limits: Limits): number {
  const { figures, calls } = reading;
  // A statement without calls may be a request's COMMIT.
  const jobs = jobSessions(reading, usual, (name) => (calls[name] ?? 0) > 0);
  const requests = Math.max(figures.queued, figures.requests - jobs);
  const unit = workUnit(reading, usual);
  const expected = figures[unit] * ratio(usual.daily.requests, usual.daily[unit]);
  return requests >= limits.factor * expected ? requests : 0;
}

/** When the regular work stops, the sessions that became busy at that time have probably taken its connections, whatever they run. */
function addedClients(reading: Reading, usual: Usual): number {
  const { figures, isPolling } = reading;
  const { recent } = usual;
  const unit = workUnit(reading, usual);
  const regular = regularStatements(usual, reading);
  const expected = unit === 'calls' ? sum(regular.map((it) => it.recent_calls)) : recent.transactions;
  if (expected < COLLAPSE[unit]) return 0;
  const pollers = (known: number): number => (isPolling === true ? Math.max(0, figures.sleepers - known) : 0);
  const earlier = recent.clients + pollers(recent.sleepers);
  return figures.clients - Math.max(earlier, reading.bystanders + pollers(reading.sleepingBystanders));
}

/** Whether regular work gets done while sessions sleep. Workers that sleep while their queue is empty wake up to poll it. */
export function worksBesideSleepers(reading: Reading, usual: Usual): boolean {
  if (reading.figures.sleepers === 0) return false;
  if (workUnit(reading, usual) === 'transactions') return reading.figures.transactions > 0;
  return regularStatements(usual, reading).some(({ name }) => (reading.calls[name] ?? 0) > 0);
}

/** The sessions that run statements which are not regular. */
function jobSessions(reading: Reading, usual: Usual, isWanted = (_name: string) => true): number {
  const regular = new Set(regularStatements(usual, reading).map(({ name }) => name));
  return sum(
    Object.entries(reading.sessions).map(([name, count]) => (!regular.has(name) && isWanted(name) ? count : 0)),
  );
}

function ratio(value: number | undefined, divisor: number): number {
  return divisor === 0 ? 0 : (value ?? 0) / divisor;
}
