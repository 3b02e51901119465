// Decides when a primary that does not come back within `primary_start_timeout` is killed, so that another member can
// take over.
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { type Context, controlOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asDebug, type Ruling } from '../../context/ruling.ts';
import { downSinceMs, isStartOverdue } from '../../questions/leader/start-overdue.ts';
import { isFailoverPossible, membersToAsk } from '../../questions/members/could-lead.ts';

/** A requested restart, or the start after a cancelled switchover. Neither is a failure, and each has its own timeout. */
function isPlannedStart({ obs }: Context): boolean {
  const job = obs.job?.job;
  return job?.kind === 'restart' || (job?.kind === 'startPrimary' && job.isPlanned === true);
}

/** Rule D15. An endless recovery would keep the leader lock from every other member. */
export function endRecovery(ctx: Context): Ruling | undefined {
  const { postmaster, starting } = ctx.obs.postgres;
  if (ctx.paused || postmaster === undefined || !starting || !isStartOverdue(ctx)) return undefined;
  if (isPlannedStart(ctx)) return undefined;
  const forS = Math.round((ctx.nowMs - (downSinceMs(ctx) ?? ctx.nowMs)) / 1000);
  const problem = REPLICATION_ERRORS.startTimedOut({ seconds: forS });
  return {
    ...asDebug(problem),
    steps: [{ kind: 'fence', why: 'the start took longer than primary_start_timeout' }],
    memory: { fencingSinceMs: ctx.mem.fencingSinceMs ?? ctx.nowMs },
    // The kill is repeated until the server is gone, but reported only once.
    events:
      ctx.mem.fencingSinceMs === undefined
        ? [
            {
              kind: 'postgres.fenced',
              text: problem.message,
              level: 'ERROR',
              problem,
              evidence: { reign: ctx.held?.term ?? null },
            },
          ]
        : [],
    wakeInMs: 0,
  };
}

/** Every member has responded since `sinceMs`, or is known to be unreachable. */
function hasAnswer(ctx: Context, sinceMs: number): boolean {
  return membersToAsk(ctx).every((name) => {
    const answer = ctx.obs.peers.get(name);
    return answer !== undefined && (answer.kind === 'unknown' || answer.atMs >= sinceMs);
  });
}

/** How long after the crash the other members are queried. One that has not responded by then cannot take over now. */
const ASK_MS = 1_500;

/** Rule D17. Queries the other members, because their published positions may be too old to decide on a failover. */
export function askOthers(ctx: Context): Ruling | undefined {
  const sinceMs = downSinceMs(ctx);
  const isAsking = sinceMs !== undefined && ctx.nowMs - sinceMs < ASK_MS && !hasAnswer(ctx, sinceMs);
  if (!isAsking || ctx.config.primaryStartTimeoutMs > 0 || controlOf(ctx) === undefined || isFailoverPossible(ctx))
    return undefined;
  const members = membersToAsk(ctx);
  if (members.length === 0 || ctx.obs.job !== undefined) return undefined;
  return {
    why: 'PostgreSQL is down and primary_start_timeout is 0; checking whether another member can take over',
    probe: members,
    wakeInMs: LIMITS.paceMs,
  };
}
