import type { Job } from '../../model/job.ts';
import type { Observation } from '../../model/observation.ts';

const LEADERS_WORK: ReadonlySet<Job['kind']> = new Set(['promote', 'prePromote', 'startPrimary']);

/** Work whose end means leading. */
export function needsLease(job: Job): boolean {
  return job.kind === 'restart' ? job.role === 'primary' : LEADERS_WORK.has(job.kind);
}

/** Cancelled or not: until such a job has ended, a server that is gone or a standby is so only for the moment. */
export function mayBecomePrimary({ job }: Observation): boolean {
  return job !== undefined && needsLease(job.job);
}
