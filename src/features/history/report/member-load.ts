// Sums up a period of the local member's history.
import { DAY_MS, MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import type { MemberLoad } from '../api.ts';
import type { Period, Sample } from '../model.ts';
import { isCompleteQuery } from '../record/stored-text.ts';
import { added, grouped, total } from '../series.ts';
import { shapeOf } from '../shape.ts';
import type { HistoryStore, QueryText } from '../store/store.ts';
import { inFewerSteps, periodBefore, startOf, type Steps } from '../tiers.ts';
import { keyParts, type Slice, type Usage, UsageSum } from '../usage.ts';

const QUERIES_MAX = 200;
const QUERIES_PER_POINT = 8;
/** A change just before the period may be its cause. */
export const MARKS_BEFORE_MS = 2 * MINUTE_MS;

/** `database` limits the queries and the blockers. */
export async function memberLoad(store: HistoryStore, steps: Steps, database?: string): Promise<MemberLoad> {
  const current = new UsageSum();
  const before = new UsageSum();
  const points: MemberLoad['points'][number][] = [];
  const sampledBefore: MemberLoad['sampled_before'][number][] = [];
  let cores = 0;
  for await (const slice of store.slices(steps, steps.step_ms)) {
    current.add(usageIn(database, slice));
    cores = slice.cores;
    if (slice.sampled_ms > 0) points.push(pointOf(slice));
  }
  // The period before is only summed up, so it needs no fine steps.
  for (const part of inFewerSteps({ ...steps, ...periodBefore(steps) }))
    for await (const slice of store.slices(part, part.step_ms)) {
      before.add(usageIn(database, slice));
      sampledBefore.push({ at_ms: slice.at, is_leader: slice.is_leader, sampled_ms: slice.sampled_ms });
    }
  const usage = current.result(QUERIES_MAX);
  const earlier = before.result(2 * QUERIES_MAX);
  const keys = new Set(usage.queries.map(({ key }) => key));
  const both = { ...steps, from_ms: periodBefore(steps).from_ms };
  const texts = [...(await textsOf(store, [...keys, ...earlier.queries.map(({ key }) => key)], both)).values()];
  // An operation may have started long before the period.
  const marks = await store.marks.all({ ...steps, from_ms: steps.from_ms - DAY_MS });
  const marksFromMs = steps.from_ms - Math.min(MARKS_BEFORE_MS, (steps.to_ms - steps.from_ms) / 2);
  return {
    cores,
    usage,
    before: earlier,
    texts: Object.fromEntries(texts.filter(({ key }) => keys.has(key)).map(({ key, text }) => [key, text])),
    shapes: Object.fromEntries(texts.flatMap(shapeEntry)),
    points,
    sampled_before: sampledBefore,
    marks: marks.map(({ mark }) => mark).filter((mark) => (mark.end_ms ?? mark.at_ms) >= marksFromMs),
  };
}

export async function memberSamples(store: HistoryStore, steps: Steps): Promise<readonly Sample[]> {
  const samples: Sample[] = [];
  for await (const { charts } of store.slices(steps, steps.step_ms)) samples.push(charts);
  return samples;
}

function usageIn(database: string | undefined, usage: Usage): Usage {
  if (database === undefined) return usage;
  return {
    ...usage,
    queries: usage.queries.filter(({ key }) => keyParts(key).database === database),
    blockers: usage.blockers.filter((blocker) => blocker.database === database),
  };
}

function pointOf(slice: Slice): MemberLoad['points'][number] {
  // A slice has its busiest queries first.
  const sampled = slice.queries.filter(({ waits }) => waits !== undefined).slice(0, QUERIES_PER_POINT);
  const queries = Object.fromEntries(sampled.map(({ key, waits }) => [key, total(waits)]));
  const { active, idle, counts } = slice.details ?? {};
  return {
    at_ms: slice.at,
    is_leader: slice.is_leader,
    sampled_ms: slice.sampled_ms,
    waits: slice.waits,
    queries,
    clients: added([active, idle]),
    idle_ms: total(idle),
    pool_ms: counts?.['pool_ms'] ?? 0,
  };
}

/** A text can lack its shape, as when it was seen only while it ran. The shape is still known if the text is complete. */
function shapeEntry({ key, text, shape }: QueryText): readonly (readonly [key: string, shape: string])[] {
  if (shape !== undefined) return [[key, shape]];
  return isCompleteQuery(text) ? [[key, shapeOf(text)]] : [];
}

export async function textsOf(
  store: HistoryStore,
  keys: readonly string[],
  period: Period,
): Promise<ReadonlyMap<string, QueryText>> {
  const missing = new Set(keys);
  const texts = new Map<string, QueryText>();
  const days = { from_ms: startOf(period.from_ms, DAY_MS), to_ms: startOf(period.to_ms + MINUTE_MS, DAY_MS) + DAY_MS };
  const ids = grouped(missing, (key) => keyParts(key).query_id);
  const isWanted = (head: string): boolean => ids.has(/"key":"([^/]*)/.exec(head)?.[1] ?? '');
  for await (const entry of store.texts.read(days, isWanted)) {
    if (missing.delete(entry.key)) texts.set(entry.key, entry);
    // Each day has the text again, and decoding it is the main cost.
    const { query_id: id } = keyParts(entry.key);
    if (ids.get(id)?.every((key) => texts.has(key)) === true) ids.delete(id);
    if (missing.size === 0) break;
  }
  return texts;
}
