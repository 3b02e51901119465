// Decides the steps of a switchover that can run while clients are still served, so that they add no downtime.
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { type Ruling, startJob } from '../../context/ruling.ts';
import { awaitedReplay, readyToStop } from '../../questions/switchover/ready-to-stop.ts';

/**
 * Rule S37. Writes the candidate into the request. That member then prepares and acquires the lock without waiting, and the
 * others do not compete. The scheduled time is kept, so that an operator can still cancel the switchover while
 * PostgreSQL is running.
 */
export function nameCandidate(ctx: Context): Ruling | undefined {
  const it = readyToStop(ctx);
  if (it === undefined || it.request.candidate === it.name) return undefined;
  const { revision, name, request } = it;
  return {
    why: `switchover to ${name}: recording the candidate before stopping PostgreSQL`,
    steps: [{ kind: 'writeFailover', value: { ...request, candidate: name }, revision }],
    memory: { replayTarget: ctx.mem.replayTarget && { ...ctx.mem.replayTarget, chosen: name } },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule S38. A checkpoint now shortens the shutdown checkpoint, during which no client is served. */
export function checkpointFirst(ctx: Context): Ruling | undefined {
  const it = readyToStop(ctx);
  if (it === undefined || ctx.mem.checkpointedFor?.revision === it.revision) return undefined;
  const { job } = ctx.obs;
  if (job !== undefined && job.job.kind !== 'checkpoint') return undefined;
  const checkpoint = startJob(ctx, { kind: 'checkpoint', beforeStop: true }, LIMITS.checkpointFirstMs);
  return {
    why: `switchover to ${it.name}: running a checkpoint before stopping PostgreSQL`,
    steps: job === undefined ? [checkpoint] : [],
    memory: { checkpointedFor: { revision: it.revision, sinceMs: ctx.nowMs }, switchoverAsked: undefined },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule S36. Ranks below the leader's routine work, which must continue during the wait. */
export function awaitReplay(ctx: Context): Ruling | undefined {
  const awaited = awaitedReplay(ctx);
  return awaited && { why: `switchover: waiting before stopping PostgreSQL: ${awaited.why}`, wakeInMs: LIMITS.paceMs };
}
