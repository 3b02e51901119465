// Divides the timeout of one call among the endpoints, starting with the preferred one, so that a hung endpoint leaves time for the
// others. An endpoint that fails is no longer preferred, and one that answers in its place is.
import { backOffMs } from '../core/model/back-off.ts';
import type { CancelTimer, Clock } from '../ports/clock.ts';
import { isElection } from './gateway-error.ts';
import type { Gateway } from './gateway.ts';

export type Try<T> =
  | { readonly kind: 'final'; readonly value: T }
  | { readonly kind: 'next'; readonly sent: boolean; readonly why: string };

export type Ending<T> =
  | { readonly kind: 'final'; readonly value: T }
  /** `sent`: at least one try may have reached etcd. */
  | { readonly kind: 'spent'; readonly sent: boolean; readonly why: string };

export interface Spending {
  readonly budgetMs: number;
  /** If false, there is no retry once a try may have reached etcd, because both could take effect. */
  readonly mayRepeat: boolean;
}

type Attempt<T> = (gateway: Gateway, deadlineMs: number) => Promise<Try<T>>;

interface CallState<T> extends Spending {
  readonly startedMs: number;
  readonly endMs: number;
  sent: boolean;
  readonly failures: Map<string, string>;
  /** Tries that outlasted their share of the time. Each promise resolves only with a final answer. */
  readonly late: Promise<Try<T>>[];
}

/** A shorter try would rarely succeed over a network, so fewer endpoints are tried instead. */
const SHARE_MS_MIN = 200;
const PAUSE_MS_FIRST = 50;
const PAUSE_MS_MAX = 1_000;
/** With less time left, another round could not get an answer. */
const LEFT_MS_MIN = 20;
/** With the pauses between rounds, this exceeds any timeout. */
const ROUNDS_MAX = 600;

export class Rotation {
  #gateways: readonly Gateway[];
  readonly #clock: Clock;
  #preferredIndex = 0;
  #isClosed = false;

  constructor(gateways: readonly [Gateway, ...Gateway[]], clock: Clock) {
    this.#gateways = gateways;
    this.#clock = clock;
  }

  get preferred(): Gateway {
    return this.#gateways[this.#preferredIndex] ?? unreachable();
  }

  /** Halfway through the list, because neighbors often share a site. */
  get second(): Gateway {
    return this.#inOrder()[Math.floor(this.size / 2)] ?? this.preferred;
  }

  get size(): number {
    return this.#gateways.length;
  }

  /** Replaces the endpoints. The preferred one stays preferred if it is among them. */
  replace(gateways: readonly Gateway[]): void {
    this.#preferredIndex = Math.max(0, gateways.indexOf(this.preferred));
    this.#gateways = gateways;
  }

  /** Prefers the next one, unless another call has already moved away from this one. */
  moveFrom(gateway: Gateway): void {
    if (this.preferred === gateway) this.#preferredIndex = (this.#preferredIndex + 1) % this.#gateways.length;
  }

  /** During an etcd election a call moves past healthy members too, and the first may answer while it waits for a dead one. */
  async spend<T>(spending: Spending, attempt: Attempt<T>): Promise<Ending<T>> {
    let tries = 0;
    const ending = await this.#spendRounds<readonly [Gateway, T]>(spending, async (gateway, deadlineMs) => {
      tries += 1;
      const tried = await attempt(gateway, deadlineMs);
      return tried.kind === 'final' ? { kind: 'final', value: [gateway, tried.value] } : tried;
    });
    if (ending.kind === 'spent') return ending;
    const [answering, value] = ending.value;
    if (tries > 1 && this.#gateways.includes(answering)) this.#preferredIndex = this.#gateways.indexOf(answering);
    return { kind: 'final', value };
  }

  async #spendRounds<T>(spending: Spending, attempt: Attempt<T>): Promise<Ending<T>> {
    const startedMs = this.#clock.bootMs();
    const state: CallState<T> = {
      ...spending,
      startedMs,
      endMs: startedMs + spending.budgetMs,
      sent: false,
      failures: new Map(),
      late: [],
    };
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      const order = this.#inOrder();
      // A single endpoint gets a second try, because a new connection may work where the old one failed.
      let triesLeft = order.length === 1 && round === 0 && spending.mayRepeat ? 2 : order.length;
      for (const gateway of order) {
        const ending = await this.#spendShare(state, gateway, triesLeft, attempt);
        if (ending !== undefined) return ending;
        triesLeft -= 1;
      }
      const leftMs = state.endMs - this.#clock.bootMs();
      if (leftMs < LEFT_MS_MIN) break;
      const late = await this.#orLate(state, Math.min(backOffMs(round + 1, PAUSE_MS_FIRST, PAUSE_MS_MAX), leftMs / 2));
      if (late?.kind === 'final') return late;
    }
    return this.#spent(state);
  }

  /** Returns undefined if another try may follow. */
  async #spendShare<T>(
    state: CallState<T>,
    gateway: Gateway,
    triesLeft: number,
    attempt: Attempt<T>,
  ): Promise<Ending<T> | undefined> {
    const nowMs = this.#clock.bootMs();
    if (nowMs >= state.endMs || this.#isClosed) return this.#spent(state);
    const shareMs = Math.min(shareOf(state.endMs - nowMs, triesLeft), shareLimitMs(state, gateway, this.size));
    const tried = state.mayRepeat
      ? await this.#tryConcurrently(state, gateway, shareMs, attempt(gateway, state.endMs))
      : await attempt(gateway, nowMs + shareMs);
    if (tried.kind === 'final') return tried;
    this.moveFrom(gateway);
    // A try with almost no time left only times out, which must not hide the cause of an earlier failure.
    if (shareMs >= LEFT_MS_MIN || !state.failures.has(gateway.name)) state.failures.set(gateway.name, tried.why);
    state.sent ||= tried.sent;
    return state.sent && !state.mayRepeat ? this.#spent(state) : undefined;
  }

  /**
   * A try that outlasts its share keeps running alongside the later tries. On an overloaded machine every endpoint is slow, and the
   * first try is the first to be answered.
   */
  async #tryConcurrently<T>(
    state: CallState<T>,
    gateway: Gateway,
    shareMs: number,
    trying: Promise<Try<T>>,
  ): Promise<Try<T>> {
    const tried = await this.#orLate(state, shareMs, trying);
    if (tried !== undefined) return tried;
    gateway.line.noteFailure();
    state.late.push(finalOf(trying));
    return { kind: 'next', sent: true, why: `no answer within ${Math.round(shareMs)} ms` };
  }

  /** Returns undefined on timeout. */
  async #orLate<T>(state: CallState<T>, waitMs: number, ...trying: Promise<Try<T>>[]): Promise<Try<T> | undefined> {
    let cancel: CancelTimer = () => undefined;
    const over = new Promise<undefined>((resolve) => {
      cancel = this.#clock.after(waitMs, () => resolve(undefined));
    });
    return Promise.race([...state.late, ...trying, over]).finally(cancel);
  }

  close(): void {
    this.#isClosed = true;
  }

  #inOrder(): readonly Gateway[] {
    return [...this.#gateways.slice(this.#preferredIndex), ...this.#gateways.slice(0, this.#preferredIndex)];
  }

  #spent({ sent, failures, startedMs }: CallState<unknown>): Ending<never> {
    const parts = [...failures].map(([name, why]) => `${name}: ${why}`);
    const tookMs = Math.round(this.#clock.bootMs() - startedMs);
    const why = this.#isClosed
      ? 'the etcd client was closed'
      : `${parts.join('; ') || 'timed out before the first attempt'} (after ${tookMs} ms)`;
    return { kind: 'spent', sent, why };
  }
}

function finalOf<T>(trying: Promise<Try<T>>): Promise<Try<T>> {
  return new Promise((resolve) => {
    void trying.then((tried) => (tried.kind === 'final' ? resolve(tried) : undefined));
  });
}

function shareOf(leftMs: number, tries: number): number {
  return Math.min(leftMs, Math.max(leftMs / tries, SHARE_MS_MIN));
}

/** While most members hold an election, a silent one is probably their dead leader, so they are asked again soon. */
function shareLimitMs({ failures, mayRepeat }: CallState<unknown>, gateway: Gateway, endpoints: number): number {
  const electing = [...failures].filter(([name, why]) => name !== gateway.name && isElection(why));
  return mayRepeat && electing.length > endpoints / 2 ? SHARE_MS_MIN : Infinity;
}

function unreachable(): never {
  throw new Error('a rotation without endpoints');
}
