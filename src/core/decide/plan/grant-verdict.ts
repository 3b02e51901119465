// Whether this member gives a failsafe grant to a leader that cannot reach etcd (docs/internals/safety.md).
import { containsName } from '../../election/sync-set.ts';
import type { GrantVerdict, Plan } from '../../model/plan.ts';
import { stoppingFor } from '../../model/restore.ts';
import { isNeverLeader } from '../../model/tags.ts';
import type { Context } from '../context/context.ts';
import { mayHaveVoted } from '../questions/election/own-vote.ts';
import { unfitOf } from '../questions/server/unfit.ts';

/** The answer to give a leader that requests a failsafe grant, as of this cycle. */
export function grantVerdict(ctx: Context, steps: Plan['steps']): GrantVerdict {
  if (ctx.obs.lease.kind !== 'none' || ctx.mayWrite) return { kind: 'refuse', status: 500, why: 'Running as a leader' };
  // An agent that has not reached etcd yet does not know that failsafe mode is off.
  const shared = ctx.view?.config.value ?? ctx.mem.lastConfig;
  if (shared?.failsafeMode === false) return { kind: 'refuse', status: 502, why: 'failsafe_mode is off' };
  if (stoppingFor(ctx) !== undefined) return { kind: 'refuse', status: 503, why: 'the cluster is being stopped' };
  const contends = steps.some((step) => step.kind === 'putVote' || step.kind === 'takeKey');
  // I1: a vote that exists, or may exist, could elect another leader while the old one relies on this grant.
  if (contends || mayHaveVoted(ctx))
    return { kind: 'refuse', status: 503, why: 'this member has voted, or may have voted, in a leader election' };
  return couldReplaceLeader(ctx) ? verdictOfSuccessor(ctx) : { kind: 'give', grantMs: ctx.config.ttlMs };
}

function verdictOfSuccessor(ctx: Context): GrantVerdict {
  return ctx.standby?.receiver?.status === 'streaming'
    ? { kind: 'give', grantMs: ctx.config.ttlMs, refusesUnfit: true }
    : { kind: 'refuse', status: 503, why: 'this synchronous standby is not streaming' };
}

/**
 * etcd works, and only the leader cannot reach it. Such a leader can neither hand over nor replace a synchronous standby, so grants
 * would keep it even when it no longer commits.
 */
function couldReplaceLeader(ctx: Context): boolean {
  const { view, leader, standby, me, paused } = ctx;
  if (view === undefined || leader !== undefined || standby === undefined || paused) return false;
  return containsName(view.sync.value.voters, me) && !isNeverLeader(ctx.obs.self.tags) && unfitOf(ctx) === undefined;
}
