// The client probe's results, as the overview shows them.
import { availabilityOf } from '../../probe/history.ts';
import type { Outage, ProbeHistory, ProbeStatus } from '../../probe/status.ts';
import type { Availability, Period } from '../protocol.ts';

export function shownAvailability({ prober, endpoints, history }: ProbeStatus, nowMs: number): Availability {
  return {
    prober: prober ?? undefined,
    endpoints: endpoints.length,
    working: endpoints.filter(({ state }) => state === 'ok').length,
    history: history && shownHistory(history, nowMs),
  };
}

function shownHistory(history: ProbeHistory, nowMs: number): Availability['history'] {
  const { outages, ...totals } = availabilityOf(history, nowMs);
  return {
    ...totals,
    since: Date.parse(history.since),
    gaps: history.gaps.map(periodOf),
    outages: outages.map((outage) => ({ ...periodOf(outage), cause: outage.cause, planned: outage.planned })),
  };
}

function periodOf({ started_at: from, ended_at: to }: Pick<Outage, 'started_at' | 'ended_at'>): Period {
  return { from: Date.parse(from), to: to === null ? undefined : Date.parse(to) };
}
