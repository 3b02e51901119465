import type { MemberState } from './cluster.ts';
import { JOB_KINDS } from './job-kinds.ts';
import type { Observation } from './observation.ts';

/** Returns undefined if there is no job, or if it does not affect the member's state. */
export function stateOfJob({ job, self, postgres }: Observation): MemberState | undefined {
  if (job === undefined) return undefined;
  if (job.job.kind !== 'bootstrap' || self.hasCustomBootstrap !== true) return JOB_KINDS[job.job.kind].state;
  return postgres.postmaster === undefined ? 'running custom bootstrap script' : 'starting after custom bootstrap';
}
