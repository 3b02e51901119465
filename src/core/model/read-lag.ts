// How old the data on a replica is. The replica notes when it learns of each WAL position of the leader, and its lag is the age of the
// oldest one that it has not replayed. Unlike the time of the last replayed commit, this is zero while the primary is idle, and it
// does not compare the clocks of two machines.
import type { StandbyStatus } from './local-postgres.ts';
import { type Lsn, LSN_ZERO } from './lsn.ts';
import type { Observation } from './observation.ts';
import { known } from './seen.ts';

interface Position {
  readonly lsn: Lsn;
  readonly sinceMs: number;
}

/** All times use the boot clock. */
export interface ReadLag {
  /** The leader's positions that have not been replayed, oldest first. */
  readonly pending: readonly Position[];
  /** The last time at which the replica would have learned of new WAL. */
  readonly informedMs: number;
}

/** A replica that is behind when its agent starts may have been behind for any time. */
const UNKNOWN: ReadLag = { pending: [], informedMs: -Infinity };
/** The usual time between two health checks. A position that appears after a longer gap dates from the start of that gap. */
const GAP_MS = 2_000;
const PENDING_MAX = 256;
const WAL_PAGE_BYTES = 8_192n;
const PARTIAL_RECORD_BYTES_MAX = 8n * WAL_PAGE_BYTES;

/** Infinite if nothing is known. */
export function readLagMs(lag: ReadLag | undefined, nowMs: number): number {
  const { pending, informedMs } = lag ?? UNKNOWN;
  return nowMs - Math.min(informedMs, ...pending.map(({ sinceMs }) => sinceMs));
}

/** The leader publishes its position in etcd at most once per `loopWaitMs`. */
export function noteReadLag(last: ReadLag | undefined, observation: Observation, loopWaitMs: number): ReadLag {
  const before = last ?? UNKNOWN;
  const sql = known(observation.postgres.sql);
  if (sql?.kind !== 'standby') return sql === undefined ? before : UNKNOWN;
  const newest = leaderPosition(observation, sql, loopWaitMs);
  const noted = { ...newest, sinceMs: Math.min(newest.sinceMs, before.informedMs + GAP_MS) };
  // After a failover, positions beyond the new leader's no longer exist.
  const isCertain = isReceiverStreaming(sql) && observation.cluster.kind === 'seen';
  const earlier = before.pending.map((it) => (isCertain && it.lsn > noted.lsn ? { ...it, lsn: noted.lsn } : it));
  const all = earlier.some(({ lsn }) => lsn >= noted.lsn) ? earlier : [...earlier, noted];
  const replayed = endsInPartialRecord(sql) ? sql.receivedLsn : sql.replayedLsn;
  return {
    pending: thinned(all.filter(({ lsn }) => lsn > replayed)),
    informedMs: Math.max(before.informedMs, informedAtMs(observation, sql)),
  };
}

function leaderPosition({ cluster, nowMs }: Observation, sql: StandbyStatus, loopWaitMs: number): Position {
  const announced = sql.receiver?.latestEndLsn ?? LSN_ZERO;
  const streamed = announced > sql.receivedLsn ? announced : sql.receivedLsn;
  const published = known(cluster)?.status.optime ?? LSN_ZERO;
  if (published <= streamed) return { lsn: streamed, sinceMs: nowMs };
  return { lsn: published, sinceMs: nowMs - Math.min(loopWaitMs, silenceMs(sql)) };
}

/** A silent stream means an idle primary only while etcd or the leader's failsafe requests show that this member is not cut off. */
function informedAtMs({ cluster, grant, nowMs }: Observation, sql: StandbyStatus): number {
  const hearsLeader = grant.kind === 'given' && grant.untilMs > nowMs && isReceiverStreaming(sql);
  return cluster.kind === 'seen' || hearsLeader ? nowMs : nowMs - silenceMs(sql);
}

function isReceiverStreaming({ receiver }: StandbyStatus): boolean {
  return receiver?.status === 'streaming';
}

function silenceMs(sql: StandbyStatus): number {
  return (isReceiverStreaming(sql) ? sql.receiver?.lastMessageAgeMs : undefined) ?? Infinity;
}

/** Between commits, the primary flushes whole pages. The last record then cannot be replayed until more WAL follows. */
function endsInPartialRecord({ receivedLsn, replayedLsn, replayStall }: StandbyStatus): boolean {
  const isSmall = receivedLsn - replayedLsn <= PARTIAL_RECORD_BYTES_MAX;
  return replayStall === undefined && isSmall && receivedLsn % WAL_PAGE_BYTES === 0n;
}

/** Merges the two neighbors that cover the shortest time, which can only overstate the lag. */
function thinned(pending: readonly Position[]): readonly Position[] {
  if (pending.length <= PENDING_MAX) return pending;
  const spans = pending.map(({ sinceMs }, index) => (pending[index + 2]?.sinceMs ?? Infinity) - sinceMs || 0);
  const at = spans.indexOf(Math.min(...spans));
  const [first, second] = pending.slice(at);
  if (first === undefined || second === undefined) return pending;
  return pending.toSpliced(at, 2, { lsn: second.lsn, sinceMs: Math.min(first.sinceMs, second.sinceMs) });
}
