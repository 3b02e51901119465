// The routes below /kornak/admin, for their handlers and their callers.
import { z } from 'zod';
import { endpointsOf } from '../../client/endpoint.ts';
import { ADMIN_STATUS, INSTALLED_CERTIFICATE, PORT_FACTS, ROTATION_STATUS, TUNING_FACTS, USER_INFO } from './status.ts';

const { endpoint } = endpointsOf('admin');

export const ADMIN_API = {
  status: endpoint('GET', '/status', ADMIN_STATUS),
  tuning: endpoint('GET', '/tuning', TUNING_FACTS),
  ports: endpoint('GET', '/ports', PORT_FACTS),
  users: endpoint('GET', '/users', z.array(USER_INFO)),
  access: endpoint('POST', '/access', z.object({ plan: z.array(z.string()) })),
  stageRotation: endpoint('POST', '/rotation', z.object({ is_current: z.boolean().optional() })),
  commitRotation: endpoint('POST', '/rotation/:id/commit', z.object({})),
  activateRotation: endpoint('POST', '/rotation/:id/activate', ROTATION_STATUS),
  forgetRotation: endpoint('POST', '/rotation/:id/forget', z.object({})),
  restPassword: endpoint('POST', '/rest-password', z.object({ is_sent: z.boolean() })),
  certificates: endpoint('GET', '/certificates', z.array(INSTALLED_CERTIFICATE)),
  installCertificates: endpoint('POST', '/certificates', z.object({})),
};
