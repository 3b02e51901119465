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
  counter('decisions_total', 'Cycles, by the rule that decided.', ({ meter }) => meter.decisions.samples('rule')),
  counter('events_total', 'Events of this member, by kind.', ({ meter }) => meter.events.samples('kind')),
  gauge(
    'failover_seconds',
    'The last change of leaders, from its first known link to its last.',
    ({ chain }) => chain && chain.totalMs / 1000,
  ),
  gauge('failover_link_seconds', 'Of that change, how long after the one before each link came.', ({ chain }) =>
    chain?.links.map(({ name, afterMs = 0 }) => ({ labels: { link: name }, value: afterMs / 1000 })),
  ),
  gauge(
    'lease_margin_seconds',
    'On a leader: what was left of its lease at the last look.',
    ({ observation: { lease, nowMs } }) =>
      lease.kind === 'held' ? Math.round(lease.deadlineMs - nowMs) / 1000 : undefined,
  ),
  gauge('guard_state', '1 for the state that the guard is in.', ({ observation }) =>
    GUARD_STATES.map((state) => ({ labels: { state }, value: observation.guard.kind === state })),
  ),
  gauge('unfenced_processes', 'Processes that outlive SIGKILL.', ({ member }) => member?.kornak?.unfenced ?? 0),
  gauge(
    'settings_refused',
    '1 while a change of settings is refused.',
    ({ observation: { self } }) => (self.settings?.refused ?? self.settings?.refusedLocal) !== undefined,
  ),
  histogram('loop_delay_seconds', 'How much later than due cycles began.', ({ meter }) => meter.delays.samples()),
  histogram('cycle_seconds', 'How long cycles took to look, decide and act.', ({ meter }) => meter.cycles.samples()),
  gauge('observation_age_seconds', 'Age of the look that all this is of.', ({ ageMs }) => Math.round(ageMs) / 1000),
  gauge('request_queue_length', 'Requests that the loop is yet to answer.', (it) => it.observation.requests.length),
  gauge('log_queue_length', 'Lines that wait to be written.', ({ meter }) => meter.logBacklog().waiting),
  counter('log_lines_lost_total', 'Lines that were dropped.', ({ meter }) => meter.logBacklog().lost),
  counter('http_responses_total', 'Answers of the REST API, by code.', ({ meter }) => meter.answers.samples('code')),
];

export function readingOf(situation: Situation, meter: Meter): Reading {
  const change = lastRoleChange(storedEventsOf([situation.clusterEvents()]), situation.lastView?.term.value?.name);
  return { ...situation, meter, chain: change && failoverChain(change) };
}
