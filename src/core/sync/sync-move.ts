import type { Problem } from '../../errors/problem.ts';
import type { Keyed, SyncState } from '../model/cluster.ts';
import type { PrimaryStatus } from '../model/local-postgres.ts';
import type { LagWatch, SyncMark } from '../model/memory/sync.ts';
import type { SitePolicy } from '../model/sites.ts';
import type { SynchronousMode } from '../settings/dynamic-config.ts';
import type { SyncSnapshot } from './sync-snapshot.ts';
import type { SyncMember } from './standbys.ts';

export interface SyncInput {
  readonly me: string;
  readonly sync: Keyed<SyncState>;
  readonly primary: PrimaryStatus;
  readonly mode: SynchronousMode;
  /** Commits wait even if no standby is available: see `holdsCommits`. */
  readonly strict: boolean;
  /** `synchronous_node_count`. */
  readonly count: number;
  /** `maximum_lag_on_syncnode`; 0 or less: no limit. */
  readonly maximumLagBytes: number;
  readonly sitePolicy?: SitePolicy | undefined;
  readonly members: readonly SyncMember[];
  /** Healthy voters that are no longer eligible, for example because they are about to stop. */
  readonly outgoing?: readonly SyncMember[];
  /** The slot that a member must stream through for its acknowledgements to count; undefined if slots are off. */
  readonly slotOf: (name: string) => string | undefined;
  /** Members whose connection looks alive but is dead. */
  readonly stalled: ReadonlySet<string>;
  readonly laggards?: LagWatch['laggards'];
  /** Standbys that are left out while enough other voters remain, because they could not vote in an election. */
  readonly failing?: readonly string[];
  /** Stalled standbys that commits may wait for a little longer, until a replacement is in /sync. */
  readonly keepsStalled?: readonly string[];
  /** Members that a newly promoted leader gives time to connect. */
  readonly expected: ReadonlySet<string>;
  /**
   * Members whose data will be rewound or replaced, or whose site is excluded. Strict mode keeps an absent standby in /sync, but
   * not these.
   */
  readonly leaving: ReadonlySet<string>;
  readonly mark: SyncMark | undefined;
  readonly unsettled: boolean;
  /** The value that Kornak last wrote to the setting, to distinguish it from a user's own value. */
  readonly lastSet: string | undefined;
  /**
   * Set if the server does not report `lastSet`. The reload may still be `pending`. Once it is `overdue`, the write has failed or
   * another value overrides it.
   */
  readonly reload?: 'pending' | 'overdue' | undefined;
  /** A forced checkpoint is running. The checkpointer reloads no settings during it. */
  readonly checkpointRuns: boolean;
}

/** The next change of synchronous replication: at most one of /sync, then at most one of the setting. */
export interface SyncMove {
  readonly why: string;
  readonly writeSync?: SyncState;
  /** The write of /sync also deletes the permission to acknowledge commits alone. */
  readonly endsAlone?: true;
  readonly deleteSync?: true;
  /** Text for `synchronous_standby_names`; null: none. */
  readonly setNames?: string | null;
  readonly mark?: SyncMark | null;
  /** Strict mode has no standby. Commits are blocked, and nothing changes until a standby returns. */
  readonly holds?: true | undefined;
  /** The catalog entry that `why` describes. */
  readonly problem?: Problem;
  /** A server process has not loaded the setting yet, and nothing changes until it has. */
  readonly isUnread?: true;
}

/** The input, plus values that both modes derive from it. Names use the members' own spelling. */
export interface SyncContext {
  readonly input: SyncInput;
  readonly snapshot: SyncSnapshot;
  /** Standbys that acknowledge commits, best first, followed by voters that are expected to reconnect. */
  readonly active: readonly string[];
  /** Voters that stay until their replacement is in /sync, so that a failover remains possible throughout. */
  readonly retained: readonly string[];
  readonly nofailover: ReadonlySet<string>;
}
