// Detects that the endpoint of an open watch hangs. A watch on a stopped or unreachable etcd member stays silent forever, which
// looks the same as a cluster without changes.
import type { CancelTimer, Clock } from '../ports/clock.ts';
import { concernsOneMember } from './gateway-error.ts';
import type { Gateway } from './gateway.ts';
import { prefixRange } from './key-range.ts';

const ANSWER_MS_MAX = 700;
/** Longer than an etcd election. */
const CONSENSUS_MS_MAX = 3_000;
const AGAIN_MS = 300;

export interface ProbeTimes {
  readonly clock: Clock;
  /** The probe is skipped if other traffic proved the same within this time. */
  readonly everyMs: number;
}

export interface Check {
  readonly answeredAtMs: () => number;
  /** Resolves with the problem, or with undefined if the endpoint is healthy. */
  readonly ask: (nowMs: number) => Promise<string | undefined>;
}

/** Checks that the etcd process is running and reachable. */
export function livenessCheck(gateway: Gateway): Check {
  return {
    answeredAtMs: () => gateway.line.heardAtMs,
    ask: async (nowMs) => {
      const exchange = await gateway.isAlive(nowMs + ANSWER_MS_MAX);
      return exchange.kind === 'answered' ? undefined : exchange.why;
    },
  };
}

/** Checks that the member still receives changes. One with a stalled disk answers other requests and still reports a leader. */
export function freshnessCheck(gateway: Gateway, key: string, clock: Clock): Check {
  const body = { key: prefixRange(key).key, count_only: true };
  const ask = async (endMs: number): Promise<string | undefined> => {
    const reply = await gateway.call('/kv/range', body, endMs);
    if (reply.kind === 'ok' || (reply.kind === 'rejected' && !concernsOneMember(reply.why))) {
      gateway.currentAtMs = clock.bootMs();
      return undefined;
    }
    if (clock.bootMs() + AGAIN_MS >= endMs) return `it is not in sync with the etcd cluster: ${reply.why}`;
    // During an election it answers immediately that it has no leader, so retry.
    await new Promise<void>((resolve) => clock.after(AGAIN_MS, resolve));
    return ask(endMs);
  };
  return { answeredAtMs: () => gateway.currentAtMs, ask: (nowMs) => ask(nowMs + CONSENSUS_MS_MAX) };
}

export class EndpointProbe {
  readonly #gateway: Gateway;
  readonly #check: Check;
  readonly #times: ProbeTimes;
  readonly #onSilent: (why: string) => void;
  readonly #stopListening: () => void;
  #cancelTimer: CancelTimer = () => undefined;
  #isAsking = false;
  #isOver = false;

  constructor(gateway: Gateway, check: Check, times: ProbeTimes, onSilent: (why: string) => void) {
    this.#gateway = gateway;
    this.#check = check;
    this.#times = times;
    this.#onSilent = onSilent;
    this.#stopListening = gateway.line.whenInTrouble(() => void this.#ask());
    this.#schedule();
  }

  stop(): void {
    this.#isOver = true;
    this.#stopListening();
    this.#cancelTimer();
  }

  #schedule(): void {
    const { clock, everyMs } = this.#times;
    const dueMs = this.#check.answeredAtMs() + everyMs - clock.bootMs();
    this.#cancelTimer = clock.after(Math.min(Math.max(dueMs, 1), everyMs), () => this.#whenDue());
  }

  #whenDue(): void {
    const { clock, everyMs } = this.#times;
    if (clock.bootMs() - this.#check.answeredAtMs() < everyMs) return this.#schedule();
    void this.#ask();
  }

  async #ask(): Promise<void> {
    if (this.#isAsking || this.#isOver) return;
    this.#isAsking = true;
    this.#cancelTimer();
    const why = await this.#check.ask(this.#times.clock.bootMs());
    this.#isAsking = false;
    if (this.#isOver) return;
    if (why === undefined) return this.#schedule();
    this.stop();
    this.#onSilent(`${this.#gateway.name}: ${why}`);
  }
}
