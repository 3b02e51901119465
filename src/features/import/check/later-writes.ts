// Finds what was written at the source during a single copy. The comparison cannot, because it reads the copy's own snapshot.
import type { Query } from '../../feature.ts';
import { selectRow } from '../../query.ts';
import type { Copy } from '../copy/tables.ts';
import { byKey, holdsRows, readInventory, type Relation, smallest } from './inventory.ts';
import { checksumsOf } from './measure.ts';
import { type Check, isSkipped, type RelationFinding } from './verdict.ts';

interface Activity {
  /** It changes whenever a transaction ends that has written, in any database of the server. */
  readonly snapshot: string;
  /** A standby does not count the rows that it replays. */
  readonly countsWrites: boolean;
}

/** The source, shortly before the copy's snapshot. */
export interface SourceMark extends Activity {
  readonly relations: readonly Relation[];
}

const ACTIVITY = `select txid_current_snapshot()::text as snapshot,
  current_setting('track_counts')::bool and not pg_is_in_recovery() as "countsWrites"`;
/** The statistics lag by seconds, so tables up to this total size are read again whatever they say. */
const ALWAYS_READ_BYTES = 256 * 2 ** 20;

/** pg_cron adds a row for each run, even of a job that writes nothing. */
const JOB_LOG = 'cron.job_run_details';

export async function markSource(source: Query): Promise<SourceMark> {
  return { ...(await selectRow<Activity>(source, ACTIVITY)), relations: await readInventory(source) };
}

/**
 * The tables whose rows are no longer those of the copy. The statistics also count writes that were rolled back or that precede the
 * snapshot, so only a checksum proves the first one. After that, no large table is read.
 */
export async function tablesWrittenSince(
  copy: Copy,
  source: Query,
  mark: SourceMark,
  check: Check,
): Promise<readonly Relation[]> {
  const { snapshot, countsWrites } = await selectRow<Activity>(source, ACTIVITY);
  if (snapshot === mark.snapshot) return [];
  const tables = (await readInventory(source))
    .filter((it) => holdsRows(it) && !isSkipped(copy, it) && it.name !== JOB_LOG)
    .toReversed();
  const small = new Set(smallest(tables, ALWAYS_READ_BYTES));
  const before = byKey(mark.relations);
  const copied = byKey(check.findings);
  const seemsWritten = ({ key, file, writes }: Relation): boolean =>
    before.get(key)?.file !== file || before.get(key)?.writes !== writes;
  const written: Relation[] = [];
  for (const table of tables) {
    const isWritten =
      small.has(table) || (written.length === 0 && (seemsWritten(table) || !countsWrites))
        ? await differs(copy, source, table, copied.get(table.key))
        : written.length > 0 && seemsWritten(table);
    if (isWritten) written.push(table);
  }
  return written;
}

/** A table without a finding is new. One without a checksum was not compared, which the user has accepted. */
async function differs(
  copy: Copy,
  source: Query,
  table: Relation,
  copied: RelationFinding | undefined,
): Promise<boolean> {
  if (copied === undefined) return table.bytes > 0;
  if (copied.checksum === undefined) return false;
  copy.progress({ phase: 'looking for writes at the source', detail: table.name });
  return (await checksumsOf(source, table, copy.request)).checksum !== copied.checksum;
}

/** The check, in which those tables no longer count as equal. */
export function withWrites(check: Check, written: readonly Relation[]): Check {
  const detail = 'written to at the source during the import';
  return {
    ...check,
    relations: [...byKey([...check.relations, ...written]).values()],
    findings: [
      ...check.findings,
      ...written.map(({ key }) => ({ key, state: 'different', isLoss: false, detail }) as const),
    ],
  };
}
