// Says whether a period was worse for the clients than the one before.
import { durationText } from '../../../core/model/units.ts';
import type { Verdict } from '../model.ts';
import { top } from '../series.ts';
import type { Usage } from '../usage.ts';
import { SLOWER_WHILE_STARVED, starvedMember } from './causes/machine.ts';
import { detailOf, type Evidence, isSignificant, loadMs } from './evidence.ts';
import { perSecond, totalsOf } from './totals.ts';
import { percentText, roughText, upFrom } from './words.ts';

export interface Symptoms extends Verdict {
  /** Work inside PostgreSQL took longer, which needs an explanation of its own. */
  readonly isSlower: boolean;
}

/** Each pair is a factor, and the average number of sessions that the change must add. */
const SLOWER = [
  [2, 0.05],
  [1.5, 0.25],
] as const;
const WAITING = { factor: 1.5, sessions: 0.1 };
const BUSIER = { factor: 2, sessions: 0.25, callsPerS: 50 };
const QUIETER = { factor: 0.5, callsPerS: 5 };
/** A router reads the queue every 5 s, so one chance reading counts for several seconds. */
const QUEUE = { factor: 2, ms: 30_000, clients: 0.25 };
const ERRORS = { factor: 3, least: 5, enough: 50, perS: 0.05, share: 0.1 };
const ROLLBACKS = { addedShare: 0.2, least: 50 };
const FULL_SHARE = 0.2;
const LAG = { factor: 2, seconds: 5 };
const LOGINS = { factor: 2, perS: 2, alonePerS: 20 };

export function symptomsOf(evidence: Evidence): Symptoms {
  const { now, before, throughput } = evidence;
  if (before === undefined)
    return { state: 'unknown', summary: 'The period before has too little history for a comparison.', isSlower: false };
  const slowness = slownessOf(evidence);
  const troubles = [slowness, ...otherTroubles(evidence)].filter((text) => text !== undefined);
  const isQuieter = throughput <= QUIETER.factor && perSecond(before.calls, before) >= QUIETER.callsPerS;
  if (troubles.length > 0) {
    const all = [...troubles, ...(isQuieter || evidence.isStalled ? [paceText(evidence)] : [])];
    const summary = `This period was worse than the one before: ${all.join('; ')}.`;
    return { state: 'worse', summary, isSlower: slowness !== undefined };
  }
  const has = (state: Verdict['state'], summary: string): Symptoms => ({ state, summary, isSlower: false });
  const isMore = (value: number, earlier: number, least: number): boolean =>
    value >= BUSIER.factor * earlier && value - earlier >= least;
  if (isMore(now.calls, before.calls, (BUSIER.callsPerS * now.ms) / 1_000))
    return has('busier', `This period was busier than the one before: ${paceText(evidence, 'statements')}.`);
  if (isMore(loadMs(now), loadMs(before), BUSIER.sessions * now.ms))
    return has('busier', `This period was busier than the one before: ${loadText(evidence)}.`);
  // A report on a replica is small beside the load of a busy primary.
  const loaded = evidence.loads
    .filter((load) => load.usage.sampled_ms > 0 && load.before.sampled_ms > 0)
    .map(({ name, usage, before: earlier }) => ({ name, sessions: sessionsOf(usage), earlier: sessionsOf(earlier) }))
    .find(({ sessions, earlier }) => isMore(sessions, earlier, BUSIER.sessions));
  if (loaded !== undefined)
    return has(
      'busier',
      `This period was busier than the one before: ${roughText(loaded.sessions)} sessions were active on ${loaded.name} on average${upFrom(loaded.earlier)}.`,
    );
  if (addedLogins(evidence) > 0) return has('busier', 'This period had more logins than the one before.');
  if (!isQuieter) return has('same', 'This period was no worse than the one before.');
  return has(
    'quieter',
    `This period was quieter than the one before: ${paceText(evidence)}. They did not wait longer in PostgreSQL or PgBouncer. If that is unexpected, check the application and its network.`,
  );
}

function sessionsOf(usage: Usage): number {
  return loadMs(totalsOf([usage], usage.sampled_ms)) / usage.sampled_ms;
}

function slownessOf(evidence: Evidence): string | undefined {
  const { now, before = now, slowdown, throughput, wasIdle, isStalled } = evidence;
  if (wasIdle) return undefined;
  const isSlower =
    SLOWER.some(([factor, sessions]) => slowdown.factor >= factor && slowdown.addedMs >= sessions * now.ms) ||
    (slowdown.factor >= SLOWER_WHILE_STARVED && starvedMember(evidence) !== undefined);
  if (isSlower) return `statements took ${roughText(slowdown.factor)} times as long`;
  const expectedMs = loadMs(before) * Math.max(1, throughput);
  const waitsLonger =
    loadMs(now) >= WAITING.factor * expectedMs &&
    loadMs(now) - expectedMs >= WAITING.sessions * now.ms &&
    (isSignificant(now.activeMs, before.activeMs) || now.statementMs >= 2 * expectedMs);
  if (waitsLonger) return loadText(evidence);
  return isStalled && evidence.addedMs >= Math.max(loadMs(now) / 3, BUSIER.sessions * now.ms)
    ? 'clients waited longer for each statement'
    : undefined;
}

function otherTroubles(evidence: Evidence): readonly (string | undefined)[] {
  const { now, before = now } = evidence;
  const clients = (ms = 0): string => roughText(ms / now.ms);
  const lag = addedLag(evidence);
  const rollbacks = addedRollbacks(evidence);
  const [idleMs, idleMsBefore] = detailOf(evidence, 'idle');
  const errors = errorsText(evidence);
  return [
    addedQueueMs(evidence) > 0
      ? `${clients(now.counts.pool_ms)} clients waited in PgBouncer on average${upFrom(before.counts.pool_ms ?? 0, clients)}`
      : undefined,
    addedIdleMs(evidence) > 0
      ? `${clients(idleMs)} sessions were idle in a transaction on average${(idleMsBefore ?? 0) < idleMs ? upFrom(idleMsBefore, clients) : ''}`
      : undefined,
    errors ?? rollbacks,
    isNewlyFull(evidence) ? 'nearly all connections were in use' : undefined,
    evidence.hasProxyFilled ? 'a proxy was full' : undefined,
    lag && `${lag.name} was ${durationText(1_000 * lag.seconds)} behind on average`,
  ];
}

/** One kind can grow while the total falls, as when an outage stops the work that had routine errors. */
function errorsText(evidence: Evidence): string | undefined {
  const [first] = addedErrors(evidence);
  if (first === undefined) return undefined;
  const [all, allBefore] = detailOf(evidence, 'errors');
  const counted = (count: number): string => `${roughText(count)} ${count === 1 ? 'error' : 'errors'}`;
  if (all > (allBefore ?? 0)) return `${counted(all)}${upFrom(allBefore)}`;
  return `${counted(first.count)} of one kind${first.count > (first.before ?? 0) ? upFrom(first.before) : ''}`;
}

function loadText({ now, before = now }: Evidence): string {
  return `${roughText(loadMs(now) / now.ms)} sessions were active on average${upFrom(loadMs(before) / now.ms)}`;
}

function paceText({ now, before = now }: Evidence, unit?: 'statements'): string {
  const transactions = now.counts.transactions ?? 0;
  const transactionsBefore = before.counts.transactions ?? 0;
  // In a database that Kornak shares, its own transactions hide a drop on a quiet server.
  const [name, count, earlier] =
    unit === undefined && now.hasDetails && before.hasDetails && transactions <= 0.7 * transactionsBefore
      ? ['transactions', transactions, transactionsBefore]
      : ['statements', now.calls, before.calls];
  const rate = (value: number): string => roughText(perSecond(value, now));
  return `${rate(count)} ${name} a second, ${count < earlier ? 'down' : 'up'} from ${rate(earlier)}`;
}

/** 0 unless the queue in PgBouncer has grown much. */
export function addedQueueMs({ now, before }: Evidence): number {
  const ms = now.counts.pool_ms ?? 0;
  const earlierMs = before?.counts.pool_ms ?? 0;
  const isLarge = ms >= QUEUE.factor * earlierMs && ms - earlierMs >= Math.max(QUEUE.ms, QUEUE.clients * now.ms);
  return isLarge && before !== undefined ? ms - earlierMs : 0;
}

/** One transaction that is idle for most of the period is enough. Short pauses count only if the clients got less done. */
const IDLE = { factor: 2, sessions: 0.7, ms: 20_000 };

/** 0 unless the idle time in transactions has grown much. */
export function addedIdleMs(evidence: Evidence): number {
  const { now, isStalled, throughput, wasIdle } = evidence;
  const [ms, earlierMs] = isStalled ? detailOf(evidence, 'idle') : detailOf(evidence, 'counts', 'paused_ms');
  if (earlierMs === undefined) return 0;
  const expectedMs = earlierMs * (isStalled ? throughput : wasIdle ? 1 : Math.max(1, throughput));
  const isLarge = ms >= IDLE.factor * expectedMs && ms - expectedMs >= Math.max(IDLE.ms, IDLE.sessions * now.ms);
  return isLarge ? ms - expectedMs : 0;
}

/** The kinds of errors that have become frequent, most first. */
export function addedErrors(
  evidence: Evidence,
): readonly Readonly<{ kind: string; count: number; before?: number | undefined }>[] {
  const { now } = evidence;
  const least = Math.min(ERRORS.enough, Math.max(ERRORS.least, (ERRORS.perS * now.ms) / 1_000));
  const all = Object.keys(now.details.errors ?? {}).map((kind) => {
    const [count, before] = detailOf(evidence, 'errors', kind);
    return { kind, count, before };
  });
  const isFrequent = ({ kind, count, before }: (typeof all)[number]): boolean =>
    kind === 'crash' ||
    (before === undefined || evidence.wasIdle
      ? count >= Math.max(least, ERRORS.share * (now.counts.transactions ?? 0), ERRORS.factor * (before ?? 0))
      : count >= ERRORS.factor * before * Math.max(1, evidence.traffic) && count - before >= least);
  return top(all.filter(isFrequent), ({ count }) => count);
}

/** Some drivers end each read with a rollback, so only a much larger share counts. */
function addedRollbacks({ now, before, wasIdle }: Evidence): string | undefined {
  if (before?.hasDetails !== true || wasIdle || (now.counts.rollbacks ?? 0) < ROLLBACKS.least) return undefined;
  const [share = 0, earlier = 0] = [now, before].map(
    ({ counts }) => (counts.rollbacks ?? 0) / (counts.transactions ?? 1),
  );
  return share - earlier < ROLLBACKS.addedShare
    ? undefined
    : `${percentText(share)} of the transactions were rolled back${upFrom(earlier, percentText)}`;
}

export function isNewlyFull(evidence: Evidence): boolean {
  const [fullMs, earlierMs = 0] = detailOf(evidence, 'counts', 'full_ms');
  return fullMs - earlierMs >= FULL_SHARE * evidence.now.ms;
}

export function addedLag(evidence: Evidence): { readonly name: string; readonly seconds: number } | undefined {
  const lags = Object.keys(evidence.now.details.lags ?? {}).flatMap((name) => {
    const [lag, earlier = Infinity] = detailOf(evidence, 'lags', name);
    const seconds = perSecond(lag, evidence.now);
    return seconds >= LAG.seconds && lag >= LAG.factor * earlier ? [{ name, seconds }] : [];
  });
  return top(lags, ({ seconds }) => seconds, 1)[0];
}

/** 0 unless there were many more logins. */
export function addedLogins(evidence: Evidence): number {
  const [logins, earlier] = detailOf(evidence, 'counts', 'logins');
  const rate = perSecond(logins - (earlier ?? 0), evidence.now);
  // Sessions that stay connected are a growing pool or a leak.
  const [connectedMs, connectedMsBefore = connectedMs] = detailOf(evidence, 'connected');
  if (logins < (LOGINS.factor * (connectedMs - connectedMsBefore)) / evidence.now.ms) return 0;
  const isMany =
    earlier === undefined
      ? rate >= LOGINS.alonePerS
      : rate >= LOGINS.perS && logins >= LOGINS.factor * earlier * Math.max(1, evidence.traffic);
  return isMany ? logins - (earlier ?? 0) : 0;
}
