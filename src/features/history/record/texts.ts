// Stores the text of each recorded query once a day, so that a day's texts expire with its slices.
import { DAY_MS } from '../../../core/basics/magnitudes.ts';
import { top } from '../series.ts';
import type { HistoryStore } from '../store/store.ts';
import { startOf } from '../tiers.ts';
import { type QueryUsage, timeOf } from '../usage.ts';
import { storedText } from './stored-text.ts';

const TEXT_CHARS = 2_000;
const LINE_BYTES = 140;
/** Half of it is reserved for heavy queries, so that an application with ever new statements cannot crowd them out. */
const DAY_BYTES_MAX = 2.2e6;
const HEAVY_MS = 500;
const HEAVY_COUNT = 3;

export interface KnownText {
  readonly text: string;
  readonly shape?: string;
  /** The text is from a running session, and may be truncated. pg_stat_statements has no entry until a call succeeds. */
  readonly isRunning?: boolean;
}

/** Returns the texts that it has found, or undefined if it is too early to look. */
type Find = (keys: readonly string[], isUrgent: boolean) => Promise<ReadonlyMap<string, KnownText> | undefined>;

interface Wanted {
  readonly at: number;
  readonly isHeavy: boolean;
  readonly running: KnownText | undefined;
}

export class TextKeeper {
  readonly #store: HistoryStore;
  readonly #wanted = new Map<string, Wanted>();
  #today = { start: 0, keys: new Set<string>(), bytes: 0 };

  constructor(store: HistoryStore) {
    this.#store = store;
  }

  /** Notes the queries of the slice that starts `at`. */
  want(at: number, queries: readonly QueryUsage[], texts: ReadonlyMap<string, KnownText>): void {
    const start = startOf(at, DAY_MS);
    if (start !== this.#today.start) this.#today = { start, keys: new Set(), bytes: 0 };
    for (const [rank, query] of top(queries, timeOf).entries()) {
      const { key } = query;
      const isHeavy = rank < HEAVY_COUNT && timeOf(query) >= HEAVY_MS;
      if (this.#today.keys.has(key) || this.#today.bytes > DAY_BYTES_MAX / (isHeavy ? 1 : 2)) continue;
      const known = texts.get(key) ?? this.#wanted.get(key)?.running;
      if (known !== undefined && known.isRunning !== true) this.#keep(key, at, known);
      else this.#wanted.set(key, { at, isHeavy, running: known });
    }
  }

  /** Stores the texts that `want` has not been given. A heavy query does not wait for a lookup if it was seen running. */
  async fetch(find: Find): Promise<void> {
    if (this.#wanted.size === 0) return;
    const isUrgent = [...this.#wanted.values()].some(({ isHeavy }) => isHeavy);
    let found: ReadonlyMap<string, KnownText> | undefined = new Map();
    try {
      found = await find([...this.#wanted.keys()], isUrgent);
    } finally {
      for (const [key, { at, isHeavy, running }] of this.#wanted)
        if (found !== undefined || (isHeavy && running !== undefined)) this.#keep(key, at, found?.get(key) ?? running);
    }
  }

  #keep(key: string, at: number, known: KnownText | undefined): void {
    this.#wanted.delete(key);
    if (known === undefined) return;
    const text = storedText(known.text, TEXT_CHARS, 'first');
    this.#store.texts.add({ at: Math.max(at, this.#today.start), key, text, shape: known.shape });
    this.#today.keys.add(key);
    this.#today.bytes += LINE_BYTES + Buffer.byteLength(JSON.stringify(text));
  }
}
