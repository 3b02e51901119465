import { jobHas } from '../../model/job-kinds.ts';
import type { Observation } from '../../model/observation.ts';

/** Until such a job has ended, even a cancelled one, a server that is down or in recovery may become a primary at any moment. */
export function mayBecomePrimary({ job }: Observation): boolean {
  return jobHas(job?.job, 'needsLease');
}
