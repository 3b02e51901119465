export type UnsettledWrite = 'sync' | 'vote' | 'failsafe' | 'release';

/** Writes whose outcome is unknown. A later successful write of the same key settles them; a read never does. */
export class Unsettled {
  /** The previous agent may have left a vote in flight. */
  private readonly writes = new Set<UnsettledWrite>(['vote']);

  note(write: UnsettledWrite): void {
    this.writes.add(write);
  }

  settle(write: UnsettledWrite): void {
    this.writes.delete(write);
  }

  all(): ReadonlySet<UnsettledWrite> {
    return new Set(this.writes);
  }
}
