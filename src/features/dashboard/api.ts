// The routes below /kornak/dashboard, for their handlers and their callers.
import { endpointsOf } from '../../client/endpoint.ts';
import { SAMPLES } from '../history/api.ts';
import { COUNTERS } from '../history/counters-schema.ts';
import { DASHBOARD_STATUS } from './status.ts';

const { endpoint } = endpointsOf('dashboard');

export const DASHBOARD_API = {
  status: endpoint('GET', '/status', DASHBOARD_STATUS),
  counters: endpoint('GET', '/counters', COUNTERS),
  lastHour: endpoint('GET', '/history', SAMPLES),
  lastDay: endpoint('GET', '/history/day', SAMPLES),
};
