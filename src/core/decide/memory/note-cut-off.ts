import { jobHas } from '../../model/job-kinds.ts';
import type { FinishedJob, Job } from '../../model/job.ts';

/** The job writes a configuration without primary_conninfo. */
function removesUpstream(job: Job): boolean {
  if (job.kind === 'cutOff') return true;
  if (job.kind === 'startStandby') return job.follow === undefined && job.keepUpstream !== true;
  return job.kind === 'restart' && job.role === 'standby' && job.follow === undefined;
}

/** Whether this member certainly has no upstream after the job, even if restarted. A failed job may have configured one. */
export function isCutOffAfter(before: boolean, { job, outcome }: FinishedJob): boolean {
  if (jobHas(job, 'keepsUpstream')) return before;
  return outcome.kind === 'done' && removesUpstream(job);
}
