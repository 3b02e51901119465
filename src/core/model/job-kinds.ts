// The properties of each kind of job. A new kind needs its type in job.ts, a row here, a runner in the PostgreSQL adapter and in the
// simulation, and an entry in decide/memory/note-ended.ts. The compiler asks for each of them.
import type { MemberState } from './cluster.ts';
import type { Job, JobKind } from './job.ts';

export type JobTrait =
  /** Leaves the server available for everything else. */
  | 'background'
  /** Stops the server, or runs while it is down. */
  | 'serverDown'
  /** Stops the server on purpose. The heartbeat says so, because to a replica it looks like a crash. */
  | 'plannedStop'
  /** Ends by starting the server. */
  | 'startsServer'
  /** May leave a server that accepts writes. */
  | 'opensForWrites'
  /** Is cancelled when the leader lease is lost. */
  | 'needsLease'
  /** The leader keeps renewing its lease meanwhile, because the job times out if it makes no progress. */
  | 'keepsLease'
  /** Takes longer on a larger database, and fails before its deadline if it stops making progress. */
  | 'needsProgress'
  /** Does not change the upstream in the configuration files. */
  | 'keepsUpstream'
  /** Replaces the contents of the data directory. */
  | 'replacesData';

interface JobProperties {
  /** What the job is doing, for messages. */
  readonly activity: string;
  /** The member's state while the job runs; absent if the job does not affect it. */
  readonly state?: MemberState;
  readonly traits: readonly JobTrait[];
}

export const JOB_KINDS: Readonly<Record<JobKind, JobProperties>> = {
  bootstrap: { activity: 'initializing a new cluster', state: 'initializing new cluster', traits: [] },
  clone: { activity: 'creating the replica', state: 'creating replica', traits: ['serverDown', 'replacesData'] },
  startPrimary: {
    activity: 'starting PostgreSQL as primary',
    state: 'starting',
    traits: ['serverDown', 'startsServer', 'opensForWrites', 'needsLease', 'keepsLease'],
  },
  startStandby: {
    activity: 'starting PostgreSQL as standby',
    state: 'starting',
    traits: ['serverDown', 'startsServer', 'needsProgress'],
  },
  follow: { activity: 'changing the upstream', traits: ['keepsLease'] },
  cutOff: { activity: 'stopping the WAL receiver', traits: ['keepsLease'] },
  prePromote: { activity: 'running pre_promote', traits: ['needsLease', 'keepsLease', 'keepsUpstream'] },
  promote: { activity: 'promoting PostgreSQL', traits: ['opensForWrites', 'needsLease', 'keepsUpstream'] },
  stop: {
    activity: 'stopping PostgreSQL',
    state: 'stopping',
    traits: ['serverDown', 'plannedStop', 'keepsLease', 'keepsUpstream'],
  },
  restart: {
    activity: 'restarting PostgreSQL',
    state: 'restarting',
    traits: ['serverDown', 'plannedStop', 'startsServer', 'keepsLease'],
  },
  recoverCrash: { activity: 'running crash recovery', traits: ['serverDown', 'needsProgress', 'keepsUpstream'] },
  checkWal: { activity: 'checking the WAL', traits: ['serverDown', 'needsProgress', 'keepsUpstream'] },
  recordDivergence: { activity: 'saving diverged WAL', traits: ['serverDown', 'needsProgress', 'keepsUpstream'] },
  rewind: { activity: 'running pg_rewind', traits: ['serverDown', 'needsProgress', 'replacesData'] },
  checkpoint: { activity: 'running a checkpoint', traits: ['background', 'keepsUpstream'] },
  copySlots: { activity: 'copying logical slots', state: 'restarting', traits: ['serverDown'] },
  setAside: { activity: 'moving the data directory aside', traits: ['serverDown'] },
};

/** These jobs make the server reload its configuration. */
export const RELOADING_JOBS: ReadonlySet<Job['kind']> = new Set(['follow', 'cutOff', 'promote']);

/** Whether a job has a trait; false if there is no job. A restart of the primary also has the traits of starting one. */
export function jobHas(job: Job | undefined, trait: JobTrait): boolean {
  if (job === undefined) return false;
  if (JOB_KINDS[job.kind].traits.includes(trait)) return true;
  return job.kind === 'restart' && job.role === 'primary' && JOB_KINDS.startPrimary.traits.includes(trait);
}
