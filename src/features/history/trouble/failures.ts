// Notices when a statement or a login that regularly worked always fails. It counts attempts, so it does not matter how rare they are.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import type { Breakage } from '../../health/facts/trends.ts';
import { detailKey, detailParts } from '../details.ts';
import { errorKindNamed } from '../error-kinds.ts';
import type { StatementResults } from '../record/failing-statements.ts';
import { describeRefusal, parseRefusal } from '../refusals.ts';
import { grouped, top } from '../series.ts';
import { SLICE_MS } from '../tiers.ts';
import type { Applications, Observation } from './application.ts';
import { errorPhrase } from './cause.ts';
import { isOverdue, refusalsByApplication } from './lockouts.ts';

/** One error of one statement or application. */
const FAILURE = z.object({
  /** The statement's key, or that of the application. */
  key: z.string(),
  /** The kind of error, or `LOGIN`. */
  kind: z.string(),
  /** The part of the error that may be shown, or the reason of the refusal. */
  message: z.string(),
  /** The statement, or the `refusalKey`. */
  text: z.string(),
  database: z.string(),
  /** A running total, which changes whenever it works. */
  successes: z.number(),
  last_ms: z.number(),
  /** The failures since it last worked. */
  run: z.object({ since_ms: z.number(), count: z.number(), is_reported: z.boolean() }).optional(),
  /** How many earlier runs a success has ended, and the count of the longest. */
  runs: z.number(),
  longest_run: z.number(),
});
type Failure = Shape<typeof FAILURE>;
export const FAILURES = z.array(FAILURE);
export type Failures = readonly Failure[];

type Run = NonNullable<Failure['run']>;
type Attempts = Pick<Failure, 'key' | 'kind' | 'message' | 'text' | 'database'> &
  Readonly<{ count: number; isMixed: boolean }>;

const LOGIN = 'login';
/** A run is reported when a failover would have ended. Its failures must span `spanMs`, which those of a deploy or a typo do not. */
const RUN = { count: 3, lengthMs: 2 * MINUTE_MS, spanMs: MINUTE_MS };
/** A login waits longer, so that `requests_failing` comes first if it applies. */
const LOGIN_RUN_MS = 150_000;
/** It must have worked `successes` times. The error is usual once it has passed by itself `runs` times. */
const FAULT = { successes: 5, runs: 5 };
/** For the errors that healthy applications get too. */
const ROUTINE = { successes: 20, runs: 1 };
/** A usual error needs a run of `count`, which is also `factor` times its longest. */
const USUAL = { count: 20, factor: 10 };
/** A report ends when `gaps` attempts in a row have not been made, within these bounds. A login's outlasts the pause of an hourly job. */
const ABANDONED = { gaps: 10, minMs: 10 * MINUTE_MS, loginMinMs: 70 * MINUTE_MS, maxMs: 25 * HOUR_MS };
const NEWCOMER = { successes: 0, last_ms: 0, runs: 0, longest_run: 0 };
const KEPT = { count: 30, ms: 8 * DAY_MS };

/** Adds one slice, which `applications` include already. */
export function withAttempts(
  before: Failures,
  applications: Applications,
  seen: Observation,
  statements: StatementResults | undefined,
): Failures {
  const successesOf = ({ key, kind }: Pick<Failure, 'key' | 'kind'>): number =>
    (kind === LOGIN ? applications.list.find((it) => it.key === key)?.worked : statements?.callsOf(key)) ?? 0;
  // The alert for the trouble covers its failures, and they say nothing about what is usual.
  const failed = seen.hasTrouble ? [] : [...(statements?.failures ?? []), ...refusedLogins(applications, seen)];
  const attempts = grouped(failed, idOf);
  const known = new Set(failed.length === 0 ? [] : before.map(idOf));
  const newcomers = [...attempts]
    .filter(([id, [first]]) => !known.has(id) && successesOf(first) > 0)
    .map(([, [{ key, kind, message, text, database }]]) => ({ key, kind, message, text, database, ...NEWCOMER }));
  const all = [...before, ...newcomers]
    .map((it) => next(it, failed.length === 0 ? [] : (attempts.get(idOf(it)) ?? []), successesOf(it), seen))
    .map((it) => judged(it, applications, seen))
    .filter((it) => seen.at - it.last_ms < KEPT.ms);
  if (all.length <= KEPT.count) return all;
  return top(all, ({ last_ms: lastMs, run }) => lastMs + Math.min(RUN.count, run?.count ?? 0) * DAY_MS, KEPT.count);
}

/** One for each statement or application, the most frequent first. */
export function breakagesIn(failures: Failures): readonly Breakage[] {
  const reported = failures.flatMap(({ run, ...rest }) => (run?.is_reported === true ? [{ ...rest, ...run }] : []));
  if (reported.length === 0) return [];
  const byKey = grouped(
    top(reported, ({ count }) => count),
    ({ key }) => key,
  );
  return [...byKey.values()].map(([{ key, kind, message, text, database, since_ms: sinceMs, count }]) => ({
    since_ms: sinceMs,
    failures: count,
    database,
    ...(kind === LOGIN
      ? { user: detailParts(key)[0], ...describeRefusal(text) }
      : {
          query: text,
          cause: `It fails ${errorPhrase(kind, message || undefined)}.`,
          hint: errorKindNamed(kind).hint,
        }),
  }));
}

function idOf({ key, kind, message }: Pick<Failure, 'key' | 'kind' | 'message'>): string {
  return detailKey(key, kind, message);
}

function refusedLogins(applications: Applications, seen: Observation): readonly Attempts[] {
  return refusalsByApplication(applications, seen).flatMap(([key, refusals]) =>
    Object.entries(refusals).map(([text, count]) => {
      const [, database = ''] = detailParts(key);
      return { key, kind: LOGIN, message: parseRefusal(text).reason, text, database, count, isMixed: key in seen.work };
    }),
  );
}

function next(before: Failure, attempts: readonly Attempts[], successes: number, seen: Observation): Failure {
  // A new primary has no total until the statement works there.
  const hasWorked = successes > 0 && successes !== before.successes;
  const isDropped = seen.hasTrouble && before.run?.is_reported === false;
  if (before.run === undefined && attempts.length === 0) return before;
  const ended = hasWorked || isDropped ? withoutRun(before, successes, !isDropped) : before;
  return attempts.length === 0 ? ended : withFailures(ended, attempts, seen.at);
}

function withoutRun({ run, ...failure }: Failure, successes: number, learns: boolean): Failure {
  if (run === undefined || !learns) return { ...failure, successes };
  return { ...failure, successes, runs: failure.runs + 1, longest_run: Math.max(failure.longest_run, run.count) };
}

/** If it has also worked in this slice, most of the failures may have come before that. */
function withFailures(failure: Failure, attempts: readonly Attempts[], at: number): Failure {
  const { run = { since_ms: at, count: 0, is_reported: false } } = failure;
  const count = attempts.reduce((all, it) => all + it.count, run.count);
  const text = attempts[0]?.text || failure.text;
  return { ...failure, text, last_ms: at, run: { ...run, count: attempts.some(({ isMixed }) => isMixed) ? 1 : count } };
}

function judged(failure: Failure, applications: Applications, seen: Observation): Failure {
  const { run, kind } = failure;
  if (run === undefined) return failure;
  const isReported =
    isLasting(failure, run, seen.at) &&
    (kind === LOGIN ? isLoginBroken(failure, run, applications, seen) : isStatementBroken(failure, run));
  return isReported === run.is_reported ? failure : { ...failure, run: { ...run, is_reported: isReported } };
}

function isLasting({ kind, last_ms: lastMs }: Failure, { since_ms: sinceMs, count }: Run, at: number): boolean {
  if (lastMs - sinceMs < RUN.spanMs) return false;
  const minMs = kind === LOGIN ? ABANDONED.loginMinMs : ABANDONED.minMs;
  const quietMs = Math.min(ABANDONED.maxMs, Math.max(minMs, (ABANDONED.gaps * (lastMs - sinceMs)) / count));
  return count >= RUN.count && at + SLICE_MS - sinceMs >= RUN.lengthMs && at - lastMs <= quietMs;
}

/** A forgotten job or a scanner is refused whether or not the application wants to work, so the length of a usual run proves nothing. */
function isLoginBroken(failure: Failure, run: Run, applications: Applications, seen: Observation): boolean {
  const lengthMs = seen.at + SLICE_MS - run.since_ms;
  if (failure.successes < FAULT.successes || lengthMs < LOGIN_RUN_MS || lengthMs > ABANDONED.maxMs) return false;
  const isUsual = failure.longest_run >= RUN.count || failure.runs >= FAULT.runs;
  return !isUsual || run.is_reported || isOverdue(failure.key, failure.text, applications, seen);
}

function isStatementBroken(failure: Failure, { count }: Run): boolean {
  const { mayBeRoutine, isEffect } = errorKindNamed(failure.kind);
  const limits = (mayBeRoutine ?? isEffect) ? ROUTINE : FAULT;
  const needed = failure.runs < limits.runs ? RUN.count : Math.max(USUAL.count, USUAL.factor * failure.longest_run);
  return count >= needed && failure.successes >= limits.successes;
}
