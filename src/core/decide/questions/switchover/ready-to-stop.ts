// Whether a switchover that is due may stop PostgreSQL yet.
import { shortLeaseMs } from '../../../settings/leader-lease.ts';
import { type Context, memberOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { allowsHandover } from '../election/handover.ts';
import { type Asked, asked } from './asked.ts';
import { dueOf } from './due.ts';
import { chooseSuccessor } from './successor.ts';

interface Ready extends Asked {
  /** The member that takes over. */
  readonly name: string;
}

/** Defined while a switchover waits only for replay. */
export function awaitedReplay(ctx: Context): { readonly why: string; readonly forMs: number } | undefined {
  const { replayTarget } = ctx.mem;
  if (replayTarget === undefined) return undefined;
  const successor = chooseSuccessor(ctx, replayTarget.request);
  return successor.kind === 'replaying' ? { why: successor.why, forMs: ctx.nowMs - replayTarget.sinceMs } : undefined;
}

/** The switchover is due, and the candidate has responded and reached the replay target. */
export function readyToStop(ctx: Context): Ready | undefined {
  const it = asked(ctx);
  if (it === undefined || ctx.primary === undefined || dueOf(ctx, it.request) !== 'now') return undefined;
  const successor = chooseSuccessor(ctx, it.request);
  return successor.kind === 'found' ? { ...it, name: successor.name } : undefined;
}

/**
 * The checkpoint is running, or the candidate may not be promoted yet. Other rules run meanwhile, and the candidate is
 * checked again afterwards.
 */
export function isPreparing(ctx: Context, { request, revision }: Asked): boolean {
  const { checkpointedFor } = ctx.mem;
  if (checkpointedFor?.revision !== revision) return false;
  const tookMs = ctx.nowMs - checkpointedFor.sinceMs;
  if (ctx.obs.job?.job.kind === 'checkpoint' && tookMs < LIMITS.checkpointFirstMs) return true;
  return isBound(ctx, request.candidate) && tookMs < LIMITS.checkpointFirstMs + shortLeaseMs(ctx.config);
}

/** In a handover, the release frees a candidate that has just started. */
function isBound(ctx: Context, name: string | undefined): boolean {
  return name !== undefined && memberOf(ctx, name)?.data.kornak?.bound === true && !allowsHandover(ctx);
}
