// Decides when the applications' trouble begins and ends, and which slices to learn from.
import { DAY_MS, MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import { SLICE_MS } from '../tiers.ts';
import { meanReading, type Reading } from './reading.ts';
import { paceOf, type Symptom, symptomIn, TO_BEGIN, TO_LAST, WHILE_YOUNG, worksBesideSleepers } from './symptom.ts';
import { learned, NOTHING_USUAL, type Usual } from './usual.ts';

export interface Judgement {
  readonly usual: Usual;
  /** Set while the trouble lasts. Nothing is learned in that time. */
  readonly sinceMs?: number | undefined;
  /** What the clients have experienced. Undefined without trouble, and until there are enough slices. */
  readonly symptom?: Symptom | undefined;
  /** The last slices, oldest first. */
  readonly window: readonly Readonly<{
    at: number;
    /** When trouble that shows in this slice began. Sleeping sessions are taken for polling ones at first. */
    beganMs: number;
    reading: Reading;
    wasCounted: boolean;
    isBad: boolean;
    isWaiting: boolean;
  }>[];
}

/** With fewer slices, the usual level is not known yet. */
const YOUNG_SLICES = 3;
/** A minute touches seven slices. Trouble begins with `bad` of them, and ends with `calm` good ones in a row. */
const WINDOW = { slices: 7, bad: 5, calm: 4, spanMaxMs: 3 * MINUTE_MS };
/** Sessions still count as polling for this many slices after a call. */
const POLL_SLICES = 3;

export function isDecided({ window }: Judgement): boolean {
  return window.length === WINDOW.slices;
}

/** Adds the slice that started `at`. */
export function judged(before: Judgement, at: number, recorded: Reading): Judgement {
  const reading = withPolling(withLastCalls(recorded, before), before);
  const { usual, sinceMs } = before;
  const limits = limitsAfter(before);
  const own = symptomIn(reading, usual, limits);
  const beganMs = at - pollingMs(reading, before);
  const window = [
    ...before.window.filter((it) => Math.abs(at - it.at) < WINDOW.spanMaxMs),
    {
      at,
      beganMs,
      reading,
      wasCounted: recorded.hasCalls,
      isBad: own !== undefined,
      isWaiting: own?.isWaiting === true,
    },
  ].slice(-WINDOW.slices);
  const now = { ...before, window };
  if (sinceMs === undefined) return withoutTrouble(now, limits);
  if (!isDecided(now)) return now;
  const minute = minuteOf(now);
  // An application that has got its work done like this for a day has changed its habits.
  if (at - sinceMs > DAY_MS && paceOf(minute, usual) > limits.pace)
    return { usual: window.reduce((all, it) => learned(all, it.reading), NOTHING_USUAL), window: [] };
  const lastBad = window.slice(-WINDOW.calm).findLast(({ isBad }) => isBad);
  if (lastBad === undefined) return { usual, window };
  return { ...now, symptom: symptomIn(minute, usual, limits) ?? symptomIn(lastBad.reading, usual, limits) };
}

function limitsAfter({ usual, sinceMs, window }: Judgement): typeof TO_BEGIN {
  if (sinceMs !== undefined) return TO_LAST;
  const limits = usual.slices < YOUNG_SLICES ? WHILE_YOUNG : TO_BEGIN;
  // Heavy statements that fill an application's pool let a burst of requests through whenever they end.
  return window.some(({ isWaiting }) => isWaiting) ? { ...limits, jobPace: TO_LAST.jobPace } : limits;
}

/** A large pg_stat_statements is read only in some slices. */
function withLastCalls(reading: Reading, { window }: Judgement): Reading {
  const last = window.findLast(({ wasCounted }) => wasCounted)?.reading;
  if (reading.hasCalls || last === undefined) return reading;
  const { calls, sessions } = last;
  return { ...reading, hasCalls: true, calls, sessions, figures: { ...reading.figures, calls: last.figures.calls } };
}

function withPolling(reading: Reading, { window, usual }: Judgement): Reading {
  if (reading.figures.sleepers === 0) return reading;
  const recent = [reading, ...window.slice(-POLL_SLICES).map((it) => it.reading)];
  return { ...reading, isPolling: recent.some((it) => worksBesideSleepers(it, usual)) };
}

function pollingMs({ isPolling }: Reading, { window }: Judgement): number {
  return isPolling === false && window.at(-1)?.reading.isPolling === true ? POLL_SLICES * SLICE_MS : 0;
}

function minuteOf({ window }: Judgement): Reading {
  return meanReading(window.map(({ reading }) => reading));
}

function withoutTrouble(now: Judgement, limits: typeof TO_BEGIN): Judgement {
  const { usual, window } = now;
  const bad = window.filter(({ isBad }) => isBad);
  const hasLasted = isDecided(now) && bad.length >= WINDOW.bad && bad[0] === window[0] && bad.at(-1) === window.at(-1);
  const symptom = hasLasted ? symptomIn(minuteOf(now), usual, limits) : undefined;
  if (symptom !== undefined) return { ...now, sinceMs: bad[0]?.beganMs, symptom };
  // The slices beside a bad one may have a part of the trouble.
  const calm = window.slice(-3).some(({ isBad }) => isBad) ? undefined : window.at(-2);
  return calm === undefined ? now : { usual: learned(usual, calm.reading), window };
}
