// Tells whether the subscription may have missed changes since the copy was last found equal to the source.
import type { Query } from '../../feature.ts';
import { selectRows } from '../../query.ts';
import type { ImportRecord } from '../record.ts';

type Stream = ImportRecord['comparedOn'];

const LONG_COMPARISON_MS = 300_000;
const REUSE_MS = 86_400_000;

/** The timeline has the system identifier, because a major upgrade starts again at timeline 1. */
const STREAM = `
  select system_identifier || '/' || left(pg_walfile_name(pg_current_wal_lsn()), 8) as timeline,
    extract(epoch from backend_start)::text as "workerStart"
  from pg_stat_subscription join pg_stat_activity using (pid), pg_control_system() where subname = $1`;

/** Undefined while the subscription has no worker. */
export async function currentStream(query: Query, subscription: string): Promise<Stream> {
  return (await selectRows<NonNullable<Stream>>(query, STREAM, [subscription]))[0];
}

/**
 * A promotion can lose applied rows. And a worker lasts as long as its connection: between two workers, a copy of this cluster can
 * take changes from the slot. There are none to take while the source stays read-only after its last change.
 */
export function needsComparison(
  { comparedOn, hasLastChange }: ImportRecord,
  stream: Stream,
  isSourceReadOnly = false,
): boolean {
  if (stream === undefined || stream.timeline !== comparedOn?.timeline) return true;
  return !(hasLastChange === true && isSourceReadOnly) && stream.workerStart !== comparedOn.workerStart;
}

/** A finish repeats a short comparison. It relies on a long one for a day, so that the operator can choose when writes stop. */
export function reusableComparison(
  { comparison }: Pick<ImportRecord, 'comparison'>,
  now: string,
): ImportRecord['comparison'] {
  if (comparison === undefined || comparison.durationMs < LONG_COMPARISON_MS) return undefined;
  return Math.abs(Date.parse(now) - Date.parse(comparison.endedAt)) < REUSE_MS ? comparison : undefined;
}
