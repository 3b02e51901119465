// Decides whether refused logins keep an application from its work. Both the refusals and the loss of work must be unusual for it,
// so those of a scanner or of a forgotten job do not count. Durations count slices.
import { detailKey, detailParts } from '../details.ts';
import type { Series } from '../model.ts';
import { parseRefusal, refusalKey } from '../refusals.ts';
import { added, total } from '../series.ts';
import { SLICE_MS } from '../tiers.ts';
import {
  ANY_REASON,
  type Application,
  type Applications,
  AVERAGE,
  DAY,
  dipOf,
  HOUR,
  isIdle,
  MINUTE,
  type Observation,
  standingOf,
  WORK_PER_S_MIN,
} from './application.ts';
import { beganWithoutRefusals, hasSuccessor, isBetweenBursts, isHabit } from './pauses.ts';
import { movingAverage } from './usual.ts';

const AGE_MIN = 3;
const RETURN_MIN = 2 * MINUTE;
/** Refusals are unusual when they have grown by this factor. */
const FACTOR = 3;
/** It has stopped, although few slices are usually `idle`. With the judge's minute, a `pause` is longer than a deploy's. */
const STOPPED = { idle: 0.08, pause: 4 };
/** It lacks `dip` of its work, and `dipFactor` times the usual. With fewer than `refusalsPerS`, it must lack `deepDip`. */
const SLOWED = { dip: 0.3, dipFactor: 5, refusalsPerS: 0.5, deepDip: 0.8 };
/** Up to this dip, refusals have done no harm. */
const HARMLESS_DIP = 0.1;
/** The probability below which a pause is no chance. */
const OVERDUE = 1e-6;
const FORGOTTEN_PER_S = 1e-4;
const PEAK_MEMORY = 4 * DAY;
const SLICE_S = SLICE_MS / 1_000;
const NONE: Series = {};

/** The refusals that keep any application from its usual work. */
export function lockouts(all: Applications, seen: Observation): Series {
  // A refusal that lacks a name can match several applications, and counts once.
  const found = new Map(
    all.list.flatMap((it) =>
      Object.entries(lockoutOf(it, all, seen)).map(([refusal, count]) => [
        refusal,
        { [withNames(refusal, it.key)]: count },
      ]),
    ),
  );
  return added([...found.values()]);
}

/** PostgreSQL's message often has only the user or only the database, and setup's log_line_prefix has neither. */
function withNames(refusal: string, applicationKey: string): string {
  const login = parseRefusal(refusal);
  const [user = '', database = ''] = detailParts(applicationKey);
  return login.pooler === '' ? refusalKey({ ...login, user, database }) : refusal;
}

export function lockoutOf(application: Application, all: Applications, seen: Observation): Series {
  if (!hasRefusals(seen) || !isActive(application) || hasSuccessor(application, all, AGE_MIN)) return NONE;
  const { key, peak_refusals: peak, peak_nameless: peaks } = application;
  const named = refusalsFor(key, seen.refusals, false);
  if (total(named) / SLICE_S > FACTOR * peak && explainsLoss(application, seen, named)) return named;
  const unusual = Object.entries(unusualRefusals(application, all, seen, peaks));
  const counted = Object.fromEntries(unusual.filter(([refusal]) => hasWaitedFor(refusal, application, seen)));
  return explainsLoss(application, seen, counted) ? counted : NONE;
}

/** A refusal at a rate that did no harm counts only after a longer and deep loss, and one without any name only after a longer stop. */
function hasWaitedFor(refusal: string, application: Application, seen: Observation): boolean {
  const { pause, slowed } = application;
  const { user, database } = parseRefusal(refusal);
  if (user !== '') return (pause?.length ?? slowed) >= STOPPED.pause && dipOf(application, seen) >= SLOWED.deepDip;
  return database !== '' || (hasStopped(application, seen) && (pause?.length ?? 0) >= STOPPED.pause);
}

/** Its unusual refusals, if it has stopped. */
export function suspectRefusals(application: Application, all: Applications, seen: Observation): Series {
  const isSuspect = hasRefusals(seen) && !(application.key in seen.work) && isActive(application);
  return isSuspect ? unusualRefusals(application, all, seen, NONE) : NONE;
}

/** There are none at the end of its working day. `peaks` are further rates that count as usual. */
function unusualRefusals(application: Application, all: Applications, seen: Observation, peaks: Series): Series {
  const { key, usual_by_reason: usualByReason, pause, stops } = application;
  const nights = stops.filter(({ length }) => length >= HOUR);
  if (pause && isHabit(pause, nights)) return NONE;
  // Only their timing connects refusals without a user to the stop. Later ones may be a scanner's.
  const needsName = pause !== undefined && beganWithoutRefusals(pause);
  const refusals = needsName ? refusalsFor(key, seen.refusals, false) : ownRefusals(application, all, seen);
  const counts = byReason(refusals);
  const isUnusual = (reason: string): boolean => {
    // Rare refusals also vary by chance, by about the square root of their number.
    const usual =
      (Math.max(usualByReason[reason] ?? 0, peaks[reason] ?? 0) + (usualByReason[ANY_REASON] ?? 0)) * SLICE_S;
    return (counts[reason] ?? 0) > FACTOR * (usual + Math.sqrt(usual));
  };
  return Object.fromEntries(Object.entries(refusals).filter(([refusal]) => isUnusual(reasonOf(refusal))));
}

/** Whether this refusal is unusually frequent for the application, in a pause that is too long for chance. */
export function isOverdue(key: string, refusal: string, all: Applications, seen: Observation): boolean {
  const it = all.list.find((each) => each.key === key);
  if (it?.pause === undefined || isBetweenBursts(it)) return false;
  return it.usual_idle ** it.pause.length <= OVERDUE && refusal in suspectRefusals(it, all, seen);
}

/** The refusals that may be those of each application, whether or not it has worked lately. A retired user has none. */
export function refusalsByApplication(all: Applications, seen: Observation): readonly (readonly [string, Series])[] {
  const wanted = hasRefusals(seen) ? all.list.filter((it) => !hasSuccessor(it, all, AGE_MIN)) : [];
  return wanted.map(({ key, pause }) => [key, refusalsFor(key, seen.refusals, pause?.is_finished !== true)]);
}

export function refusalsOf(applications: readonly Pick<Application, 'key'>[], refusals: Series): Series {
  return Object.fromEntries(applications.flatMap(({ key }) => Object.entries(refusalsFor(key, refusals, true))));
}

/** Learns from a slice in which it was not locked out. */
export function nextRefusals(application: Application, seen: Observation): Partial<Application> {
  const { key, age, usual_by_reason: before, peak_refusals: peak } = application;
  const counts = hasRefusals(seen) ? byReason(refusalsFor(key, seen.refusals, true)) : NONE;
  const usual = movingAverage(Math.min(age + 1, AVERAGE.usual));
  const rates = Object.keys({ ...before, ...counts })
    .map((reason) => [reason, usual(before[reason] ?? 0, (counts[reason] ?? 0) / SLICE_S)] as const)
    .filter(([, rate]) => rate >= FORGOTTEN_PER_S);
  const isHarmless = hasRefusals(seen) && dipOf(application, seen) <= HARMLESS_DIP;
  const named = isHarmless ? total(refusalsFor(key, seen.refusals, false)) / SLICE_S : 0;
  const usualByReason = Object.fromEntries(rates);
  return {
    usual_refusals: total(usualByReason),
    usual_by_reason: usualByReason,
    peak_refusals: movingAverage(named > peak ? MINUTE : DAY)(peak, named),
    peak_nameless: nextNamelessPeaks(application.peak_nameless, usualByReason, isHarmless ? counts : NONE),
  };
}

/** A peak rises no faster than the usual rate. Otherwise, the first servers of a bad deploy would excuse the refusals of all. */
function nextNamelessPeaks(before: Series, usual: Series, harmless: Series): Series {
  const peaks = Object.keys({ ...before, ...harmless })
    .filter((reason) => detailParts(reason)[0] === '')
    .map((reason) => {
      const rate = Math.min(usual[reason] ?? 0, (harmless[reason] ?? 0) / SLICE_S);
      return [reason, Math.max(rate, movingAverage(PEAK_MEMORY)(before[reason] ?? 0, 0))] as const;
    });
  return Object.fromEntries(peaks.filter(([, rate]) => rate >= FORGOTTEN_PER_S));
}

function hasStopped(application: Application, seen: Observation): boolean {
  return isIdle(application, seen) && isRarelyIdle(application);
}

/** Its averages start again after a long pause, and one visitor would then make them say that it is never idle. */
function isRarelyIdle({ age, worked, pause, usual_idle: usualIdle }: Application): boolean {
  const hasJustReturned = worked > age && age - (pause?.length ?? 0) < RETURN_MIN;
  return usualIdle <= STOPPED.idle && !hasJustReturned;
}

function hasRefusals({ refusals }: Observation): boolean {
  return Object.keys(refusals).length > 0;
}

/** Whether it has done enough recent work to be locked out. */
function isActive({ age, usual_work: usualWork, pause }: Application): boolean {
  return age >= AGE_MIN && usualWork >= WORK_PER_S_MIN && pause?.is_finished !== true;
}

/** Whether it lacks unusually much work, and the refusals are frequent enough to be the cause. */
function explainsLoss(application: Application, seen: Observation, refusals: Series): boolean {
  if (hasStopped(application, seen)) return true;
  const dip = dipOf(application, seen);
  const isFrequent = total(refusals) / SLICE_S >= SLOWED.refusalsPerS;
  // Only `hasStopped` can tell a full stop from a usual pause.
  if (!isFrequent && !(application.key in seen.work)) return false;
  const needed = isFrequent ? SLOWED.dip : SLOWED.deepDip;
  return dip >= Math.max(needed, SLOWED.dipFactor * application.usual_dip);
}

/** A migration or a short job stops by itself, so refusals without a user raise no critical alert for it. In a new cluster, all are new. */
function ownRefusals(application: Application, { list }: Applications, { refusals }: Observation): Series {
  const { key, pause } = application;
  const standing = standingOf(application);
  const isNew = standing < HOUR && list.some((other) => standingOf(other) > 2 * standing);
  return refusalsFor(key, refusals, !isNew && pause?.is_finished !== true);
}

/** A log may lack the user or the database. PgBouncer refuses some logins before it has noted either. */
function refusalsFor(key: string, refusals: Series, withNameless: boolean): Series {
  const [user, database] = detailParts(key);
  const isOwn = (refusal: string): boolean => {
    const it = parseRefusal(refusal);
    if (it.user !== '') return it.user === user && [database, ''].includes(it.database);
    return withNameless && (it.database === '' ? it.pooler !== '' : it.database === database);
  };
  return Object.fromEntries(Object.entries(refusals).filter(([refusal]) => isOwn(refusal)));
}

function reasonOf(refusal: string): string {
  const { user, reason } = parseRefusal(refusal);
  return detailKey(user, reason);
}

function byReason(refusals: Series): Series {
  return added(Object.entries(refusals).map(([refusal, count]) => ({ [reasonOf(refusal)]: count })));
}
