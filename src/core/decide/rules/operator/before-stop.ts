// The steps of a switchover that can run while clients are still served, so that they add no downtime.
import { revised } from '../../../model/memory.ts';
import { shortLeaseMs } from '../../../settings/leader-lease.ts';
import { type Context, memberOf, type Rule, type Ruling, startJob } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { allowsHandover } from '../../questions/election/handover.ts';
import { type Asked, asked } from '../../questions/switchover/asked.ts';
import { dueOf } from '../../questions/switchover/due.ts';
import { replayTargetNow } from '../../questions/switchover/replay-target.ts';
import { chooseSuccessor } from '../../questions/switchover/successor.ts';

interface Ready extends Asked {
  /** The member that takes over. */
  readonly name: string;
}

/** Notes the replay target before any rule runs. The candidates are asked repeatedly during the wait, each time with a new timer. */
export function withReplayTarget(before: Context): Context {
  const mem = revised(before.mem, { replayTarget: replayTargetNow(before) });
  const ctx = mem === before.mem ? before : { ...before, mem };
  return awaitedReplay(ctx) === undefined ? ctx : { ...ctx, mem: revised(mem, { switchoverAsked: undefined }) };
}

/** Defined while a switchover waits only for replay. */
export function awaitedReplay(ctx: Context): { readonly why: string; readonly forMs: number } | undefined {
  const { replayTarget } = ctx.mem;
  if (replayTarget === undefined) return undefined;
  const successor = chooseSuccessor(ctx, replayTarget.request);
  return successor.kind === 'replaying' ? { why: successor.why, forMs: ctx.nowMs - replayTarget.sinceMs } : undefined;
}

/** Ranks below the leader's routine work, which must continue during the wait. */
function awaitReplay(ctx: Context): Ruling | undefined {
  const awaited = awaitedReplay(ctx);
  return awaited && { why: `switchover: waiting before stopping PostgreSQL: ${awaited.why}`, wakeInMs: LIMITS.paceMs };
}

/** The switchover is due, and the candidate has responded and reached the replay target. */
export function readyToStop(ctx: Context): Ready | undefined {
  const it = asked(ctx);
  if (it === undefined || ctx.primary === undefined || dueOf(ctx, it.request) !== 'now') return undefined;
  const successor = chooseSuccessor(ctx, it.request);
  return successor.kind === 'found' ? { ...it, name: successor.name } : undefined;
}

/**
 * Writes the candidate into the request. That member then prepares and acquires the lock without waiting, and the
 * others do not compete. The scheduled time is kept, so that an operator can still cancel the switchover while
 * PostgreSQL is running.
 */
function nameCandidate(ctx: Context): Ruling | undefined {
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

/** A checkpoint now shortens the shutdown checkpoint, during which no client is served. */
function checkpointFirst(ctx: Context): Ruling | undefined {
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

export const BEFORE_STOP_RULES: readonly Rule[] = [
  { id: 'S36', title: 'wait for the switchover candidate to replay its WAL', match: awaitReplay },
  { id: 'S37', title: 'record the switchover candidate before stopping PostgreSQL', match: nameCandidate },
  { id: 'S38', title: 'run a checkpoint before stopping PostgreSQL', match: checkpointFirst },
];
