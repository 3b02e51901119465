// The causes in the application's statements. What a call does tells a query that changed from one that only had to wait.
import { durationText, sizeText } from '../../../../core/model/units.ts';
import { tableNamesIn } from '../../explain/table-names.ts';
import type { LoadFinding, PeriodQuery } from '../../model.ts';
import { sum, top } from '../../series.ts';
import type { Snapshot } from '../../usage.ts';
import { type Evidence, slowdownOf } from '../evidence.ts';
import type { PerCall, RankedQuery } from '../queries.ts';
import { countText, leadingClient, percentText, roughText, sentences, upFrom } from '../words.ts';
import { type Cause, STAGES } from './cause.ts';
import { leadingEvent } from './waits.ts';

const BLOCK_BYTES = 8_192;
/** What a call does has changed if it has doubled, and grown by this much. */
const MORE = { blocks: 10, rows: 50, temp: 16 };
/** A query that does the same work is a victim if the others slowed down too, unless it did so this many times as much. */
const VICTIM = { othersFactor: 1.5, factor: 4 };
/** Without other evidence, a cause must add this much load. Less is ordinary noise. */
export const LEAST_SESSIONS = 0.1;
/** An estimate for ranking: what a call costs besides its execution. */
const CALL_MS = 0.05;
export const TRAFFIC_FACTOR = 1.5;
/** After an idle time, all queries are new. */
const FIRST_QUERY_PERCENT = 50;
const BUSIEST = { percent: 33, cores: 0.8 };
const OLD_SNAPSHOT = { age: 500, seconds: 20 };
/** A younger snapshot counts if `perBlock` rows died during it for each block that a call reads more. */
const DEAD_ROWS = { perBlock: 10, blocksFactor: 1.2 };
/** Their time is that of the commit, which the waits explain. */
const TRANSACTION_CONTROL = /^(BEGIN|START|COMMIT|END|ROLLBACK|ABORT)\b[^;]*$/;

/** These waits hit any query, whatever it does. */
const QUEUES: readonly string[] = ['Lock', 'SyncRep', 'LWLock'];

export type ChangedWork = keyof PerCall | 'uncounted';

/** `explained` are the kinds of wait that have a cause already. */
export function statementCauses(evidence: Evidence, explained: readonly string[]): readonly Cause[] {
  return evidence.queries
    .filter((query) => (query.origin === 'kornak' ? query.isLarge : isCulprit(query, evidence, explained)))
    .map((query): Cause => {
      const { row, addedMs, addedCalls } = query;
      if (query.origin === 'kornak') return ownCause(query, evidence);
      const finding = row.change === 'slower' ? slowerFinding(query, evidence) : addedFinding(query, evidence);
      const ms = addedMs + CALL_MS * Math.max(0, addedCalls);
      return { finding, stage: STAGES.origin, ms, diskMs: query.usage.waits?.['IO'], addsWork: true };
    });
}

function ownCause({ row, addedMs, usage }: RankedQuery, { marks }: Evidence): Cause {
  const [work = 'work'] = /^(CHECKPOINT|ANALYZE|VACUUM|REINDEX)/.exec(row.query ?? '') ?? [];
  const event = marks.findLast(({ kind }) => kind !== 'alert' && kind !== 'settings');
  const finding: LoadFinding = {
    kind: 'maintenance',
    summary: `Kornak's own ${work} on ${row.members[0]} took ${share(row)}.`,
    query: row.query,
    hint: sentences(event && `At that time, there was a ${event.text}.`, 'It ends by itself.'),
    charts: ['checkpointBytesPerS', 'diskLatencyMs'],
  };
  // A session that only waits, as for a checkpoint, comes after the causes that the applications waited for.
  const stage = row.wait === 'IO' || row.wait === 'CPU' ? STAGES.origin : STAGES.queue;
  return { finding, stage, ms: addedMs, diskMs: usage.waits?.['IO'], addsWork: true };
}

function isCulprit(query: RankedQuery, evidence: Evidence, explained: readonly string[]): boolean {
  const { change, query: text, wait, percent, calls_per_s: rate, calls_per_s_before: rateBefore } = query.row;
  if (change === null || TRANSACTION_CONTROL.test(text ?? '')) return false;
  if (change === 'more_calls' && rateBefore) return rate / rateBefore >= 2 * Math.max(1, evidence.traffic);
  if (explained.some((name) => name === wait && QUEUES.includes(name))) return false;
  if (change === 'slower') return doesMore(query, explained) || !isVictim(query, evidence, explained);
  // A query that was too cheap to be recorded looks like this when all traffic grows.
  if (change === 'more_calls' && evidence.traffic >= TRAFFIC_FACTOR) return false;
  return !evidence.wasIdle || percent >= FIRST_QUERY_PERCENT;
}

/** A query that waits for a core while it is parsed or planned also has uncounted time. */
function doesMore(query: RankedQuery, explained: readonly string[]): boolean {
  const work = changedWork(query);
  return work !== undefined && !(work === 'uncounted' && explained.includes('CPU'));
}

/** Whether a query's slowdown is only a side effect. Call it for a query that became slower and is not known to do more work. */
function isVictim(query: RankedQuery, { queries, now }: Evidence, explained: readonly string[]): boolean {
  const { row, slowdown, meanMs, meanMsBefore } = query;
  if ([...explained, 'Lock', 'SyncRep'].includes(row.wait ?? 'CPU')) return true;
  if (row.calls > 0 && row.calls * (meanMs - (meanMsBefore ?? 0)) < LEAST_SESSIONS * now.ms) return true;
  const others = slowdownOf(queries.filter((each) => each !== query)).factor;
  return others >= VICTIM.othersFactor && slowdown < VICTIM.factor * others;
}

/** What a call does more of than before. */
export function changedWork({ call, callBefore, row, isUncounted }: RankedQuery): ChangedWork | undefined {
  const growth = (name: keyof typeof MORE, before: number | undefined): number => {
    const value = call[name] ?? 0;
    return before !== undefined && value >= Math.max(2 * before, before + MORE[name]) ? value - before : 0;
  };
  const blocks = growth('blocks', callBefore.blocks);
  const temp = growth('temp', callBefore.temp ?? 0);
  if (growth('rows', callBefore.rows) > 0) return 'rows';
  if (blocks + temp > 0) return blocks > temp ? 'blocks' : 'temp';
  if ((call.jit_ms ?? 0) >= (row.mean_ms ?? Infinity) / 2) return 'jit_ms';
  return isUncounted ? 'uncounted' : undefined;
}

function share({ percent }: PeriodQuery): string {
  return `${Math.round(percent)}% of the query time`;
}

function spillText({ call }: RankedQuery): string | undefined {
  return (call.temp ?? 0) < MORE.temp
    ? undefined
    : `Each call wrote ${sizeText(Math.round((call.temp ?? 0) * BLOCK_BYTES))} to temporary files, because a sort or a hash did not fit in work_mem.`;
}

function slowerFinding(query: RankedQuery, evidence: Evidence): LoadFinding {
  const { row, meanMs, meanMsBefore } = query;
  const work = changedWork(query);
  const change = `${row.mean_ms === null ? 'no call finished, though they took' : `${durationText(meanMs)} a call, up from`} ${durationText(meanMsBefore ?? 0)} before`;
  const snapshot = mayReadDeadRows(query) ? oldSnapshot(query, evidence) : undefined;
  const isSpill = work === 'temp';
  return {
    kind: snapshot ? 'snapshot' : isSpill ? 'spill' : 'slower',
    summary: `A query on ${row.members[0]} became slower${snapshot ? ` while ${snapshot} kept vacuum from removing dead rows` : isSpill ? ' because it spills to disk' : ''}: ${change}.`,
    query: row.query,
    hint: sentences(
      `It took ${share(row)}.`,
      snapshot ? `${blocksText(query)} End that transaction, and vacuum the table.` : workHint(query, evidence),
    ),
    charts: isSpill ? ['tempBytesPerS', 'diskWriteBytesPerS'] : ['cpuPercent', 'transactionsPerS'],
    query_key: row.key,
  };
}

function blocksText({ call, callBefore }: RankedQuery): string {
  return `A call read ${roughText(call.blocks ?? 0)} blocks${upFrom(callBefore.blocks)}.`;
}

const WORK_HINTS: Readonly<Record<ChangedWork, (query: RankedQuery) => string>> = {
  rows: ({ call, callBefore }) =>
    `A call returned or changed ${roughText(call.rows ?? 0)} rows${upFrom(callBefore.rows)}. Its parameters or the data have changed.`,
  blocks: (query) =>
    sentences(
      blocksText(query),
      'Its plan has changed, or it reads many more rows. Look for a dropped index, and run ANALYZE on its tables.',
      spillText(query),
    ),
  temp: (query) => `${spillText(query)} Raise work_mem for this query or its user.`,
  jit_ms: ({ call }) =>
    `JIT compilation took ${durationText(call.jit_ms ?? 0)} of each call. Set jit = off, or raise jit_above_cost.`,
  uncounted: () =>
    'Most of that was spent on planning, as with many partitions or joins, or on calls that failed or timed out.',
};

function workHint(query: RankedQuery, evidence: Evidence): string {
  const { call, callBefore, row } = query;
  const work = changedWork(query);
  if (work !== undefined) return WORK_HINTS[work](query);
  const event = row.wait === 'Other' ? leadingEvent(evidence, /^(Client|Timeout|Extension|IPC|BufferPin):/) : '';
  if (event.startsWith('Client'))
    return 'It mostly waited for its client, which sends or reads slowly, or has a slow network.';
  if (event !== '') return `It mostly waited in the event ${event}.`;
  return call.blocks === undefined || callBefore.blocks === undefined
    ? 'Check its plan.'
    : 'A call read about as many blocks as before, so look for a costlier join, function or trigger in its plan.';
}

/** A block holds hundreds of dead rows, so the time of a call can grow much faster than its blocks. */
function mayReadDeadRows(query: RankedQuery): boolean {
  const work = changedWork(query);
  const { blocks = 0 } = query.call;
  const { blocks: before = Infinity } = query.callBefore;
  return work === 'blocks' || (work === undefined && blocks >= DEAD_ROWS.blocksFactor * before + MORE.blocks);
}

/** Names the holder of an old snapshot, if other statements have left dead rows in a table of this query. */
function oldSnapshot(query: RankedQuery, { loads, queries, now }: Evidence): string | undefined {
  const { row, meanMs, call, callBefore } = query;
  const tables = new Set(tableNamesIn(row.query ?? '').map(({ name }) => name));
  const changed = queries
    .filter((it) => /\b(update|delete from)\b/i.test(it.row.query?.replaceAll(/\bfor (no key )?update\b/gi, '') ?? ''))
    .filter((it) => tableNamesIn(it.row.query ?? '').some(({ name }) => tables.has(name)));
  const deadRows = sum(changed.map((it) => it.row.rows));
  const addedBlocks = (call.blocks ?? 0) - (callBefore.blocks ?? 0);
  const isOld = ({ age, seconds }: Snapshot): boolean => {
    const heldMs = 1_000 * (seconds ?? Infinity);
    if (heldMs < 3 * meanMs) return false;
    if (heldMs >= 1_000 * OLD_SNAPSHOT.seconds) return age >= OLD_SNAPSHOT.age;
    return (deadRows * Math.min(heldMs, now.ms)) / now.ms >= DEAD_ROWS.perBlock * addedBlocks;
  };
  const old = loads.flatMap(({ name, usage: { snapshot } }) =>
    snapshot && isOld(snapshot) ? [{ ...snapshot, name }] : [],
  );
  // A replica knows the session behind what the primary sees as a standby or a slot.
  const [oldest] = top(old, ({ seconds }) => seconds ?? 0, 1);
  if (oldest === undefined || deadRows < OLD_SNAPSHOT.age / 5) return undefined;
  return oldest.pid === null
    ? oldest.holder
    : `an old transaction of ${oldest.holder} (pid ${oldest.pid} on ${oldest.name})`;
}

function addedFinding(query: RankedQuery, evidence: Evidence): LoadFinding {
  const { row } = query;
  const client = leadingClient(evidence.now.details.active, evidence.before?.details.active);
  const origin = client && query.addedMs >= evidence.addedMs / 2 && `Most of the added load came from ${client.name}.`;
  const common = { query: row.query, charts: ['cpuPercent', 'transactionsPerS'] } as const;
  if (row.query_id === 'autovacuum')
    return {
      ...common,
      kind: 'new',
      summary: `Autovacuum in the database ${row.database} took ${share(row)}.`,
      hint: 'It follows large changes, or prevents wraparound. Let it finish, and check autovacuum_vacuum_cost_delay.',
    };
  const flood = `ran ${countText(row.calls_per_s)} times a second, which was ${percentText(row.calls / evidence.now.calls)} of all calls`;
  const extent = row.percent < BUSIEST.percent && row.calls >= evidence.now.calls / 4 ? flood : `took ${share(row)}`;
  if (row.change === 'new')
    return {
      ...common,
      kind: 'new',
      summary: `A new query on ${row.members[0]} ${extent}.`,
      hint: sentences(
        'It was not seen in the period before.',
        origin,
        'If it holds up other requests, stop the report, the job or the deployment that runs it.',
        spillText(query),
      ),
      query_key: row.key,
    };
  return {
    ...common,
    kind: 'more_calls',
    summary:
      row.calls_per_s_before === null
        ? `A query on ${row.members[0]} ran more often. It ${extent}.`
        : `A query on ${row.members[0]} ran more often: ${countText(row.calls_per_s)} calls a second, up from ${countText(row.calls_per_s_before)}.`,
    hint: sentences(
      origin,
      'Look in the application for a job, a loop, retries or a cache that has failed.',
      spillText(query),
    ),
    ...(query.meanMs >= 10 && { query_key: row.key }),
  };
}

/** Reports the busiest query of an overloaded server, for when no change explains the load. */
export function busiestFinding({ queries: [first], loads, now }: Evidence): LoadFinding | undefined {
  const member = loads.find(({ name }) => name === first?.row.members[0]);
  if (first === undefined || member === undefined || TRANSACTION_CONTROL.test(first.row.query ?? '')) return undefined;
  const { row } = first;
  const { CPU: cpuMs = 0, IO: diskMs = 0 } = member.usage.waits;
  if (row.percent < BUSIEST.percent || cpuMs + diskMs < BUSIEST.cores * member.cores * now.ms) return undefined;
  return {
    kind: 'busiest',
    summary: `${member.name} was fully loaded, and the busiest query took ${share(row)}.`,
    query: row.query,
    hint: sentences('To see what changed, choose a period that starts when the trouble did.', spillText(first)),
    charts: ['cpuPercent'],
    query_key: row.key,
  };
}
