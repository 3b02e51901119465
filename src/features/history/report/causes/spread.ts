// The causes of load that many queries have added, none of which is large enough to be named.
import type { LoadFinding } from '../../model.ts';
import { sum, top } from '../../series.ts';
import { type Evidence, loadMs } from '../evidence.ts';
import type { RankedQuery } from '../queries.ts';
import { perSecond } from '../totals.ts';
import { capitalized, leadingClient, percentText, roughText, sentences } from '../words.ts';
import { type Cause, STAGES } from './cause.ts';
import { TICK_MS } from './machine.ts';
import { type ChangedWork, changedWork, LEAST_SESSIONS, TRAFFIC_FACTOR } from './statements.ts';

const PLANNING = { factor: 2, ms: 5_000 };

/** Each summary follows the number of queries. */
const SLOWER: readonly (readonly [ChangedWork, Omit<LoadFinding, 'query'>])[] = [
  [
    'blocks',
    {
      kind: 'slower',
      summary: 'became slower, and read many more blocks for each call.',
      hint: 'Their plans or their tables have changed. Run ANALYZE, and look for a dropped index or a changed planner setting.',
      charts: ['cpuPercent'],
    },
  ],
  [
    'temp',
    {
      kind: 'spill',
      summary: 'became slower because they spill to disk.',
      hint: 'Their sorts or hashes do not fit in work_mem.',
      charts: ['tempBytesPerS'],
    },
  ],
  [
    'jit_ms',
    {
      kind: 'slower',
      summary: 'became slower because of JIT compilation.',
      hint: 'Set jit = off, or raise jit_above_cost.',
      charts: ['cpuPercent'],
    },
  ],
];

/** More traffic is no fault while the server keeps up with it, so it is named only if the period `isWorse`. */
export function spreadCause(evidence: Evidence, explained: readonly string[], isWorse: boolean): Cause | undefined {
  const { now, before, traffic, wasIdle } = evidence;
  if (before === undefined || wasIdle) return undefined;
  const slower = isWorse ? (slowerQueries(evidence) ?? sharedPlanning(evidence, explained)) : undefined;
  if (slower !== undefined) return slower;
  if (traffic < TRAFFIC_FACTOR || now.calls < TRAFFIC_FACTOR * before.calls) return newWork(evidence, explained);
  return isWorse ? moreTraffic(evidence) : undefined;
}

function causeOf(finding: Omit<LoadFinding, 'query'>, ms: number): Cause {
  return { finding: { ...finding, query: null }, stage: STAGES.origin, ms, addsWork: true };
}

function slowerQueries({ queries, addedMs }: Evidence): Cause | undefined {
  for (const [work, finding] of SLOWER) {
    const changed = queries.filter((query) => query.slowdown >= 2 && changedWork(query) === work);
    const ms = sum(changed.map((query) => query.addedMs));
    if (changed.length > 1 && ms >= addedMs / 2)
      return causeOf({ ...finding, summary: `${changed.length} queries ${finding.summary}` }, ms);
  }
  return undefined;
}

/** Each query has too few samples to show it alone. PostgreSQL must have used that CPU time, and not just waited for it. */
function sharedPlanning(
  { queries, now, before = now, addedMs }: Evidence,
  explained: readonly string[],
): Cause | undefined {
  const uncountedMs = ({ usage }: RankedQuery): number => (usage.waits?.['CPU'] ?? 0) - usage.ms;
  const slower = top(
    queries.filter((query) => query.slowdown >= 2 && uncountedMs(query) >= PLANNING.factor * query.usage.ms),
    uncountedMs,
  );
  const ms = sum(slower.map(uncountedMs));
  const usedMs = TICK_MS * ((now.counts.cpu_postgres ?? 0) - (before.counts.cpu_postgres ?? 0));
  const [first] = slower;
  if (!first || explained.includes('CPU') || ms < Math.max(PLANNING.ms, addedMs / 2) || usedMs < ms / 2)
    return undefined;
  const finding: LoadFinding = {
    kind: 'slower',
    summary: `${slower.length === 1 ? 'A query' : `${slower.length} queries`} became slower outside of execution.`,
    query: first.row.query,
    hint: 'Most of that time was spent on planning, as with many partitions or joins, or on calls that failed or timed out.',
    charts: ['cpuPercent'],
    query_key: first.row.key,
  };
  return { finding, stage: STAGES.origin, ms, addsWork: true };
}

function moreTraffic({ now, before = now, addedMs }: Evidence): Cause {
  const rate = (calls: number): string => roughText(perSecond(calls, now));
  const client = leadingClient(now.details.active, before.details.active);
  const summary = `Most queries ran more often: ${rate(now.calls)} statements a second, up from ${rate(before.calls)}.`;
  const hint = sentences(
    client && `Most of the added load came from ${client.name}.`,
    'Look for more users, a crawler, retries or a cache that has failed.',
  );
  return causeOf({ kind: 'traffic', summary, hint, charts: ['transactionsPerS', 'cpuPercent'] }, addedMs);
}

/** Only statements that were not there before are a client's doing. It may otherwise just have waited. */
function newWork({ now, before = now, queries, addedMs }: Evidence, explained: readonly string[]): Cause | undefined {
  const client = leadingClient(now.details.active, before.details.active);
  const fresh = queries.filter(
    ({ row, slowdown, origin }) =>
      origin === undefined && !row.calls_per_s_before && slowdown < 2 && !explained.includes(row.wait ?? ''),
  );
  const ms = sum(fresh.map((query) => query.addedMs));
  if (client === undefined || ms < Math.max(addedMs / 2, LEAST_SESSIONS * now.ms)) return undefined;
  const summary = `${capitalized(client.name)} added ${percentText(Math.min(1, ms / loadMs(now)))} of the load, with many statements that were new or rare before.`;
  const hint = 'Look for a job, a dump or a deployment. The top queries show its statements.';
  return causeOf({ kind: 'application', summary, hint, charts: ['transactionsPerS', 'cpuPercent'] }, ms);
}
