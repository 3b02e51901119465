import type { PrimaryStatus, Sender } from '../model/local-postgres.ts';
import type { Lsn } from '../model/lsn.ts';
import type { LagWatch } from '../model/memory/sync.ts';
import { isSameName } from './sync-names.ts';

/** A member that is eligible as a synchronous standby: running, not the leader, and not tagged `nosync`. */
export interface SyncMember {
  readonly name: string;
  readonly site?: string | undefined;
  /** `sync_priority`: higher is chosen first. */
  readonly priority: number;
  /** Chosen last, since it cannot take over. */
  readonly nofailover: boolean;
  /** See `drawbackOf`. Among those that can take over, lower is chosen first. */
  readonly drawback?: number;
  /** Its `replicatefrom` tag; undefined if it streams from the leader. */
  readonly replicatefrom: string | undefined;
}

export interface Acknowledging {
  readonly primary: PrimaryStatus;
  readonly members: readonly SyncMember[];
  /** The slot that a member must stream through for its acknowledgements to count; undefined if slots are off. */
  readonly slotOf: (name: string) => string | undefined;
  /** Standbys whose connection looks alive but is dead. */
  readonly stalled: ReadonlySet<string>;
  readonly laggards?: LagWatch['laggards'];
  readonly voters: readonly string[];
}

/** A standby whose acknowledgement counts. */
export interface Standby extends SyncMember {
  /** The WAL that it has flushed to disk. */
  readonly flushLsn: Lsn;
  /** The position that commits wait for, according to `synchronous_commit`. */
  readonly lsn: Lsn;
}

/** The position that a commit waits for. */
export function waitedLsn(sender: Sender, synchronousCommit: string): Lsn | undefined {
  if (synchronousCommit === 'remote_apply') return sender.replayLsn;
  return synchronousCommit === 'remote_write' ? sender.writeLsn : sender.flushLsn;
}

/** The member's connection through its own slot. Another connection with the same name could acknowledge in its place. */
function connectionOf(member: SyncMember, { primary, slotOf }: Acknowledging): Sender | undefined {
  const slot = slotOf(member.name);
  const streaming = primary.senders.filter(({ name, state }) => state === 'streaming' && isSameName(name, member.name));
  const [only] = streaming;
  if (only === undefined || (slot !== undefined && streaming.some((sender) => sender.slot !== slot))) return undefined;
  return only;
}

function standbyOf(member: SyncMember, of: Acknowledging): Standby | undefined {
  const sender = connectionOf(member, of);
  const lsn = sender === undefined ? undefined : waitedLsn(sender, of.primary.sync.synchronousCommit);
  if (sender?.flushLsn === undefined || lsn === undefined || of.stalled.has(member.name)) return undefined;
  // I6: a receiver that reports WAL which it was never sent has diverged, or is ahead. It shows as streaming all the same.
  if (sender.flushLsn > (sender.sentLsn ?? sender.flushLsn)) return undefined;
  return { ...member, flushLsn: sender.flushLsn, lsn };
}

/** Follows `replicatefrom` upwards. A cycle ends where it began. */
function topOf(member: SyncMember, members: readonly SyncMember[]): SyncMember {
  const passed = new Set<SyncMember>();
  let top = member;
  while (!passed.has(top)) {
    passed.add(top);
    const { replicatefrom } = top;
    const next = members.find((each) => replicatefrom !== undefined && isSameName(each.name, replicatefrom));
    if (next === undefined) return top;
    top = next;
  }
  return top;
}

/** The member should cascade from another connected standby, so its direct connection is temporary. */
function isToCascade(member: SyncMember, of: Acknowledging): boolean {
  const top = topOf(member, of.members);
  return top !== member && connectionOf(top, of) !== undefined;
}

/** Standbys that lag by at most `maximum_lag_on_syncnode`. 0 or less means no limit. */
export function withinLag(
  all: readonly Standby[],
  { primary, maximumLagBytes }: Pick<Acknowledging, 'primary'> & { readonly maximumLagBytes: number },
): readonly Standby[] {
  if (maximumLagBytes <= 0) return all;
  const furthest = all.reduce((max, each) => (each.lsn > max ? each.lsn : max), 0n);
  const reference = all.length > 1 ? furthest : primary.flushLsn;
  return all.filter(({ lsn }) => reference - lsn <= BigInt(maximumLagBytes));
}

/**
 * All standbys that acknowledge commits, regardless of lag, best first: those that can be promoted, then by fitness and priority,
 * then those that keep up, then current voters (to avoid needless changes), then the most advanced.
 */
export function acknowledgingStandbys(of: Acknowledging): readonly Standby[] {
  const all = of.members
    .filter((member) => !isToCascade(member, of))
    .map((member) => standbyOf(member, of))
    .filter((standby) => standby !== undefined);
  const isVoter = ({ name }: Standby): number => (of.voters.some((voter) => isSameName(voter, name)) ? 0 : 1);
  const isLaggard = ({ name }: Standby): number => Number(of.laggards?.has(name) === true);
  return all.toSorted(
    (a, b) =>
      Number(a.nofailover) - Number(b.nofailover) ||
      (a.drawback ?? 0) - (b.drawback ?? 0) ||
      b.priority - a.priority ||
      isLaggard(a) - isLaggard(b) ||
      isVoter(a) - isVoter(b) ||
      Number(b.lsn > a.lsn) - Number(a.lsn > b.lsn) ||
      (a.name < b.name ? -1 : 1),
  );
}
