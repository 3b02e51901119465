// Liveness and readiness probes for container platforms.
import { lagLimit, type Query } from '../http/query.ts';
import { leaderPosition, type Situation, TTL_DEFAULT_MS } from './situation.ts';

/** Whether the HA loop is running. Until the first cycle completes, the time is counted from the start. */
export function isAlive(situation: Situation | undefined, nowMs: number, startedMs: number): boolean {
  if (situation === undefined) return nowMs - startedMs < 2 * TTL_DEFAULT_MS;
  if (situation.isPaused) return true;
  const { ttlMs } = situation.config;
  return nowMs - situation.lastCycleMs < (situation.role === 'primary' ? ttlMs : 2 * ttlMs);
}

/** True for the leader, and for a replica that streams within `lag`. `mode=write` measures received instead of replayed WAL. */
export function isReady(situation: Situation, query: Query): boolean {
  const { leads, state, replicationState, sql, view, config, isFailsafe } = situation;
  if (leads) return true;
  if (state !== 'running' || replicationState !== 'streaming' || sql?.kind !== 'standby') return false;
  if (view === undefined && sql.receiver?.latestEndLsn === undefined) return isFailsafe;
  const location = query.values.get('mode') === 'write' ? sql.receivedLsn : sql.replayedLsn;
  return leaderPosition({ view, sql }) - location <= (lagLimit(query) ?? BigInt(config.maximumLagOnFailoverBytes));
}
