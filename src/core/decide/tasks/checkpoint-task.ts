// When the leader forces a checkpoint. During one, the checkpointer can turn the wait for standbys neither on nor off.
import { holdsCommits } from '../../model/alone.ts';
import { SPREAD_PROOF_SINCE } from '../../model/local-postgres.ts';
import type { Context } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import { startJob } from '../context/ruling.ts';
import { runningOthers } from '../questions/members/sync-standbys.ts';
import type { Leading, Task } from './task.ts';

/** How long the checkpoint after a promotion waits for a synchronous standby. Members that need a rewind wait with it. */
const DEFER_MS = 5_000;
/** How long a standby waits for the checkpointer before the running checkpoint is hurried. */
const HURRY_AFTER_MS = 500;
const HURRY_AGAIN_MS = 30_000;

/** Commits wait for a standby, and a member cannot become one until the checkpoint lets it run pg_rewind. */
function commitsWaitForRewind({ config, view }: Context): boolean {
  const members = view?.members ?? [];
  return holdsCommits(config, view) && members.some(({ data }) => data.kornak?.healing?.rung === 'rewind');
}

/** `synchronous_standby_names` is about to become empty or non-empty, or the checkpointer has yet to read that. */
function needsCheckpointer({ ctx, primary: { sync, senders } }: Leading): boolean {
  if (ctx.config.synchronousMode === 'off') return false;
  if (!sync.checkpointerAgrees) return true;
  if (ctx.config.synchronousModeStrict || commitsWaitForRewind(ctx)) return sync.names === '';
  if (sync.names === '') return runningOthers(ctx).some(({ data }) => data.role === 'replica');
  return !senders.some(({ state, syncPriority }) => state === 'streaming' && syncPriority > 0);
}

function forceCheckpoint(ctx: Context, why: string): Task | undefined {
  if (ctx.nowMs < ctx.mem.holdOffMs) return undefined;
  return { why, steps: [startJob(ctx, { kind: 'checkpoint' }, LIMITS.checkpointMs)] };
}

/** Where a reload cannot be proven during a spread checkpoint, a forced one makes that finish at full speed. */
function hurry({ ctx, primary }: Leading): Task | undefined {
  const {
    syncWatch: { unread },
    checkpointHurriedMs = -Infinity,
  } = ctx.mem;
  if (unread === undefined || primary.sync.checkpointerAgrees || primary.serverVersion >= SPREAD_PROOF_SINCE)
    return undefined;
  const wasHurried = checkpointHurriedMs >= unread.sinceMs;
  if (ctx.nowMs < (wasHurried ? checkpointHurriedMs + HURRY_AGAIN_MS : unread.sinceMs + HURRY_AFTER_MS))
    return undefined;
  const task = forceCheckpoint(ctx, 'running a checkpoint, so that a synchronous standby can be added sooner');
  return task && { ...task, memory: { checkpointHurriedMs: ctx.nowMs } };
}

/** After this checkpoint, pg_control shows the new timeline, which pg_rewind needs. */
function afterPromotion(leadership: Leading): Task | undefined {
  const { ctx, held } = leadership;
  const { term } = held;
  if (ctx.mem.checkpointTerm === term) return undefined;
  const routine = { level: 'DEBUG', steps: [], soon: true } as const;
  const { ended } = ctx.obs;
  if (ended?.job.kind === 'checkpoint' && ended.outcome.kind === 'done' && ended.startedMs >= held.takenMs)
    return { ...routine, why: 'the checkpoint after promotion has finished', memory: { checkpointTerm: term } };
  const due = ctx.mem.checkpointDue?.term === term ? ctx.mem.checkpointDue : { term, sinceMs: ctx.nowMs };
  if (needsCheckpointer(leadership) && ctx.nowMs - due.sinceMs < DEFER_MS) {
    const why = 'the checkpoint after promotion waits for synchronous replication';
    return { ...routine, why, memory: { checkpointDue: due } };
  }
  return forceCheckpoint(ctx, 'running a checkpoint after promotion');
}

export function checkpointTask(leadership: Leading): Task | undefined {
  return leadership.ctx.obs.job === undefined ? (hurry(leadership) ?? afterPromotion(leadership)) : undefined;
}
