import { jobHas } from '../../../model/job-kinds.ts';
import type { Observation } from '../../../model/observation.ts';
import type { Context } from '../../context/context.ts';

/** True only when certain: no server process is left, or the server reports that it is a standby, or it was started as one. */
export function surelyWritesNothing({ obs, standby, mayWrite }: Context): boolean {
  if (mayBecomePrimary(obs)) return false;
  const { postmaster, health, data } = obs.postgres;
  if (postmaster === undefined) return health.leftovers === 0;
  return standby !== undefined || (!mayWrite && data.kind !== 'unreadable');
}

/** Until such a job has ended, even a cancelled one, a server that is down or in recovery may become a primary at any moment. */
export function mayBecomePrimary({ job }: Observation): boolean {
  return jobHas(job?.job, 'needsLease');
}
