import { isDeepStrictEqual } from 'node:util';
import { type LoginTarget, type RefusedLogin, streamRefusal } from '../../../core/model/fitness.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { tryLogin } from './try-login.ts';

const EVERY_MS = 60_000;
/** The pause after the agent's start, and after a refusal. */
const SOON_MS = 10_000;
const ANSWER_MS = 2_000;
/** The pause while a standby does not stream. Most reconnect sooner, and so cost no login. */
const URGENT_MS = 500;
/** The most tries at that pace, because a refusal that lasts needs no more. */
const URGENT_TRIES = 4;

/** Tries the replication and rewind logins, because an open stream outlives the password or the rule that admitted it. */
export class LoginWatch {
  readonly #options: PostgresOptions;
  readonly #onChange: () => void;
  /** A refusal is reported only if it repeats, because a new password does not reach all members at once. */
  #suspected: readonly RefusedLogin[] = [];
  #refused: readonly RefusedLogin[] = [];
  #dueMs: number;
  #unreached: string | undefined;
  #urgent = { triesLeft: 0, dueMs: Infinity };

  constructor(options: PostgresOptions, onChange: () => void) {
    this.#options = options;
    this.#onChange = onChange;
    this.#dueMs = options.clock.bootMs() + SOON_MS;
  }

  get refused(): readonly RefusedLogin[] {
    return this.#refused;
  }

  consider(targets: () => readonly LoginTarget[], unreached?: string): void {
    const nowMs = this.#options.clock.bootMs();
    if (unreached !== this.#unreached)
      this.#urgent = { triesLeft: unreached === undefined ? 0 : URGENT_TRIES, dueMs: nowMs + URGENT_MS };
    this.#unreached = unreached;
    const isUrgent = this.#urgent.triesLeft > 0 && nowMs >= this.#urgent.dueMs;
    if (!isUrgent && nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + EVERY_MS;
    const wanted = targets();
    this.#suspected = this.#suspected.filter((login) => isAmong(wanted, login));
    if (isUrgent && unreached !== undefined) void this.#tryUrgently(wanted, unreached);
    else void this.tryNow(wanted);
  }

  /** Repeats the try only if `server` refuses it. */
  async #tryUrgently(targets: readonly LoginTarget[], server: string): Promise<void> {
    const urgent = { triesLeft: this.#urgent.triesLeft - 1, dueMs: Infinity };
    this.#urgent = urgent;
    const refused = await this.tryNow(targets);
    if (streamRefusal(refused, server) !== undefined) urgent.dueMs = this.#options.clock.bootMs();
  }

  /** Returns the logins that were refused just now. Never rejects. */
  async tryNow(targets: readonly LoginTarget[]): Promise<readonly RefusedLogin[]> {
    const { clock } = this.#options;
    const deadline = deadlineIn(clock, ANSWER_MS);
    const results = await Promise.all(targets.map((target) => tryLogin(this.#options, target, deadline)));
    const refused = results.filter((result) => typeof result !== 'string');
    const answered = targets.filter((_, index) => results[index] !== 'unknown');
    const undecided = this.#suspected.filter((login) => !isAmong(answered, login));
    const before = this.#refused;
    this.#refused = [
      ...before.filter((login) => isAmong(undecided, login)),
      ...refused.filter((login) => isAmong(this.#suspected, login)),
    ];
    this.#suspected = [...undecided, ...refused];
    if (this.#suspected.length > 0) this.#dueMs = clock.bootMs() + SOON_MS;
    if (!isDeepStrictEqual(before, this.#refused)) this.#onChange();
    return refused;
  }
}

function isAmong(logins: readonly (LoginTarget | RefusedLogin)[], { purpose, server }: RefusedLogin): boolean {
  return logins.some((each) => each.purpose === purpose && each.server === server);
}
