// The causes in what clients do besides their statements: they fill the pool, pause in transactions, log in, and get errors.
import { durationText } from '../../../../core/model/units.ts';
import { clientOf, type Detail, detailParts } from '../../details.ts';
import { errorKindNamed } from '../../error-kinds.ts';
import type { LoadFinding } from '../../model.ts';
import { describeRefusal } from '../../refusals.ts';
import { added, largestFirst, total } from '../../series.ts';
import { detailOf, type Evidence } from '../evidence.ts';
import { addedErrors, addedIdleMs, addedLag, addedLogins, addedQueueMs, isNewlyFull } from '../symptoms.ts';
import { perSecond } from '../totals.ts';
import { capitalized, clientText, type Leading, leadingClient, roughText, sentences, upFrom } from '../words.ts';
import { type Cause, STAGES } from './cause.ts';
import { starvedMember } from './machine.ts';

/** A queue that the period before had too is named if it has this many clients, who wait this long for each transaction. */
const LONG_QUEUE = { clients: 1, ms: 30_000, transactionMs: 100 };
/** An estimate for ranking: a login starts a process, checks a password and loads the catalogs. */
const LOGIN_MS = 10;
/** The sessions of a deadlock wait for deadlock_timeout first, so deadlocks can be the cause of a queue. */
const DEADLOCK_MS = 1_000;
/** With this many long pauses at a time, they are more than an effect of other slowness. */
const MANY_PAUSES = 2;
/** Errors in this share of the transactions matter more than any slowness. */
const FAILING_SHARE = 0.1;
const END_LEAK =
  'If it has leaked them, restart it or end the sessions that "kornakctl sessions" shows, and set idle_in_transaction_session_timeout.';

const FULL_PROXY: Cause = {
  finding: {
    kind: 'connections',
    summary: 'A proxy reached its limit on clients, and served no new ones.',
    query: null,
    hint: 'Run "kornakctl alerts list --resolved". The alert proxy_full names the proxy, its limit, and the largest group of clients of a PgBouncer.',
  },
  stage: STAGES.failure,
  ms: 0,
};

export function clientCauses(evidence: Evidence): readonly Cause[] {
  const pool = poolCause(evidence);
  const connections = connectionsCause(evidence);
  const idle = pool?.stage === STAGES.origin ? undefined : idleCause(evidence);
  const errors = errorCauses(evidence, connections === undefined ? [] : ['connections']);
  // A leak logs in for each connection that it keeps, and the clients that it shuts out try again.
  const logins = connections?.stage === STAGES.failure ? undefined : loginsCause(evidence);
  const proxy = evidence.hasProxyFilled ? FULL_PROXY : undefined;
  return [pool, idle, connections, proxy, logins, ...errors, lagCause(evidence)].filter((it) => it !== undefined);
}

/** The statement after which this client paused most. */
function lastStatement({ now }: Evidence, client: string): string | null {
  const isOfClient = (key: string): boolean =>
    [clientOf(key), { ...clientOf(key), application: '' }].some((name) => clientText(name) === client);
  return detailParts(largestFirst(now.details.pauses).find(isOfClient) ?? '')[3] || null;
}

/** The client whose part of a detail has grown most, or else the one with the largest part. */
function leaderOf({ now, before }: Evidence, ...details: readonly Detail[]): Leading | undefined {
  const [values, earlier] = [now, before].map((it) => added(details.map((name) => it?.details[name])));
  return leadingClient(values, earlier) ?? leadingClient(values);
}

function hasQueue(evidence: Evidence): boolean {
  const { counts, calls, ms } = evidence.now;
  const longMs = Math.max(
    LONG_QUEUE.ms,
    LONG_QUEUE.clients * ms,
    LONG_QUEUE.transactionMs * (counts.transactions ?? calls),
  );
  return addedQueueMs(evidence) > 0 || (counts.pool_ms ?? 0) >= longMs;
}

function poolCause(evidence: Evidence): Cause | undefined {
  if (!hasQueue(evidence)) return undefined;
  const { counts, ms, hasDetails } = evidence.now;
  const waited = 'Clients waited for a connection in PgBouncer';
  const extent = `Their waits add up to ${durationText(counts.pool_ms ?? 0)}.`;
  const common = { kind: 'pool', query: null, charts: ['poolQueue', 'connections'] } as const;
  const effect = (summary: string, hint: string): Cause => ({
    finding: { ...common, summary, hint },
    stage: STAGES.effect,
    ms: 0,
  });
  const holder = leaderOf(evidence, 'active', 'idle');
  const idler = leaderOf(evidence, 'idle');
  if (holder === undefined || holder.value < ms / 2)
    return effect(
      `${waited}. ${extent}`,
      sentences(
        hasDetails && 'No one application held most connections.',
        'Check the size of the pool, and whether PgBouncer could open connections.',
      ),
    );
  const held = `${waited} while ${holder.name} held ${roughText(holder.value / ms)} connections`;
  if (idler?.name !== holder.name || idler.value < holder.value / 2)
    return effect(
      `${held}. ${extent}`,
      'Their statements kept the pool busy. Make those faster or fewer, or enlarge the pool if the server has idle cores.',
    );
  const finding: LoadFinding = {
    ...common,
    summary: `${held} in idle transactions. ${extent}`,
    query: lastStatement(evidence, holder.name),
    hint: `It does other work inside its transactions, or does not end them. Commit first, or give it a user and so a pool of its own. ${END_LEAK}`,
  };
  return { finding, stage: STAGES.origin, ms: idler.value - idler.before };
}

function idleCause(evidence: Evidence): Cause | undefined {
  const { now, before, blockers } = evidence;
  if (addedIdleMs(evidence) === 0) return undefined;
  const { name = 'clients', value = total(now.details.idle) } =
    leadingClient(now.details.idle, before?.details.idle) ?? {};
  // The finding of the lock says that already.
  if (blockers[0] !== undefined && clientText(blockers[0]) === name && blockers[0].wait_ms >= value) return undefined;
  const sessions = value / now.ms;
  const finding: LoadFinding = {
    kind: 'idle',
    summary: `${capitalized(name)} kept ${sessions < 1.5 ? 'a transaction' : `${roughText(sessions)} transactions`} open while idle.`,
    query: lastStatement(evidence, name),
    hint: `It waits for something else inside a transaction, its network is slow, or it forgets to commit. That holds connections and locks. ${END_LEAK}`,
    charts: ['connections', 'transactionsPerS'],
  };
  return arePausesOrigin(evidence, value)
    ? { finding, stage: STAGES.origin, ms: addedIdleMs(evidence) }
    : { finding, stage: STAGES.failure, ms: 0 };
}

/** Without a free core, a proxy or an application on that machine pauses between statements too, but only briefly. */
function arePausesOrigin(evidence: Evidence, idleMs: number): boolean {
  const { counts, ms } = evidence.now;
  const pausedMs = starvedMember(evidence) === undefined ? counts.paused_ms : counts.long_paused_ms;
  return (pausedMs ?? 0) >= Math.max(MANY_PAUSES * ms, idleMs / 2);
}

function connectionsCause(evidence: Evidence): Cause | undefined {
  const { now, before } = evidence;
  const refused = addedErrors(evidence).find(({ kind }) => kind === 'connections');
  if (refused === undefined && !isNewlyFull(evidence)) return undefined;
  const holder = leaderOf(evidence, 'connected');
  const isMostlyIdle =
    holder !== undefined && now.activeMs - (before?.activeMs ?? 0) < (holder.value - holder.before) / 2;
  const problem = refused
    ? `${roughText(refused.count)} logins were refused because no connection was free`
    : 'Nearly all of max_connections was in use';
  const finding: LoadFinding = {
    kind: 'connections',
    summary: `${problem}${holder ? `, while ${holder.name} held ${roughText(holder.value / now.ms)} on average` : ''}.`,
    query: null,
    hint: sentences(isMostlyIdle && 'Most of them ran no statement.', errorKindNamed('connections').hint),
    charts: ['connections', 'loginsPerS'],
  };
  return { finding, stage: isMostlyIdle ? STAGES.failure : STAGES.effect, ms: 0 };
}

function loginsCause(evidence: Evidence): Cause | undefined {
  const { now } = evidence;
  const count = addedLogins(evidence);
  if (count === 0) return undefined;
  const [logins, earlier] = detailOf(evidence, 'counts', 'logins');
  const rate = (value: number): string => roughText(perSecond(value, now));
  const client = leadingClient(now.details.logins);
  const finding: LoadFinding = {
    kind: 'logins',
    summary: `Clients logged in ${rate(logins)} times a second${upFrom(earlier, rate)}.`,
    query: null,
    hint: sentences(
      client && `Most of those that were seen came from ${client.name}.`,
      'Each login starts a process. Keep connections open in a pool, or connect through PgBouncer.',
    ),
    charts: ['loginsPerS', 'cpuPercent'],
  };
  return { finding, stage: STAGES.origin, ms: count * LOGIN_MS, addsWork: true };
}

function errorCauses(evidence: Evidence, reported: readonly string[]): readonly Cause[] {
  const all = addedErrors(evidence).filter(({ kind }) => !reported.includes(kind));
  const crash = all.find(({ kind }) => kind === 'crash');
  // A crash causes the other errors.
  return (crash ? [crash] : all.slice(0, 2)).map(({ kind, count, before }) => {
    const { reason, hint } = errorKindNamed(kind);
    const [refusal] = kind === 'login' ? largestFirst(evidence.now.details.refusals).map(describeRefusal) : [];
    const finding: LoadFinding = {
      kind: 'errors',
      summary: crash ? `${capitalized(reason)}.` : failureText(kind, count, before, evidence),
      query: null,
      hint: refusal
        ? sentences(refusal.cause, refusal.hint)
        : sentences(hint, 'Run "kornakctl logs" for the messages and statements.'),
      charts: ['rollbacksPerS', 'transactionsPerS', ...(crash ? (['memoryPercent'] as const) : [])],
    };
    return { finding, stage: errorStage(kind, count, evidence), ms: 0 };
  });
}

/** Quotes the most frequent message of that kind, as the alert does. */
function failureText(kind: string, count: number, before: number | undefined, { now }: Evidence): string {
  const key = largestFirst(now.details.messages).find((each) => detailParts(each)[0] === kind);
  const [, message] = detailParts(key ?? '');
  const failed = `${roughText(count)} requests failed`;
  const summary = `${failed}${kind === 'other' ? '' : ` because ${errorKindNamed(kind).reason}`}${upFrom(before)}.`;
  if (message === undefined)
    return sentences(summary, kind === 'other' && 'Their error is not shown, because it may contain data.');
  const isMost = (now.details.messages?.[key ?? ''] ?? 0) >= count / 2;
  return `${summary} ${isMost ? 'The error was' : 'Some had this error'}: ${message}.`;
}

function errorStage(kind: string, count: number, { now, addedMs, throughput }: Evidence): Cause['stage'] {
  const { isEffect, mayBeRoutine } = errorKindNamed(kind);
  if (kind === 'crash' || (kind === 'deadlock' && count * DEADLOCK_MS >= addedMs / 10)) return STAGES.outage;
  if (isEffect) return STAGES.effect;
  // A scanner's errors cost no work. They are also a large share of what is left while sessions queue.
  const hasCostWork = throughput <= 1 - FAILING_SHARE && now.activeMs + total(now.details.idle) < MANY_PAUSES * now.ms;
  const isFailing = count >= FAILING_SHARE * (now.counts.transactions ?? 0) && (!mayBeRoutine || hasCostWork);
  return isFailing ? STAGES.outage : STAGES.failure;
}

function lagCause(evidence: Evidence): Cause | undefined {
  const lag = addedLag(evidence);
  if (lag === undefined) return undefined;
  const { snapshot } = evidence.loads.find(({ name }) => name === lag.name)?.usage ?? {};
  const [wal, walBefore = Infinity] = detailOf(evidence, 'counts', 'wal_bytes');
  const finding: LoadFinding = {
    kind: 'lag',
    summary: `The replica ${lag.name} replayed changes ${durationText(1_000 * lag.seconds)} late on average, so its readers saw old data.`,
    query: null,
    hint: snapshot?.pid
      ? `A long transaction of ${snapshot.holder} (pid ${snapshot.pid}) ran there, and replay waits for one that it conflicts with.`
      : wal >= 3 * walBefore
        ? 'The primary wrote much more WAL than before. Slow down the job that writes.'
        : `Check the disk and the CPU of ${lag.name}, the network to it, and whether its replay is paused or delayed.`,
    charts: ['lagBytes', 'walBytesPerS'],
  };
  return { finding, stage: STAGES.failure, ms: 0 };
}
