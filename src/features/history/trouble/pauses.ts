// Follows the pauses in an application's work, to notice when it falls silent. Durations count slices.
import { DAY_MS, MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import { detailParts } from '../details.ts';
import { top } from '../series.ts';
import { SLICE_MS } from '../tiers.ts';
import {
  type Application,
  type Applications,
  AVERAGE,
  HOUR,
  MINUTE,
  type Observation,
  type Pause,
  standingOf,
} from './application.ts';

/** Traffic that has faded below this pauses by chance. */
export const FULL_PACE = { streak: 2 * MINUTE, workPerS: 1, share: 0.5, slowed: MINUTE };
/** A health check or an operator's test does not end a silence. */
const TRICKLE = { workPerS: 0.5, streak: 3 };
const FINISHED = { withoutRefusals: 3 * MINUTE, always: 24 * HOUR };
/** The regularity from which a pause is unexpected: half of the observed time, within these bounds. A daily job never reaches `max`. */
const REGULAR = { min: 5 * MINUTE, max: 25 * HOUR };
const REGULARITY_MAX = 3 * REGULAR.max;
const SILENCE = { from: 2 * MINUTE, until: HOUR };
/** A pause is a habit if an earlier one began at the same time of day. The margin covers a change to daylight saving time. */
const HABIT = { marginMs: 75 * MINUTE_MS, memoryMs: 15 * DAY_MS, stops: 5, lengthFactor: 2 };

/** The applications that are silent unexpectedly, busiest first. */
export function silentApplications({ list }: Applications): readonly (Pause & { readonly key: string })[] {
  const silent = list.flatMap(({ key, pause, stops }) =>
    pause?.is_unexpected === true && pause.length >= SILENCE.from && !isHabit(pause, stops) ? [{ ...pause, key }] : [],
  );
  return silent.length < 2 ? silent : top(silent, (it) => it.work_before);
}

export function isHabit({ since_ms: sinceMs, length }: Pause, stops: Application['stops']): boolean {
  return stops.some((stop) => {
    const agoMs = sinceMs - stop.since_ms + HABIT.marginMs;
    const isSameTime = agoMs >= DAY_MS && agoMs < HABIT.memoryMs && agoMs % DAY_MS <= 2 * HABIT.marginMs;
    return isSameTime && length <= HABIT.lengthFactor * stop.length;
  });
}

/** It works in bursts, as a queue's workers do, and this pause is like the one before. */
export function isBetweenBursts({ pause, last_pause: lastPause }: Application): boolean {
  return pause !== undefined && !pause.is_stop && pause.length <= HABIT.lengthFactor * lastPause;
}

/** It stopped some minutes ago, and no unusual refusal has followed. */
export function beganWithoutRefusals({ length, refusal }: Pause): boolean {
  return refusal === undefined && length >= FINISHED.withoutRefusals;
}

export function isRegular({ regularity }: Application, { observed }: Applications): boolean {
  return regularity >= Math.min(REGULAR.max, Math.max(REGULAR.min, observed / 2));
}

/** `refusal` is its most frequent unusual one in this slice. */
export function nextPresence(
  application: Application,
  all: Applications,
  seen: Observation,
  refusal: string | undefined,
): Pick<Application, 'regularity' | 'streak' | 'pause' | 'last_pause' | 'stops'> {
  const { regularity, last_pause: lastPause, stops } = application;
  const work = seen.work[application.key];
  const streak = work === undefined ? 0 : application.streak + 1;
  const mayTrickle = application.pause?.is_unexpected === true && streak < TRICKLE.streak;
  if (work !== undefined && !(mayTrickle && work < TRICKLE.workPerS)) {
    const grown = Math.min(REGULARITY_MAX, regularity + 1);
    const ended = application.pause?.length ?? lastPause;
    return { regularity: grown, streak, pause: undefined, last_pause: ended, stops: stopsAfterPause(application) };
  }
  const pause = nextPause(application, all, seen, refusal);
  const cost = pause.is_sudden && pause.length === SILENCE.from ? REGULAR.max : Number(!seen.hasTrouble);
  return { regularity: Math.max(0, regularity - cost), streak, pause, last_pause: lastPause, stops };
}

function stopsAfterPause({ pause, stops }: Application): Application['stops'] {
  if (pause?.is_stop !== true || pause.length < SILENCE.from) return stops;
  return [...stops, { since_ms: pause.since_ms, length: pause.length }].slice(-HABIT.stops);
}

function nextPause(application: Application, all: Applications, seen: Observation, refusal: string | undefined): Pause {
  const before = application.pause ?? newPause(application, all, seen.at);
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
  // A calm server's statements are read once a minute, so a small site can seem to work without a break.
  const isBusy = application.usual_work >= FULL_PACE.workPerS;
  const isUnexpected = isSudden && isBack && isBusy && isRegular(application, all);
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

/** Another user has recently taken over its work in the database, as in a password rotation with two users. A job that comes and goes has not. */
export function hasSuccessor({ key, age, pause }: Application, { list }: Applications, streakMin: number): boolean {
  if (pause === undefined) return false;
  const [, database] = detailParts(key);
  const recently = pause.length + Math.min(AVERAGE.usual, (age - pause.length) / 2);
  return list
    .filter((other) => other.key !== key && detailParts(other.key)[1] === database)
    .filter((other) => other.streak >= streakMin && other.streak <= recently && standingOf(other) < pause.length + HOUR)
    .some((other) => other.last_work >= FULL_PACE.share * pause.work_before);
}
