// Adds to a rule's steps what every plan has: the verdicts on the lease and on grants, what to watch, and when to decide again.
import type { Memory } from '../../model/memory.ts';
import type { PeerAddress, Plan } from '../../model/plan.ts';
import type { Context } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import type { Ruling } from '../context/ruling.ts';
import { boundByStartMs } from '../questions/election/grants.ts';
import { leaderToWatch } from '../questions/election/revocable.ts';
import { untilSilentMs } from '../questions/election/suspicion.ts';
import { serverToInspect } from '../questions/election/unguarded-leader.ts';
import { agentsToCheck } from '../questions/leader/checked-agents.ts';
import { isIsolatedNow, mayBeReplaced } from '../questions/lease/isolation.ts';
import { leaseVerdict } from '../questions/lease/verdict.ts';
import { untilRestartMs } from '../questions/server/restart-request.ts';
import { checkWork } from '../questions/server/successor-check.ts';
import { archiveUse, leaderTimeline } from './archive-use.ts';
import { grantVerdict } from './grant-verdict.ts';
import { heartbeatOf } from './heartbeat.ts';
import { peersToWake } from './peers-to-wake.ts';

interface Outputs {
  readonly published: NonNullable<Memory['published']>;
  readonly probe: readonly PeerAddress[];
  readonly calls: NonNullable<Plan['callbacks']>;
}

export function planOf(ctx: Context, after: Context, ruling: Ruling, { published, probe, calls }: Outputs): Plan {
  // The lease keeper accepts only a recent verdict, so a leader must decide often.
  const quietMs = ctx.obs.lease.kind === 'held' ? LIMITS.primaryQuietMs : ctx.config.loopWaitMs;
  const wakeInMs = Math.min(
    ruling.wakeInMs ?? quietMs,
    quietMs,
    untilRestartMs(ctx) ?? quietMs,
    boundByStartMs(ctx) ?? quietMs,
    untilSilentMs(ctx) ?? quietMs,
    isIsolatedNow(ctx) ? LIMITS.paceMs : quietMs,
    ctx.mem.openCheck === undefined ? quietMs : LIMITS.nudgeMs,
  );
  return {
    steps: ruling.steps ?? [],
    verdict: leaseVerdict(ctx, after),
    grant: grantVerdict(after, ruling.steps ?? []),
    heartbeat: heartbeatOf(after, ruling.steps ?? []),
    ...(mayBeReplaced(ctx) && { mayBeReplaced: true }),
    watch: leaderToWatch(ctx),
    publish: published.data,
    probe,
    checkAgents: agentsToCheck(ctx),
    wakePeers: peersToWake(ctx),
    inspect: serverToInspect(ctx),
    ...checkWork(ctx),
    archive: archiveUse(ctx),
    leaderTimeline: leaderTimeline(ctx),
    callbacks: calls,
    wakeMs: ctx.nowMs + wakeInMs,
  };
}
