// The routes below /kornak/monitor, for their handlers and their callers.
import { z } from 'zod';
import { endpointsOf } from '../../client/endpoint.ts';
import type { FeatureCall } from '../../client/feature-client.ts';
import { READ_UNLOGGED } from '../../client/operations/survival.ts';
import { INSPECT } from '../health/facts/inspection.ts';
import { STATS_VIEWS } from './choices.ts';
import { MEMBER_FACTS } from '../health/facts/member-facts.ts';
import { DOCTOR_REPORT } from './doctor/report.ts';
import { MEMBER_LOGS } from './logs/logs.ts';
import { SESSION_LIST, SIGNAL_RESULT } from './sessions/sessions.ts';
import { MEMBER_STATEMENTS, type Stats, statsSchema, type StatsView } from './stats/stats.ts';

const { endpoint } = endpointsOf('monitor');

export const MONITOR_API = {
  status: endpoint('GET', '/status', MEMBER_FACTS),
  stats: endpoint('GET', '/stats/:view', z.union(STATS_VIEWS.map((view) => statsSchema(view)))),
  databases: endpoint('GET', '/databases', z.array(z.string())),
  sessions: endpoint('GET', '/sessions', SESSION_LIST),
  signal: endpoint('POST', '/sessions/:pid/:action', SIGNAL_RESULT),
  statements: endpoint('GET', '/statements', MEMBER_STATEMENTS),
  enableStatements: endpoint('POST', '/statements', MEMBER_STATEMENTS),
  parameters: endpoint('GET', '/parameters', z.record(z.string(), z.unknown())),
  logs: endpoint('GET', '/logs', MEMBER_LOGS),
  doctor: endpoint('GET', '/doctor', DOCTOR_REPORT),
  sites: endpoint('GET', '/sites', DOCTOR_REPORT.pick({ sites: true, etcd: true })),
  inspection: INSPECT,
  unlogged: READ_UNLOGGED,
  clock: endpoint('GET', '/clock', z.object({ clock_ms: z.number() })),
};

export function statsCall<View extends StatsView>(
  view: View,
  query: FeatureCall['params'] = {},
): FeatureCall<Stats<View>> {
  return { ...MONITOR_API.stats, response: statsSchema(view), params: { view, ...query } };
}
