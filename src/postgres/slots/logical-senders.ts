import type { PostmasterId } from '../../core/model/local-postgres.ts';
import type { CancelTimer } from '../../ports/clock.ts';
import { atMost } from '../../system/deadline.ts';
import type { JobContext } from '../jobs/job-context.ts';
import { signal } from '../control/kill-server.ts';
import { isAlive, readProcess } from '../../system/process-table.ts';

const ASK_MS = 500;
const AGAIN_MS = 100;
const QUERY = `SELECT slot_name::text AS slot, active_pid AS pid FROM pg_replication_slots
  WHERE slot_type = 'logical' AND active_pid IS NOT NULL`;

/** A walsender for a logical slot. The shutdown checkpoint waits until its consumer has confirmed everything. */
export interface LogicalSender extends PostmasterId {
  readonly slot: string;
}

/**
 * Call this before the shutdown, during which the server accepts no queries. Returns none if it does not respond at
 * once.
 */
export async function logicalSenders(context: JobContext, postmaster: PostmasterId): Promise<readonly LogicalSender[]> {
  const deadline = atMost(context.deadline, ASK_MS);
  const rows = await context.reader
    .sql(postmaster)
    .query(QUERY, deadline)
    .catch(() => []);
  return rows.flatMap((row) => {
    const found = readProcess(Number(row['pid']));
    return found?.parentPid === postmaster.pid ? [{ ...found, slot: String(row['slot']) }] : [];
  });
}

/**
 * Terminates the walsenders after the delay, unless the returned function is called first. Consumers later resume from
 * their last confirmed position.
 */
export function endLogicalSenders(
  { options }: JobContext,
  senders: readonly LogicalSender[],
  delayMs: number,
): CancelTimer {
  // Repeated, because a walsender with a full socket blocks while reporting the first signal to its consumer.
  const terminate = (): void => {
    for (const { pid } of senders.filter(isAlive)) signal(pid, 'SIGTERM');
    cancel = options.clock.after(AGAIN_MS, terminate);
  };
  let cancel = options.clock.after(delayMs, () => {
    for (const { slot } of senders.filter(isAlive))
      options.note?.(`disconnecting the consumer of logical slot ${slot}, which is delaying the shutdown`, 'WARNING');
    terminate();
  });
  return () => cancel();
}
