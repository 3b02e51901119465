// Prepares for a scheduled switchover or restart ahead of its time, because no command waits for it.
import type { FeatureContext } from '../feature.ts';
import type { AttendedStep } from './attended-step.ts';
import { scheduledStopMs } from './duty.ts';

/** The checkpoints start this long before the stop. The first run takes the backlog, and the second what has changed since. */
const LEADS_MS = [600_000, 60_000];

/** Call the result every few seconds. It never delays the stop. */
export function checkpointsOnSchedule(
  context: Pick<FeatureContext, 'name' | 'clock' | 'cluster'>,
  step: AttendedStep,
): () => Promise<void> {
  let begun: string | undefined;
  return async () => {
    const dueMs = scheduledStopMs(context.name, context.cluster().view);
    const leftMs = dueMs === undefined ? 0 : dueMs - Date.parse(context.clock.wallAt());
    const leadMs = leftMs > 0 ? LEADS_MS.findLast((ms) => leftMs <= ms) : undefined;
    const before = begun;
    begun = leadMs === undefined ? undefined : `${dueMs} ${leadMs}`;
    if (begun !== undefined) await (begun === before ? step.follow() : step.start());
    else if (before !== undefined) step.stop();
  };
}
