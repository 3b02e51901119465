// Finds out that the endpoint of an open watch hangs. A watch on a member that is stopped or unreachable is silent for
// ever, and silence is also what a quiet store sounds like.
import type { CancelTimer, Clock } from '../ports/clock.ts';
import { concernsOneMember } from './gateway-error.ts';
import type { Gateway } from './gateway.ts';
import { prefixRange } from './key-range.ts';

const ANSWER_MS_MAX = 700;
/** Outlasts an election of etcd's. */
const CONSENSUS_MS_MAX = 3_000;
const AGAIN_MS = 300;

export interface ProbeTimes {
  readonly clock: Clock;
  /** Any other sign of the same within this time makes the question needless. */
  readonly everyMs: number;
}

export interface Question {
  readonly answeredAtMs: () => number;
  /** What is wrong; undefined: nothing. */
  readonly ask: (nowMs: number) => Promise<string | undefined>;
}

/** Whether its process and the network to it are there. */
export function isItAlive(gateway: Gateway): Question {
  return {
    answeredAtMs: () => gateway.line.heardAtMs,
    ask: async (nowMs) => {
      const exchange = await gateway.isAlive(nowMs + ANSWER_MS_MAX);
      return exchange.kind === 'answered' ? undefined : exchange.why;
    },
  };
}

/** Whether it learns of changes: one whose disk has stalled answers all else, and goes on believing in its leader. */
export function isItCurrent(gateway: Gateway, key: string, clock: Clock): Question {
  const body = { key: prefixRange(key).key, count_only: true };
  const ask = async (endMs: number): Promise<string | undefined> => {
    const reply = await gateway.call('/kv/range', body, endMs);
    if (reply.kind === 'ok' || (reply.kind === 'rejected' && !concernsOneMember(reply.why))) {
      gateway.currentAtMs = clock.bootMs();
      return undefined;
    }
    if (clock.bootMs() + AGAIN_MS >= endMs) return `it does not keep up with the others: ${reply.why}`;
    // In an election it says at once that it has no leader.
    await new Promise<void>((resolve) => clock.after(AGAIN_MS, resolve));
    return ask(endMs);
  };
  return { answeredAtMs: () => gateway.currentAtMs, ask: (nowMs) => ask(nowMs + CONSENSUS_MS_MAX) };
}

export class EndpointProbe {
  readonly #gateway: Gateway;
  readonly #question: Question;
  readonly #times: ProbeTimes;
  readonly #onSilent: (why: string) => void;
  readonly #stopListening: () => void;
  #cancelTimer: CancelTimer = () => undefined;
  #isAsking = false;
  #isOver = false;

  constructor(gateway: Gateway, question: Question, times: ProbeTimes, onSilent: (why: string) => void) {
    this.#gateway = gateway;
    this.#question = question;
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
    const dueMs = this.#question.answeredAtMs() + everyMs - clock.bootMs();
    this.#cancelTimer = clock.after(Math.min(Math.max(dueMs, 1), everyMs), () => this.#whenDue());
  }

  #whenDue(): void {
    const { clock, everyMs } = this.#times;
    if (clock.bootMs() - this.#question.answeredAtMs() < everyMs) return this.#schedule();
    void this.#ask();
  }

  async #ask(): Promise<void> {
    if (this.#isAsking || this.#isOver) return;
    this.#isAsking = true;
    this.#cancelTimer();
    const why = await this.#question.ask(this.#times.clock.bootMs());
    this.#isAsking = false;
    if (this.#isOver) return;
    if (why === undefined) return this.#schedule();
    this.stop();
    this.#onSilent(`${this.#gateway.name}: ${why}`);
  }
}
