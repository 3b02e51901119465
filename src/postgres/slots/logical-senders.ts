import type { PostmasterId } from '../../core/model/local-postgres.ts';
import type { CancelTimer } from '../../ports/clock.ts';
import { atMost } from '../../system/deadline.ts';
import type { JobContext } from '../jobs/job-context.ts';
import { signal } from '../control/kill-server.ts';
import { isAlive, readProcess } from '../../system/process-table.ts';

const ASK_MS = 250;
const AGAIN_MS = 250;
const QUERY = `SELECT slot_name::text AS slot, active_pid AS pid FROM pg_replication_slots
  WHERE slot_type = 'logical' AND active_pid IS NOT NULL`;

/** A process that serves the consumer of a logical slot. The shutdown checkpoint waits until that has confirmed everything. */
export interface LogicalSender extends PostmasterId {
  readonly slot: string;
}

/** To be asked before the shutdown, in which the server answers nobody. None, where it does not answer at once. */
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
 * Ends them after the delay, unless what it returns is called first. Their slots stay where they were last confirmed: the consumers
 * go on from there.
 */
export function endLogicalSenders(
  { options }: JobContext,
  senders: readonly LogicalSender[],
  delayMs: number,
): CancelTimer {
  // Again and again: one whose socket is full hangs in telling its consumer of the first signal.
  const insist = (): void => {
    for (const { pid } of senders.filter(isAlive)) signal(pid, 'SIGTERM');
    callOff = options.clock.after(AGAIN_MS, insist);
  };
  let callOff = options.clock.after(delayMs, () => {
    for (const { slot } of senders.filter(isAlive))
      options.note?.(`disconnecting the consumer of logical slot ${slot}, which is delaying the shutdown`, 'WARNING');
    insist();
  });
  return () => callOff();
}
