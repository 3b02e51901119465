import { unknown } from '../../core/model/seen.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Postgres } from '../../ports/postgres.ts';

export interface SnapshotRefresherParts {
  readonly clock: Clock;
  readonly postgres: Pick<Postgres, 'hasExited'>;
  readonly wake: (reason: string) => void;
}

/** Gets a newer snapshot for API clients without letting them set the pace of the loop. */
export class SnapshotRefresher {
  private readonly parts: SnapshotRefresherParts;
  private last: Snapshot | undefined;
  /** When the loop was last woken for a client, and when something last changed. */
  private wokenMs = Number.NEGATIVE_INFINITY;
  private changedMs = Number.NEGATIVE_INFINITY;
  /** The snapshot has expired since the loop was last woken for a client. */
  private mayWake = false;
  /** Resolves when there is a snapshot newer than `wokenMs`, or when the wait times out. */
  private newer: Promise<void> = Promise.resolve();
  private settle: () => void = () => undefined;

  constructor(parts: SnapshotRefresherParts) {
    this.parts = parts;
  }

  snapshot(): Snapshot | undefined {
    return this.last;
  }

  async fresh(maxAgeMs: number, budgetMs: number): Promise<Snapshot | undefined> {
    const nowMs = this.parts.clock.bootMs();
    const seenMs = this.last?.observation.nowMs ?? Number.NEGATIVE_INFINITY;
    if (seenMs >= Math.max(nowMs - maxAgeMs, this.changedMs)) return this.withoutDeadServer();
    // Wake the loop at most once per `maxAgeMs`. If it was too busy to answer in time, later callers do not wait either.
    if (this.mayWake || nowMs - this.wokenMs >= maxAgeMs) this.wake('status requested', budgetMs);
    await this.newer;
    return this.withoutDeadServer();
  }

  /** Makes the next caller of `fresh` wait for a new observation. */
  expire(): void {
    this.changedMs = this.parts.clock.bootMs();
    this.mayWake = true;
  }

  /** A request has just changed something, so older snapshots are outdated. */
  noteChange(reason: string, budgetMs: number): void {
    this.changedMs = this.parts.clock.bootMs();
    this.wake(reason, budgetMs);
  }

  take(snapshot: Snapshot): void {
    this.last = snapshot;
    if (snapshot.observation.nowMs >= this.wokenMs) this.settle();
  }

  /** A health check must fail as soon as the postmaster is dead, even if the loop is busy and has not observed that yet. */
  private withoutDeadServer(): Snapshot | undefined {
    const { last } = this;
    const postmaster = last?.observation.postgres.postmaster;
    if (last === undefined || postmaster === undefined || this.parts.postgres.hasExited?.(postmaster) !== true)
      return last;
    const { observation } = last;
    const sql = unknown('PostgreSQL is not running');
    const postgres = { ...observation.postgres, postmaster: undefined, starting: false, sql };
    this.last = { ...last, observation: { ...observation, postgres } };
    return this.last;
  }

  private wake(reason: string, budgetMs: number): void {
    this.mayWake = false;
    this.settle();
    this.wokenMs = this.parts.clock.bootMs();
    this.newer = new Promise((resolve) => {
      const cancel = this.parts.clock.after(budgetMs, resolve);
      this.settle = () => {
        cancel();
        resolve();
      };
    });
    this.parts.wake(reason);
  }
}
