// The leader's side of a pause: announces it, asks the registered proxies to hold their clients, and waits for their answers.
import { randomUUID } from 'node:crypto';
import { DEFAULT_DRAIN_MS, drainLimitMs } from '../../config/features/routing.ts';
import { HOLD_INCOMPLETE } from '../../core/operations/leader-change.ts';
import { ROUTING_ERRORS } from '../../errors/features/routing.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Problem } from '../../errors/problem.ts';
import { deadlineIn, pause } from '../../system/deadline.ts';
import type { FeatureContext, HeldKey, LocalMember } from '../feature.ts';
import { type Hold, proxyName, registeredProxies, VERSION } from './records.ts';
import type { ProxyStatus } from './status.ts';

export interface HoldOptions {
  /** The call returns by then, and open transactions cancel nothing. */
  readonly forceAfterMs?: number | undefined;
  readonly pauseMs?: number | undefined;
  readonly includesLogins?: boolean | undefined;
}

/** How long the paused clients wait for an HAProxy's answer. */
const LOGINS_MS = 500;
/** The time for all attempts. The agent waits 25 s for the result. */
const TOTAL_MS = 23_000;
/** A PgBouncer's router starts a process to prepare, so it gets this many times as long as an HAProxy's. */
const POOLER_PATIENCE = 3;
/** A router may have paused late, so a transaction that it waits for can be younger than the drain. */
const LONG_TRANSACTION_MS = 1_000;
const SQL_MS = 1_000;
/**
 * A failed transaction has no xact_start, so it counts at any age. A procedure that commits in a loop has an old state_change.
 * A session with track_activities off has neither.
 */
const LONG_TRANSACTIONS = `select from pg_stat_activity
  where backend_type = 'client backend' and pid <> pg_backend_pid() and state is distinct from 'idle'
    and (state ~ 'aborted' or coalesce(least(xact_start, state_change), backend_start) < now() - $1 * interval '1 ms') limit 1`;

export class ClientHold {
  readonly #context: FeatureContext<'routing'>;
  #request: { readonly hold: Hold; readonly keys: HeldKey[]; timer?: NodeJS.Timeout } | undefined;
  /** Aborted by the next change in etcd. */
  #change: AbortController | undefined;

  constructor(context: FeatureContext<'routing'>) {
    this.#context = context;
    const wake = (): void => {
      this.#change?.abort();
      this.#change = undefined;
    };
    context.onChange(wake);
    context.signal.addEventListener('abort', wake);
  }

  /** Returns the PgBouncers that hold their clients. Throws KornakError if the planned stop must be cancelled. */
  async begin({ forceAfterMs, pauseMs, includesLogins = false }: HoldOptions): Promise<readonly string[]> {
    const { clock } = this.#context;
    const endMs = clock.bootMs() + (forceAfterMs ?? TOTAL_MS);
    const leftMs = (): number => endMs - clock.bootMs();
    await this.end();
    const settings = this.#context.settings();
    const leader = this.#context.cluster().view?.leader;
    if (leader?.name !== this.#context.name) throw new KornakError(ROUTING_ERRORS.notLeader());
    let hold = {
      id: randomUUID(),
      term: leader.term,
      pauseMs: Math.round(pauseMs ?? settings.pauseTimeoutMs),
      includesLogins,
    };
    const drainMs = drainLimitMs(settings);
    const isForced = forceAfterMs !== undefined;
    await this.#ask(hold, drainMs, leftMs, isForced);
    if (!isForced && this.#isWorthRepeating(hold) && leftMs() >= prepareLimitMs(drainMs) + drainMs) {
      this.#context.log.log('INFO', 'a PgBouncer could not be paused; trying again');
      hold = { ...hold, id: randomUUID() };
      await this.#ask(hold, drainMs, leftMs, isForced);
    }
    // The request was withdrawn, or replaced by one that this call must not end.
    if (!this.#isCurrent(hold)) return [];
    return this.#conclude(hold, drainMs, settings.onDrainTimeout === 'cancel' && !isForced);
  }

  /** Whether a PgBouncer that may have clients has failed to pause. Open transactions get no second drain_timeout. */
  #isWorthRepeating(hold: Hold): boolean {
    const proxies = registeredProxies(this.#context.keys).filter(({ state }) => state !== 'offline');
    const hasFailed = (proxy: ProxyStatus): boolean =>
      answerOf(proxy, hold) === 'failed' && proxy.problem?.code !== ROUTING_ERRORS.consoleUnreachable.code;
    return this.#isCurrent(hold) && proxies.some(hasFailed) && !proxies.some((it) => answerOf(it, hold) === 'draining');
  }

  async #conclude(hold: Hold, drainMs: number, mayCancel: boolean): Promise<readonly string[]> {
    const proxies = registeredProxies(this.#context.keys).filter(({ kind }) => kind === 'pgbouncer');
    const namesIn = (state: string): readonly string[] =>
      proxies.filter((proxy) => answerOf(proxy, hold) === state).map(proxyName);
    if (namesIn('draining').length > 0) {
      const values = { proxies: namesIn('draining').join(', '), seconds: drainMs / 1_000 };
      if (mayCancel && (await mayHaveLongTransaction(this.#context.member, drainMs))) {
        await this.end();
        throw new KornakError(ROUTING_ERRORS.notDrained(values));
      }
      this.#warn(
        mayCancel ? ROUTING_ERRORS.closingKeptConnections(values) : ROUTING_ERRORS.closingTransactions(values),
      );
    }
    for (const proxy of proxies.filter((it) => (answerOf(it, hold) ?? 'failed') === 'failed')) {
      const reason = proxy.problem?.message ?? 'its router did not answer';
      this.#warn(ROUTING_ERRORS.notPaused({ proxy: proxyName(proxy), reason }));
    }
    return [...namesIn('paused'), ...namesIn('draining')];
  }

  /** Withdraws the request. Each router resumes once a primary is running. */
  async end(): Promise<void> {
    const { keys = [], timer } = this.#request ?? {};
    this.#request = undefined;
    clearTimeout(timer);
    await Promise.all(keys.map((key) => key.release()));
  }

  #isCurrent(hold: Hold): boolean {
    return this.#request?.hold === hold;
  }

  /**
   * Replaces the current request with `hold`, and waits for the answers. A router that misses the notice is not awaited once clients
   * are held, so a frozen machine delays the stop but holds no client.
   */
  async #ask(hold: Hold, drainMs: number, leftMs: () => number, isForced: boolean): Promise<void> {
    const isUnprepared = ({ preparedFor }: ProxyStatus): boolean => (preparedFor ?? hold.id) !== hold.id;
    const isDraining = (proxy: ProxyStatus): boolean =>
      proxy.kind === 'pgbouncer' && !isUnprepared(proxy) && (answerOf(proxy, hold) ?? 'draining') === 'draining';
    const admitsLogins = ({ kind, preparedFor, holdsLoginsFor }: ProxyStatus): boolean =>
      kind === 'haproxy' && preparedFor === hold.id && holdsLoginsFor !== hold.id;
    const withdrawn = this.end();
    this.#request = { hold, keys: [] };
    await withdrawn;
    await this.#write('notices', hold);
    const poolersMs = Math.min(POOLER_PATIENCE * prepareLimitMs(drainMs), hold.pauseMs / 2, leftMs() - drainMs);
    await Promise.all([
      this.#awaitNone(hold, isUnprepared, Math.min(prepareLimitMs(drainMs), leftMs() / 2)),
      isForced || this.#awaitNone(hold, (proxy) => proxy.kind === 'pgbouncer' && isUnprepared(proxy), poolersMs),
    ]);
    await this.#write('holds', hold);
    const isDrained = await this.#awaitNone(hold, isDraining, Math.min(drainMs, leftMs()));
    if (isDrained && hold.includesLogins === true)
      await this.#awaitNone(hold, admitsLogins, Math.min(LOGINS_MS, leftMs()));
  }

  /** The request is withdrawn `pauseMs` after its last key was written. */
  async #write(folder: 'notices' | 'holds', hold: Hold): Promise<void> {
    if (!this.#isCurrent(hold)) return;
    const key = await this.#context.keys.hold(`${folder}/${hold.id}`, { version: VERSION, ...hold });
    if (this.#request?.hold !== hold) return key?.release();
    if (key !== undefined) this.#request.keys.push(key);
    clearTimeout(this.#request.timer);
    this.#request.timer = setTimeout(() => void this.end(), hold.pauseMs).unref();
  }

  /** Returns false if a proxy is still pending at the end. */
  async #awaitNone(hold: Hold, isPending: (proxy: ProxyStatus) => boolean, withinMs: number): Promise<boolean> {
    const { keys, clock, signal } = this.#context;
    const deadlineMs = clock.bootMs() + withinMs;
    while (registeredProxies(keys).some((proxy) => proxy.state !== 'offline' && isPending(proxy))) {
      const leftMs = deadlineMs - clock.bootMs();
      if (leftMs <= 0 || signal.aborted || !this.#isCurrent(hold)) return false;
      this.#change ??= new AbortController();
      await pause(leftMs, deadlineIn(clock, leftMs, this.#change.signal));
    }
    return true;
  }

  #warn(problem: Problem): void {
    this.#context.publish({ kind: HOLD_INCOMPLETE, level: 'WARNING', text: problem.message, problem });
  }
}

/**
 * PgBouncer 1.21 to 1.25 never releases the server connection of a failed COPY (pgbouncer/pgbouncer#1471), so its pause can wait
 * although no transaction is open. True if PostgreSQL does not answer.
 */
async function mayHaveLongTransaction(member: LocalMember | undefined, drainMs: number): Promise<boolean> {
  const ageMs = Math.min(LONG_TRANSACTION_MS, drainMs / 2);
  const rows = await member
    ?.sql({ timeoutMs: SQL_MS }, (query) => query(LONG_TRANSACTIONS, [ageMs]))
    .catch(() => undefined);
  return rows?.length !== 0;
}

function prepareLimitMs(drainMs: number): number {
  return Math.min(drainMs, DEFAULT_DRAIN_MS);
}

function answerOf({ hold: answer }: ProxyStatus, { id }: Hold): string | undefined {
  return answer?.id === id ? answer.state : undefined;
}
