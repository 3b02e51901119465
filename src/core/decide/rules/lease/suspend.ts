// A cancel request ends a commit's wait for a standby, and the client sees success. The request is a new connection, so a cut-off
// primary suspends its postmaster. The kernel queues connections meanwhile, and resuming delivers them (docs/availability/fencing.md).
import { HA_ERRORS } from '../../../../errors/ha.ts';
import { containsName, currentVotes } from '../../../election/sync-set.ts';
import { jobHas } from '../../../model/job-kinds.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asWarning, type Ruling } from '../../context/ruling.ts';
import { areCommitsCutOff, isIsolatedNow, stopsWhileSuspended } from '../../questions/lease/isolation.ts';

/** A renewal does not stop a takeover that has its votes. The voters withdraw them once they see the renewal. */
function isUncontested({ view, held, obs }: Context): boolean {
  if (obs.hasRereadVotes !== true || view === undefined || view.leader?.term !== held?.term) return false;
  const { voters, quorum } = view.sync.value;
  return currentVotes(view).filter(({ name }) => containsName(voters, name)).length <= quorum;
}

function whyResume(ctx: Context, sinceMs: number): string | undefined {
  const { held, leader, me, paused, mayWrite } = ctx;
  if (!mayWrite) return 'it accepts no writes';
  // The queued cancel requests would acknowledge commits that the new leader lacks, so F30 kills the server as it is.
  if (leader !== undefined && leader.name !== me) return undefined;
  // The guard is about to be disarmed, and no deadline would end the suspension.
  if (paused) return 'the cluster is in maintenance mode';
  if (stopsWhileSuspended(ctx)) return undefined;
  if (held?.confirmedMs === undefined || held.confirmedMs <= sinceMs) return undefined;
  // A member that may have voted gives no grant, and one that has given a grant does not vote. That needs no view of etcd.
  if (held.confirmedBy === 'grants') return 'every member has confirmed that this one is still the leader';
  return isUncontested(ctx) ? 'this member is still the leader' : undefined;
}

/** Rule F02. */
export function resumeServer(ctx: Context): Ruling | undefined {
  const { suspendedSinceMs } = ctx.obs;
  const reason = suspendedSinceMs === undefined ? undefined : whyResume(ctx, suspendedSinceMs);
  if (reason === undefined) return undefined;
  return { why: `resuming the postmaster: ${reason}`, steps: [{ kind: 'resumeServer' }] };
}

/**
 * Rule F60. A suspended postmaster acts on no signal, so all other work waits. The lease's deadline limits the wait while renewals
 * fail. Once they succeed, it lasts until the votes are withdrawn, or expire with their members' leases.
 */
export function staySuspended({ obs }: Context): Ruling | undefined {
  if (obs.suspendedSinceMs === undefined) return undefined;
  return { ...asWarning(HA_ERRORS.postmasterSuspended()), wakeInMs: LIMITS.paceMs };
}

/** Rule F60. A job that starts, promotes or stops the server needs the postmaster. */
export function suspendServer(ctx: Context): Ruling | undefined {
  const { job, postgres } = ctx.obs;
  if (job !== undefined && !jobHas(job.job, 'background')) return undefined;
  if (postgres.postmaster === undefined || !areCommitsCutOff(ctx)) return undefined;
  return {
    ...asWarning(HA_ERRORS.postmasterSuspended()),
    steps: [{ kind: 'suspendServer', postmaster: postgres.postmaster }],
  };
}

/** Rule F65. A write to etcd would block the loop until its timeout, and so delay the suspension. */
export function awaitContact(ctx: Context): Ruling | undefined {
  if (ctx.primary === undefined || !isIsolatedNow(ctx)) return undefined;
  return { why: 'waiting for an answer from etcd or the synchronous standbys', level: 'DEBUG' };
}
