// The routes below /kornak/routing, for their handlers and their callers.
import { z } from 'zod';
import { endpointsOf } from '../../client/endpoint.ts';
import { ROUTING_STATUS } from './status.ts';

const { endpoint } = endpointsOf('routing');

export const ROUTING_API = {
  status: endpoint('GET', '/status', ROUTING_STATUS),
  hold: endpoint('POST', '/hold', z.object({ paused: z.array(z.string()) })),
  endHold: endpoint('DELETE', '/hold', z.object({})),
  reconnect: endpoint('POST', '/reconnect', z.object({ reconnected: z.array(z.string()) })),
  forget: endpoint('DELETE', '/routers/:name', z.object({ removed: z.number() })),
};
