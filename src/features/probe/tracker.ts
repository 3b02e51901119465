// Decides which endpoints to try, and what their results mean. It does no I/O. Times are on the boot clock.
import { loginFailure } from './diagnose.ts';
import { type Endpoint, endpointKey } from './endpoints.ts';
import type { Login } from './session.ts';
import { blockingEndpoints, type EndpointStatus, isSharedAddress } from './status.ts';

export interface Timing {
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

/** Consecutive failures. */
export interface Streak {
  readonly sinceMs: number;
  readonly isConfirmed: boolean;
}

export interface Tracked {
  endpoint: Endpoint;
  /** Of the latest attempt. The result of an earlier one is ignored. */
  startedMs: number;
  isRunning: boolean;
  isDue: boolean;
  last: Login | undefined;
  streak: Streak | undefined;
  hasWorked: boolean;
  /** When an attempt of this prober last succeeded. */
  workedMs?: number;
  attempts: number;
  successes: number;
}

export interface Blocked {
  readonly sinceMs: number;
  readonly cause: string;
  /** When that way to write last worked, if this prober has seen it work. */
  readonly workedMs?: number | undefined;
}

const NO_LOOKUP_ROLE = 'no-lookup-role';
const RETRY_MS = 900;
/** The proxies follow a new primary within moments. A slow retry would add to the recorded outage. */
const NEW_PRIMARY = { forMs: 3_000, retryMs: 100 };
/** An attempt that takes this long may be the first sign of an outage. */
const SLOW_MS = 1_000;
/** A login through PgBouncer starts no backend. While that works, the other ports take only every third turn. */
const UNPOOLED_TURNS = 3;

/** One failure is never confirmed, however long it took: the prober itself may have been stalled. */
export function withFailure(streak: Streak | undefined, startedMs: number, nowMs: number, timing: Timing): Streak {
  if (streak === undefined) return { sinceMs: startedMs, isConfirmed: false };
  return { ...streak, isConfirmed: streak.isConfirmed || nowMs - streak.sinceMs >= 2 * timing.timeoutMs };
}

function lastSuccess(entries: readonly Tracked[]): number | undefined {
  const times = entries.flatMap(({ workedMs }) => workedMs ?? []);
  return times.length === 0 ? undefined : Math.max(...times);
}

export class Tracker {
  readonly #timing: () => Timing;
  readonly #inherited: readonly EndpointStatus[];
  #entries = new Map<string, Tracked>();
  #turnAtMs = -Infinity;
  #turns = 0;
  #sweptAtMs = -Infinity;
  #primaryAtMs = -Infinity;

  /** `inherited` is what the previous prober reported. */
  constructor(timing: () => Timing, inherited: readonly EndpointStatus[] = []) {
    this.#timing = timing;
    this.#inherited = inherited;
  }

  /** The endpoints that applications use. */
  get used(): readonly Readonly<Tracked>[] {
    return this.#all.filter(({ endpoint }) => !endpoint.isForDiagnosis);
  }

  /** When a login last reached a primary. */
  get workedMs(): number | undefined {
    return lastSuccess(this.#all.filter(({ endpoint }) => endpoint.mustWrite));
  }

  get hasTriedAll(): boolean {
    return this.#entries.size > 0 && this.#all.every(({ last }) => last !== undefined);
  }

  get #all(): Tracked[] {
    return [...this.#entries.values()];
  }

  setEndpoints(endpoints: readonly Endpoint[], nowMs: number): void {
    const entryOf = (endpoint: Endpoint): Tracked =>
      Object.assign(this.#entries.get(endpointKey(endpoint)) ?? this.#newEntry(endpoint, nowMs), { endpoint });
    this.#entries = new Map(endpoints.map((endpoint) => [endpointKey(endpoint), entryOf(endpoint)]));
  }

  /** Tries every endpoint at once. With `restart`, it ignores the attempts that are running. */
  sweep(restart = false): void {
    for (const entry of this.#all) {
      if (restart) entry.isRunning = false;
      entry.isDue ||= !entry.isRunning;
    }
  }

  /** Starts the next turn without waiting for the interval. */
  hurry(): void {
    this.#turnAtMs = -Infinity;
  }

  /** Failures from the time without a primary say nothing about the one that runs now, so they have to last again. */
  primaryStarted(nowMs: number): void {
    this.#primaryAtMs = nowMs;
    for (const entry of this.#all) entry.streak &&= { sinceMs: nowMs, isConfirmed: false };
  }

  /** A failover can be shorter than the interval or the timeout, and is an outage all the same. */
  leaderChanged(nowMs: number): void {
    for (const entry of this.#all.filter(({ endpoint }) => endpoint.mustWrite && endpoint.kind !== 'pool')) {
      entry.streak ??= { sinceMs: entry.isRunning ? entry.startedMs : nowMs, isConfirmed: false };
      entry.last = { error: { code: undefined, detail: 'the leader is changing' } };
    }
    this.sweep(true);
  }

  /** The endpoints to try now. While all work, that is at most one of each kind per interval, because a login is expensive for the primary. */
  start(nowMs: number, isPoolPaused: boolean, isQuiet = false): readonly Endpoint[] {
    const isPaused = ({ endpoint }: Tracked): boolean => isPoolPaused && endpoint.kind === 'pool';
    for (const entry of this.#all.filter(isPaused)) Object.assign(entry, { isRunning: false, isDue: true });
    const isSlow = ({ isRunning, streak, startedMs }: Tracked): boolean =>
      isRunning && streak === undefined && startedMs > this.#sweptAtMs && nowMs - startedMs >= SLOW_MS;
    if (this.#all.some(isSlow)) {
      this.#sweptAtMs = nowMs;
      this.sweep();
    }
    const postponed = [...this.#postpone(nowMs), ...(isQuiet ? this.#beyondOutage() : [])];
    const idle = this.#all.filter((entry) => !entry.isRunning && !isPaused(entry) && !postponed.includes(entry));
    const turn = this.#turn(idle, nowMs);
    const retryMs = nowMs - this.#primaryAtMs < NEW_PRIMARY.forMs ? NEW_PRIMARY.retryMs : RETRY_MS;
    const isRetryDue = ({ streak, startedMs }: Tracked): boolean =>
      streak !== undefined && nowMs - startedMs >= (streak.isConfirmed ? this.#timing().intervalMs : retryMs);
    const due = idle.filter((entry) => entry.isDue || turn.includes(entry) || isRetryDue(entry));
    for (const entry of due) Object.assign(entry, { isRunning: true, isDue: false, startedMs: nowMs });
    return due.map(({ endpoint }) => endpoint);
  }

  /** Returns false if the attempt no longer counts. */
  finish(endpoint: Endpoint, startedMs: number, login: Login, nowMs: number): boolean {
    const entry = this.#entries.get(endpointKey(endpoint));
    if (entry?.isRunning !== true || entry.startedMs !== startedMs) return false;
    const isOk = login.error === undefined;
    if (isOk !== (entry.streak === undefined)) this.#retryOthers(startedMs);
    if (entry.last?.error?.code === NO_LOOKUP_ROLE) entry.streak = undefined;
    entry.isRunning = false;
    entry.last = login;
    entry.streak = isOk ? undefined : withFailure(entry.streak, startedMs, nowMs, this.#timing());
    entry.hasWorked ||= isOk;
    if (isOk) entry.workedMs = nowMs;
    entry.attempts += 1;
    entry.successes += Number(isOk);
    return true;
  }

  /** With `confirmed`, an endpoint keeps its state until its failure has lasted. */
  statuses(which: 'confirmed' | 'latest'): readonly EndpointStatus[] {
    const tried = this.#all.map(({ endpoint, last }) => ({ endpoint, error: last?.error }));
    return this.used.map(({ endpoint, last, streak, hasWorked }) => {
      const { kind, host, address } = endpoint;
      if (last?.error === undefined || (which === 'confirmed' && streak?.isConfirmed !== true))
        return { kind, host, address, state: hasWorked ? 'ok' : 'new' };
      const failure = loginFailure(endpoint, last.error, tried);
      const isNew = !hasWorked && !this.#isInstalled(endpoint, last.error.code, failure.hop);
      return { kind, host, address, state: isNew ? 'new' : 'failing', failure };
    });
  }

  /** Since when some applications have had no way to write, judging by the latest attempts. */
  blocked(): Blocked | undefined {
    const blocking = blockingEndpoints(this.statuses('latest'));
    const [first] = blocking;
    if (first?.failure === undefined) return undefined;
    const startOf = ({ kind }: EndpointStatus): number =>
      Math.max(
        ...blocking
          .filter((each) => each.kind === kind)
          .map((each) => this.#entries.get(endpointKey(each))?.streak?.sinceMs ?? 0),
      );
    const workedMs = lastSuccess(blocking.flatMap((each) => this.#entries.get(endpointKey(each)) ?? []));
    return { sinceMs: Math.min(...blocking.map(startOf)), cause: first.failure.message, workedMs };
  }

  /**
   * Whether an endpoint that has never worked should work by now. Setup lists a proxy before it starts it, and creates PgBouncer's
   * role last. A pg_hba.conf that has never admitted the probe may well admit the applications.
   */
  #isInstalled({ kind }: Endpoint, code: string | undefined, hop: string): boolean {
    const hasLookupRole = typeof this.#entries.get('direct')?.last?.reading?.lookupRole === 'string';
    if (hop === 'pgbouncer') return hasLookupRole && code !== 'ECONNREFUSED' && code !== NO_LOOKUP_ROLE;
    return hop === 'tls' || (hop === 'postgresql' && kind !== 'pool' && code !== undefined && !/^(28|E)/.test(code));
  }

  /** When one endpoint fails or recovers, the results from before that may be out of date. */
  #retryOthers(startedMs: number): void {
    for (const other of this.#all) other.isDue ||= !other.isRunning && other.startedMs < startedMs;
  }

  /** Until its role exists, a new PgBouncer is not tried. For one client, it would repeat its own login ten times a second. */
  #postpone(nowMs: number): readonly Tracked[] {
    const waiting = this.#all.filter(({ endpoint, hasWorked }) => endpoint.needsLookupRole && !hasWorked);
    const direct = this.#entries.get('direct');
    if (direct?.last === undefined || waiting.length === 0) return waiting;
    if (direct.last.reading?.lookupRole !== null) return [];
    direct.isDue ||= nowMs - direct.startedMs >= this.#timing().intervalMs;
    for (const entry of waiting) {
      entry.last = { error: { code: NO_LOOKUP_ROLE, detail: 'its lookup role does not exist yet' } };
      entry.streak ??= { sinceMs: nowMs, isConfirmed: true };
    }
    return waiting;
  }

  /** All but the fewest endpoints that can show the end of a switchover's outage: each shared address, and one host. */
  #beyondOutage(): readonly Tracked[] {
    const writers = this.used.filter(({ endpoint }) => endpoint.mustWrite && endpoint.kind !== 'pool');
    const onHost = writers.find(({ endpoint }) => !isSharedAddress(endpoint.host));
    return this.#all.filter((it) => it !== onHost && !(writers.includes(it) && isSharedAddress(it.endpoint.host)));
  }

  #turn(idle: readonly Tracked[], nowMs: number): readonly Tracked[] {
    if (nowMs - this.#turnAtMs < this.#timing().intervalMs) return [];
    this.#turnAtMs = nowMs;
    const working = idle.filter(({ streak, endpoint }) => streak === undefined && !endpoint.isForDiagnosis);
    const pooled = working.filter(({ endpoint }) => endpoint.kind === 'pool');
    this.#turns += 1;
    return (pooled.length === 0 || this.#turns % UNPOOLED_TURNS === 0 ? working : pooled)
      .toSorted((a, b) => a.startedMs - b.startedMs)
      .filter((entry, _, all) => all.find(({ endpoint }) => endpoint.kind === entry.endpoint.kind) === entry);
  }

  #newEntry(endpoint: Endpoint, nowMs: number): Tracked {
    const { state = 'new', failure } =
      this.#inherited.find((each) => endpointKey(each) === endpointKey(endpoint)) ?? {};
    return {
      endpoint,
      startedMs: 0,
      isRunning: false,
      isDue: true,
      last: undefined,
      streak: failure && { sinceMs: nowMs, isConfirmed: true },
      hasWorked: state !== 'new',
      attempts: 0,
      successes: 0,
    };
  }
}
