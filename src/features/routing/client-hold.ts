// The leader's side of a pause: asks every registered PgBouncer to hold its clients, and waits for their answers.
import { randomUUID } from 'node:crypto';
import { drainLimitMs } from '../../config/features/routing.ts';
import { ROUTING_ERRORS } from '../../errors/features/routing.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Problem } from '../../errors/problem.ts';
import { deadlineIn, pause } from '../../system/deadline.ts';
import type { FeatureContext } from '../feature.ts';
import { type Hold, proxyName, registeredProxies, VERSION } from './records.ts';
import type { ProxyStatus } from './status.ts';

export class ClientHold {
  readonly #context: FeatureContext<'routing'>;
  #release: (() => Promise<void>) | undefined;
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

  /**
   * Returns the proxies that hold their clients. Throws KornakError if the planned stop must be cancelled. With `forceAfterMs`, it
   * returns by then, and open transactions cancel nothing.
   */
  async begin(forceAfterMs: number | undefined, pauseMs: number): Promise<readonly string[]> {
    const { clock } = this.#context;
    const forceAtMs = clock.bootMs() + (forceAfterMs ?? Infinity);
    await this.end();
    const settings = this.#context.settings();
    const leader = this.#context.cluster().view?.leader;
    if (leader?.name !== this.#context.name) throw new KornakError(ROUTING_ERRORS.notLeader());
    const hold = { id: randomUUID(), term: leader.term, pauseMs: Math.round(pauseMs) };
    const drainMs = drainLimitMs(settings);
    const release = await this.#request(hold);
    this.#release = release;
    const proxies = await this.#awaitAnswers(hold, Math.min(clock.bootMs() + drainMs, forceAtMs));
    // The request was withdrawn, or replaced by one that this call must not end.
    if (this.#release !== release) return [];
    const namesIn = (state: string): readonly string[] =>
      proxies.filter((proxy) => answerOf(proxy, hold) === state).map(proxyName);
    if (namesIn('draining').length > 0) {
      const values = { proxies: namesIn('draining').join(', '), seconds: drainMs / 1_000 };
      if (settings.onDrainTimeout === 'cancel' && forceAfterMs === undefined) {
        await this.end();
        throw new KornakError(ROUTING_ERRORS.notDrained(values));
      }
      this.#warn(ROUTING_ERRORS.closingTransactions(values));
    }
    for (const proxy of proxies.filter((it) => (answerOf(it, hold) ?? 'failed') === 'failed')) {
      const reason = proxy.problem?.message ?? 'its router did not answer';
      this.#warn(ROUTING_ERRORS.notPaused({ proxy: proxyName(proxy), reason }));
    }
    return [...namesIn('paused'), ...namesIn('draining')];
  }

  /** Withdraws the request. Each router resumes once a primary is running. */
  async end(): Promise<void> {
    const release = this.#release;
    this.#release = undefined;
    await release?.();
  }

  /** Returns the function that withdraws the request. */
  async #request(hold: Hold): Promise<() => Promise<void>> {
    const key = await this.#context.keys.hold(`holds/${hold.id}`, { version: VERSION, ...hold });
    const timer = setTimeout(() => void key?.release(), hold.pauseMs).unref();
    return async () => {
      clearTimeout(timer);
      await key?.release();
    };
  }

  async #awaitAnswers(hold: Hold, deadlineMs: number): Promise<readonly ProxyStatus[]> {
    const { keys, clock, signal } = this.#context;
    const isPending = (proxy: ProxyStatus): boolean =>
      proxy.state !== 'offline' && (answerOf(proxy, hold) ?? 'draining') === 'draining';
    for (;;) {
      const proxies = registeredProxies(keys).filter(({ kind }) => kind === 'pgbouncer');
      if (!proxies.some(isPending) || clock.bootMs() >= deadlineMs || signal.aborted) return proxies;
      const leftMs = deadlineMs - clock.bootMs();
      this.#change ??= new AbortController();
      await pause(leftMs, deadlineIn(clock, leftMs, this.#change.signal));
    }
  }

  #warn(problem: Problem): void {
    this.#context.publish({ kind: 'routing.hold_incomplete', level: 'WARNING', text: problem.message, problem });
  }
}

function answerOf({ hold: answer }: ProxyStatus, { id }: Hold): string | undefined {
  return answer?.id === id ? answer.state : undefined;
}
