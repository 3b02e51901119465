// The routes below /kornak/probe, for their handlers and their callers.
import { endpointsOf } from '../../client/endpoint.ts';
import { PROBE_RUN, PROBE_STATUS } from './status.ts';

const { endpoint } = endpointsOf('probe');

export const PROBE_API = {
  status: endpoint('GET', '/status', PROBE_STATUS),
  run: endpoint('POST', '/run', PROBE_RUN),
};
