// Adds to an operation's progress what its statements are waiting for.
import type { RunningOperation } from '../../../client/record/operation.ts';
import type { TaskProgress } from '../../../core/model/task.ts';
import { deadlineIn, pause } from '../../../system/deadline.ts';
import { lockChains } from '../../lock-chains.ts';
import type { UpgradingMember } from '../journal.ts';

type Progress = RunningOperation['progress'];

const LOOK_MS = 2_000;
const OLDEST_WAITER = `SELECT pid FROM pg_stat_activity
  WHERE application_name IN ('Kornak features', 'Kornak reindex', 'vacuumdb') AND usename = session_user
    AND (wait_event = 'SyncRep' OR wait_event_type = 'Lock') AND query_start < now() - interval '1 s'
  ORDER BY query_start LIMIT 1`;
const AWAITED = `SELECT CASE WHEN a.wait_event = 'SyncRep' THEN 'a synchronous standby to confirm a commit'
    WHEN b.pid IS NULL THEN format('a lock in database %I', a.datname)
    ELSE format('the transaction of session %s in database %I to end', b.pid, b.datname) END AS awaited
  FROM (${lockChains(OLDEST_WAITER)}) waiter JOIN pg_stat_activity a USING (pid)
    LEFT JOIN pg_stat_activity b ON b.pid = waiter.blocked_by[1]`;

export async function withNamedWaits<T>(
  { member, context }: UpgradingMember,
  report: Progress,
  work: (progress: Progress) => Promise<T>,
): Promise<T> {
  const end = new AbortController();
  const { signal } = end;
  let last: TaskProgress | undefined;
  const watch = async (): Promise<void> => {
    for (;;) {
      await pause(LOOK_MS, deadlineIn(context.clock, LOOK_MS, signal));
      if (signal.aborted) return;
      const awaited = await member
        .sql({ timeoutMs: 5 * LOOK_MS, signal }, (query) => query(AWAITED))
        .then(
          ([row]) => row && String(row['awaited']),
          () => `PostgreSQL on ${context.name} to answer`,
        );
      if (last !== undefined && !signal.aborted) report({ ...last, waiting_for: last.waiting_for ?? awaited });
    }
  };
  const watching = watch();
  try {
    return await work((now) => report((last = now)));
  } finally {
    end.abort();
    await watching;
  }
}
