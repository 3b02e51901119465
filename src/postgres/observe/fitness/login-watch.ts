import { isDeepStrictEqual } from 'node:util';
import type { LoginTarget, RefusedLogin } from '../../../core/model/fitness.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { tryLogin } from './try-login.ts';

const EVERY_MS = 60_000;
/** The pause after the agent's start, and after a refusal. */
const SOON_MS = 10_000;
const ANSWER_MS = 2_000;

/** Tries the replication and rewind logins, because an open stream outlives the password or the rule that admitted it. */
export class LoginWatch {
  readonly #options: PostgresOptions;
  readonly #onChange: () => void;
  /** A refusal is reported only if it repeats, because a new password does not reach all members at once. */
  #suspected: readonly RefusedLogin[] = [];
  #refused: readonly RefusedLogin[] = [];
  #dueMs: number;

  constructor(options: PostgresOptions, onChange: () => void) {
    this.#options = options;
    this.#onChange = onChange;
    this.#dueMs = options.clock.bootMs() + SOON_MS;
  }

  get refused(): readonly RefusedLogin[] {
    return this.#refused;
  }

  consider(targets: () => readonly LoginTarget[]): void {
    const nowMs = this.#options.clock.bootMs();
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + EVERY_MS;
    const wanted = targets();
    this.#suspected = this.#suspected.filter((login) => isAmong(wanted, login));
    void this.tryNow(wanted);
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
