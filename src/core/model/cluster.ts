import type { DynamicConfig } from '../settings/dynamic-config.ts';
import type { UnfitKind } from './health.ts';
import type { SuccessorCheck } from './successor-check.ts';
import type { SlotReport } from './logical-slot.ts';
import type { Lsn, WalPosition } from './lsn.ts';
import type { Readiness, ReplayStall } from './readiness.ts';
import type { RestoreRecord } from './restore.ts';
import type { Migration } from './migration.ts';
import type { ClusterSwitch } from './cluster-switch.ts';
import type { WalReport } from './wal-report.ts';
import type { Concern, RefusedLogin } from './fitness.ts';
import type { SlotRecord } from './slot-record.ts';
import type { SortLibraries } from './collations.ts';

/** The values of `state` in member keys and REST responses, as in Patroni. */
export type MemberState =
  | 'initializing new cluster'
  | 'initdb failed'
  | 'running custom bootstrap script'
  | 'custom bootstrap failed'
  | 'creating replica'
  | 'running'
  | 'starting'
  | 'starting after custom bootstrap'
  | 'start failed'
  | 'restarting'
  | 'restart failed'
  | 'stopping'
  | 'stopped'
  | 'stop failed'
  | 'crashed';

export type TagValue = string | number | boolean | null | readonly TagValue[] | { readonly [key: string]: TagValue };
export type Tags = Readonly<Record<string, TagValue>>;

/** Kornak's additions to Patroni's member data. `can` lists a member's capabilities, and the fingerprint of its login. */
export interface KornakCapabilities {
  readonly protocol: number;
  /** The agent's version, such as `1.2.3`. Kornak 0.12 and older do not publish it. */
  readonly release?: string;
  readonly can: readonly string[];
  /** Why this member is unfit to be primary; absent if no problem is known. */
  readonly unfit?: UnfitKind;
  /** Read these through the functions in fitness.ts. */
  readonly concerns?: readonly Concern[];
  readonly refusedLogins?: readonly RefusedLogin[];
  /** On a leader: what a standby must prove before the leader steps down for it. */
  readonly successorCheck?: SuccessorCheck;
  /** On a standby: the id of the leader's check, for as long as it passes. */
  readonly passedCheck?: number;
  /** On a standby that rejects its agent, and so has no replication state: whether it is streaming. */
  readonly receivesWal?: boolean;
  /** On a primary: the libraries with which it writes indexes. */
  readonly sortLibraries?: SortLibraries;
  /** On a standby: why replay is not running. Like the positions, it is refreshed once per `loop_wait`. */
  readonly replayStall?: ReplayStall;
  /** Free space for WAL, in MiB, rounded down. */
  readonly walFreeMiB?: number;
  /** The same plus the temporary files, if they make a difference to a member with logical slots. */
  readonly walRoomMiB?: number;
  /** The number of PostgreSQL processes that survived SIGKILL. The member is not fenced. */
  readonly unfenced?: number;
  /** The agent has just started and cannot become leader until any failsafe grant of its predecessor has expired. */
  readonly bound?: true;
  /** The term that this member gave up because its PostgreSQL could not serve. Replicas need not wait for it to return. */
  readonly resigned?: number;
  /** The term of a silent leader that this synchronous standby is about to replace. */
  readonly suspects?: number;
  /** On a leader: the standbys that confirm no commits, so that their cascading replicas must stream from the leader. */
  readonly bypassed?: readonly string[];
  /** Its WAL could not be checked after a recent crash. */
  readonly walUnchecked?: true;
  /** On a leader with logical slots: `catalog_xmin` by slot name. */
  readonly catalogXmins?: Readonly<Record<string, number>>;
  /** Positions of a primary's permanent slots that have `failover = true`. Not in /status, or Patroni would copy them. */
  readonly failoverSlots?: Readonly<Record<string, Lsn>>;
  readonly slots?: SlotReport;
  /** Where its WAL ended when it crashed as the primary, while a possible gap of a change feed awaits that. */
  readonly crashEnd?: WalPosition;
  /** On a primary: the server-wide value of `synchronous_commit`; absent if unknown. */
  readonly synchronousCommit?: string;
  /** The repair in progress on a member that is not replicating, and its reason. */
  readonly healing?: { readonly rung: string; readonly tries: number; readonly why: string };
  /** Why the feature host last exited, while it keeps restarting. */
  readonly featureHostFailure?: string;
  readonly settings?: SettingsStatus;
  readonly wal?: WalReport;
}

/** The result of testing a member's PostgreSQL settings. */
export interface SettingsStatus {
  /** The newest revision of /config that has been tested. */
  readonly revision: number;
  /** Why the member keeps earlier settings instead of those in /config. */
  readonly refused?: string | undefined;
  /** Why it keeps earlier settings instead of those in its local file. */
  readonly refusedLocal?: string | undefined;
  /** Describes individual parameters that are not used as written. */
  readonly corrected?: string | undefined;
}

/** The value of `members/NAME`. Missing or invalid fields are undefined. */
export interface MemberData {
  readonly connUrl: string | undefined;
  readonly apiUrl: string | undefined;
  readonly state: string;
  /** primary, replica, standby_leader, promoted, demoted or uninitialized, as in Patroni. `master` is read as `primary`. */
  readonly role: string;
  readonly version: string | undefined;
  readonly site?: string;
  readonly xlogLocation?: Lsn;
  readonly replayLsn?: Lsn;
  readonly receiveLsn?: Lsn;
  readonly replicationState?: string;
  readonly timeline?: number;
  readonly checkpointAfterPromote?: false;
  readonly tags?: Tags;
  /** The address that clients should use instead of `connUrl`, such as a pooler's. */
  readonly proxyUrl?: string;
  readonly pendingRestart?: true;
  /** As written: `{parameter: {old_value, new_value}}`. */
  readonly pendingRestartReason?: Readonly<Record<string, TagValue>>;
  /** As written, with `schedule` as ISO 8601. */
  readonly scheduledRestart?: Readonly<Record<string, TagValue>>;
  readonly pause?: true;
  readonly kornak?: KornakCapabilities;
}

export interface Member {
  readonly name: string;
  readonly data: MemberData;
  readonly leaseId: string | undefined;
  readonly modRevision: number;
}

/** The holder of the leader key. The term is the key's modification revision, because the key is not written during a term. */
export interface LeaderKey {
  readonly name: string;
  readonly term: number;
  readonly leaseId: string | undefined;
}

/** A key's decoded value, with the revision for a conditional write. Revision 0 means that the key is absent. */
export interface Keyed<T> {
  readonly value: T;
  readonly revision: number;
}

/** `/config`: the decoded settings, and the raw document, which operators can read and change even if it is invalid. */
export interface ConfigKey extends Keyed<DynamicConfig | undefined> {
  /** undefined if the key is absent or is not a JSON object. */
  readonly raw: Readonly<Record<string, unknown>> | undefined;
}

/** The members that can be promoted without losing acknowledged commits. Synchronous mode is inactive if `leader` is undefined. */
export interface SyncState {
  readonly leader: string | undefined;
  readonly voters: readonly string[];
  readonly quorum: number;
}

export interface FailoverRequest {
  /** If present, the request is a switchover away from this leader. */
  readonly leader?: string;
  readonly candidate?: string;
  /** The candidate of this switchover need not be a synchronous standby. */
  readonly allowsAsync?: true;
  /** The new leader must be in this site. It need not be a synchronous standby. */
  readonly site?: string;
  readonly scheduledAt?: string;
}

export interface HistoryEntry {
  /** The timeline that ended. */
  readonly timeline: number;
  readonly lsn: Lsn;
  readonly reason: string;
  readonly at?: string;
  readonly newLeader?: string;
}

/** Positions that show whether WAL was lost. They may be absent, as after a manual failover or a restore. */
export interface WalEvidence {
  /** The last position that the synchronous standbys had confirmed before this term. */
  readonly confirmed?: WalPosition | undefined;
  /** The leader's new timeline should not begin before this position. */
  readonly expected?: WalPosition | undefined;
  /** The `expected` of an earlier term whose timeline did begin before it. */
  readonly missed?: WalPosition | undefined;
}

/** The key `kornak/reign`. It is written with every new leader key, so its revision equals the term. It outlives the leader key. */
export interface TermRecord {
  readonly name: string;
  /** The highest timeline number that any term has claimed. */
  readonly timeline: number;
  /** The new leader's WAL position and priority at the election, which explain why it won. */
  readonly from?: WalPosition;
  readonly priority?: number;
  /** The lease as etcd granted it. A successor waits this long. Stored as `upgrade_ttl_ms`. */
  readonly grantedTtlMs?: number | undefined;
  /** The lease as the leader requested it. */
  readonly requestedTtlMs?: number | undefined;
  readonly wal?: WalEvidence | undefined;
}

/**
 * The key `kornak/last`: the leader's last published WAL position, written with /status. It survives any outage, and shows the
 * first members to return how much WAL a member that is still down has.
 */
export interface LastPosition {
  readonly name: string;
  readonly term: number;
  readonly timeline: number;
  readonly lsn: Lsn;
  /** Written after a clean shutdown, so the term has no later commit. */
  readonly final: boolean;
  /** The shutdown checkpoint, if it is not at `lsn`. Only a WAL switch lies between the two. */
  readonly checkpoint?: Lsn | undefined;
  /** The end of a record that every synchronous standby has flushed. */
  readonly confirmed?: WalPosition | undefined;
}

/** A vote: the member publishes its WAL position and receives no WAL for as long as the vote exists. */
export interface Vote {
  readonly name: string;
  /** The last term that the member knew when it stopped its WAL receiver. The vote counts only against that term. */
  readonly term: number;
  readonly position: WalPosition;
  /** At the time of the vote. */
  readonly readiness?: Readiness | undefined;
  /** The modification revision of the vote's key. */
  readonly revision: number;
}

/** API URLs by member name: the members that may become leader, and that the leader asks for grants while etcd is unreachable. */
export type FailsafeMembers = Readonly<Record<string, string>>;

export interface ClusterStatus {
  /** The leader's WAL position as it last published it. */
  readonly optime: Lsn | undefined;
  /** The positions of the leader's slots by name, including one for the leader itself. A member may stream once its slot is listed. */
  readonly slots: Readonly<Record<string, Lsn>>;
  /** The slots of current and recent members, which must not be dropped. */
  readonly retainSlots: readonly string[];
  /** The site of the last leader. It outlives that member's key. */
  readonly currentSite?: string | undefined;
}

/** The key `kornak/alone`: this member may acknowledge commits alone, until it has a synchronous standby. */
export interface AlonePermission {
  readonly member: string;
  readonly reason: string;
}

/** The maintenance marker, `kornak/unguarded/NAME`: that member's PostgreSQL may accept writes and is not fenced. It has no lease. */
export interface UnguardedMark {
  readonly name: string;
  /** The newest term when the marker was written. */
  readonly term: number;
  /** The address of that PostgreSQL, which outlives the member key here. */
  readonly connUrl?: string;
  /** The modification revision of the marker's key. */
  readonly revision: number;
}

/** A consistent view of all keys under the cluster's prefix. */
export interface ClusterView {
  readonly revision: number;
  /** undefined if absent, and empty during a bootstrap. Otherwise the system identifier, which is not validated. */
  readonly initialize: Keyed<string | undefined>;
  /** The member that is running the bootstrap, from `kornak/bootstrap`. That key is written with the empty /initialize. */
  readonly bootstrapper: string | undefined;
  readonly config: ConfigKey;
  readonly leader: LeaderKey | undefined;
  readonly members: readonly Member[];
  readonly sync: Keyed<SyncState>;
  readonly failover: Keyed<FailoverRequest | undefined>;
  readonly history: Keyed<readonly HistoryEntry[] | undefined>;
  readonly status: ClusterStatus;
  readonly term: Keyed<TermRecord | undefined>;
  readonly last: Keyed<LastPosition | undefined>;
  readonly failsafe: Keyed<FailsafeMembers | undefined>;
  readonly votes: readonly Vote[];
  readonly unguarded: readonly UnguardedMark[];
  /** Absent unless a restore has been started. */
  readonly restore?: Keyed<RestoreRecord | undefined>;
  /** Absent unless the cluster came from Patroni on another store. */
  readonly migration?: Keyed<Migration | undefined>;
  /** Absent unless the cluster has taken part in a switchover between clusters. */
  readonly clusterSwitch?: Keyed<ClusterSwitch | undefined>;
  /** Absent unless a logical slot has been carried or lost. */
  readonly slots?: Keyed<SlotRecord | undefined>;
  /** Absent unless a primary has been permitted to go on alone. Read it through `alonePermission`. */
  readonly alone?: Keyed<AlonePermission | undefined>;
  /** Keys with an invalid value, and the reason. They are treated as absent. */
  readonly nonsense: readonly { readonly key: string; readonly why: string }[];
}
