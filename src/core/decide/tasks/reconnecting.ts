// A restart of the primary ends every stream. If its standbys left /sync for that reason, commits would be acknowledged
// without them, and none of them could take over at the next failure.
import { containsName } from '../../election/sync-set.ts';
import type { Member } from '../../model/cluster.ts';
import { LIMITS } from '../context/limits.ts';
import { isReplacingData } from '../questions/members/sync-standbys.ts';
import type { Leading, Task } from './task.ts';

/**
 * Leaves /sync unchanged for a short time after a restart, while healthy synchronous standbys have yet to connect.
 * The same holds while the leader is about to resign because it refuses their logins.
 */
export function awaitReconnection({ ctx, primary }: Leading, running: readonly Member[]): Task | undefined {
  const { mem, nowMs, view } = ctx;
  if (mem.lockedOutMs !== undefined)
    return { why: 'pg_hba.conf refuses all standbys; keeping them in /sync', level: 'DEBUG', steps: [], soon: true };
  if (typeof mem.reopenedMs !== 'number' || nowMs - mem.reopenedMs >= LIMITS.restartReconnectMs) return undefined;
  if (ctx.config.synchronousMode === 'off' || view?.sync.value.leader !== ctx.me) return undefined;
  const streaming = primary.senders
    .filter(({ state, flushLsn }) => state === 'streaming' && flushLsn !== undefined)
    .map(({ name }) => name);
  const awaited = running
    .filter((member) => !isReplacingData(member) && ctx.obs.peers.get(member.name)?.kind !== 'unknown')
    .map(({ name }) => name)
    .filter((name) => containsName(view.sync.value.voters, name) && !containsName(streaming, name));
  if (awaited.length === 0) return undefined;
  return {
    why: `waiting for ${awaited.join(', ')} to reconnect after the restart`,
    level: 'DEBUG',
    steps: [],
    probe: nowMs - mem.probedMs >= LIMITS.crashProbeMs ? awaited : [],
    soon: true,
  };
}
