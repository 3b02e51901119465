// Decides when to end the queries that keep a needed standby from streaming. A replica connects to a new upstream only
// after it has replayed the WAL that it has, and a query can block that for as long as max_standby_streaming_delay. If
// the leader needs this replica as a synchronous standby, the query has to end.
import { settingsWith } from '../../actions/settings.ts';
import { type Context, leaderServes } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { type Ruling, startJob } from '../../context/ruling.ts';
import { isNeededAsStandby } from '../../questions/replica/needed-standby.ts';
import { hasUncheckedWal } from '../../questions/replica/unchecked-wal.ts';
import { targetToFollow } from '../../questions/replica/whom-to-follow.ts';

/** The time that other replicas get to become synchronous first. */
const GRACE_MS = 2_000;

function isKeptFromStreaming(ctx: Context): boolean {
  const { standby, mem, nowMs } = ctx;
  if (standby?.replayStall !== 'blocked' || (standby.upstream === undefined && !hasUncheckedWal(ctx))) return false;
  return standby.receiver?.status !== 'streaming' && nowMs - (mem.notStreamingSinceMs ?? nowMs) >= GRACE_MS;
}

/** Rule R80. */
export function unblockNeededStandby(ctx: Context): Ruling | undefined {
  if (!isKeptFromStreaming(ctx) || ctx.paused || ctx.nowMs < ctx.mem.holdOffMs) return undefined;
  const target = targetToFollow(ctx);
  if (target === undefined || target.member !== ctx.leader?.name || !leaderServes(ctx) || !isNeededAsStandby(ctx))
    return undefined;
  const follow = hasUncheckedWal(ctx) ? undefined : target;
  const job = { kind: 'follow', follow, settings: settingsWith(ctx, undefined), unblocksReplay: true } as const;
  return {
    why: `${target.member} needs a synchronous standby; terminating the sessions that block replay`,
    steps: [startJob(ctx, job, LIMITS.followMs)],
    wakeInMs: LIMITS.paceMs,
  };
}
