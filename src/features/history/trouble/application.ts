// What the leader remembers about each application, which is a user in a database. Durations count slices.
import { z } from 'zod';
import type { DeepReadonly } from '../../../client/endpoint.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import type { Series } from '../model.ts';
import { SLICE_MS } from '../tiers.ts';

/** The key for the usual refusals that Kornak 0.10 has stored without their reason. They fade as the reasons are learned. */
export const ANY_REASON = '';

const APPLICATION = z.object({
  /** `detailKey(user, database)`. */
  key: z.string(),
  /** The time since it was first seen, or since it returned after a long pause. */
  age: z.number(),
  /** Statements a second over about 15 minutes, and over about 30 s. */
  usual_work: z.number(),
  last_work: z.number(),
  /** Refused logins a second that did not keep it from working. 0.13.0 requires it. Kornak 0.10 stored none of the fields with a default. */
  usual_refusals: z.number().optional(),
  /** The same by `detailKey(user, reason)`, or `ANY_REASON`. */
  usual_by_reason: z.record(z.string(), z.number()).default({}),
  /** Those with its name, in the worst minutes of about the last day. */
  peak_refusals: z.number().default(0),
  /** The highest of `usual_by_reason` without a name that did no harm. It fades slowly, because scanners come back after days. */
  peak_nameless: z.record(z.string(), z.number()).default({}),
  /** Over about an hour: the share of its usual work that a slice lacks, and the share of the slices with next to none. */
  usual_dip: z.number().default(0),
  usual_idle: z.number().default(0),
  /** The time in which it has worked. */
  worked: z.number().default(0),
  /** The length of its previous pause. */
  last_pause: z.number().default(0),
  /** The last pauses that ended its working day, or raised a warning. */
  stops: z.array(z.object({ since_ms: z.number(), length: z.number() })).default([]),
  /** The time in which it worked, minus the time in which it did not. A sudden long pause costs a day. */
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
export type Application = DeepReadonly<z.output<typeof APPLICATION>>;
export type Pause = NonNullable<Application['pause']>;

/** Without this, a forgotten job that Kornak 0.10 was used to would look like a new lockout after the update. */
function withEarlierRefusals(application: Application): Application {
  const { usual_refusals: rate = 0, usual_by_reason: byReason } = application;
  if (rate === 0 || Object.keys(byReason).length > 0) return application;
  return { ...application, usual_by_reason: { [ANY_REASON]: rate }, peak_refusals: rate };
}

export const APPLICATIONS = z.object({
  /** The time since an application first worked steadily. */
  observed: z.number(),
  list: z.array(APPLICATION.transform(withEarlierRefusals)),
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

export const MINUTE = MINUTE_MS / SLICE_MS;
export const HOUR = HOUR_MS / SLICE_MS;
export const DAY = DAY_MS / SLICE_MS;
/** The slices in the averages of its last and its usual work. */
export const AVERAGE = { last: 3, usual: 15 * MINUTE };
/** Less is a health check or a single long statement. */
export const WORK_PER_S_MIN = 0.2;

/** For how long it has worked, but at most since it returned after a long pause. */
export function standingOf({ age, worked }: Application): number {
  return Math.min(age, worked);
}

export function isIdle({ key }: Application, { work }: Observation): boolean {
  return (work[key] ?? 0) < WORK_PER_S_MIN;
}

/** The share of its usual work that it lacks. */
export function dipOf({ key, usual_work: usualWork }: Application, { work }: Observation): number {
  return work[key] === undefined ? 1 : Math.max(0, 1 - work[key] / usualWork);
}
