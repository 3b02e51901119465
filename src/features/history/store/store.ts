// One member's history: slices at several resolutions, and the query texts, marks and sizes.
//
// What earlier releases stored stays until it expires. A figure that a slice lacks counts as 0.
// - Kornak 0.7: no `details` or `snapshot` in a slice, and no `shape` of a text.
// - Kornak 0.8: no `own_ms`, `client_ms`, `request_ms`, `blocked_ms` or `calls_ms`. Only it counted the error kind `unavailable`.
// - Kornak 0.9: no `long_paused_ms`.
// - Kornak 0.10: no `asleep` or `messages`.
// - Kornak 0.13: no `is_parsed` of a blocker. `removeUnparsed` shortens its texts.
import { DAY_MS, HOUR_MS } from '../../../core/basics/magnitudes.ts';
import { mergedSample } from '../charts.ts';
import type { Mark, Period } from '../model.ts';
import type { Sizes } from '../report/growth.ts';
import { total } from '../series.ts';
import { gapsIn, KEPT_MS, startOf, TIERS } from '../tiers.ts';
import { withoutUnparsedBlockers, withoutUnparsedRest } from '../unparsed.ts';
import { type Slice, UsageSum } from '../usage.ts';
import type { Directory } from './directory.ts';
import { RecordLog } from './record-log.ts';

export interface QueryText {
  readonly at: number;
  readonly key: string;
  readonly text: string;
  /** From `shapeOf`, of the complete statement. */
  readonly shape?: string | undefined;
}

interface Tier {
  readonly stepMs: number;
  readonly queries: number;
  readonly log: RecordLog<Slice>;
  readonly finer: Tier | undefined;
  mergedUntil?: number;
}

export class HistoryStore {
  readonly texts: RecordLog<QueryText>;
  readonly marks: RecordLog<{ readonly at: number; readonly mark: Mark }>;
  readonly sizes: RecordLog<Sizes>;
  readonly #tiers: Tier[] = [];
  #resumedAt: number | undefined;

  constructor(directory: Directory) {
    const daily = { fileMs: DAY_MS, keptMs: KEPT_MS };
    this.texts = new RecordLog(directory, 'texts', { ...daily, bytesMax: 36e6 });
    this.marks = new RecordLog(directory, 'marks', { ...daily, bytesMax: 1e6 });
    this.sizes = new RecordLog(directory, 'sizes', { ...daily, bytesMax: 5e6 });
    for (const tier of TIERS) {
      const log = new RecordLog<Slice>(directory, `load-${tier.stepMs / 1000}s`, tier);
      this.#tiers.push({ ...tier, log, finer: this.#tiers.at(-1) });
    }
  }

  add(slice: Slice): void {
    this.#tiers[0]?.log.add(slice);
  }

  /** Calls must not overlap. */
  async write(): Promise<void> {
    for (const log of [this.texts, this.marks, this.sizes, ...this.#tiers.map((tier) => tier.log)]) await log.write();
  }

  /** Removes from the files what an earlier release should not have stored. It must not overlap with `write`. */
  async removeUnparsed(): Promise<void> {
    await this.texts.rewrite(';', (entry) => ({ ...entry, text: withoutUnparsedRest(entry.text) }));
    for (const { log } of this.#tiers) await log.rewrite('"waiting_query"', withoutUnparsedBlockers);
  }

  /** Merges the steps that are complete at `endMs` into the coarser tiers. The first call catches up on the time before a stop. */
  async coarsen(endMs: number): Promise<void> {
    this.#resumedAt ??= await this.#lastFileBefore(endMs);
    for (const tier of this.#tiers.slice(1)) {
      const { stepMs, mergedUntil = startOf(this.#resumedAt - HOUR_MS, stepMs) } = tier;
      const steps = { from_ms: mergedUntil, to_ms: startOf(endMs, stepMs), step_ms: stepMs };
      tier.mergedUntil = steps.to_ms;
      if (steps.from_ms >= steps.to_ms) continue;
      const stored = (await tier.log.all(steps)).map(({ at }) => at);
      for (const gap of gapsIn(steps, stored)) for await (const slice of fromFiner(tier, gap)) tier.log.add(slice);
    }
  }

  /** A step appears twice if the clock was set back. */
  slices(period: Period, stepMs: number): AsyncGenerator<Slice> {
    return slicesOf(
      this.#tiers.find((tier) => tier.stepMs === stepMs),
      period,
    );
  }

  async #lastFileBefore(endMs: number): Promise<number> {
    const starts = ((await this.#tiers[0]?.log.starts()) ?? []).filter((start) => start < endMs);
    return starts.length === 0 ? endMs : Math.max(...starts);
  }
}

/** The finer tier stands in for the steps that this one lacks, such as the current one. */
async function* slicesOf(tier: Tier | undefined, period: Period): AsyncGenerator<Slice> {
  if (tier === undefined) return;
  const stored: number[] = [];
  for await (const slice of tier.log.read(period)) {
    stored.push(slice.at);
    yield tier.finer === undefined ? withPoolTime(slice) : slice;
  }
  for (const gap of gapsIn({ ...period, step_ms: tier.stepMs }, stored)) yield* fromFiner(tier, gap);
}

/** Kornak 0.7 kept PgBouncer's queue only in the charts. Its longer steps have the peak, which says nothing about the time. */
function withPoolTime(slice: Slice): Slice {
  const waiting = slice.details === undefined && slice.is_leader ? total(slice.charts.poolQueue) : 0;
  return waiting === 0 ? slice : { ...slice, details: { counts: { pool_ms: waiting * slice.sampled_ms } } };
}

async function* fromFiner(tier: Tier, period: Period): AsyncGenerator<Slice> {
  let at: number = 0;
  let parts: Slice[] = [];
  for await (const slice of slicesOf(tier.finer, period)) {
    const start = startOf(slice.at, tier.stepMs);
    if (start !== at && parts.length > 0) yield mergedSlice(at, parts, tier);
    if (start !== at) {
      at = start;
      parts = [];
    }
    parts.push(slice);
  }
  if (parts.length > 0) yield mergedSlice(at, parts, tier);
}

function mergedSlice(at: number, parts: readonly Slice[], { stepMs, queries }: Tier): Slice {
  const usage = new UsageSum();
  for (const part of parts) usage.add(part);
  const samples = parts.map(({ charts }) => charts);
  return {
    at,
    is_leader: parts.some((part) => part.is_leader),
    cores: Math.max(...parts.map(({ cores }) => cores)),
    charts: { ...mergedSample(at, samples), spanMs: stepMs },
    ...usage.result(queries),
  };
}
