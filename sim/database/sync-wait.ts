import type { Process } from '../time/process.ts';
import { Checkpointer } from './checkpointer.ts';
import { confirmedBy, priorityOf, type SyncNames, syncNamesFromText } from './sync-names.ts';

interface Waiter {
  readonly lsn: number;
  readonly acknowledge: () => void;
}

export interface Walsender {
  readonly name: string;
  readonly state: 'catchup' | 'streaming';
  readonly flushedLsn: number;
  /** The `synchronous_standby_names` that this walsender last read. undefined: empty. */
  names: SyncNames | undefined;
  /** It has processed the last reload. */
  hasRead: boolean;
}

/** How long a walsender takes to process a reload. */
export type ReadingTime = () => number;

/**
 * Commits that wait for standbys. Each walsender processes a reload in its own time, and releases commits according to
 * the setting that it last read. Whether commits wait at all is a flag that the checkpointer sets when it reloads,
 * which it does not do while it is busy.
 */
export class SyncWait {
  names: SyncNames | undefined;
  text: string;
  checkpointer: Checkpointer;
  /** The highest position that standbys have confirmed since the start. No commit below it waits, whoever is listed now. */
  confirmedLsn = 0;
  /** The highest position that was confirmed before this server had written it. */
  confirmedAheadLsn = 0;
  /** The end of this server's WAL. */
  writtenLsn: () => number = () => Infinity;
  private isWaiting: boolean;
  private readonly process: Process;
  private readonly senders: () => readonly Walsender[];
  private readonly readingMs: ReadingTime;
  private waiters: Waiter[] = [];
  private isRead = true;
  /** A non-empty value was proven, and no empty one has been set since. */
  private isInherited = false;

  constructor(
    process: Process,
    text: string | undefined,
    senders: () => readonly Walsender[],
    readingMs: ReadingTime = () => 1,
  ) {
    this.readingMs = readingMs;
    this.process = process;
    this.checkpointer = new Checkpointer(process.machine.agenda);
    this.senders = senders;
    this.text = text ?? '';
    this.names = syncNamesFromText(this.text);
    this.isWaiting = this.names !== undefined;
  }

  reload(text: string | undefined): void {
    this.text = text ?? '';
    this.names = syncNamesFromText(this.text);
    this.isRead = false;
    this.isInherited &&= this.names !== undefined;
    this.process.after(this.process.machine.chance.between(1, 8) + this.checkpointer.nextSleepMs(), () => this.read());
    for (const sender of this.senders()) {
      sender.hasRead = false;
      this.process.after(this.readingMs(), () => this.readBy(sender));
    }
  }

  /** Attempts the adapter's proof that commits wait as the setting says. */
  isProven(): boolean {
    const isSeen = this.isRead && this.checkpointer.busyMs() === 0 && !this.checkpointer.needsHurry();
    this.isInherited ||= isSeen && this.names !== undefined;
    return isSeen || this.isInherited;
  }

  /** Returns a function that ends the wait without `acknowledge`, and says whether the commit was still waiting. */
  wait(lsn: number, acknowledge: () => void): () => boolean {
    const waiter = { lsn, acknowledge };
    if (!this.isWaiting || lsn <= this.confirmedLsn) acknowledge();
    else this.waiters.push(waiter);
    return () => {
      const at = this.waiters.indexOf(waiter);
      if (at >= 0) this.waiters.splice(at, 1);
      return at >= 0;
    };
  }

  /** Called when a standby acknowledges more WAL. Its walsender releases the commits that its own setting allows. */
  release(by: Walsender): void {
    const { names } = by;
    if (names === undefined || by.state !== 'streaming' || priorityOf(names, by.name) === 0) return;
    const streaming = this.senders().filter((each) => each.state === 'streaming');
    this.confirmedLsn = Math.max(this.confirmedLsn, confirmedBy(names, streaming));
    if (this.confirmedLsn > this.writtenLsn()) this.confirmedAheadLsn = this.confirmedLsn;
    const done = this.waiters.filter(({ lsn }) => lsn <= this.confirmedLsn);
    if (done.length === 0) return;
    this.waiters = this.waiters.filter((waiter) => !done.includes(waiter));
    for (const waiter of done) waiter.acknowledge();
  }

  /** Ends the waiting sessions without acknowledging them. */
  cancel(): void {
    this.waiters = [];
  }

  /** After a timeline switch, each walsender restarts its stream with the current setting. */
  restarted(): void {
    for (const sender of this.senders()) this.readBy(sender);
  }

  private readBy(sender: Walsender): void {
    sender.names = this.names;
    sender.hasRead = true;
    this.release(sender);
  }

  private read(): void {
    const busyMs = this.checkpointer.busyMs();
    if (busyMs > 0) {
      this.process.after(busyMs + 1, () => this.read());
      return;
    }
    this.isRead = true;
    this.isWaiting = this.names !== undefined;
    if (this.isWaiting) return;
    const { waiters } = this;
    this.waiters = [];
    for (const waiter of waiters) waiter.acknowledge();
  }
}
