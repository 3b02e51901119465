// Writes two weeks of a busy server's history through the real store. The busiest statements change all the time, which is the worst case.
import { HOUR_MS } from '../../src/core/basics/magnitudes.ts';
import type { Count } from '../../src/features/history/details.ts';
import { SAMPLE_FIELDS, type Series } from '../../src/features/history/model.ts';
import { TextKeeper } from '../../src/features/history/record/texts.ts';
import { added, sum } from '../../src/features/history/series.ts';
import { Directory } from '../../src/features/history/store/directory.ts';
import { HistoryStore } from '../../src/features/history/store/store.ts';
import { KEPT_MS, startOf, TIERS } from '../../src/features/history/tiers.ts';
import type { QueryUsage, Slice } from '../../src/features/history/usage.ts';

const TEXT = `SELECT "${'column_'.repeat(90)}" FROM orders WHERE id = $1`;
const CHARTS = Object.fromEntries(SAMPLE_FIELDS.map((field) => [field, { pg1: 123_456.7 }]));
const BLOCKER = { pid: 12_345, application: 'shop', user: 'app', database: 'shop', state: 'active' };
const clients = (count: number): Series =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`worker-${index}\tapp\tshop`, 12_345]));
const COUNTS: readonly Count[] = [
  'ms',
  'transactions',
  'rollbacks',
  'logins',
  'temp_bytes',
  'read_blocks',
  'wal_bytes',
  'calls',
  'pool_ms',
  'cpu',
  'cpu_busy',
  'cpu_postgres',
  'disk_requests',
  'disk_ms',
];
const DETAILS = {
  counts: Object.fromEntries(COUNTS.map((name) => [name, 12_345])),
  events: { 'IO:DataFileRead': 12_345, 'IPC:SyncRep': 12_345, 'Lock:transactionid': 3_003, 'LWLock:WALWrite': 1_001 },
  active: clients(5),
  idle: clients(3),
  connected: clients(2),
  errors: { constraint: 3 },
};

/** Returns the size of the files. Where the finest steps would have expired, it generates the next coarser ones. */
export async function generateHistory(path: string, statements: number): Promise<number> {
  const directory = new Directory(path);
  const store = new HistoryStore(directory);
  const texts = new TextKeeper(store);
  const endMs = startOf(Date.now(), TIERS[1].stepMs);
  for (let at = endMs - KEPT_MS; at < endMs;) {
    const tier = TIERS[at < endMs - TIERS[0].keptMs ? 1 : 0];
    const slice = sliceAt(at, tier, statements);
    store.add(slice);
    texts.want(
      at,
      slice.queries,
      new Map(slice.queries.map(({ key }) => [key, { text: TEXT, shape: key.slice(8, 19) }])),
    );
    // A day's first texts would overflow the memory for unwritten records.
    await store.texts.write();
    at += tier.stepMs;
    if (at % (tier === TIERS[0] ? HOUR_MS / 2 : 3 * HOUR_MS) !== 0 && at < endMs - 1 && at !== endMs - TIERS[0].keptMs)
      continue;
    await store.write();
    await store.coarsen(at);
  }
  await store.write();
  let bytes = 0;
  for (const name of await directory.names()) bytes += await directory.size(name);
  return bytes;
}

function sliceAt(at: number, { stepMs, queries: count }: (typeof TIERS)[number], statements: number): Slice {
  const queries = Array.from({ length: count }, (_, index): QueryUsage => {
    const rank = Math.floor(statements * Math.random() ** 3);
    const ms = Math.round((stepMs * 8) / Math.sqrt(1 + rank));
    const sampled = ms > stepMs / 4 && { waits: { CPU: ms, IO: 1_001 } };
    return {
      key: `${7_000_000_000_000_000_000n + BigInt(rank)}/shop`,
      calls: ms,
      ms: ms + 0.125,
      rows: ms,
      was: 1.125,
      ...sampled,
      ...(index < count / 4 && { work: { calls: ms, blocks: 100 * ms }, was_blocks: 100 }),
    };
  });
  const query = 'UPDATE stock SET sold = sold + ? WHERE product = ?';
  return {
    at,
    is_leader: true,
    cores: 8,
    charts: { at, ...CHARTS },
    sampled_ms: stepMs,
    statement_ms: sum(queries.map(({ ms }) => ms)),
    waits: added(queries.map(({ waits }) => waits)),
    standbys: { pg2: 1_001 },
    queries,
    blockers: [
      { ...BLOCKER, query, waiting_query: query, first_seen_ms: at, max_waiting: 3, wait_ms: 3_003, held_ms: 100 },
    ],
    details: DETAILS,
  };
}
