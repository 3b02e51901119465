// Decides whether applications fail or queue far more than usual, and since when.
import { roughText } from '../report/words.ts';
import { lowerMedian, sum } from '../series.ts';
import { DAY_MS, MINUTE_MS } from '../tiers.ts';
import { meanReading, type Reading } from './reading.ts';
import { BUSY_PER_S, learned, NOTHING_USUAL, regularStatements, type Usual } from './usual.ts';

export interface Judgement {
  readonly usual: Usual;
  /** Set while the trouble lasts. Nothing is learned in that time. */
  readonly sinceMs?: number | undefined;
  /** What the clients have experienced. Undefined without trouble, and until there are enough slices. */
  readonly symptom?: string | undefined;
  /** The last slices, oldest first. */
  readonly window: readonly Readonly<{ at: number; reading: Reading; isBad: boolean }>[];
}

/**
 * Trouble is `factor` times the usual level, and more than this many waiting `requests`, or this many errors. A request waits if it
 * takes `slowS`, or if the work done has fallen to `pace`.
 */
const TO_BEGIN = { factor: 5, requests: 3, slowS: 0.25, pace: 0.7, errorsPerS: 0.5, errorShare: 0.02 };
type Limits = typeof TO_BEGIN;
/** Lower, so that trouble near a limit is one alert. */
const TO_LAST: Limits = { factor: 3, requests: 2, slowS: 0.15, pace: 0.8, errorsPerS: 0.25, errorShare: 0.01 };
const YOUNG_SLICES = 3;
/** With fewer slices to compare with, only what no application could take for usual counts. */
const WHILE_YOUNG: Limits = { ...TO_BEGIN, slowS: 0.5, errorShare: 0.25 };

/** A minute touches seven slices. Trouble begins with `bad` of them, and ends with `calm` good ones in a row. */
const WINDOW = { slices: 7, bad: 5, calm: 4, spanMaxMs: 3 * MINUTE_MS };

export function isDecided({ window }: Judgement): boolean {
  return window.length === WINDOW.slices;
}

/** Adds the slice that started `at`. */
export function judged(before: Judgement, at: number, reading: Reading): Judgement {
  const { usual, sinceMs } = before;
  const limits = sinceMs === undefined ? (usual.slices < YOUNG_SLICES ? WHILE_YOUNG : TO_BEGIN) : TO_LAST;
  const window = [
    ...before.window.filter((it) => Math.abs(at - it.at) < WINDOW.spanMaxMs),
    { at, reading, isBad: symptomIn(reading, usual, limits) !== undefined },
  ].slice(-WINDOW.slices);
  const minute = meanReading(window.map((it) => it.reading));
  const now = { ...before, window };
  if (sinceMs === undefined) return withoutTrouble(now, symptomIn(minute, usual, limits));
  if (!isDecided(now)) return now;
  // An application that has got its work done like this for a day has changed its habits.
  if (at - sinceMs > DAY_MS && paceOf(minute, usual) > limits.pace)
    return { usual: window.reduce((all, it) => learned(all, it.reading), NOTHING_USUAL), window: [] };
  const lastBad = window.slice(-WINDOW.calm).findLast(({ isBad }) => isBad);
  if (lastBad === undefined) return { usual, window };
  return { ...now, symptom: symptomIn(minute, usual, limits) ?? symptomIn(lastBad.reading, usual, limits) };
}

function withoutTrouble(now: Judgement, symptom: string | undefined): Judgement {
  const { usual, window } = now;
  const bad = window.filter(({ isBad }) => isBad);
  const hasLasted = isDecided(now) && bad.length >= WINDOW.bad && bad[0] === window[0] && bad.at(-1) === window.at(-1);
  if (hasLasted && symptom !== undefined) return { ...now, sinceMs: bad[0]?.at, symptom };
  // The slices beside a bad one may have a part of the trouble.
  const calm = window.slice(-3).some(({ isBad }) => isBad) ? undefined : window.at(-2);
  return calm === undefined ? now : { usual: learned(usual, calm.reading), window };
}

function symptomIn(reading: Reading, usual: Usual, limits: Limits): string | undefined {
  const pace = paceOf(reading, usual);
  const isStalled = pace <= limits.pace;
  const failed = failedPerS(reading, usual, limits, isStalled);
  const waiting = Math.max(
    queuedRequests(reading, usual, limits),
    slowRequests(reading, usual, limits),
    isStalled ? stalledRequests(reading, usual, limits) : 0,
  );
  const parts = [
    failed > 0 && `${roughText(failed)} requests a second fail`,
    waiting > limits.requests && `${roughText(Math.max(waiting, reading.figures.requests))} requests wait at a time`,
  ].filter((part) => part !== false);
  if (parts.length === 0) return undefined;
  return [...parts, ...(isStalled ? [`${Math.round(100 * pace)}% of the usual work gets done`] : [])].join(', and ');
}

/** The successful calls, or without pg_stat_statements the transactions. */
function workUnit({ daily }: Usual): 'calls' | 'transactions' {
  return daily.calls > 0 ? 'calls' : 'transactions';
}

/** The work done against that of the last minutes. The typical statement must agree, because the end of a job lowers the total too. */
function paceOf({ figures, calls }: Reading, usual: Usual): number {
  const unit = workUnit(usual);
  if (usual.recent[unit] < BUSY_PER_S[unit]) return 1;
  const paces = regularStatements(usual).map(({ name, recent_calls: expected }) => ratio(calls[name], expected));
  return Math.max(figures[unit] / usual.recent[unit], lowerMedian(paces));
}

function failedPerS({ figures }: Reading, { daily }: Usual, limits: Limits, isStalled: boolean): number {
  const kind = isStalled ? 'errors' : 'faults';
  const expected = (name: typeof kind | 'rollbacks'): number =>
    Math.max(daily[name], figures.transactions * ratio(daily[name], daily.transactions));
  if (figures[kind] < Math.max(limits.errorsPerS, limits.factor * expected(kind))) return 0;
  // Only the end of a flooded log is read, but each error also rolls a transaction back.
  const addedRollbacks = daily.transactions === 0 ? 0 : figures.rollbacks - expected('rollbacks');
  const failed = Math.max(figures[kind], addedRollbacks * ratio(figures[kind], figures.errors));
  return failed >= limits.errorShare * figures.transactions ? failed : 0;
}

/** The requests in a long queue for a lock or for PgBouncer. Its length over the throughput is the wait of each. */
function queuedRequests({ figures }: Reading, { daily }: Usual, limits: Limits): number {
  const longS = Math.max(limits.slowS, limits.factor * ratio(daily.queued, daily.transactions));
  return figures.queued >= longS * figures.transactions ? figures.queued : 0;
}

/** The sessions that run a statement which is usually quick, and is slow now. */
function slowRequests({ calls, sessions }: Reading, usual: Usual, limits: Limits): number {
  const added = regularStatements(usual).map((statement) => {
    const [count = 0, running = 0] = [calls[statement.name], sessions[statement.name]];
    const usualS = ratio(statement.sessions, statement.calls);
    const isSlow = running >= count * Math.max(limits.slowS, limits.factor * usualS);
    return isSlow ? Math.max(0, running - statement.sessions) : 0;
  });
  return sum(added);
}

/** A queue in an application's own pool is not visible. It shows as connections that are all in use, and get less done. */
function stalledRequests({ figures, calls, sessions }: Reading, usual: Usual, limits: Limits): number {
  const regular = new Set(regularStatements(usual).map(({ name }) => name));
  const jobs = Object.keys(calls).filter((name) => (calls[name] ?? 0) > 0 && !regular.has(name));
  const requests = Math.max(figures.queued, figures.requests - sum(jobs.map((name) => sessions[name] ?? 0)));
  const unit = workUnit(usual);
  const expected = figures[unit] * ratio(usual.daily.requests, usual.daily[unit]);
  return requests >= limits.factor * expected ? requests : 0;
}

function ratio(value: number | undefined, divisor: number): number {
  return divisor === 0 ? 0 : (value ?? 0) / divisor;
}
