// Follows each application, which is a user in a database, to notice when it is locked out or falls silent. Durations count slices.
import { z } from 'zod';
import type { DeepReadonly } from '../../../client/endpoint.ts';
import { detailParts } from '../details.ts';
import type { Series } from '../model.ts';
import { parseRefusal } from '../refusals.ts';
import { largestFirst, top, total } from '../series.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS, SLICE_MS } from '../tiers.ts';
import { movingAverage } from './usual.ts';

const APPLICATION = z.object({
  /** `detailKey(user, database)`. */
  key: z.string(),
  /** The time since it was first seen, or since it returned after a long pause. */
  age: z.number(),
  /** Statements a second over about 15 minutes, and over about 30 s. */
  usual_work: z.number(),
  last_work: z.number(),
  /** Refused logins a second that did not keep it from working. */
  usual_refusals: z.number(),
  /** The same in the worst minutes of about the last day. Kornak 0.10 lacks the fields that have a default. */
  peak_refusals: z.number().default(0),
  /** Over about an hour: the share of its usual work that a slice lacks, and the share of the slices with next to none. */
  usual_dip: z.number().default(0),
  usual_idle: z.number().default(0),
  /** The time in which it has worked: ever, and during about the last day. */
  worked: z.number().default(0),
  worked_lately: z.number().default(0),
  /** The last pauses that ended its working day, or raised a warning. */
  stops: z.array(z.object({ since_ms: z.number(), length: z.number() })).default([]),
  /** The time in which it worked, minus the time in which it did not. A sudden long pause costs `REGULAR.max`. */
  regularity: z.number(),
  /** For how long it has worked in every slice. */
  streak: z.number(),
  /** The time since it last worked at full pace. */
  slowed: z.number(),
  pause: z
    .object({
      since_ms: z.number(),
      length: z.number(),
      /** It stopped at full pace, and no failure explains that. */
      is_sudden: z.boolean(),
      /** It stopped at full pace, although it does not usually pause. */
      is_unexpected: z.boolean(),
      /** It stopped after working for an hour without a break, or unexpectedly. */
      is_stop: z.boolean().default(false),
      /** Its work has ended, so later refusals are no lockout. */
      is_finished: z.boolean(),
      work_before: z.number(),
      /** The `refusalKey` of its last unusual refusal. */
      refusal: z.string().optional(),
    })
    .optional(),
});
type Application = DeepReadonly<z.output<typeof APPLICATION>>;
type Pause = NonNullable<Application['pause']>;

export const APPLICATIONS = z.object({
  /** The time since an application first worked steadily. */
  observed: z.number(),
  list: z.array(APPLICATION),
});
export type Applications = DeepReadonly<z.output<typeof APPLICATIONS>>;

export const NO_APPLICATIONS: Applications = { observed: 0, list: [] };

export interface Observation {
  readonly at: number;
  readonly work: Series;
  readonly refusals: Series;
  /** `requests_failing` explains any pause. */
  readonly hasTrouble: boolean;
}

const MINUTE = MINUTE_MS / SLICE_MS;
const HOUR = HOUR_MS / SLICE_MS;
const DAY = DAY_MS / SLICE_MS;
const AVERAGE = { last: 3, usual: 15 * MINUTE, dip: HOUR, peak: DAY, whileLockedOut: DAY, forgetAfter: 2 * HOUR };
/** It has recently worked, and its refusals have grown by `factor`. */
const LOCKED_OUT = { age: 3, workPerS: 0.2, factor: 3 };
/** It has stopped, although few slices are usually `idle`. With the judge's minute, a `pause` is longer than a deploy's. */
const STOPPED = { idle: 0.08, pause: 4 };
/** It lacks `dip` of its work, and `dipFactor` times the usual. The refusals are frequent, and each stands for at most `statements`. */
const SLOWED = { dip: 0.3, dipFactor: 5, refusalsPerS: 0.5, statements: 50 };
/** It has lost this much, and was at full pace at most `slowed` ago. */
const LOSS = { workPerS: 2, slowed: 3 * MINUTE };
/** Up to this dip, refusals have done no harm. */
const HARMLESS_DIP = 0.1;
/** The probability below which a pause is no chance. */
const OVERDUE = 1e-6;
/** A refusal without a user counts for the applications that work for at least this share of the time of the busiest. */
const NAMELESS_SHARE = 0.1;
/** Traffic that has faded below this pauses by chance. */
const FULL_PACE = { streak: 2 * MINUTE, workPerS: 1, share: 0.5, slowed: MINUTE };
/** A health check or an operator's test does not end a silence. */
const TRICKLE = { workPerS: 0.5, streak: 3 };
const FINISHED = { withoutRefusals: 3 * MINUTE, always: 24 * HOUR };
/** The regularity from which a pause is unexpected: half of the observed time, within these bounds. A daily job never reaches `max`. */
const REGULAR = { min: 5 * MINUTE, max: 25 * HOUR };
const REGULARITY_MAX = 3 * REGULAR.max;
const SILENCE = { from: 2 * MINUTE, until: HOUR };
/** A pause is a habit if an earlier one began at the same time of day. The margin covers a change to daylight saving time. */
const HABIT = { marginMs: 75 * MINUTE_MS, memoryMs: 15 * DAY_MS, stops: 5, lengthFactor: 2 };
const NEWCOMER = {
  age: 0,
  usual_work: 0,
  last_work: 0,
  usual_refusals: 0,
  peak_refusals: 0,
  usual_dip: 0,
  usual_idle: 0,
  worked: 0,
  worked_lately: 0,
  stops: [],
  regularity: 0,
  streak: 0,
  slowed: HOUR,
};
const KEPT = { regular: 30, others: 20, pause: 8 * DAY };

/** The refusals that keep an application from its usual work. Those of a scanner or of an old job are left out. */
export function lockouts(all: Applications, seen: Observation): Series {
  return Object.fromEntries(all.list.flatMap((it) => Object.entries(lockoutOf(it, all, seen))));
}

/** The refusals that may be those of each application, whether or not it has worked lately. A retired user has none. */
export function refusalsByApplication(all: Applications, seen: Observation): ReadonlyMap<string, Series> {
  const wanted = all.list.filter((it) => total(seen.refusals) > 0 && !hasSuccessor(it, all, LOCKED_OUT.age));
  return new Map(wanted.map((it) => [it.key, ownRefusals(it, all, seen)]));
}

/** Whether it is refused unusually often, in a pause that is too long for chance. */
export function isOverdue(key: string, all: Applications, seen: Observation): boolean {
  const it = all.list.find((each) => each.key === key);
  return (
    it?.pause !== undefined && it.usual_idle ** it.pause.length <= OVERDUE && total(suspectRefusals(it, all, seen)) > 0
  );
}

/** Whether it has just lost work. A job of any other application cannot have taken its connections. */
export function hasLostWork(key: string, { list }: Applications, seen: Observation): boolean {
  const it = list.find((each) => each.key === key);
  return it !== undefined && it.slowed <= LOSS.slowed && dipOf(it, seen) * it.usual_work >= LOSS.workPerS;
}

/** The applications that are silent unexpectedly, busiest first. */
export function silentApplications({ list }: Applications): readonly (Pause & { readonly key: string })[] {
  const silent = list.flatMap(({ key, pause, stops }) =>
    pause?.is_unexpected === true && pause.length >= SILENCE.from && !isHabit(pause, stops) ? [{ ...pause, key }] : [],
  );
  return silent.length < 2 ? silent : top(silent, (it) => it.work_before);
}

function isHabit({ since_ms: sinceMs, length }: Pause, stops: Application['stops']): boolean {
  return stops.some((stop) => {
    const agoMs = sinceMs - stop.since_ms + HABIT.marginMs;
    const isSameTime = agoMs >= DAY_MS && agoMs < HABIT.memoryMs && agoMs % DAY_MS <= 2 * HABIT.marginMs;
    return isSameTime && length <= HABIT.lengthFactor * stop.length;
  });
}

export function isRegular({ regularity }: Application, { observed }: Applications): boolean {
  return regularity >= Math.min(REGULAR.max, Math.max(REGULAR.min, observed / 2));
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
  const regular = top(all, (it) => it.regularity + it.worked_lately);
  const others = top(regular.splice(KEPT.regular), (it) => it.usual_work, KEPT.others);
  return [...regular, ...others];
}

/** Whether it has done enough recent work to be locked out. */
function isActive({ age, usual_work: usualWork, pause }: Application): boolean {
  return age >= LOCKED_OUT.age && usualWork >= LOCKED_OUT.workPerS && pause?.is_finished !== true;
}

export function refusalsOf(applications: readonly Pick<Application, 'key'>[], refusals: Series): Series {
  return Object.fromEntries(applications.flatMap(({ key }) => Object.entries(refusalsFor(key, refusals))));
}

/** A log may lack the user or the database. PgBouncer refuses some logins before it has noted either. */
function refusalsFor(key: string, refusals: Series, mayBeNameless = true): Series {
  const isOwn = (refusal: string): boolean => {
    const [[user, database], it] = [detailParts(key), parseRefusal(refusal)];
    if (it.user !== '') return it.user === user && [database, ''].includes(it.database);
    return mayBeNameless && (it.database === '' ? it.pooler !== '' : it.database === database);
  };
  return Object.fromEntries(Object.entries(refusals).filter(([refusal]) => isOwn(refusal)));
}

/** Its refusals by name. Unless they are unusual, those without a name may be its own. */
function ownRefusals(application: Application, { list }: Applications, { refusals }: Observation): Series {
  const { key, worked_lately: worked, peak_refusals: peak, pause } = application;
  const named = refusalsFor(key, refusals, false);
  const isMinor = list.some((other) => worked < NAMELESS_SHARE * other.worked_lately);
  if (isUnusual(named, peak) || isMinor || pause?.is_finished === true) return named;
  const nameless = Object.entries(refusalsFor(key, refusals)).filter(([refusal]) => !(refusal in named));
  return nameless.length === 0 ? named : Object.fromEntries(nameless);
}

function perSecond(refusals: Series): number {
  return (1_000 * total(refusals)) / SLICE_MS;
}

/** Rare refusals also vary by chance, by about the square root of their number. */
function isUnusual(refusals: Series, usualPerS: number): boolean {
  const usual = (usualPerS * SLICE_MS) / 1_000;
  return total(refusals) > LOCKED_OUT.factor * (usual + Math.sqrt(usual));
}

function isIdle({ key }: Application, { work }: Observation): boolean {
  return (work[key] ?? 0) < LOCKED_OUT.workPerS;
}

function dipOf({ key, usual_work: usualWork }: Application, { work }: Observation): number {
  return work[key] === undefined ? 1 : Math.max(0, 1 - work[key] / usualWork);
}

/** Its refusals, if they are unusual and it has stopped at an unusual time. */
function suspectRefusals(application: Application, all: Applications, seen: Observation): Series {
  const { key, usual_refusals: usualRefusals, pause, stops } = application;
  if (key in seen.work || !isActive(application) || (pause !== undefined && isHabit(pause, stops))) return {};
  const refusals = ownRefusals(application, all, seen);
  return isUnusual(refusals, usualRefusals) ? refusals : {};
}

/** The refusals that explain its missing work. Those that may be a scanner's or an old job's count only after a longer pause. */
function lockoutOf(application: Application, all: Applications, seen: Observation): Series {
  if (total(seen.refusals) === 0 || !isActive(application) || hasSuccessor(application, all, LOCKED_OUT.age)) return {};
  const { key, usual_idle: usualIdle, peak_refusals: peak, pause } = application;
  const hasStopped = isIdle(application, seen) && usualIdle <= STOPPED.idle;
  const named = refusalsFor(key, seen.refusals, false);
  const refused = perSecond(named);
  if (refused > LOCKED_OUT.factor * peak && (hasStopped || explainsDip(application, seen, refused))) return named;
  return hasStopped && (pause?.length ?? 0) >= STOPPED.pause ? suspectRefusals(application, all, seen) : {};
}

function explainsDip(application: Application, seen: Observation, refusedPerS: number): boolean {
  const dip = dipOf(application, seen);
  const needed = Math.max(SLOWED.refusalsPerS, (dip * application.usual_work) / SLOWED.statements);
  return dip >= Math.max(SLOWED.dip, SLOWED.dipFactor * application.usual_dip) && refusedPerS >= needed;
}

function nextWork(application: Application, seen: Observation, isLockedOut: boolean): Partial<Application> {
  const work = seen.work[application.key];
  const isReturning = work !== undefined && (application.pause?.length ?? 0) >= AVERAGE.forgetAfter;
  const age = isReturning ? 1 : application.age + 1;
  const lastWork = movingAverage(Math.min(age, AVERAGE.last))(application.last_work, work);
  const isFullPace = lastWork >= Math.max(FULL_PACE.workPerS, FULL_PACE.share * application.usual_work);
  const usual = movingAverage(isLockedOut ? AVERAGE.whileLockedOut : Math.min(age, AVERAGE.usual));
  return {
    age,
    usual_work: usual(application.usual_work, work),
    last_work: lastWork,
    slowed: isFullPace ? 0 : application.slowed + 1,
    worked: application.worked + Number(work !== undefined),
    worked_lately: application.worked_lately * (1 - 1 / DAY) + Number(work !== undefined),
  };
}

/** What is usual for it. Nothing is learned from a lockout, or from a pause that may yet turn out to be one. */
function nextHabits(application: Application, all: Applications, seen: Observation, age: number): Partial<Application> {
  const hasRefusals = total(seen.refusals) > 0;
  if (hasRefusals && total(suspectRefusals(application, all, seen)) > 0) return {};
  const [refused, dip] = [hasRefusals ? perSecond(ownRefusals(application, all, seen)) : 0, dipOf(application, seen)];
  const { usual_refusals: usualRefusals, peak_refusals: peak, usual_dip: usualDip, usual_idle: idle } = application;
  const named = hasRefusals && dip <= HARMLESS_DIP ? perSecond(refusalsFor(application.key, seen.refusals, false)) : 0;
  const isOrdinary = !seen.hasTrouble && application.pause?.is_unexpected !== true;
  const hourly = movingAverage(isOrdinary ? Math.min(age, AVERAGE.dip) : Infinity);
  return {
    usual_refusals: movingAverage(Math.min(age, AVERAGE.usual))(usualRefusals, refused),
    peak_refusals: movingAverage(named > peak ? MINUTE : AVERAGE.peak)(peak, named),
    usual_dip: hourly(usualDip, dip),
    usual_idle: hourly(idle, Number(isIdle(application, seen))),
  };
}

function nextApplication(before: Application, all: Applications, seen: Observation): Application {
  const isLockedOut = total(lockoutOf(before, all, seen)) > 0;
  const work = nextWork(before, seen, isLockedOut);
  const habits = isLockedOut ? {} : nextHabits(before, all, seen, work.age ?? 1);
  return Object.assign({ ...before }, work, habits, nextPresence(before, all, seen));
}

function nextPresence(
  application: Application,
  all: Applications,
  seen: Observation,
): Pick<Application, 'regularity' | 'streak' | 'pause' | 'stops'> {
  const [{ regularity, stops }, work] = [application, seen.work[application.key]];
  const streak = work === undefined ? 0 : application.streak + 1;
  const mayTrickle = application.pause?.is_unexpected === true && streak < TRICKLE.streak;
  if (work !== undefined && !(mayTrickle && work < TRICKLE.workPerS)) {
    const grown = Math.min(REGULARITY_MAX, regularity + 1);
    return { regularity: grown, streak, pause: undefined, stops: stopsAfterPause(application) };
  }
  const pause = nextPause(application, all, seen);
  const cost = pause.is_sudden && pause.length === SILENCE.from ? REGULAR.max : Number(!seen.hasTrouble);
  return { regularity: Math.max(0, regularity - cost), streak, pause, stops };
}

function stopsAfterPause({ pause, stops }: Application): Application['stops'] {
  if (pause?.is_stop !== true || pause.length < SILENCE.from) return stops;
  return [...stops, { since_ms: pause.since_ms, length: pause.length }].slice(-HABIT.stops);
}

function nextPause(application: Application, all: Applications, seen: Observation): Pause {
  const before = application.pause ?? newPause(application, all, seen.at);
  const [refusal] = total(seen.refusals) === 0 ? [] : largestFirst(suspectRefusals(application, all, seen));
  const isOrdinary = !before.is_unexpected && before.refusal === undefined;
  return {
    ...before,
    length: before.length + 1,
    is_sudden: before.is_sudden && !seen.hasTrouble,
    is_stop: before.is_stop && !seen.hasTrouble,
    is_unexpected: before.is_unexpected && before.length < SILENCE.until && !hasSuccessor(application, all, MINUTE),
    is_finished: before.is_finished || before.length >= (isOrdinary ? FINISHED.withoutRefusals : FINISHED.always),
    refusal: refusal ?? before.refusal,
  };
}

function newPause(application: Application, all: Applications, at: number): Pause {
  const isSudden = application.streak >= FULL_PACE.streak && application.slowed <= FULL_PACE.slowed;
  // After a stop, the first work may only be a job's.
  const isBack = application.stops.every(
    (stop) => at >= stop.since_ms + SLICE_MS * (stop.length + Math.min(HOUR, stop.length)),
  );
  const isUnexpected = isSudden && isBack && isRegular(application, all);
  return {
    since_ms: at,
    length: 0,
    is_sudden: isSudden,
    is_unexpected: isUnexpected,
    is_stop: isUnexpected || application.streak >= HOUR,
    is_finished: false,
    work_before: application.usual_work,
  };
}

/** Another user has recently taken over its work in the database, as in a password rotation with two users. */
function hasSuccessor({ key, age, pause }: Application, { list }: Applications, streakMin: number): boolean {
  if (pause === undefined) return false;
  const [, database] = detailParts(key);
  const recently = pause.length + Math.min(AVERAGE.usual, (age - pause.length) / 2);
  return list
    .filter((other) => other.key !== key && detailParts(other.key)[1] === database)
    .filter((other) => other.streak >= streakMin && other.streak <= recently)
    .some((other) => other.last_work >= FULL_PACE.share * pause.work_before);
}
