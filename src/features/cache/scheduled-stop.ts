// Prepares for a scheduled switchover or restart ahead of its time, because no command waits for it.
import type { FeatureContext } from '../feature.ts';
import type { AttendedStep } from './attended-step.ts';
import { scheduledStopMs } from './duty.ts';

const LEAD_MS = 120_000;

/** Call the result every few seconds. It never delays the stop. */
export function checkpointsOnSchedule(
  context: Pick<FeatureContext<'cache'>, 'settings' | 'name' | 'clock' | 'cluster'>,
  step: AttendedStep,
): () => Promise<void> {
  let begun: number | undefined;
  return async () => {
    const dueMs = scheduledStopMs(context.name, context.cluster().view);
    const leftMs = dueMs === undefined ? 0 : dueMs - Date.parse(context.clock.wallAt());
    const before = begun;
    begun = leftMs > 0 && leftMs <= LEAD_MS && context.settings().warms ? dueMs : undefined;
    if (begun !== undefined) await (begun === before ? step.follow() : step.start());
    else if (before !== undefined) step.stop();
  };
}
