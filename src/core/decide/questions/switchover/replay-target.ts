// A switchover stops the primary only after the candidate has replayed the WAL that was written before the request.
import { type Lsn, LSN_ZERO, maxLsn } from '../../../model/lsn.ts';
import type { ReplayTarget } from '../../../model/memory/operator.ts';
import type { ReplayStall } from '../../../model/readiness.ts';
import { known } from '../../../model/seen.ts';
import { sizeText } from '../../../model/units.ts';
import { type Context, memberOf } from '../../context/context.ts';
import { type Asked, asked } from './asked.ts';
import { dueOf } from './due.ts';

const PAGE_BYTES = 8_192n;
/** Enough for a record with several page images. After a longer one, the candidate has to wait for the next flush. */
const PARTIAL_RECORD_BYTES = 8n * PAGE_BYTES;

const STALL_TEXTS: Readonly<Record<ReplayStall, string>> = {
  blocked: 'a query is blocking replay',
  paused: 'replay is paused',
  delayed: 'recovery_min_apply_delay is delaying replay',
};

/** Undefined unless a switchover is due. A manual failover has no target, so that an operator can override a refusal. */
export function replayTargetNow(ctx: Context): ReplayTarget | undefined {
  if (ctx.held !== undefined && ctx.view === undefined) return ctx.mem.replayTarget;
  const it = asked(ctx);
  if (it?.request.leader !== ctx.me) return undefined;
  const { request, revision } = it;
  const when = dueOf(ctx, request);
  if (when === 'later') return undefined;
  const kept = keptFor(it, ctx.mem.replayTarget);
  if (kept !== undefined || when === 'stale' || ctx.primary === undefined) return kept;
  return { request, revision, lsn: ctx.primary.flushLsn, sinceMs: ctx.nowMs };
}

function keptFor({ request, revision }: Asked, target: ReplayTarget | undefined): ReplayTarget | undefined {
  if (target === undefined || target.revision === revision) return target;
  const { chosen, lsn, sinceMs } = target;
  const isSame =
    chosen !== undefined && chosen === request.candidate && target.request.scheduledAt === request.scheduledAt;
  return isSame ? { request, revision, lsn, sinceMs } : undefined;
}

/** What a member still has to replay, and why. Undefined if it has reached the target, or there is none. */
export function replayShortfall(ctx: Context, name: string): string | undefined {
  const target = ctx.mem.replayTarget?.lsn;
  if (target === undefined) return undefined;
  const stall = memberOf(ctx, name)?.data.kornak?.replayStall;
  // The WAL writer flushes complete pages, so the target can be inside a record whose end stays unwritten on an idle server.
  const allowed = target % PAGE_BYTES === 0n && stall === undefined ? PARTIAL_RECORD_BYTES : 0n;
  const left = target - replayedBy(ctx, name);
  if (left <= allowed) return undefined;
  return `${name} has ${sizeText(left)} of WAL left to replay${stall === undefined ? '' : ` (${STALL_TEXTS[stall]})`}`;
}

/** Either source can be seconds old. */
function replayedBy({ primary, obs }: Context, name: string): Lsn {
  const answer = obs.peers.get(name);
  const probed = answer && known(answer)?.replayedLsn;
  const streamed = primary?.senders.find((each) => each.name === name)?.replayLsn;
  return maxLsn(probed ?? LSN_ZERO, streamed ?? LSN_ZERO);
}
