// What a server did in some time. All figures are sums, so any two times can be merged.
import { z } from 'zod';
import type { Shape } from '../../client/endpoint.ts';
import { boundedDetails, type Detail, DETAILS, type Details } from './details.ts';
import type { Blocker, Sample, Series } from './model.ts';
import { rounded, top, total } from './series.ts';

export const SERIES = z.record(z.string(), z.number());

const QUERY_USAGE = z.object({
  /** From `queryKey`. */
  key: z.string(),
  /** The finished calls, from pg_stat_statements. */
  calls: z.number(),
  ms: z.number(),
  rows: z.number(),
  /** The mean of all earlier calls, if there were any. A query that was too cheap to be kept can be compared with it. */
  was: z.number().optional(),
  /** The sampled time of its sessions, by kind of wait. */
  waits: SERIES.optional(),
  /** What some of its calls did, as `Work`. Only the busiest queries of a slice have it. */
  work: SERIES.optional(),
  /** Like `was`, for the blocks of a call. */
  was_blocks: z.number().optional(),
  /** The part of `waits` that was in Kornak's own sessions. */
  own_ms: z.number().optional(),
});
export type QueryUsage = Shape<typeof QUERY_USAGE>;

/** `blocks` were read from the cache or the disk, and `temp` are blocks written to temporary files. */
export type Work = Readonly<Partial<Record<'calls' | 'blocks' | 'temp' | 'jit_ms', number>>>;

/** What has the oldest snapshot, and so keeps vacuum from removing dead rows. */
const SNAPSHOT = z.object({
  /** The application or user of a session, or else the kind and the name. */
  holder: z.string(),
  pid: z.number().nullable(),
  /** Null for a standby or a slot. */
  seconds: z.number().nullable(),
  /** The number of transactions that have written since. */
  age: z.number(),
});
export type Snapshot = Shape<typeof SNAPSHOT>;

export const USAGE = z
  .object({
    /** For how long the sessions were sampled. */
    sampled_ms: z.number(),
    /** Of all statements, including those that `queries` leaves out. */
    statement_ms: z.number(),
    /** The time of the active sessions by kind of wait, and that of the waiting commits by standby. */
    waits: SERIES,
    standbys: SERIES,
    queries: z.array(QUERY_USAGE),
    blockers: z.array(
      z.object({
        pid: z.number(),
        application: z.string(),
        user: z.string(),
        database: z.string(),
        state: z.string(),
        query: z.string(),
        waiting_query: z.string(),
        is_parsed: z.boolean().optional(),
        first_seen_ms: z.number(),
        max_waiting: z.number(),
        wait_ms: z.number(),
        held_ms: z.number().optional(),
      }),
    ),
    details: DETAILS.optional(),
    snapshot: SNAPSHOT.optional(),
  })
  .meta({ id: 'Usage' });
export type Usage = Shape<typeof USAGE> & { readonly details?: Details | undefined };

/** One step of a member's history, as it is stored. */
export interface Slice extends Usage {
  readonly at: number;
  readonly is_leader: boolean;
  readonly cores: number;
  readonly charts: Sample;
}

/** The state of a blocker whose commit is not confirmed yet. */
export const AWAITS_STANDBY = 'waiting for a standby';

/** Less than this is a few samples, and may be chance. */
const SAMPLED_MS_MIN = 5_000;
const LONG_CALL_MS = 10_000;
const QUERIES_PER_BLOCKER = 10;
/** One in this many queries keeps its `work`. */
const QUERIES_PER_WORK = 4;
/** The lists of `details` grow with each this many queries. */
const QUERIES_PER_DETAIL = 25;

export function queryKey(id: string, database: string): string {
  return `${id}/${database}`;
}

export function keyParts(key: string): { readonly query_id: string; readonly database: string } {
  const at = key.indexOf('/');
  return { query_id: key.slice(0, at), database: key.slice(at + 1) };
}

/** A query's total time. pg_stat_statements is exact, but counts a call only when it succeeds, and without its commit. */
export function timeOf({ calls, ms, waits }: QueryUsage): number {
  const sampledMs = total(waits);
  if (calls === 0 || (sampledMs > 0 && ms / calls > LONG_CALL_MS)) return sampledMs;
  return sampledMs < SAMPLED_MS_MIN ? ms : Math.max(ms, sampledMs);
}

/** Adds in place, because reading two weeks does this for each query in each step. */
export class QuerySum implements QueryUsage {
  readonly key: string;
  calls = 0;
  ms = 0;
  rows = 0;
  was: number | undefined;
  waits: Record<string, number> | undefined;
  work: Record<string, number> | undefined;
  was_blocks: number | undefined;
  own_ms: number | undefined;

  constructor(key: string) {
    this.key = key;
  }

  /** Earlier ones first. */
  add({ calls, ms, rows, was, waits, work, was_blocks: wasBlocks, own_ms: ownMs }: QueryUsage): this {
    if (this.calls === 0) this.was = was;
    if (this.work === undefined) this.was_blocks = wasBlocks;
    if (work !== undefined) addTo((this.work ??= {}), work);
    if (ownMs !== undefined) this.own_ms = (this.own_ms ?? 0) + ownMs;
    this.calls += calls;
    this.ms = rounded(this.ms + ms);
    this.rows += rows;
    if (waits !== undefined) addTo((this.waits ??= {}), waits);
    return this;
  }
}

function addTo(sums: Record<string, number>, series: Series = {}): void {
  for (const name of Object.keys(series)) sums[name] = (sums[name] ?? 0) + (series[name] ?? 0);
}

export class UsageSum {
  #sampledMs = 0;
  #statementMs = 0;
  readonly #waits: Record<string, number> = {};
  readonly #standbys: Record<string, number> = {};
  readonly #queries = new Map<string, QuerySum>();
  readonly #blockers = new Map<string, Blocker>();
  readonly #details: Partial<Record<Detail, Record<string, number>>> = {};
  #snapshot: Snapshot | undefined;

  add({ queries = [], blockers = [], ...usage }: Partial<Usage>): void {
    this.#addEvidence(usage);
    this.#sampledMs += usage.sampled_ms ?? 0;
    this.#statementMs += usage.statement_ms ?? 0;
    addTo(this.#waits, usage.waits);
    addTo(this.#standbys, usage.standbys);
    for (const query of queries) {
      const known = this.#queries.get(query.key);
      if (known === undefined) this.#queries.set(query.key, new QuerySum(query.key).add(query));
      else known.add(query);
    }
    for (const blocker of blockers) this.#addBlocker(blocker);
  }

  /** With at most `count` queries. A fifth of them are chosen by their calls, because a flood can take little time. */
  result(count: number): Usage {
    const byTime = top(this.#queries.values(), (query) => Math.max(query.ms, total(query.waits)));
    const frequent = top(byTime.splice(count - Math.floor(count / 5)), ({ calls }) => calls, Math.floor(count / 5));
    return {
      sampled_ms: this.#sampledMs,
      statement_ms: Math.round(this.#statementMs),
      waits: this.#waits,
      standbys: this.#standbys,
      queries: [...byTime, ...frequent].map((query, rank) => (rank < count / QUERIES_PER_WORK ? query : brief(query))),
      blockers: top(this.#blockers.values(), (it) => it.wait_ms, Math.floor(count / QUERIES_PER_BLOCKER)),
      details: boundedDetails(this.#details, Math.ceil(count / QUERIES_PER_DETAIL)),
      snapshot: this.#snapshot,
    };
  }

  #addEvidence({ details = {}, snapshot }: Partial<Usage>): void {
    for (const name of Object.keys(details) as Detail[]) addTo((this.#details[name] ??= {}), details[name]);
    if (snapshot !== undefined && snapshot.age >= (this.#snapshot?.age ?? 0)) this.#snapshot = snapshot;
  }

  /** Sessions of one application that block with the same statement count as one. */
  #addBlocker(blocker: Blocker): void {
    const key = [blocker.application, blocker.user, blocker.database, blocker.state, blocker.query].join('\0');
    const known = this.#blockers.get(key) ?? { ...blocker, wait_ms: 0 };
    this.#blockers.set(key, {
      ...known,
      max_waiting: Math.max(known.max_waiting, blocker.max_waiting),
      wait_ms: known.wait_ms + blocker.wait_ms,
      held_ms: (blocker.held_ms ?? 0) > (known.held_ms ?? 0) ? blocker.held_ms : known.held_ms,
    });
  }
}

function brief({ key, calls, ms, rows, was, waits, own_ms: ownMs }: QueryUsage): QueryUsage {
  return { key, calls, ms, rows, was, waits, own_ms: ownMs };
}
