import { HA_ERRORS } from '../../../errors/ha.ts';
import { type Memory, revised } from '../../model/memory.ts';
import type { Observation } from '../../model/observation.ts';
import { known } from '../../model/seen.ts';
import { LIMITS } from '../context/limits.ts';
import type { EventDraft } from '../context/ruling.ts';
import { guardKills, unfencedCount } from '../questions/server/unfenced.ts';
import { volumeText } from '../questions/server/unfit.ts';

const UNFENCED = HA_ERRORS.processesSurvivedKill();
const STILL_DOWN = 'PostgreSQL is not available';

/** The problems that have lasted long enough to be reported. The texts do not change while a problem lasts. */
function lastingProblems(obs: Observation, mem: Memory): readonly string[] {
  const { health } = obs.postgres;
  const lasts = (sinceMs: number | undefined): boolean =>
    sinceMs !== undefined && obs.nowMs - sinceMs > LIMITS.troubleReportedMs;
  const volumes = (known(health.storage) ?? []).filter(({ state, sinceMs }) => state !== 'ok' && lasts(sinceMs));
  const { server } = health;
  const left = unfencedCount({ obs, mem, nowMs: obs.nowMs });
  return [
    ...volumes.map(volumeText),
    ...(lasts(server.silentSinceMs) ? ['PostgreSQL does not respond to new connections'] : []),
    ...(lasts(server.stuckSinceMs) ? ['commits are blocked: WAL is not being flushed'] : []),
    ...(server.refusal === undefined ? [] : [`PostgreSQL rejects new connections: ${server.refusal}`]),
    ...(left === 0 ? [] : [UNFENCED.message]),
  ];
}

function walMoved(obs: Observation, mem: Memory): Memory['walMoved'] {
  const sql = known(obs.postgres.sql);
  if (sql?.kind !== 'primary') return sql === undefined ? mem.walMoved : undefined;
  if (mem.walMoved?.flushLsn === sql.flushLsn) return mem.walMoved;
  // The first position seen does not show when the WAL last advanced.
  return { flushLsn: sql.flushLsn, atMs: mem.walMoved === undefined ? Number.NEGATIVE_INFINITY : obs.nowMs };
}

function since(isTrue: boolean, beforeMs: number | undefined, nowMs: number): number | undefined {
  return isTrue ? (beforeMs ?? nowMs) : undefined;
}

function remember(before: Memory, obs: Observation): Memory {
  const { postmaster, health, sql } = obs.postgres;
  const isLeft = postmaster === undefined && health.leftovers > 0;
  // A server that answers has not been killed.
  const isOver = sql.kind === 'seen' || (postmaster === undefined && !isLeft);
  const { yielding } = before;
  const isAnotherTerm = yielding !== undefined && obs.lease.kind === 'held' && obs.lease.term !== yielding.term;
  return revised(before, {
    answeredMs: Math.max(before.answeredMs, health.server.answeredMs ?? 0),
    recoveringMs: obs.postgres.recovers === true ? obs.nowMs : before.recoveringMs,
    walMoved: walMoved(obs, before),
    fencingSinceMs: isOver ? undefined : before.fencingSinceMs,
    guardKillsSinceMs: since(guardKills(obs) > 0, before.guardKillsSinceMs, obs.nowMs),
    leftoversSinceMs: since(isLeft, before.leftoversSinceMs, obs.nowMs),
    needsLockRoom: needsLockRoomNow(before, obs),
    yielding: isAnotherTerm ? undefined : yielding,
  });
}

/** Records the health of the server and its storage, and reports each change once. */
export function noteHealth(
  before: Memory,
  obs: Observation,
): { readonly memory: Memory; readonly events: readonly EventDraft[] } {
  const mem = remember(before, obs);
  const summary = lastingProblems(obs, mem).join('; ');
  if (summary === mem.healthReported) return { memory: mem, events: [] };
  // Symptoms also disappear when the server dies. Recovery is reported only once it answers again.
  if (summary === '' && obs.postgres.sql.kind !== 'seen')
    return { memory: revised(mem, { healthReported: STILL_DOWN }), events: [] };
  const left = unfencedCount({ obs, mem, nowMs: obs.nowMs });
  const isNew = left > 0 && !mem.healthReported.includes(UNFENCED.message);
  const text = `${obs.self.name}: ${summary === '' ? 'PostgreSQL and its storage are healthy again' : summary}`;
  const evidence = { before: mem.healthReported, unfenced: left };
  const event: EventDraft = isNew
    ? { kind: 'postgres.unfenced', text, evidence, level: 'ERROR', problem: UNFENCED }
    : { kind: 'health.changed', text, evidence, level: summary === '' ? 'INFO' : 'WARNING' };
  return { memory: { ...mem, healthReported: summary }, events: [event] };
}

/** Set when replay has failed for lack of room. It ends when the server streams or is the primary. */
function needsLockRoomNow({ needsLockRoom, role }: Memory, { postgres }: Observation): boolean {
  const sql = known(postgres.sql);
  if (sql !== undefined) return needsLockRoom && sql.kind === 'standby' && sql.receiver?.status !== 'streaming';
  const hasExited = postgres.postmaster === undefined && role === 'replica' && postgres.trouble?.kind === 'lockTable';
  return needsLockRoom || hasExited;
}
