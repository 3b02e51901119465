// Learns from each slice what is usual for each application. Durations count slices.
import { largestFirst, top, total } from '../series.ts';
import {
  type Application,
  type Applications,
  AVERAGE,
  DAY,
  dipOf,
  HOUR,
  isIdle,
  type Observation,
  WORK_PER_S_MIN,
} from './application.ts';
import { lockoutOf, nextRefusals, suspectRefusals } from './lockouts.ts';
import { FULL_PACE, nextPresence } from './pauses.ts';
import { movingAverage } from './usual.ts';

/** After a pause of this length, its averages start again. */
const RETURN_AFTER = 2 * HOUR;
/** It has lost this much, and was at full pace at most `slowed` ago. */
const LOSS = { workPerS: 2, slowed: AVERAGE.usual };
const NEWCOMER = {
  age: 0,
  usual_work: 0,
  last_work: 0,
  usual_refusals: 0,
  usual_by_reason: {},
  peak_refusals: 0,
  peak_nameless: {},
  usual_dip: 0,
  usual_idle: 0,
  worked: 0,
  last_pause: 0,
  stops: [],
  regularity: 0,
  streak: 0,
  slowed: HOUR,
};
const KEPT = { regular: 30, others: 20, pause: 8 * DAY };

/** Whether it has just lost work. A job of any other application cannot have taken its connections. */
export function hasLostWork(key: string, { list }: Applications, seen: Observation): boolean {
  const it = list.find((each) => each.key === key);
  return it !== undefined && it.slowed <= LOSS.slowed && dipOf(it, seen) * it.usual_work >= LOSS.workPerS;
}

/** Adds one slice. */
export function withObservation(before: Applications, seen: Observation): Applications {
  const known = new Set(before.list.map(({ key }) => key));
  const unknown = Object.keys(seen.work).filter((key) => !known.has(key));
  const busiest = unknown.length <= KEPT.others ? unknown : top(unknown, (key) => seen.work[key] ?? 0, KEPT.others);
  const newcomers = busiest.map((key) => ({ key, ...NEWCOMER }));
  const all = [...before.list, ...newcomers]
    .map((it) => nextApplication(it, before, seen))
    .filter((it) => (it.pause?.length ?? 0) < KEPT.pause);
  const hasBegun = before.observed > 0 || all.some(({ regularity }) => regularity >= FULL_PACE.streak);
  return { observed: before.observed + Number(hasBegun), list: bounded(all) };
}

function bounded(all: readonly Application[]): readonly Application[] {
  if (all.length <= KEPT.regular + KEPT.others) return all;
  const regular = top(all, (it) => it.regularity + Math.min(it.worked, HOUR));
  const others = top(regular.splice(KEPT.regular), (it) => it.usual_work, KEPT.others);
  return [...regular, ...others];
}

function nextApplication(before: Application, all: Applications, seen: Observation): Application {
  const lockout = lockoutOf(before, all, seen);
  const suspect = suspectRefusals(before, all, seen);
  const isLockedOut = total(lockout) > 0;
  const isSuspect = total(suspect) > 0;
  const presence = nextPresence(before, all, seen, isSuspect ? largestFirst(suspect)[0] : undefined);
  const now = Object.assign({ ...before }, nextWork(before, seen, isLockedOut), presence);
  // Nothing is learned from a lockout, or from a pause that may yet turn out to be one.
  if (isLockedOut || isSuspect) return now;
  return Object.assign(now, nextRefusals(before, seen), nextDips(before, seen, now.age));
}

function nextWork(application: Application, seen: Observation, isLockedOut: boolean): Partial<Application> {
  const work = seen.work[application.key];
  const isReturning = work !== undefined && (application.pause?.length ?? 0) >= RETURN_AFTER;
  const age = isReturning ? 1 : application.age + 1;
  const lastWork = movingAverage(Math.min(age, AVERAGE.last))(application.last_work, work);
  const isFullPace = lastWork >= Math.max(FULL_PACE.workPerS, FULL_PACE.share * application.usual_work);
  const usual = movingAverage(isLockedOut ? DAY : Math.min(age, AVERAGE.usual));
  return {
    age,
    usual_work: usual(application.usual_work, work),
    last_work: lastWork,
    slowed: isFullPace ? 0 : application.slowed + 1,
    worked: application.worked + Number(work !== undefined),
  };
}

function nextDips(application: Application, seen: Observation, age: number): Partial<Application> {
  // The first reading of a newcomer has no earlier one to be compared with.
  const isStarting = application.worked === application.age && application.usual_work < WORK_PER_S_MIN;
  if (isStarting || seen.hasTrouble || application.pause?.is_unexpected === true) return {};
  const hourly = movingAverage(Math.min(age, HOUR));
  const isSteady = application.streak >= HOUR && application.slowed === 0;
  return {
    usual_dip: hourly(application.usual_dip, dipOf(application, seen)),
    // The average alone would remember a quiet night for hours.
    usual_idle: isSteady ? 0 : hourly(application.usual_idle, Number(isIdle(application, seen))),
  };
}
