// Gives the copy the partitions that the source has now. Job queues and schedulers add and drop them without a migration. A new one
// is not published, so the finish copies and compares its rows like those of any table that does not replicate.
import { applyGrants } from '../adapt/grants.ts';
import { closedToGroups, closingStatements } from '../adapt/unfiltered.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import type { Query } from '../../feature.ts';
import { fetchTables, removeArchive } from '../copy/schema.ts';
import { type Copy, TABLES_PER_DUMP } from '../copy/tables.ts';
import { chunksOf } from '../lists.ts';
import type { ArchiveEntry } from '../load/archive.ts';
import { restoreEntries } from '../load/run.ts';
import { type ImportRecord, saveRecord } from '../record.ts';
import type { SchemaChange } from '../source/signature.ts';
import { readRowSecurity } from '../source/row-security.ts';
import { atSource } from '../source/session.ts';
import { asOwner } from '../staging/staging.ts';
import { FOREIGN_KEY_VIOLATION, forgetKeys } from './foreign-keys.ts';

const FEATURE_NOT_SUPPORTED = '0A000';

const ATTACHED = `select inhrelid::regclass::text as name, inhparent::regclass::text as parent from pg_inherits
  where inhrelid in (select to_regclass(unnest($1::text[])))`;

/** The default partitions of the tables in $1 that do not replicate. Their old rows may belong to a new partition. */
const STALE_DEFAULTS = `select relid::text as name from pg_partitioned_table, pg_partition_tree(nullif(partdefid, 0))
  where partrelid in (select to_regclass(unnest($1::text[]))) and isleaf and relid not in (select srrelid from pg_subscription_rel)`;

/**
 * Comes before catching up: a default partition refuses the rows of a range that is still attached here, which stops the subscription.
 * The tables stay, because their last changes may still arrive. It can be repeated.
 */
export function detachPartitions(copy: Copy, names: readonly string[]): Promise<void> {
  return asOwner(copy, copy.loader, async (here) => {
    const attached = (await here(ATTACHED, [names])) as readonly Record<'name' | 'parent', string>[];
    // Rows that refer to a partition keep it attached. TRUNCATE refuses a table that a key refers to, and DELETE is slow.
    for (const { name } of attached) await succeeds(here, `TRUNCATE ${name}`, FEATURE_NOT_SUPPORTED);
    for (const { name, parent } of attached) {
      const detach = `ALTER TABLE ${parent} DETACH PARTITION ${name}`;
      if (!(await succeeds(here, detach, FOREIGN_KEY_VIOLATION))) await here(`DELETE FROM ${name}; ${detach}`);
    }
  });
}

async function succeeds(here: Query, statement: string, expectedCode: string): Promise<boolean> {
  try {
    await here(statement);
    return true;
  } catch (error) {
    if (error instanceof SqlFailure && error.code === expectedCode) return false;
    throw error;
  }
}

/**
 * The subscription must have caught up since `change` was read. Only then has it applied all changes of a dropped partition, and
 * has the default partition lost the rows that belong to a new one. It can be repeated.
 */
export async function followPartitions(copy: Copy, record: ImportRecord, change: SchemaChange): Promise<ImportRecord> {
  const { current, added, dropped } = change;
  copy.progress({ phase: "following the source's partitions" });
  // An interrupted attempt may have created some of the new ones, which are still empty.
  await dropPartitions(copy, [...dropped, ...added]);
  const depth = (name: string): number => {
    const parent = current.partitions[name]?.parent;
    return parent === undefined ? 0 : 1 + depth(parent);
  };
  const wanted = added
    .filter((name) => !copy.survey.excludedRelations.includes(name))
    .toSorted((a, b) => depth(a) - depth(b));
  await emptyStaleDefaults(
    copy,
    wanted.flatMap((name) => current.partitions[name]?.parent ?? []),
  );
  for (const names of chunksOf(wanted, TABLES_PER_DUMP)) await createPartitions(copy, names);
  await closePartitions(copy, wanted);
  return saveRecord(copy, { ...record, signature: current });
}

/** The policies of a table do not apply to those who use one of its partitions. */
async function closePartitions(copy: Copy, names: readonly string[]): Promise<void> {
  const { survey, request, loader } = copy;
  if (names.length === 0 || survey.secured.length === 0) return;
  const security = await atSource(copy, request, (source) => readRowSecurity(source, survey.signature.omittedSchemas));
  const closed = closedToGroups(security).filter(({ name }) => names.includes(name));
  await asOwner(copy, loader, (here) => applyGrants(here, { statements: closingStatements(loader.database, closed) }));
}

/** One statement drops many, because they can have foreign keys to each other. */
async function dropPartitions(copy: Copy, names: readonly string[]): Promise<void> {
  await detachPartitions(copy, names);
  await asOwner(copy, copy.loader, async (here) => {
    for (const some of chunksOf(names, TABLES_PER_DUMP)) {
      await here('BEGIN');
      await forgetKeys(copy, here, some);
      await here(`DROP TABLE IF EXISTS ${some.join(', ')}; COMMIT`);
    }
  });
}

/** The finish copies their rows again in any case. */
function emptyStaleDefaults(copy: Copy, parents: readonly string[]): Promise<void> {
  return asOwner(copy, copy.loader, async (here) => {
    for (const { name } of await here(STALE_DEFAULTS, [parents])) await here(`DELETE FROM ONLY ${String(name)}`);
  });
}

async function createPartitions(copy: Copy, names: readonly string[]): Promise<void> {
  try {
    const load = await fetchTables(copy, names);
    await restoreEntries(load, inOrder(load.entries), '--single-transaction');
  } finally {
    await removeArchive(copy);
  }
}

/**
 * A dump attaches a partition before any index exists. Here the parent has its indexes, and would give the partition a second set.
 * So the partition's indexes come first, and attaching it adopts them.
 */
function inOrder(entries: readonly ArchiveEntry[]): readonly ArchiveEntry[] {
  const attaches = ({ object, text }: ArchiveEntry, type: string): boolean =>
    object === '0 0' && text.startsWith(`${type} ATTACH `);
  const isEarly = (entry: ArchiveEntry): boolean =>
    /^(TABLE|DEFAULT|INDEX|(CHECK )?CONSTRAINT) /.test(entry.text) && !attaches(entry, 'TABLE');
  const kept = entries.filter((entry) => !attaches(entry, 'INDEX'));
  return [...kept.filter(isEarly), ...kept.filter((entry) => !isEarly(entry))];
}
