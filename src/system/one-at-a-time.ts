import { type Deadline, isOver, onCancel, remainingMs } from './deadline.ts';

/** Extra time after the deadline, so that work with the same deadline can report its own error. */
const SLACK_MS = 50;

/**
 * Serializes work that can hang in the kernel and cannot be cancelled, so that hung calls do not use up the thread
 * pool. A caller that arrives while one hangs waits at most until its own deadline.
 */
export class OneAtATime {
  readonly #waiting = new Set<() => void>();
  #isBusy = false;

  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Returns undefined if the work has not started or finished by the deadline. Started work may still finish later. */
  async run<T>(work: () => Promise<T>, deadline: Deadline): Promise<{ readonly value: T } | undefined> {
    while (this.#isBusy) {
      if (isOver(deadline)) return undefined;
      await this.#turn(deadline);
    }
    this.#isBusy = true;
    return new Promise((resolve, reject) => {
      const cancel = deadline.clock.after(remainingMs(deadline) + SLACK_MS, () => resolve(undefined));
      const end = (): void => {
        cancel();
        this.#isBusy = false;
        for (const wake of this.#waiting) wake();
      };
      void work()
        .then((value) => resolve({ value }), reject)
        .finally(end);
    });
  }

  /** Resolves when the running work has finished, or at the deadline. */
  #turn(deadline: Deadline): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        cancel();
        stopListening();
        this.#waiting.delete(done);
        resolve();
      };
      const cancel = deadline.clock.after(remainingMs(deadline), done);
      const stopListening = onCancel(deadline, done);
      this.#waiting.add(done);
    });
  }
}
