// The causes that show as one kind of wait: locks, standbys and PostgreSQL's internal locks.
import { durationText } from '../../../../core/model/units.ts';
import { END_SESSION } from '../../../health/fixes.ts';
import type { LoadFinding, LoadReport } from '../../model.ts';
import { added, largestFirst, top } from '../../series.ts';
import { AWAITS_STANDBY } from '../../usage.ts';
import type { Evidence } from '../evidence.ts';
import type { RankedQuery } from '../queries.ts';
import type { Totals } from '../totals.ts';
import { clientText, percentText, sentences } from '../words.ts';
import { type Cause, STAGES } from './cause.ts';

/** A wait is a cause if it has doubled, and adds this much time and this share of the load. */
const WAIT = { factor: 2, ms: 10_000, sessions: 0.05, share: 0.2 };
/** Without a comparison, it must hold this many sessions, half of the load, and this long for each transaction. */
const DOMINANT = { sessions: 2, transactionMs: 20 };
/** A queue behind transactions that are shorter than this is contention, and no one session is to blame. */
const SHORT_HOLD_MS = 1_000;
const SLOW_STANDBY = { ms: 10, factor: 3 };

/** 0 unless it is a cause. `hasChanged` is false if the period as a whole was like the one before. */
export function addedWait(evidence: Evidence, wait: string, hasChanged: boolean): number {
  const { now, before, wasIdle } = evidence;
  const waitedMs = now.waits[wait] ?? 0;
  const expectedMs = expectedWait(evidence, wait);
  const addedMs = waitedMs - expectedMs;
  const dominance = dominanceOf(now, wait);
  if (wait !== 'IO' && dominance >= 1 && waitedMs >= Math.max(WAIT.ms, now.activeMs / 2)) return Math.max(1, addedMs);
  // Every commit waits a little for its disk and its standby, so those need a comparison.
  const isNotable = before === undefined || wasIdle ? wait === 'Lock' && dominance >= 1 / 4 : hasChanged;
  const isLarge = addedMs >= Math.max(WAIT.ms, WAIT.sessions * now.ms, WAIT.share * now.activeMs);
  return isNotable && isLarge && waitedMs >= WAIT.factor * expectedMs ? addedMs : 0;
}

/** From 1 on, the wait is long whatever was before. Applications wait for advisory locks on purpose, as when they elect a leader. */
function dominanceOf({ waits, details, counts, ms }: Totals, wait: string): number {
  const unwantedMs = (waits[wait] ?? 0) - (details.events?.[`${wait}:advisory`] ?? 0);
  return unwantedMs / Math.max(DOMINANT.sessions * ms, DOMINANT.transactionMs * (counts.transactions ?? 0));
}

/** The time of the period before, for as much work as was done now. */
function expectedWait({ before, throughput, traffic, isStalled }: Evidence, wait: string): number {
  const growth = Math.max(1, wait === 'SyncRep' ? throughput : traffic);
  return (before?.waits[wait] ?? 0) * (isStalled ? throughput : growth);
}

/** The name of the wait event of these types that has grown most. */
export function leadingEvent({ now, before }: Evidence, types: RegExp): string {
  const events = Object.entries(now.details.events ?? {}).filter(([name]) => types.test(name));
  const [[name] = ['']] = top(events, ([event, ms]) => ms - (before?.details.events?.[event] ?? 0), 1);
  return name.slice(name.indexOf(':') + 1);
}

export function waitCauses(evidence: Evidence, hasChanged: boolean): readonly Cause[] {
  const msOf = (wait: string): number => addedWait(evidence, wait, hasChanged);
  const lockMs = msOf('Lock');
  const standbyMs = msOf('SyncRep');
  const internalMs = msOf('LWLock');
  // A commit keeps its locks while it waits for a standby, so the standby also explains the queue behind it.
  const isBehindStandby = evidence.blockers[0]?.state === AWAITS_STANDBY && (standbyMs > 0 || isStandbySlow(evidence));
  const commitMs = standbyMs + (isBehindStandby ? lockMs : 0);
  const explains = ['Lock', 'SyncRep'];
  return [
    ...(commitMs > 0 ? [{ finding: standbyFinding(evidence), stage: STAGES.resource, ms: commitMs, explains }] : []),
    ...(lockMs > 0 && !isBehindStandby ? [{ ...lockCause(evidence), ms: lockMs, explains }] : []),
    ...(internalMs > 0 ? [{ ...internalCause(evidence), ms: internalMs, explains: ['LWLock'] }] : []),
  ];
}

/** The holder of a hot row also spends much of its time waiting for the standby, however fast that is. */
function isStandbySlow({ now, before }: Evidence): boolean {
  const perTransaction = ({ waits, counts }: Totals): number => (waits['SyncRep'] ?? 0) / (counts.transactions ?? 1);
  const usualMs = before?.hasDetails === true ? perTransaction(before) : 0;
  return !now.hasDetails || perTransaction(now) >= Math.max(SLOW_STANDBY.ms, SLOW_STANDBY.factor * usualMs);
}

function standbyFinding({ loads, now }: Evidence): LoadFinding {
  const [name] = largestFirst(added(loads.map(({ usage }) => usage.standbys)));
  const waited = durationText(now.waits['SyncRep'] ?? 0);
  return {
    kind: 'standby',
    summary: `Commits waited for ${name === undefined ? 'a synchronous standby' : `the standby ${name}`}. Their waits add up to ${waited}.`,
    query: null,
    hint:
      name === undefined
        ? 'None was connected. Run "kornakctl events" to see why.'
        : `Check the disk latency and the CPU of ${name}. If both are normal, check the network to it.`,
    charts: ['commitMs', 'diskLatencyMs', 'cpuPercent'],
  };
}

/** By wait event: what the sessions competed for, and what helps. */
const CONTENDED: Readonly<Record<string, readonly [subject: string, hint: string]>> = {
  transactionid: [
    'the same rows',
    'Spread the updates over more rows, or make them the last step of their transaction.',
  ],
  advisory: ['an advisory lock', 'The application takes it on purpose. Use finer keys, or hold it for less time.'],
  object: [
    'a lock on a database object',
    'If they waited in COMMIT or NOTIFY: transactions that notify commit one at a time.',
  ],
  extend: [
    'the right to extend a table',
    'Many sessions insert into one table at once. Use fewer, with larger batches.',
  ],
  relation: ["a table's lock", 'Look for LOCK TABLE, TRUNCATE or DDL that runs often.'],
};

function lockCause(evidence: Evidence): Pick<Cause, 'finding' | 'stage'> {
  const [blocker] = evidence.blockers;
  const charts = ['lockWaits', 'transactionsPerS'] as const;
  return blocker !== undefined && (blocker.held_ms ?? Infinity) >= SHORT_HOLD_MS
    ? { finding: { ...blockerFinding(blocker), charts }, stage: STAGES.origin }
    : { finding: { ...contentionFinding(evidence), charts }, stage: STAGES.queue };
}

function contentionFinding(evidence: Evidence): LoadFinding {
  const [blocker] = evidence.blockers;
  const event = leadingEvent(evidence, /^Lock:/).replace('tuple', 'transactionid');
  const [subject, hint] = CONTENDED[event] ?? ['locks', ''];
  const lockMsOf = ({ usage }: RankedQuery): number => usage.waits?.['Lock'] ?? 0;
  const [waiter] = top(evidence.queries, lockMsOf, 1).filter((query) => lockMsOf(query) > 0);
  const holders = blocker && `The holders were short transactions of ${clientText(blocker)}`;
  return {
    kind: 'lock',
    summary: `Transactions queued for ${subject}. Their waits add up to ${durationText(evidence.now.waits['Lock'] ?? 0)}.`,
    query: waiter?.row.query ?? blocker?.waiting_query ?? null,
    hint: sentences(holders && `${holders}${blocker.state.startsWith('idle') ? ', mostly idle' : ''}.`, hint),
  };
}

function blockerFinding(blocker: LoadReport['blockers'][number]): LoadFinding {
  const { application, user, pid, member, state, max_waiting: waiting, waiting_query: first } = blocker;
  const holder = pid === 0 ? `a prepared transaction on ${member}` : `${application || user} (pid ${pid} on ${member})`;
  return {
    kind: 'lock',
    summary: `A lock held by ${holder} blocked ${waiting === 1 ? 'one session' : `up to ${waiting} sessions`}.`,
    query: blocker.query,
    hint: sentences(
      pid === 0 &&
        'It has no session to end. Find it in pg_prepared_xacts, and have its transaction manager commit it or roll it back.',
      state.startsWith('idle') && 'It kept the lock while it was idle after this statement.',
      waiting > 1 &&
        /^(ALTER|DROP|TRUNCATE|LOCK|CREATE|REINDEX|REFRESH|VACUUM|CLUSTER)/.test(first) &&
        'A change of the schema waited for it, and the others waited behind that.',
      pid !== 0 && END_SESSION,
      `First in the queue: "${first}".`,
    ),
    ...(pid !== 0 && { session: { member, pid } }),
  };
}

/** The events whose cause is known. The others are effects of too many active sessions. */
const INTERNAL: readonly (readonly [event: RegExp, hint: string])[] = [
  [
    /^subtrans/i,
    'Subtransactions overflow their cache. Use fewer savepoints and EXCEPTION blocks, and end long transactions.',
  ],
  [/^multixact/i, 'Many transactions lock the same rows for sharing, as foreign keys and FOR SHARE do.'],
  [/^lock_?manager/i, 'Each statement locks many relations. Look for queries that touch many partitions or indexes.'],
  [/^(notify|async)/i, 'Many transactions use NOTIFY.'],
  [/^pg_stat_statements/, 'The application sends ever new statements, which pg_stat_statements must make room for.'],
];

function internalCause(evidence: Evidence): Pick<Cause, 'finding' | 'stage'> {
  const { now } = evidence;
  const event = leadingEvent(evidence, /^LWLock:(?!WALWrite$)/);
  const [, hint] = INTERNAL.find(([pattern]) => pattern.test(event)) ?? [];
  const finding: LoadFinding = {
    kind: 'contention',
    summary: `Waits for PostgreSQL's internal ${event === '' ? 'locks' : `lock ${event}`} were ${percentText((now.waits['LWLock'] ?? 0) / now.activeMs)} of the load.`,
    query: null,
    hint: hint ?? 'Too many sessions work on the same data at once. Let fewer run, through a smaller pool.',
    charts: ['connections', 'cpuPercent'],
  };
  return { finding, stage: hint === undefined ? STAGES.queue : STAGES.origin };
}
