// The routes below /kornak/dashboard, for their handlers and their callers.
import { endpointsOf } from '../../client/endpoint.ts';
import { COUNTERS, DASHBOARD_STATUS, SAMPLES } from './status.ts';

const { endpoint } = endpointsOf('dashboard');

export const DASHBOARD_API = {
  status: endpoint('GET', '/status', DASHBOARD_STATUS),
  counters: endpoint('GET', '/counters', COUNTERS),
  lastHour: endpoint('GET', '/history', SAMPLES),
  lastDay: endpoint('GET', '/history/day', SAMPLES),
};
