// The client probe's results, as the overview shows them.
import { withWholeOutages } from '../../probe/history.ts';
import { LOAD_BALANCER, type ProbeHistory, type ProbeStatus, VIRTUAL_IP } from '../../probe/status.ts';
import type { Availability } from '../protocol.ts';

export function shownAvailability({ prober, endpoints, history }: ProbeStatus): Availability {
  // Some networks never let a node reach its own load balancer.
  const used = endpoints.filter(({ state }) => state !== 'new');
  return {
    prober: prober ?? undefined,
    ...countsOf(endpoints),
    shared: {
      virtualIp: countsOf(used.filter(({ host }) => host === VIRTUAL_IP)),
      loadBalancer: countsOf(used.filter(({ host }) => host === LOAD_BALANCER)),
    },
    history: history && shownHistory(history),
  };
}

function countsOf(endpoints: ProbeStatus['endpoints']): Pick<Availability, 'endpoints' | 'working'> {
  return { endpoints: endpoints.length, working: endpoints.filter(({ state }) => state === 'ok').length };
}

/** A member of 0.13.0 reports an outage in pieces. */
function shownHistory(history: ProbeHistory): Availability['history'] {
  const { since, gaps, outages } = withWholeOutages(history);
  return {
    since: Date.parse(since),
    gaps: gaps.map((gap) => ({ from: Date.parse(gap.started_at), to: Date.parse(gap.ended_at) })),
    outages: outages.map(({ started_at: from, ended_at: to, cause, planned }) => ({
      from: Date.parse(from),
      to: to === null ? undefined : Date.parse(to),
      cause,
      planned,
    })),
  };
}
