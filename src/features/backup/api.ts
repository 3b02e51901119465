// The routes below /kornak/backup, for their handlers and their callers.
import { z } from 'zod';
import { endpointsOf } from '../../client/endpoint.ts';
import {
  BACKUP_LISTING,
  BACKUP_PLAN,
  BACKUP_RESULT,
  DRILL_FACTS,
  DRILL_RESULT,
  EXPIRE_RESULT,
  KEEP_RESULT,
  RELEASE_RESULT,
  STATUS_ENDPOINT,
  TAKEOVER,
  VERIFY_RESULT,
} from '../repository/status.ts';

const { endpoint, task } = endpointsOf('backup');

export const BACKUP_API = {
  status: STATUS_ENDPOINT,
  list: endpoint('GET', '/backups', BACKUP_LISTING),
  plan: endpoint('GET', '/plan', BACKUP_PLAN),
  create: task('/backups', BACKUP_RESULT),
  verify: task('/verify', VERIFY_RESULT),
  expire: task('/expire', EXPIRE_RESULT),
  keep: task('/keep', KEEP_RESULT),
  release: task('/release', RELEASE_RESULT),
  drill: task('/drill', DRILL_RESULT),
  takeOver: endpoint('POST', '/take-over', TAKEOVER),
  keepForUpgrade: endpoint('POST', '/keep-for-upgrade', z.object({ keep: z.boolean() })),
  replicaCertificate: endpoint('POST', '/replica/certificate', z.object({ certificate: z.string() })),
  replicaBackup: task('/replica/backup', z.string()),
  replicaDrill: task('/replica/drill', DRILL_FACTS),
  replicaArchive: endpoint('POST', '/replica/archive', z.array(z.string())),
};
