/** How many promises the runtime may chain between two port calls. A longer chain would finish after the next event. */
const HOPS = 24;
const ROUNDS_MAX = 1000;
const REST = Promise.resolve();

/**
 * Lets pending promises settle between two events. Every call into or out of the code under test calls `touch`. The
 * code is idle when a full round of hops passes without one.
 */
export class Settler {
  private touches = 0;
  private settled = 0;

  touch(): void {
    this.touches += 1;
  }

  isBusy(): boolean {
    return this.touches !== this.settled;
  }

  noteRest(): void {
    this.settled = this.touches;
  }

  async settle(): Promise<void> {
    for (let round = 0; this.settled !== this.touches; round += 1) {
      if (round > ROUNDS_MAX) throw new Error('the code under test never becomes idle');
      this.settled = this.touches;
      for (let hop = 0; hop < HOPS; hop += 1) await REST;
    }
  }
}
