import { type FailoverChain, failoverChain, lastRoleChange } from '../../core/explain/failover-chain.ts';
import type { Observation } from '../../core/model/observation.ts';
import type { Situation } from '../status/situation.ts';
import { storedEventsOf } from '../status/stored-event.ts';
import { type Metric, metricsOf } from './exposition.ts';
import type { Meter } from './meter.ts';

export interface Reading extends Situation {
  readonly meter: Meter;
  readonly chain: FailoverChain | undefined;
}

const gauge = metricsOf<Reading>('kornak', 'gauge');
const counter = metricsOf<Reading>('kornak', 'counter');
const histogram = metricsOf<Reading>('kornak', 'histogram');

const GUARD_STATES: readonly Observation['guard']['kind'][] = ['armed', 'disarmed', 'fired', 'unanswered'];

export const OWN_METRICS: readonly Metric<Reading>[] = [
  counter('decisions_total', 'HA cycles, by the rule that decided.', ({ meter }) => meter.decisions.samples('rule')),
  counter('events_total', 'Events of this member, by kind.', ({ meter }) => meter.events.samples('kind')),
  gauge(
    'failover_seconds',
    'Duration of the last leader change, from its first known step to its last.',
    ({ chain }) => chain && chain.totalMs / 1000,
  ),
  gauge('failover_link_seconds', 'Time from the previous step to each step of the last leader change.', ({ chain }) =>
    chain?.links.map(({ name, afterMs = 0 }) => ({ labels: { link: name }, value: afterMs / 1000 })),
  ),
  gauge(
    'lease_margin_seconds',
    'Remaining time of the leader lease in the last HA cycle. Leader only.',
    ({ observation: { lease, nowMs } }) =>
      lease.kind === 'held' ? Math.round(lease.deadlineMs - nowMs) / 1000 : undefined,
  ),
  gauge(
    'site_info',
    'Always 1, with the site of this member as a label. Absent without a site.',
    ({ observation: { self } }) => (self.site === undefined ? undefined : [{ labels: { site: self.site }, value: 1 }]),
  ),
  gauge('guard_state', '1 for the current state of the guard.', ({ observation }) =>
    GUARD_STATES.map((state) => ({ labels: { state }, value: observation.guard.kind === state })),
  ),
  gauge(
    'unfenced_processes',
    'PostgreSQL processes that are still running after SIGKILL.',
    ({ member }) => member?.kornak?.unfenced ?? 0,
  ),
  gauge(
    'settings_refused',
    '1 if the latest settings were rejected.',
    ({ observation: { self } }) => (self.settings?.refused ?? self.settings?.refusedLocal) !== undefined,
  ),
  histogram('loop_delay_seconds', 'Delay between the scheduled and the actual start of an HA cycle.', ({ meter }) =>
    meter.delays.samples(),
  ),
  histogram('cycle_seconds', 'Duration of an HA cycle.', ({ meter }) => meter.cycles.samples()),
  gauge(
    'observation_age_seconds',
    'Age of the observation that these metrics are based on.',
    ({ ageMs }) => Math.round(ageMs) / 1000,
  ),
  gauge('request_queue_length', 'Requests waiting for the HA loop.', (it) => it.observation.requests.length),
  gauge('log_queue_length', 'Log lines waiting to be written.', ({ meter }) => meter.logBacklog().waiting),
  counter(
    'log_lines_lost_total',
    'Log lines dropped because the queue was full.',
    ({ meter }) => meter.logBacklog().lost,
  ),
  counter('http_responses_total', 'REST API responses, by status code.', ({ meter }) => meter.answers.samples('code')),
];

export function readingOf(situation: Situation, meter: Meter): Reading {
  const change = lastRoleChange(storedEventsOf([situation.clusterEvents()]), situation.lastView?.term.value?.name);
  return { ...situation, meter, chain: change && failoverChain(change) };
}
