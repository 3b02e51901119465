import type { MemberState } from './cluster.ts';
import type { JobKind } from './job.ts';
import type { Observation } from './observation.ts';

const STATE_OF_JOB: Partial<Record<JobKind, MemberState>> = {
  bootstrap: 'initializing new cluster',
  clone: 'creating replica',
  startPrimary: 'starting',
  startStandby: 'starting',
  stop: 'stopping',
  copySlots: 'restarting',
  restart: 'restarting',
};

/** undefined: there is no job, or one that says nothing about the state. */
export function stateOfJob({ job, self, postgres }: Observation): MemberState | undefined {
  if (job === undefined) return undefined;
  if (job.job.kind !== 'bootstrap' || self.hasCustomBootstrap !== true) return STATE_OF_JOB[job.job.kind];
  return postgres.postmaster === undefined ? 'running custom bootstrap script' : 'starting after custom bootstrap';
}
