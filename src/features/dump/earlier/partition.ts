// A partition that returns to its live parent. Attaching it locks the parent's default partition and the tables of its foreign keys,
// so the partition's rows are checked beforehand.
import { MIB } from '../../../core/basics/magnitudes.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Query } from '../../feature.ts';
import type { Unfinished } from '../../import/load/unfinished.ts';
import { selectRow, selectRows } from '../../query.ts';
import { detachPartition, type Relation } from '../table/parts.ts';
import type { Origin } from '../table/transfer.ts';
import { type LockingStep, withBriefLocks } from './brief-locks.ts';
import type { Completion } from './keys.ts';

export interface Attachment extends LockingStep {
  /** Quoted for SQL. */
  readonly table: string;
  /** Checks the rows, so that attaching does not. */
  readonly afterRows: readonly string[];
}

interface Partition {
  readonly table: string;
  readonly parent: string;
  readonly parentOid: string;
  readonly bound: string;
  /** Null for a default partition without siblings. */
  readonly condition: string | null;
}

const BOUND = 'kornak_partition_bound';
const PARTITION = `SELECT oid::regclass::text AS table, inhparent::regclass::text AS parent, inhparent::text AS "parentOid",
    pg_get_expr(relpartbound, oid) AS bound,
    pg_get_partition_constraintdef(oid) AS condition
  FROM pg_inherits JOIN pg_class ON oid = inhrelid WHERE oid = $1 AND relispartition`;
/** What attaching requires of a partition, or would build and check on it while it has its locks. */
const SHAPE = `SELECT format('column %I %s%s', attname, format_type(atttypid, atttypmod), CASE WHEN attnotnull THEN ' NOT NULL' END) AS item
    FROM pg_attribute WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped
  UNION ALL SELECT pg_get_indexdef(indexrelid) FROM pg_index WHERE indrelid = $1::regclass
  UNION ALL SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = $1::regclass AND contype IN ('c', 'f')`;
const SIBLINGS = `SELECT oid::regclass::text AS name, pg_get_expr(relpartbound, oid) AS bound FROM pg_inherits JOIN pg_class ON oid = inhrelid
  WHERE inhparent = $1::regclass`;
const TREE_BYTES = 'SELECT sum(pg_relation_size(relid)) AS bytes FROM pg_partition_tree($1)';
/** PostgreSQL scans the default partition while nobody else can read it. */
const DEFAULT_BYTES_MAX = 100 * MIB;

export async function shapeOfParent(query: Query, table: Relation): Promise<readonly string[]> {
  const [partition] = await selectRows<Partition>(query, PARTITION, [table.oid]);
  return partition === undefined ? [] : shapeOf(query, partition.parent);
}

async function shapeOf(query: Query, parent: string): Promise<readonly string[]> {
  return (await query(SHAPE, [parent])).map(({ item }) => String(item));
}

/** Runs in the live database. Throws if attaching would fail, perhaps after the commit, or would keep its locks for long. */
async function assertAttachable(
  query: Query,
  { table, parent, bound }: Partition,
  earlier: readonly string[],
): Promise<void> {
  const shape = await shapeOf(query, parent);
  const change =
    shape.find((item) => !earlier.includes(item)) ??
    earlier.find((item) => item.startsWith('column ') && !shape.includes(item));
  if (change !== undefined) throw new Error(`${table} no longer fits ${parent}, which differs in: ${change}`);
  for (const sibling of await selectRows<{ name: string; bound: string }>(query, SIBLINGS, [parent])) {
    if (sibling.bound === bound) throw new Error(`partition ${sibling.name} has taken the place of ${table}`);
    const [size] = sibling.bound === 'DEFAULT' ? await query(TREE_BYTES, [sibling.name]) : [];
    if (Number(size?.['bytes']) > DEFAULT_BYTES_MAX)
      throw new Error(
        `attaching ${table} would block queries while it scans the large default partition ${sibling.name}`,
      );
  }
}

/** `query` runs in the copy, and detaches the table there. Empty if it is no partition. */
export async function takeAttachment(
  query: Query,
  live: Origin['sql'],
  table: Relation,
  parentShape: readonly string[],
): Promise<readonly Attachment[]> {
  const [partition] = await selectRows<Partition>(query, PARTITION, [table.oid]);
  if (partition === undefined) return [];
  const { table: name, parent } = partition;
  await live((other) => assertAttachable(other, partition, parentShape));
  const condition = await live((other) => freeRange(other, partition));
  const [attach] = await detachPartition(query, [table]);
  return [
    {
      name: `partition ${name} of ${parent}`,
      table: name,
      afterRows: condition === null ? [] : [`ALTER TABLE ${name} ADD CONSTRAINT ${BOUND} CHECK (${condition});`],
      sql: `${attach};${condition === null ? '' : ` ALTER TABLE ${name} DROP CONSTRAINT ${BOUND};`}`,
    },
  ];
}

/** Runs in the live database. Throws if the partition could not be attached. Returns its condition, if that applies there. */
async function freeRange(query: Query, { table, parent, parentOid, condition }: Partition): Promise<string | null> {
  const { oid } = await selectRow<{ oid: string }>(query, 'SELECT $1::regclass::oid::text', [parent]);
  // The condition of a hash partition has its parent's OID.
  if (condition === null || (oid !== parentOid && condition.includes('satisfies_hash_partition'))) return null;
  if ((await query(`SELECT FROM ${parent} WHERE ${condition} LIMIT 1`)).length > 0)
    throw new Error(`another partition of ${parent} has rows that belong in ${table}`);
  return condition;
}

/** For a partition with foreign keys, which its parent adopts without a scan only once they are valid. Never throws. */
export async function attachLater(
  attachment: Attachment,
  areKeysValid: boolean,
  { sql, patienceMs }: Completion,
): Promise<readonly Unfinished[]> {
  const unfinished = (reason: string): readonly Unfinished[] => [
    { name: attachment.name, reason, sql: attachment.sql },
  ];
  if (!areKeysValid) return unfinished('it can be attached once its keys are valid');
  return sql((query) => query(withBriefLocks([attachment], patienceMs))).then(
    () => [],
    (error: unknown) => unfinished(reasonOf(error)),
  );
}
