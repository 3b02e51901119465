// The routes below /kornak/upgrade, for their handlers and their callers.
import { z } from 'zod';
import { endpointsOf } from '../../client/endpoint.ts';
import { MEMBER_REPORT, UPGRADE_OUTCOME, UPGRADE_PLAN, UPGRADE_STATUS } from './protocol.ts';

const { endpoint, task } = endpointsOf('upgrade');

export const UPGRADE_API = {
  status: endpoint('GET', '/status', UPGRADE_STATUS),
  cleanup: endpoint('GET', '/cleanup', z.object({ notes: z.array(z.string()) })),
  plan: task('/plan', UPGRADE_PLAN),
  start: task('/start', UPGRADE_OUTCOME),
  resume: task('/resume', UPGRADE_OUTCOME),
  undo: task('/undo', UPGRADE_OUTCOME),
  finish: task('/finish', UPGRADE_OUTCOME),
  step: endpoint('POST', '/member', z.object({ result: z.union([MEMBER_REPORT, z.boolean()]).optional() })),
  part: endpoint('GET', '/parts/:name', z.object({ data: z.string() })),
};
