// Merges the members' answers for a period.
import type { MemberLoad } from '../api.ts';
import { byClient } from '../details.ts';
import {
  type ByClient,
  loadAt,
  type LoadPoint,
  type LoadReport,
  type Mark,
  type Period,
  type Series,
} from '../model.ts';
import { added, divided, grouped, lowerMedian, rounded, sum, top, total } from '../series.ts';
import { gapsIn, SLICE_MS, startOf, type Steps } from '../tiers.ts';
import { evidenceOf } from './evidence.ts';
import { findingsOf, NO_LEADER } from './findings.ts';
import { type NamedLoad, rankedQueries } from './queries.ts';
import { symptomsOf } from './symptoms.ts';
import { ratesOf } from './totals.ts';
import { withMergedVariants } from './variants.ts';

const BLOCKERS_MAX = 10;
const CHARTED_QUERIES = 5;
/** With less history than this, the period before is no fair comparison. */
const COMPARABLE_SHARE = 0.2;
/** Each member notes the same change of a setting at its own time. */
const SAME_MARK_MS = 30_000;

export function loadReport(
  answers: readonly NamedLoad[],
  steps: Steps,
  nowMs: number,
  isOneMember = false,
): LoadReport {
  const loads = withMergedVariants(answers);
  const ms = observedMs(loads.map((load) => load.points));
  // A replica's history says nothing about what the application did on the leader.
  const ledMs = (field: 'points' | 'sampled_before'): number =>
    observedMs(loads.map((load) => load[field].filter((step) => step.is_leader || isOneMember)));
  const beforeMs = ledMs('sampled_before');
  const observed = { ms, beforeMs: beforeMs < COMPARABLE_SHARE * ms ? 0 : beforeMs };
  const queries = rankedQueries(loads, observed);
  const blockers = top(
    loads.flatMap(({ name, usage }) => usage.blockers.map((blocker) => ({ ...blocker, member: name }))),
    (blocker) => blocker.wait_ms,
    BLOCKERS_MAX,
  );
  const points = pointsOf(loads, new Set(queries.slice(0, CHARTED_QUERIES).map(({ row }) => row.key)));
  const marks = distinctMarks(loads.flatMap((load) => load.marks));
  const hasProxyFilled = marks.some((mark) => mark.text === 'alert proxy_full' && mark.at_ms >= steps.from_ms);
  const evidence = evidenceOf(loads, observed, { queries, blockers, marks, hasProxyFilled });
  const { waits, details } = evidence.now;
  const symptoms = symptomsOf(evidence);
  const lacksLeader = ledMs('points') < ms / 2;
  const members = loads
    .filter(({ usage }) => usage.sampled_ms > 0)
    .map(({ name, cores, usage }) => ({ name, cores, sessions: rounded(total(usage.waits) / observed.ms) }));
  // The newest slice is still being recorded.
  const end = Math.min(steps.to_ms, startOf(nowMs - SLICE_MS, steps.step_ms));
  const led = points.filter((point) => point.has_leader || isOneMember).map((point) => point.at_ms);
  return {
    ...steps,
    members: top(members, ({ sessions }) => sessions),
    sessions: average(total(waits), observed.ms),
    sessions_before: average(sum(loads.map(({ before }) => total(before.waits))), observed.beforeMs),
    waits: divided(waits, observed.ms),
    ...clientsOf(added([details.active, details.idle]), ms),
    rates: ratesOf(evidence.now),
    rates_before: ratesOf(evidence.before),
    // Without the leader, the period would look quiet.
    verdict: ms === 0 || lacksLeader ? null : { state: symptoms.state, summary: symptoms.summary },
    findings:
      ms === 0
        ? []
        : [...(lacksLeader ? [NO_LEADER] : []), ...findingsOf(evidence, symptoms, { points, stepMs: steps.step_ms })],
    next_step: null,
    spike: spikeIn(points, steps.step_ms),
    queries: queries.map(({ row }) => row),
    blockers,
    marks: marks.filter((mark) => (mark.end_ms ?? mark.at_ms) >= steps.from_ms),
    points,
    gaps: gapsIn({ ...steps, to_ms: end }, led),
    notes: notesOf(loads),
  };
}

function clientsOf(clients: Series, ms: number): ByClient {
  return {
    applications: divided(byClient(clients, 'application'), ms),
    users: divided(byClient(clients, 'user'), ms),
    databases: divided(byClient(clients, 'database'), ms),
  };
}

function average(ms: number, overMs: number): number | null {
  return overMs === 0 ? null : rounded(ms / overMs);
}

/** For each step, the longest time that one member has sampled. */
function observedMs(members: readonly MemberLoad['sampled_before'][]): number {
  const longest = new Map<number, number>();
  for (const points of members) {
    const own = new Map<number, number>();
    for (const point of points) own.set(point.at_ms, (own.get(point.at_ms) ?? 0) + point.sampled_ms);
    own.forEach((ms, at) => longest.set(at, Math.max(ms, longest.get(at) ?? 0)));
  }
  return sum([...longest.values()]);
}

function pointsOf(loads: readonly NamedLoad[], charted: ReadonlySet<string>): readonly LoadPoint[] {
  const all = loads.flatMap(({ name, points }) => points.map((point) => ({ ...point, name })));
  return [...grouped(all, (point) => point.at_ms)]
    .toSorted(([a], [b]) => a - b)
    .map(([at, parts]) => {
      const ms = Math.max(...Object.values(added(parts.map((part) => ({ [part.name]: part.sampled_ms })))));
      const queries = Object.entries(added(parts.map((part) => part.queries))).filter(([key]) => charted.has(key));
      return {
        at_ms: at,
        has_leader: parts.some((part) => part.is_leader),
        waits: divided(added(parts.map(({ waits }) => waits)), ms),
        members: divided(added(parts.map(({ name, waits }) => ({ [name]: total(waits) }))), ms),
        queries: divided(Object.fromEntries(queries), ms),
        ...clientsOf(added(parts.map(({ clients }) => clients)), ms),
        pool_waiting: rounded(sum(parts.map((part) => part.pool_ms ?? 0)) / ms),
        idle_in_transaction: rounded(sum(parts.map((part) => part.idle_ms ?? 0)) / ms),
      };
    });
}

/** The steps around the peak that are well above the usual load. */
function spikeIn(points: readonly LoadPoint[], stepMs: number): Period | null {
  const loads = new Map(points.map((point) => [point.at_ms, loadAt(point)]));
  const [[peakAt, peak] = [0, 0]] = top(loads, ([, load]) => load, 1);
  const usual = lowerMedian([...loads.values()]);
  if (peak < 2 * usual + 1) return null;
  const isHigh = (at: number): boolean => (loads.get(at) ?? 0) > usual + (peak - usual) / 4;
  const spike = { from_ms: peakAt, to_ms: peakAt };
  while (isHigh(spike.from_ms - stepMs)) spike.from_ms -= stepMs;
  while (isHigh(spike.to_ms)) spike.to_ms += stepMs;
  return spike;
}

/** An operation is stored when it starts, when a replica takes it over, and with its end. */
function distinctMarks(marks: readonly Mark[]): readonly Mark[] {
  const versions = grouped(
    marks,
    ({ at_ms: at, kind, text }) => `${at} ${['backup', 'drill'].includes(kind) ? kind : text}`,
  );
  const sorted = [...versions.values()]
    .flatMap((same) => top(same, (mark) => (mark.end_ms ?? 0) + Number(mark.is_delegated === true), 1))
    .toSorted((a, b) => a.at_ms - b.at_ms);
  return [...grouped(sorted, ({ text }) => text).values()]
    .flatMap((same) => same.filter((mark, index) => mark.at_ms - (same[index - 1]?.at_ms ?? 0) > SAME_MARK_MS))
    .toSorted((a, b) => a.at_ms - b.at_ms);
}

function notesOf(loads: readonly NamedLoad[]): readonly string[] {
  const namesOf = (some: readonly NamedLoad[]): string => some.map(({ name }) => name).join(', ');
  const unsaved = [...grouped(loads, (load) => load.unsaved)].flatMap(([why, some]) =>
    why === undefined ? [] : [`The new history of ${namesOf(some)} is only in memory: ${why}.`],
  );
  const uncounted = loads.filter((load) => load.lacks_statements === true);
  if (uncounted.length === 0) return unsaved;
  return [...unsaved, `Queries on ${namesOf(uncounted)} are not counted. Run "kornakctl stats queries --enable".`];
}
