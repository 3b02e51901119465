import type { Member } from '../model/cluster.ts';
import type { PrimaryStatus, Sender } from '../model/local-postgres.ts';
import type { Lsn } from '../model/lsn.ts';
import type { SyncStall } from '../model/memory/sync.ts';
import type { PeerStatus } from '../model/observation.ts';
import type { Seen } from '../model/seen.ts';
import { isSameSite, siteOf } from '../model/sites.ts';
import { waitedLsn } from './standbys.ts';
import { isSameName, parseSyncNames } from './sync-names.ts';

/** A standby that leaves WAL unacknowledged for this long has its agent probed. */
export const SUSPECT_MS = 1_000;

export type Stalls = ReadonlyMap<string, SyncStall>;

interface Observed {
  readonly nowMs: number;
  readonly peers: ReadonlyMap<string, Seen<PeerStatus>>;
  readonly members?: readonly Member[] | undefined;
}

/**
 * The position at which a standby is stuck; undefined if it has acknowledged everything or commits do not wait for it.
 * The other standbys in a synchronous standby's site count too. If that site is lost, commits must not wait for each in turn.
 */
function stallOf(sender: Sender, before: Stalls, primary: PrimaryStatus, members: readonly Member[]): Lsn | undefined {
  const lsn = waitedLsn(sender, primary.sync.synchronousCommit);
  if (sender.state !== 'streaming' || lsn === undefined || lsn >= primary.flushLsn) return undefined;
  const { names } = parseSyncNames(primary.sync.names);
  const site = siteOf(members, sender.name);
  const isWatched = names.some((name) => isSameName(name, sender.name) || isSameSite(site, siteOf(members, name)));
  return isWatched || before.get(sender.name)?.dead === true ? lsn : undefined;
}

/**
 * Synchronous standbys that make no progress. A connection to a host that died silently looks alive for
 * `wal_sender_timeout`, one minute by default. A stalled standby whose agent does not respond either is considered dead
 * until it advances.
 */
export function noteStalls(before: Stalls, primary: PrimaryStatus, { nowMs, peers, members = [] }: Observed): Stalls {
  const now = new Map<string, SyncStall>();
  for (const sender of primary.senders) {
    const lsn = stallOf(sender, before, primary, members);
    if (lsn === undefined) continue;
    const last = before.get(sender.name);
    const stall = last?.lsn === lsn ? last : { lsn, sinceMs: nowMs, dead: false };
    const isSilent = peers.get(sender.name)?.kind === 'unknown';
    now.set(sender.name, isSilent && nowMs - stall.sinceMs >= SUSPECT_MS ? { ...stall, dead: true } : stall);
  }
  return now;
}

/** The standbys to probe now. */
export function suspects(stalls: Stalls, nowMs: number): readonly string[] {
  return [...stalls].filter(([, stall]) => !stall.dead && nowMs - stall.sinceMs >= SUSPECT_MS).map(([name]) => name);
}

export function deadStandbys(stalls: Stalls): ReadonlySet<string> {
  return new Set([...stalls].filter(([, { dead }]) => dead).map(([name]) => name));
}
