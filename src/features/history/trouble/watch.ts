// Judges the leader's slices as they are recorded. What is usual is kept in etcd, because the next leader has no history as a
// primary, and this one's may be gone.
import { z } from 'zod';
import type { FeatureContext, FeatureKeys } from '../../feature.ts';
import type { Trends } from '../../health/facts/trends.ts';
import { errorText } from '../../query.ts';
import type { Period } from '../model.ts';
import { MINUTE_MS, SLICE_MS } from '../tiers.ts';
import type { Slice } from '../usage.ts';
import type { Explanation } from './explain.ts';
import { isDecided, judged, type Judgement } from './judge.ts';
import { readingOf } from './reading.ts';
import { BUSY_PER_S, NOTHING_USUAL, USUAL } from './usual.ts';

const KEY = 'usual';
const STORED = z.object({ version: z.literal(1), usual: USUAL, trouble_since_ms: z.number().optional() });
const SAVE_EVERY_MS = 10 * MINUTE_MS;

interface Parts extends Pick<FeatureContext, 'log'> {
  readonly keys: Pick<FeatureKeys, 'get' | 'update'>;
  readonly explain: (period: Period) => Promise<Explanation>;
}

export class TroubleWatch {
  readonly #parts: Parts;
  #judgement: Judgement | undefined;
  #explained: (Period & { readonly explanation: Explanation }) | undefined;
  #isExplaining = false;
  #savedAt = 0;
  #isSaving = false;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  get trouble(): Trends['trouble'] {
    if (this.#judgement === undefined || !isDecided(this.#judgement)) return null;
    const { sinceMs, symptom } = this.#judgement;
    if (sinceMs === undefined) return undefined;
    if (symptom === undefined || this.#explained?.from_ms !== sinceMs) return null;
    return { since_ms: sinceMs, symptom, ...this.#explained.explanation };
  }

  /** Resolves when `trouble` is up to date. Never rejects. */
  async take(slice: Slice, nameOf?: (key: string) => string): Promise<void> {
    if (!slice.is_leader) [this.#judgement, this.#explained] = [undefined, undefined];
    // A server that is too busy to be sampled still logs its errors.
    if (!slice.is_leader || (slice.sampled_ms === 0 && slice.details?.errors === undefined)) return;
    const stored = this.#stored();
    const own = this.#judgement ?? stored;
    // etcd may have answered only after the first slices.
    const isBehind = stored.usual.slices > own.usual.slices && this.#savedAt === 0;
    const now = judged(isBehind ? stored : own, slice.at, readingOf(slice, nameOf));
    this.#judgement = now;
    if (this.#isWorthSaving(now, stored, slice.at)) void this.#save(now, slice.at);
    if (now.sinceMs !== undefined && isDecided(now))
      await this.#explain({ from_ms: now.sinceMs, to_ms: slice.at + SLICE_MS });
  }

  #stored(): Judgement {
    const { data } = STORED.safeParse(this.#parts.keys.get(KEY)?.value);
    return { usual: data?.usual ?? NOTHING_USUAL, sinceMs: data?.trouble_since_ms, window: [] };
  }

  /** An idle cluster writes nothing, and a young one writes more often. */
  #isWorthSaving({ usual, sinceMs }: Judgement, stored: Judgement, at: number): boolean {
    if (this.#isSaving) return false;
    if (sinceMs !== stored.sinceMs || usual.slices > 1.5 * stored.usual.slices) return true;
    const { calls, transactions } = stored.usual.recent;
    const wasBusy = calls >= BUSY_PER_S.calls || transactions >= BUSY_PER_S.transactions;
    return (wasBusy || usual.slices !== stored.usual.slices) && Math.abs(at - this.#savedAt) >= SAVE_EVERY_MS;
  }

  /** The next slice repeats a write that has failed. */
  async #save({ usual, sinceMs }: Judgement, at: number): Promise<void> {
    const { keys, log } = this.#parts;
    const record = { version: 1, usual, ...(sinceMs !== undefined && { trouble_since_ms: sinceMs }) };
    this.#isSaving = true;
    try {
      await keys.update(KEY, () => record);
      this.#savedAt = at;
    } catch (error) {
      log.log('DEBUG', `cannot save the usual load: ${errorText(error)}`);
    } finally {
      this.#isSaving = false;
    }
  }

  /** It asks again each time the period has doubled, which costs an overloaded server little. */
  async #explain(period: Period): Promise<void> {
    const last = this.#explained;
    const isFresh = last?.from_ms === period.from_ms && period.to_ms - last.to_ms < last.to_ms - last.from_ms;
    if (isFresh || this.#isExplaining) return;
    this.#isExplaining = true;
    this.#explained = { ...period, explanation: await this.#parts.explain(period) };
    this.#isExplaining = false;
  }
}
