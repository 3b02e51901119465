// Sums up a period of the local member's history.
import type { MemberLoad } from '../api.ts';
import type { Period, Sample } from '../model.ts';
import { total } from '../series.ts';
import type { HistoryStore } from '../store/store.ts';
import { DAY_MS, inFewerSteps, MINUTE_MS, periodBefore, startOf, type Steps } from '../tiers.ts';
import { keyParts, type Slice, type Usage, UsageSum } from '../usage.ts';

const QUERIES_MAX = 200;
const QUERIES_PER_POINT = 8;

/** `database` limits the queries and the blockers. */
export async function memberLoad(store: HistoryStore, steps: Steps, database?: string): Promise<MemberLoad> {
  const [current, before] = [new UsageSum(), new UsageSum()];
  const points: MemberLoad['points'][number][] = [];
  const sampledBefore: MemberLoad['sampled_before'][number][] = [];
  let cores = 0;
  for await (const slice of store.slices(steps, steps.step_ms)) {
    current.add(within(database, slice));
    cores = slice.cores;
    if (slice.sampled_ms > 0) points.push(pointOf(slice));
  }
  // The period before is only summed up, so it needs no fine steps.
  for (const part of inFewerSteps({ ...steps, ...periodBefore(steps) }))
    for await (const slice of store.slices(part, part.step_ms)) {
      before.add(within(database, slice));
      sampledBefore.push({ at_ms: slice.at, is_leader: slice.is_leader, sampled_ms: slice.sampled_ms });
    }
  const usage = current.result(QUERIES_MAX);
  // An operation may have started long before the period.
  const marks = await store.marks.all({ ...steps, from_ms: steps.from_ms - DAY_MS });
  return {
    cores,
    usage,
    before: before.result(2 * QUERIES_MAX),
    texts: await textsOf(store, usage, steps),
    points,
    sampled_before: sampledBefore,
    marks: marks.map(({ mark }) => mark).filter((mark) => (mark.end_ms ?? mark.at_ms) >= steps.from_ms),
  };
}

export async function memberSamples(store: HistoryStore, steps: Steps): Promise<readonly Sample[]> {
  const samples: Sample[] = [];
  for await (const { charts } of store.slices(steps, steps.step_ms)) samples.push(charts);
  return samples;
}

function within(database: string | undefined, usage: Usage): Usage {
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
  return { at_ms: slice.at, is_leader: slice.is_leader, sampled_ms: slice.sampled_ms, waits: slice.waits, queries };
}

async function textsOf(store: HistoryStore, { queries }: Usage, period: Period): Promise<MemberLoad['texts']> {
  const missing = new Set(queries.map(({ key }) => key));
  const texts: Record<string, string> = {};
  const days = { from_ms: startOf(period.from_ms, DAY_MS), to_ms: startOf(period.to_ms + MINUTE_MS, DAY_MS) + DAY_MS };
  const ids = new Set(queries.map(({ key }) => keyParts(key).query_id));
  const isWanted = (head: string): boolean => ids.has(/"key":"([^/]*)/.exec(head)?.[1] ?? '');
  for await (const { key, text } of store.texts.read(days, isWanted)) {
    if (missing.delete(key)) texts[key] = text;
    if (missing.size === 0) break;
  }
  return texts;
}
