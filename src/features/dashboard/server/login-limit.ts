const WINDOW_MS = 60_000;
const PER_USER_AND_ADDRESS = 5;
const PER_ADDRESS = 20;
/** Bounds the CPU time that password checks can take from a database host, and the size of the list. */
const IN_TOTAL = 60;

interface Attempt {
  readonly address: string;
  readonly user: string;
  readonly atMs: number;
}

/** Limits failed logins per minute. An attempt counts from its start, so parallel requests gain nothing. */
export class LoginLimit {
  #attempts: readonly Attempt[] = [];

  /** Records an attempt and returns 0, or returns the seconds until the next one is allowed. */
  take(address: string, user: string, nowMs: number): number {
    const recent = this.#attempts.filter(({ atMs }) => nowMs - atMs < WINDOW_MS);
    const ofAddress = recent.filter((attempt) => attempt.address === address);
    const ofUser = ofAddress.filter((attempt) => attempt.user === user);
    const blocking = ofUser.at(-PER_USER_AND_ADDRESS) ?? ofAddress.at(-PER_ADDRESS) ?? recent.at(-IN_TOTAL);
    if (blocking !== undefined) return Math.ceil((blocking.atMs + WINDOW_MS - nowMs) / 1000);
    this.#attempts = [...recent, { address, user, atMs: nowMs }];
    return 0;
  }

  /** Call it after a successful login. */
  forget(address: string, user: string): void {
    this.#attempts = this.#attempts.filter((attempt) => attempt.address !== address || attempt.user !== user);
  }
}
