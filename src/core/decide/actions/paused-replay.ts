import type { StandbyStatus } from '../../model/local-postgres.ts';
import type { Context } from '../context/context.ts';
import { holdOffMs, LIMITS } from '../context/limits.ts';
import type { Ruling } from '../context/ruling.ts';

/**
 * Before PostgreSQL 14, a standby with insufficient settings shuts down instead of pausing, so only an operator pauses
 * replay.
 */
const RESUMES_REPLAY = 140_000;

/** The delay doubles while replay stays paused or is paused again, so that the member's other rules still get their turn. */
export function resumePausedReplay({ paused, mem, nowMs }: Context, standby: StandbyStatus): Ruling | undefined {
  if (paused || !standby.replayPaused || standby.serverVersion < RESUMES_REPLAY) return undefined;
  const { tries: earlier = 0, againMs = nowMs } = mem.replayResumed ?? {};
  if (nowMs < againMs) return undefined;
  const tries = nowMs - againMs > LIMITS.holdOffMaxMs ? 1 : earlier + 1;
  return {
    why: 'resuming paused WAL replay',
    steps: [{ kind: 'resumeReplay' }],
    memory: { replayResumed: { tries, againMs: nowMs + holdOffMs(tries) } },
    wakeInMs: LIMITS.primaryQuietMs,
  };
}
