// Whether recovery and replay on this member make progress.
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import { isWorkAdvancing } from '../../../model/long-work.ts';
import type { Memory } from '../../../model/memory.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';

/** Whether the local recovery or job is making progress. A recovery that is stopped starts again from its beginning. */
export function isAdvancing({ obs, nowMs }: Context): boolean {
  return isWorkAdvancing(obs.postgres.work, nowMs);
}

/** The standby has received WAL that it has not replayed, and has made no progress for a long time. */
export function isReplayStuck(
  { receivedLsn, replayedLsn }: StandbyStatus,
  progress: Memory['progress'],
  nowMs: number,
): boolean {
  if (progress === undefined || replayedLsn >= receivedLsn) return false;
  return nowMs - progress.atMs > LIMITS.replayStuckMs;
}
