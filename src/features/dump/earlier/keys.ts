// The foreign keys between the tables that return and live ones. Checking one while it is added would block writes to the live table.
// So it is added as NOT VALID, which already checks new rows, and is validated after the commit, which blocks no writes.
//
// Before PostgreSQL 18, a partitioned table cannot have such a key. Its partitions get one each. When those are valid, the table's
// own key adopts them without a scan.
import { reasonOf } from '../../../core/basics/thrown.ts';
import { literal } from '../../../core/model/sql-quote.ts';
import type { Query } from '../../feature.ts';
import type { Unfinished } from '../../import/load/unfinished.ts';
import { selectRows } from '../../query.ts';
import { type LockingStep, withBriefLocks } from './brief-locks.ts';
import { type DroppedObject, oidOf } from './dropped.ts';

export interface ForeignKey {
  readonly oid: string;
  /** For a message. */
  readonly name: string;
  /** Both are quoted for SQL. */
  readonly table: string;
  readonly constraint: string;
  /** As it follows the name in ADD CONSTRAINT. */
  readonly definition: string;
  readonly comment: string | null;
  /** False if it was NOT VALID at the target too. */
  readonly isValid: boolean;
  readonly isPartitioned: boolean;
  /** Its table is a partition that had the key from its parent. */
  readonly isInherited: boolean;
}

const NOT_VALID_ON_PARTITIONED_SINCE = 18;

const KEYS = `SELECT k.oid::text, type || ' ' || identity AS name, conrelid::regclass::text AS table, quote_ident(conname) AS constraint,
    pg_get_constraintdef(k.oid) AS definition, obj_description(k.oid, 'pg_constraint') AS comment, convalidated AS "isValid",
    relkind = 'p' AS "isPartitioned", conparentid <> 0 AS "isInherited"
  FROM pg_constraint k JOIN pg_class c ON c.oid = conrelid, pg_identify_object(k.tableoid, k.oid, 0) WHERE k.oid = ANY ($1) ORDER BY k.oid`;

const leavesOf = (table: string): string =>
  `SELECT relid FROM pg_partition_tree(${literal(table)}) JOIN pg_class c ON c.oid = relid WHERE relkind = 'r'`;

/** Runs in the copy. */
export function readKeys(query: Query, keys: readonly DroppedObject[]): Promise<readonly ForeignKey[]> {
  return selectRows<ForeignKey>(query, KEYS, [keys.map(oidOf)]);
}

export function dropStatement({ table, constraint }: ForeignKey): string {
  return `ALTER TABLE ${table} DROP CONSTRAINT ${constraint}`;
}

function startsOnPartitions({ isPartitioned, isValid }: ForeignKey, version: number): boolean {
  return isPartitioned && isValid && version < NOT_VALID_ON_PARTITIONED_SINCE;
}

function addition({ table, constraint, definition, comment }: ForeignKey, suffix = ''): string {
  const remark = comment === null ? '' : ` COMMENT ON CONSTRAINT ${constraint} ON ${table} IS ${literal(comment)};`;
  return `ALTER TABLE ${table} ADD CONSTRAINT ${constraint} ${definition}${suffix};${remark}`;
}

/** For the transaction that loads the tables. */
export function addStep(key: ForeignKey, version: number): LockingStep {
  const { name, table, constraint, definition, isValid } = key;
  if (!startsOnPartitions(key, version)) return { name, sql: addition(key, isValid ? ' NOT VALID' : '') };
  const block = `DECLARE leaf regclass; BEGIN FOR leaf IN ${leavesOf(table)} LOOP
    EXECUTE 'ALTER TABLE ' || leaf || ${literal(` ADD CONSTRAINT ${constraint} ${definition} NOT VALID`)}; END LOOP; END`;
  return { name, sql: `LOCK TABLE ${table} IN SHARE ROW EXCLUSIVE MODE; DO ${literal(block)};` };
}

export interface Completion {
  /** Gives `work` a session in the live database. Its search path is the application's, for the functions of indexes. */
  readonly sql: <T>(work: (query: Query) => Promise<T>) => Promise<T>;
  readonly version: number;
  readonly patienceMs: number;
}

/** Never throws, because the tables are committed by now. */
export async function validateKey(
  key: ForeignKey,
  { sql, version, patienceMs }: Completion,
): Promise<readonly Unfinished[]> {
  if (!key.isValid) return [];
  const { name, table, constraint } = key;
  const validation = (relation: string): string => `ALTER TABLE ${relation} VALIDATE CONSTRAINT ${constraint};`;
  const isInSteps = startsOnPartitions(key, version);
  let scans = isInSteps ? [] : [validation(table)];
  try {
    await sql(async (query) => {
      if (isInSteps) {
        const unchecked = `SELECT format('%I.%I', nspname, relname) AS leaf FROM pg_constraint JOIN pg_class c ON c.oid = conrelid
          JOIN pg_namespace n ON n.oid = relnamespace WHERE conrelid IN (${leavesOf(table)}) AND quote_ident(conname) = $1 AND NOT convalidated ORDER BY 1`;
        scans = (await query(unchecked, [constraint])).map(({ leaf }) => validation(String(leaf)));
      }
      for (const scan of scans) {
        await query(scan);
        scans = scans.slice(1);
      }
      if (isInSteps) await query(withBriefLocks([{ name, sql: addition(key) }], patienceMs));
    });
    return [];
  } catch (error) {
    return [{ name, reason: reasonOf(error), sql: [...scans, ...(isInSteps ? [addition(key)] : [])].join('\n') }];
  }
}
