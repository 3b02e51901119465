// The record of acknowledged rows. Any number of writers can share one ledger.

export interface Ack {
  readonly id: number;
  /** The member that acknowledged the row. */
  readonly member: string;
  /** When the acknowledgement arrived, by performance.now(). */
  readonly atMs: number;
}

export interface LedgerEntry extends Ack {
  readonly sentMs: number;
  /** The writer's label. */
  readonly by: string;
}

/** Both ends are included. */
export interface IdRange {
  readonly from: number;
  readonly to: number;
}

export interface Outage {
  readonly gapMs: number;
  readonly endedMs: number;
}

export interface LedgerOptions {
  /** With false, only the last two seconds of entries are kept, so the ledger can run for days. */
  readonly keepsHistory?: boolean;
  /** A source of increasing ids, for ledgers that share a table. Default: 1, 2, 3 … */
  readonly nextId?: () => number;
}

/** The shortest gap that counts as an outage. */
const OUTAGE_MS = 300;
const RATE_WINDOW_MS = 2_000;

export class Ledger {
  readonly #entries: LedgerEntry[] = [];
  readonly #keepsHistory: boolean;
  readonly #nextId: (() => number) | undefined;
  readonly #ranges: { from: number; to: number }[] = [];
  #lastId = 0;
  #count = 0;
  #measuredFromMs = Number.POSITIVE_INFINITY;
  #longestMs = 0;
  #lastOutage: Outage | undefined;

  constructor({ keepsHistory = true, nextId }: LedgerOptions = {}) {
    this.#keepsHistory = keepsHistory;
    this.#nextId = nextId;
  }

  /** An id is never reused, because an insert that was not acknowledged may still have committed. */
  nextId(): number {
    this.#lastId = this.#nextId?.() ?? this.#lastId + 1;
    return this.#lastId;
  }

  get lastId(): number {
    return this.#lastId;
  }

  /** Skips the ids that an earlier run has used. */
  continueAfter(id: number): void {
    this.#lastId = Math.max(this.#lastId, id);
  }

  acknowledge(entry: LedgerEntry): void {
    const { id, atMs } = entry;
    const gapMs = this.#openGapMs(atMs);
    this.#longestMs = Math.max(this.#longestMs, gapMs);
    if (gapMs >= OUTAGE_MS) this.#lastOutage = { gapMs, endedMs: atMs };
    this.#count += 1;
    const last = this.#ranges.at(-1);
    if (last?.to === id - 1) last.to = id;
    else this.#ranges.push({ from: id, to: id });
    this.#entries.push(entry);
    if (this.#keepsHistory) return;
    while ((this.#entries[0]?.atMs ?? atMs) < atMs - RATE_WINDOW_MS) this.#entries.shift();
  }

  /** Gaps before this moment do not count towards `longestGapMs` and `lastOutage`. */
  measureFrom(nowMs: number): void {
    this.#measuredFromMs = nowMs;
  }

  /** In order of arrival. */
  get entries(): readonly LedgerEntry[] {
    return this.#entries;
  }

  get count(): number {
    return this.#count;
  }

  get ranges(): readonly IdRange[] {
    return this.#ranges.map(({ from, to }) => ({ from, to }));
  }

  get lastOutage(): Outage | undefined {
    return this.#lastOutage;
  }

  /** The time since the last acknowledgement, or undefined if there was none. */
  silenceMs(nowMs: number): number | undefined {
    const last = this.#entries.at(-1);
    return last === undefined ? undefined : nowMs - last.atMs;
  }

  /** The current silence, if it is long enough to be an outage. */
  presentOutageMs(nowMs: number): number | undefined {
    const silenceMs = this.silenceMs(nowMs);
    return silenceMs !== undefined && silenceMs >= OUTAGE_MS ? silenceMs : undefined;
  }

  /** The longest gap since `measureFrom`, including one that has not ended. */
  longestGapMs(nowMs: number): number {
    return Math.max(this.#longestMs, this.#openGapMs(nowMs));
  }

  ratePerSecond(nowMs: number): number {
    const recent = this.#entries.length - 1 - this.#entries.findLastIndex(({ atMs }) => atMs < nowMs - RATE_WINDOW_MS);
    return Math.round(recent / (RATE_WINDOW_MS / 1_000));
  }

  #openGapMs(nowMs: number): number {
    const last = this.#entries.at(-1);
    if (last === undefined || nowMs < this.#measuredFromMs) return 0;
    return nowMs - Math.max(last.atMs, this.#measuredFromMs);
  }
}

/** The longest gap between acknowledgement times, starting with the gap that `sinceMs` falls into. */
export function longestGap(timesMs: readonly number[], sinceMs: number): Outage {
  const first = timesMs.findIndex((ms) => ms >= sinceMs);
  const times = first < 0 ? timesMs.slice(-1) : timesMs.slice(Math.max(0, first - 1));
  let longest: Outage = { gapMs: 0, endedMs: times[0] ?? sinceMs };
  for (const [index, endedMs] of times.entries()) {
    const gapMs = endedMs - (times[index - 1] ?? endedMs);
    if (gapMs > longest.gapMs) longest = { gapMs, endedMs };
  }
  return longest;
}
