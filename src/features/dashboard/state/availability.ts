// The client probe's results, as the overview shows them.
import { availabilityOf } from '../../probe/history.ts';
import { LOAD_BALANCER, type Outage, type ProbeHistory, type ProbeStatus, VIRTUAL_IP } from '../../probe/status.ts';
import type { Availability, Period } from '../protocol.ts';

export function shownAvailability({ prober, endpoints, history }: ProbeStatus, nowMs: number): Availability {
  // Some networks never let a node reach its own load balancer.
  const used = endpoints.filter(({ state }) => state !== 'new');
  return {
    prober: prober ?? undefined,
    ...countsOf(endpoints),
    shared: {
      virtualIp: countsOf(used.filter(({ host }) => host === VIRTUAL_IP)),
      loadBalancer: countsOf(used.filter(({ host }) => host === LOAD_BALANCER)),
    },
    history: history && shownHistory(history, nowMs),
  };
}

function countsOf(endpoints: ProbeStatus['endpoints']): Pick<Availability, 'endpoints' | 'working'> {
  return { endpoints: endpoints.length, working: endpoints.filter(({ state }) => state === 'ok').length };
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
