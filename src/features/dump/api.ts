// The routes below /kornak/dump, for their handlers and their callers.
import { endpointsOf } from '../../client/endpoint.ts';
import { DUMP, DUMP_LISTING, DUMP_RESTORED, DUMP_STATUS } from './status.ts';

const { endpoint, task } = endpointsOf('dump');

export const DUMP_API = {
  status: endpoint('GET', '/status', DUMP_STATUS),
  list: endpoint('GET', '/dumps', DUMP_LISTING),
  create: task('/dumps', DUMP),
  restore: task('/restore', DUMP_RESTORED),
};
