// Turns the usage of all members into advice. Nothing here is ever applied.
import { databasesText } from '../../../client/operations/survival.ts';
import { durationText, sizeText } from '../../../core/model/units.ts';
import type { Advice, AdviceRow, DatabaseUsage, MemberUsage, SpareIndex } from '../api.ts';

export interface Observations {
  readonly usages: readonly MemberUsage[];
  /** Why the queries of some member are unknown. */
  readonly gaps: readonly string[];
}

export interface AdviceOptions {
  readonly unusedSeconds: number;
  /** For each kind. */
  readonly limit: number;
}

/** One database on one member. */
type Copy = DatabaseUsage & { readonly member: string; readonly isPrimary: boolean };

const DAY_SECONDS = 86_400;
/** More than nightly dumps and reports cause. */
const SCANS_PER_DAY = 100;

export function advise({ usages, gaps }: Observations, options: AdviceOptions): Pick<Advice, 'rows' | 'notes'> {
  const { unusedSeconds, limit } = options;
  const all = usages.flatMap(({ member, is_primary: isPrimary, databases }) =>
    databases.map((each) => ({ ...each, member, isPrimary })),
  );
  const databases = groupedBy(all, ({ database }) => database);
  // The indexes of a standby cluster also serve its source.
  const missing = gaps.length > 0 || usages.some((each) => each.is_primary) ? gaps : ['the cluster has no primary'];
  const observed = missing.length > 0 ? [] : databases.filter(({ length }) => length === usages.length);
  const unused = observed.flatMap(unusedIndexes);
  const proven = unused.filter((row) => (row.observed_seconds ?? 0) >= unusedSeconds);
  const kinds = [
    scannedTables(all),
    ...[observed.flatMap(duplicateIndexes), proven, databases.flatMap(deadSpace)].map((rows) =>
      rows.toSorted((a, b) => b.bytes - a.bytes),
    ),
  ];
  const rows = kinds.flatMap((each) => each.slice(0, limit));
  const young = unused.length - proven.length;
  const cut = kinds.flat().length - rows.length;
  const notes = [
    ...missing.map((why) => `Duplicate and unused indexes are not shown, because ${why}.`),
    ...usages.flatMap(skippedNote),
    ...(young > 0
      ? [`Indexes that are unused so far, but were observed for less than ${timeText(unusedSeconds)}: ${young}.`]
      : []),
    ...(cut > 0 ? [`Left out by the limit of ${limit} for each kind: ${cut}.`] : []),
  ];
  return { rows, notes };
}

function skippedNote({ member, skipped }: MemberUsage): readonly string[] {
  const where = databasesText(skipped.map(({ database }) => database));
  return skipped.slice(0, 1).map(({ reason }) => `The advice for ${where} is incomplete: on ${member}, ${reason}.`);
}

type Group<Item> = readonly [Item, ...Item[]];

function groupedBy<Item>(items: readonly Item[], keyOf: (item: Item) => string): readonly Group<Item>[] {
  const groups = new Map<string, Group<Item>>();
  for (const item of items) {
    const group = groups.get(keyOf(item));
    groups.set(keyOf(item), group === undefined ? [item] : [...group, item]);
  }
  return [...groups.values()];
}

/** The primary has the newest catalogs. */
function newest(copies: Group<Copy>): Copy {
  return copies.find(({ isPrimary }) => isPrimary) ?? copies[0];
}

function timeText(seconds: number): string {
  return durationText(1000 * seconds);
}

/** The table with the most rows read comes first. */
function scannedTables(copies: readonly Copy[]): readonly AdviceRow[] {
  const counts = copies.flatMap(({ member, database, observed_seconds: seconds, scanned }) =>
    scanned.map((each) => ({ ...each, member, database, seconds })),
  );
  const perDay = (group: Readonly<typeof counts>, field: 'scans' | 'rows_read'): number =>
    group.reduce((sum, each) => sum + each[field] / Math.max(1, each.seconds / DAY_SECONDS), 0);
  return groupedBy(counts, ({ database, table }) => `${database}\0${table}`)
    .filter((group) => perDay(group, 'scans') >= SCANS_PER_DAY)
    .toSorted((a, b) => perDay(b, 'rows_read') - perDay(a, 'rows_read'))
    .map((group) => {
      const [{ database, table, bytes }] = group;
      return {
        kind: 'scanned_table',
        database,
        table,
        index: null,
        bytes,
        observed_seconds: Math.min(...group.map(({ seconds }) => seconds)),
        summary: `table ${table} (${sizeText(bytes)}) is scanned again and again, and may lack an index`,
        evidence: group.map(
          ({ member, scans, rows_read: rows, seconds }) =>
            `${member}: ${scans} sequential scans in ${timeText(seconds)}, of ${Math.round(rows / scans)} rows on average`,
        ),
        fix: 'Find its queries with "kornakctl stats queries --sort total" on those members. If EXPLAIN shows a Seq Scan whose filter removes most rows, index those columns with CREATE INDEX CONCURRENTLY.',
        sql: null,
      };
    });
}

function dropping(database: string, { table, index, bytes, is_partitioned: isPartitioned }: SpareIndex, fix: string) {
  return {
    database,
    table,
    index,
    bytes,
    fix: isPartitioned ? `${fix} That briefly locks every partition.` : fix,
    sql: isPartitioned ? `SET lock_timeout = 5000; DROP INDEX ${index}` : `DROP INDEX CONCURRENTLY ${index}`,
  };
}

function indexText({ index, table, bytes }: SpareIndex): string {
  return `index ${index} on ${table} (${sizeText(bytes)})`;
}

function duplicateIndexes(copies: Group<Copy>): readonly AdviceRow[] {
  const { database, indexes } = newest(copies);
  return indexes
    .filter((index) => index.duplicate_of !== null)
    .map((index) => ({
      kind: 'duplicate_index',
      ...dropping(database, index, `Drop it, and queries will use ${index.duplicate_of}.`),
      observed_seconds: null,
      summary: `${indexText(index)} duplicates ${index.duplicate_of}`,
      evidence: ['both have the same columns, order, operator classes, collations and condition'],
    }));
}

function unusedIndexes(copies: Group<Copy>): readonly AdviceRow[] {
  const { database, indexes } = newest(copies);
  return indexes.flatMap((index) => {
    const times = copies.flatMap((copy) => copy.indexes.find(({ oid }) => oid === index.oid)?.unused_seconds ?? []);
    if (index.duplicate_of !== null || times.length < copies.length) return [];
    const seconds = Math.min(...times);
    return {
      kind: 'unused_index',
      ...dropping(database, index, 'Drop it, unless a rarer job or a standby outside this cluster needs it.'),
      observed_seconds: seconds,
      summary: `${indexText(index)} has not been used on any member for ${timeText(seconds)}`,
      evidence: [
        ...copies.map(({ member }, at) => `${member}: no scan in ${timeText(times[at] ?? 0)}`),
        ...(index.has_expressions ? ['the planner may still use the statistics of its expression'] : []),
      ],
    };
  });
}

function deadSpace(copies: Group<Copy>): readonly AdviceRow[] {
  const { database, sparse } = newest(copies);
  return sparse.map(({ table, bytes, live_rows: rows, needed_bytes: needed }) => ({
    kind: 'dead_space',
    database,
    table,
    index: null,
    bytes: bytes - needed,
    observed_seconds: null,
    summary: `table ${table} (${sizeText(bytes)}) is about ${Math.floor(100 - (100 * needed) / bytes)}% dead space`,
    evidence: [`by the planner's statistics, its ${rows} rows need about ${sizeText(needed)}`],
    fix: 'New rows reuse that space after a vacuum. To return it to the file system, rewrite the table at a quiet time. That blocks its reads and writes on all members, and needs room for the live rows, their indexes and as much WAL. The statement skips a table that is in use.',
    sql: `VACUUM (FULL, ANALYZE, SKIP_LOCKED) ${table}`,
  }));
}
