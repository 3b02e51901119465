import type { Observation } from '../../../model/observation.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';

/** How many processes the guard has sent SIGKILL and still sees. At first that includes all that it has just killed. */
export function guardKills({ guard }: Observation): number {
  return guard.kind === 'fired' ? guard.left : 0;
}

/** How many PostgreSQL processes have survived SIGKILL. A process in uninterruptible sleep dies only when its I/O completes. */
export function unfencedCount({ obs, mem, nowMs }: Pick<Context, 'obs' | 'mem' | 'nowMs'>): number {
  const { postgres } = obs;
  const isOverdue = (sinceMs: number | undefined): boolean =>
    sinceMs !== undefined && nowMs - sinceMs > LIMITS.killedByMs;
  const byGuard = isOverdue(mem.guardKillsSinceMs) ? guardKills(obs) : 0;
  if (!isOverdue(mem.fencingSinceMs)) return byGuard;
  return Math.max(byGuard, guardKills(obs), postgres.health.leftovers, postgres.postmaster === undefined ? 0 : 1);
}
