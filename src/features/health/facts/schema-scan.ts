// Reads the sequences and invalid indexes in each database of the primary. The cost grows with the number of tables, so the pause
// between two scans grows with the time that a scan takes.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import { orAfter } from '../../../client/time-limits.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { LocalMember, Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import { nearlyUsedSequences, SEQUENCE_FACTS } from './sequences.ts';
import { inDatabase, userDatabases } from './user-databases.ts';

/** Names are quoted for SQL. */
const INVALID_INDEX = z.object({
  database: z.string(),
  name: z.string(),
  table: z.string(),
  is_unique: z.boolean(),
  /** An interrupted REINDEX CONCURRENTLY or DROP INDEX CONCURRENTLY has left it. */
  is_leftover: z.boolean(),
});
export type InvalidIndex = Shape<typeof INVALID_INDEX>;

export const SCHEMA_FACTS = z.object({
  /** Both have the most urgent first. */
  sequences: z.array(SEQUENCE_FACTS),
  invalid_indexes: z.array(INVALID_INDEX),
  /** The databases that no scan has reached yet. */
  unchecked: z.array(z.string()),
  /** Why a database could not be read twice in a row. */
  errors: z.array(z.string()),
});
export type SchemaFacts = Shape<typeof SCHEMA_FACTS>;

interface Reading extends Pick<SchemaFacts, 'sequences' | 'invalid_indexes'> {
  readonly atMs: number;
  readonly isRead: boolean;
  /** The last two consecutive failures. The findings are then those of an earlier reading. */
  readonly failures: readonly string[];
}

const UNREAD: Reading = { sequences: [], invalid_indexes: [], atMs: -Infinity, isRead: false, failures: [] };

const TASK = 'the check of sequences and indexes';
const LISTED_MAX = 20;
const DATABASE_MS = 60_000;
/** A database with a finding or a failure is read by every scan, so that its repair shows soon. */
const HEALTHY_EVERY_MS = 300_000;
const PAUSE_MS_MAX = 3_600_000;
/** A scan is followed by a pause of this many times its duration. */
const PAUSE_FACTOR = 400;
/**
 * How much of its pauses a kind of caller may postpone, and how long it waits for a scan. An operator who runs doctor a few times gets
 * new readings, but an open dashboard cannot keep the scan running.
 */
const PACES = { routine: { creditMs: 0, waitMs: 250 }, fresh: { creditMs: PAUSE_MS_MAX, waitMs: 1_500 } };

export type Pace = keyof typeof PACES;

/**
 * A concurrent build reports its progress, and a concurrent drop or reindex locks the index. The index of a partitioned table is left
 * out, because it is invalid on purpose while those of its partitions are attached.
 */
const INVALID_INDEXES = `
  select datname as database, indexrelid::regclass::text as name, indrelid::regclass::text as table,
    indisunique as is_unique, not indislive or relname ~ '_cc(new|old)[0-9]*$' as is_leftover
  from pg_index join pg_class c on c.oid = indexrelid join pg_database d on datname = current_database()
  where not indisvalid and relkind = 'i' and relpersistence <> 't'
    and not exists (select from pg_stat_progress_create_index where datid = d.oid and relid = indrelid)
    and not exists (select from pg_locks where database = d.oid and relation = indexrelid and mode = 'ShareUpdateExclusiveLock')
  order by is_leftover, is_unique desc, name limit ${LISTED_MAX}`;

/** Reads twice, because a build can finish after a statement has taken its snapshot. */
async function invalidIndexes(query: Query): Promise<readonly InvalidIndex[]> {
  const first = await selectRows<InvalidIndex>(query, INVALID_INDEXES);
  const second = first.length === 0 ? [] : await selectRows<InvalidIndex>(query, INVALID_INDEXES);
  return second.filter(({ name }) => first.some((each) => each.name === name));
}

export class SchemaScan {
  readonly #member: Pick<LocalMember, 'sql'>;
  readonly #nowMs: () => number;
  #readings: Map<string, Reading> | undefined;
  #running: Promise<void> | undefined;
  readonly #restedMs: Record<Pace, number> = { routine: -Infinity, fresh: -Infinity };

  constructor(member: Pick<LocalMember, 'sql'>, nowMs = (): number => performance.now()) {
    this.#member = member;
    this.#nowMs = nowMs;
  }

  /** Undefined until the databases have been listed. */
  get facts(): SchemaFacts | undefined {
    if (this.#readings === undefined) return undefined;
    const all = [...this.#readings].map(([database, reading]) => ({ database, ...reading }));
    const sequences = all.flatMap((each) => each.sequences).toSorted((a, b) => b.percent - a.percent);
    const indexes = all.flatMap((each) => each.invalid_indexes).toSorted((a, b) => urgencyOf(b) - urgencyOf(a));
    const errors = all.flatMap(({ database, failures }) =>
      failures.slice(1).map((why) => `sequences and indexes in database ${database}: ${why}`),
    );
    return {
      sequences: sequences.slice(0, LISTED_MAX),
      invalid_indexes: indexes.slice(0, LISTED_MAX),
      unchecked: all.filter(({ isRead, failures }) => !isRead && failures.length < 2).map(({ database }) => database),
      errors: errors.slice(0, LISTED_MAX),
    };
  }

  /** Starts a scan if one is due, and waits briefly for it. Never rejects. */
  async refresh(pace: Pace, waitMs = PACES[pace].waitMs): Promise<void> {
    const isRested = this.#nowMs() + PACES[pace].creditMs >= this.#restedMs[pace];
    const readings = [...(this.#readings?.values() ?? [])];
    if (isRested && (readings.length === 0 || readings.some((each) => this.#isDue(each, pace))))
      this.#running ??= this.#scan(pace).finally(() => (this.#running = undefined));
    if (this.#running !== undefined) await orAfter(this.#running, waitMs, undefined);
  }

  #isDue({ sequences, invalid_indexes: indexes, failures, atMs }: Reading, pace: Pace): boolean {
    const isTroubled = sequences.length + indexes.length + failures.length > 0;
    return pace === 'fresh' || isTroubled || this.#nowMs() - atMs >= HEALTHY_EVERY_MS;
  }

  async #scan(pace: Pace): Promise<void> {
    const startMs = this.#nowMs();
    // The other facts report a server that does not answer, and the next call tries again.
    const names = await userDatabases(this.#member).catch(() => undefined);
    if (names === undefined) return;
    const readings = new Map(names.map((name) => [name, this.#readings?.get(name) ?? UNREAD]));
    this.#readings = readings;
    for (const [database, earlier] of readings)
      if (this.#isDue(earlier, pace)) readings.set(database, await this.#read(database, earlier));
    const endMs = this.#nowMs();
    const pauseMs = Math.min(PAUSE_FACTOR * (endMs - startMs), PAUSE_MS_MAX);
    this.#restedMs.routine = endMs + pauseMs;
    this.#restedMs.fresh = Math.max(this.#restedMs.fresh, endMs) + pauseMs;
  }

  async #read(database: string, earlier: Reading): Promise<Reading> {
    try {
      return await inDatabase(this.#member, { database, timeoutMs: DATABASE_MS, task: TASK }, async (query) => {
        const sequences = (await nearlyUsedSequences(query, earlier.sequences)).slice(0, LISTED_MAX);
        const indexes = await invalidIndexes(query);
        return { sequences, invalid_indexes: indexes, atMs: this.#nowMs(), isRead: true, failures: [] };
      });
    } catch (error) {
      return { ...earlier, failures: [...earlier.failures.slice(-1), reasonOf(error)] };
    }
  }
}

function urgencyOf(index: InvalidIndex): number {
  return Number(index.is_unique && !index.is_leftover);
}
