// The routes below /kornak/restore, for their handlers and their callers.
import { z } from 'zod';
import { endpointsOf } from '../../client/endpoint.ts';
import { INSPECTION, REPLICATION, RESTORE_OUTCOME, RESTORE_PLAN, RESTORE_STATUS, VERSION_CHECK } from './status.ts';
import { TABLES_PLAN, TABLES_RESTORED } from './tables.ts';

const { endpoint, task } = endpointsOf('restore');

export const RESTORE_API = {
  status: endpoint('GET', '/status', RESTORE_STATUS),
  plan: endpoint('POST', '/plan', RESTORE_PLAN),
  start: task('/start', z.union([RESTORE_OUTCOME, INSPECTION])),
  resume: task('/resume', RESTORE_OUTCOME),
  undo: task('/undo', RESTORE_OUTCOME),
  endInspection: endpoint('DELETE', '/inspection', z.object({ removed: z.boolean() })),
  replication: endpoint('GET', '/replication', REPLICATION),
  version: endpoint('GET', '/versions/:major', VERSION_CHECK),
  archiveWal: endpoint('POST', '/archive-wal', z.object({ archived: z.boolean() })),
};

/** The dump feature serves `restore --table`, because it has the loader. */
export const TABLES_API = {
  plan: endpointsOf('dump').endpoint('POST', '/tables/plan', TABLES_PLAN),
  start: endpointsOf('dump').task('/tables', TABLES_RESTORED),
};
