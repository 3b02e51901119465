import { availabilityOf, type AvailabilitySummary } from '../../src/features/dashboard/outages.ts';
import type { Live } from './live.ts';

export * from '../../src/features/dashboard/outages.ts';

/** Undefined without a history. While no member answers, the time since the last report is unknown. */
export function liveAvailability({
  reports,
  timeline,
  now,
}: Live): (AvailabilitySummary & { now: number }) | undefined {
  const { state, value, at = now } = reports?.availability ?? {};
  const end = state === 'failed' ? Math.max(at, now) : at;
  return value?.history && { ...availabilityOf(value.history, timeline?.changes ?? [], at, end), now: end };
}
