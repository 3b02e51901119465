import type { CrossSitePolicy } from '../src/core/settings/cross-site-policy.ts';
import type { WatchdogMode } from '../src/core/model/watchdog.ts';
import type { FaultKind, LastingFault } from './fault/kinds.ts';
import type { PgBehavior } from './database/world.ts';

export type Disturbance =
  | 'replica-and-etcd-leader-cut'
  | 'standby-cut-and-etcd-transfer'
  | 'etcd-stall'
  | 'agent-restart'
  | 'agent-freeze';

export type GrayFault =
  | 'standby-loses-wal'
  | 'standby-agent-hangs'
  | 'standby-slow'
  | 'all-slow'
  | 'standby-disks-stall'
  | 'primary-loses-wal'
  | 'all-lose-wal';

export type MachinePause = 'tolerated' | 'replica-ahead' | 'ends-at-takeover';

/** With `no-index` and `late-index` the primary is lost. `lost-wal` is a switchover whose candidate loses WAL as it restarts. */
export type LibraryChange = 'switchover' | 'no-index' | 'late-index' | 'lost-wal';

export const PAGE_DAMAGE_SCENARIOS = [
  'standby',
  'next-standby',
  'failover',
  'switchover',
  'full-disk',
  'crash',
  'last-resort',
  'clone-source',
  'clone-leader',
] as const;
export type PageDamage = (typeof PAGE_DAMAGE_SCENARIOS)[number] | 'random';

export type PlannedWork =
  | 'switchover-with-frozen-spare'
  | 'switchover-replaced'
  | 'switchover-losing-leader'
  | 'switchover-losing-candidate'
  | 'switchover-with-frozen-leader'
  | 'restart-with-frozen-spare'
  | 'restart'
  | 'restart-both'
  | 'reinitialize'
  | 'shutdown'
  | 'switchover'
  | 'switchover-to-spare';

export type ElectionRace =
  | 'voter-replays'
  | 'remote-voter-ahead'
  | 'barred-voter-ahead'
  | 'late-takeover'
  | 'unseen-takeover'
  | 'maintenance-after-silence'
  | 'replicas-lag';

export type DivergedMember = 'former-primary' | 'voter' | 'unattended';

export type DamageKind = 'backend' | 'postmaster' | 'outage' | 'standby' | 'promotion' | 'unchecked';

export type PrimaryCrash =
  | 'short-recovery'
  | 'long-recovery'
  | 'standby-catches-up'
  | 'standby-stays-behind'
  | 'crashing-query';

export const SHARED_FAULTS = [
  'migration',
  'migration-fails-agent',
  'migration-crowds',
  'damaged-catalog',
  'refused-login',
  'full-disks',
  'own-locks',
  'own-locks-fail-agent',
  'own-refused-login',
  'own-full-disk',
  'own-machine',
  'all-machines',
  'locked-out',
  'lost-memory',
  'overflow-and-outage',
] as const;

export type SharedFault = (typeof SHARED_FAULTS)[number];

export const MISHAPS = [
  'signalled-shutdown',
  'blocked-rewind',
  'checksums-differ',
  'old-snapshot',
  'unreadable-backlog',
  'unchecked-recovery',
  'running-servers',
  'post-bootstrap',
  'wrong-namespace',
  'standby-lacks-watchdog',
] as const;

export type Mishap = (typeof MISHAPS)[number];

/** What is not given here is drawn from the seed. */
export interface BadMachine {
  readonly role?: 'primary' | 'voter' | 'spare';
  readonly faults?: readonly LastingFault[];
  /** How long the healthy standbys take to replay the WAL that they have at the first fault. */
  readonly backlogMs?: number;
  /** The primary has removed WAL that both standbys need, and there is no archive. */
  readonly lacksWal?: boolean;
  /** An operator asks for a reinit of the synchronous standby just after the first fault. */
  readonly reinitializesVoter?: boolean;
  /** The faults are no reason for a change of leader. */
  readonly keepsPrimary?: true;
  /** The first standby in /sync receives no WAL for this long before the first fault. */
  readonly trailsByMs?: number;
  /** Check A15 applies. */
  readonly awaitsNoRepair?: true;
}

/** What is not given here is drawn from the seed. */
export interface Incident {
  readonly memberCount?: 2 | 3;
  readonly isStrict?: boolean;
  /** The tags of the replicas. `last` is one of them, and the only one in a pair. */
  readonly tags?: 'none' | 'last-nofailover' | 'all-nofailover' | 'last-nosync' | 'last-reporting';
  /** In a cluster of three, the last replica is being cloned for longer than the run lasts. */
  readonly hasSlowClone?: boolean;
  /** The machines of the replicas that the mishap spares lose power at the same time, and stay down. */
  readonly losesReplicas?: boolean;
  /** lacks-wal: the primary removes WAL that the member needs, and there is no archive. */
  readonly mishap?: LastingFault | 'lacks-wal';
  readonly target?: 'primary' | 'voter' | 'all';
  /** Infinity: never. */
  readonly undoneAfterMs?: number;
  /** What then happens to the agents of the target. */
  readonly restart?: 'none' | 'killed' | 'stopped' | 'reboot';
}

export interface SiteOptions {
  /** The site of each member. */
  readonly members: Readonly<Record<string, string | undefined>>;
  readonly policy: CrossSitePolicy;
  readonly preferred?: string | undefined;
  /** Added between sites, and between each site and etcd. */
  readonly roundTripMs: number;
  /** in-turn: one site of a healthy cluster is lost at a time, which invariant A4 checks. */
  readonly faults: 'none' | 'random' | 'in-turn';
}

/** The parameters that a seed fixes before its run starts. Each run enables a different subset (swarm testing). */
export interface Options {
  readonly seed: number;
  readonly memberCount: number;
  readonly sites?: SiteOptions;
  /** False: the guards do nothing in this run, and they are not checked. */
  readonly isGuarded?: boolean;
  readonly isSynchronous: boolean;
  readonly synchronousNodeCount: number;
  /** Quorum-based instead of priority-based synchronous replication. */
  readonly isQuorum: boolean;
  readonly isStrict: boolean;
  /** `kornak.require_standby` is on. It then stands in for `synchronous_mode_strict`, if `isStrict` is set too. */
  readonly requiresStandby?: boolean;
  /** The mean time between two losses of all standbys. Absent: never. */
  readonly losesStandbysEveryMs?: number;
  readonly maximumLagOnSyncnodeBytes: number;
  readonly leaderTtlMs: number;
  /** `kornak.leader_ttl` is left unset, instead of being set to `leaderTtlMs`. */
  readonly isLeaseDefault?: boolean;
  readonly retryTimeoutMs: number;
  /** Absent: etcd's default of 1 s. */
  readonly etcdElectionTimeoutMs?: number;
  /** Repeated throughout the run, and checked by invariant A3. */
  readonly disturbance?: Disturbance;
  /** Happens once, and is checked by invariant A5. `random` mixes such faults with the others. */
  readonly grayFault?: GrayFault | 'random';
  /** Happens once, and is checked by invariant A6. */
  readonly primaryCrash?: PrimaryCrash;
  /** Happens once, and is checked by invariant A10. */
  readonly sharedFault?: SharedFault;
  /** Happens once, and is checked by A11. */
  readonly mishap?: Mishap;
  /** During that fault, a synchronous standby loses power. One that returns does so in strict mode, without a spare. */
  readonly lostStandby?: 'stays-down' | 'returns';
  /** Repeated throughout the run, and checked by invariant A7. */
  readonly machinePause?: MachinePause;
  readonly pauseToleranceMs?: number;
  /** Mean time between agent upgrades. Absent: no upgrades. */
  readonly upgradesEveryMs?: number;
  /** Mean time between restarts of all agents that have given a failsafe grant. Absent: this happens only by chance. */
  readonly restartsUnderGrantEveryMs?: number;
  /** Those agents also lose their stored grants. */
  readonly losesGrantsAtRestart?: true;
  /** A short etcd outage comes first, which leaves a file with outdated grants. An agent without the file would wait anyway. */
  readonly hasEarlierGrant?: true;
  /** Extra time for each write of a failsafe grant, and for each answer to a request for one. */
  readonly grantWriteMs?: number;
  readonly grantAnswerMs?: number;
  /** Happens once, and is checked by invariant A8. */
  readonly plannedWork?: PlannedWork;
  /** Happens once, and is checked by invariant I12. */
  readonly libraryChange?: LibraryChange;
  /** One machine gets faults that are never repaired, which is checked by A12. They replace all other faults. */
  readonly badMachine?: BadMachine;
  /** A mishap in a cluster of any shape, which is checked by A13 and A14. It replaces all other faults. */
  readonly incident?: Required<Incident>;
  /** Happens once. */
  readonly electionRace?: ElectionRace;
  /** Happens once. */
  readonly divergedMember?: DivergedMember;

  /** A scenario happens once, and is checked by invariant A9. Random damage comes and goes throughout the run. */
  readonly pageDamage?: PageDamage;
  /** Mean time between voters returning with an empty disk. Absent: never. */
  readonly disksLostEveryMs?: number;
  /** The occasions on which WAL is damaged. Absent: never. */
  readonly walDamage?: readonly DamageKind[];
  /** Mean time between mistakes in a configuration file that void every reload. Absent: none. */
  readonly configMistakesEveryMs?: number;
  /** Clients send a cancel request when a commit takes too long. */
  readonly cancelsWaits?: true;
  /** Mean time between restores. Absent: none. */
  readonly restoresEveryMs?: number;
  /** Mean time between the steps of a restore. */
  readonly restoreStepMs?: number;
  readonly divergence: 'keep' | 'hold';
  readonly isFailsafe: boolean;
  readonly maximumLagBytes: number;
  readonly primaryStartTimeoutMs: number;
  readonly primaryRaceBackoffMs: number;
  readonly checksTimeline: boolean;
  /** Members bootstrap only on the operator's request. */
  readonly isBootstrapAsked: boolean;
  readonly loopWaitMs: number;
  /** Clocks run fast or slow by up to this fraction. */
  readonly clockError: number;
  readonly networkDelayMs: number;
  readonly lossRate: number;
  readonly slowRate: number;
  /** Share of watch events that are delayed while requests are answered normally. Absent: no extra delay. */
  readonly lateWatchRate?: number;
  /** Share of etcd's responses that are lost. */
  readonly lostAnswerRate: number;
  readonly behavior: PgBehavior;
  /** Whether members use a watchdog device, and whether a leader requires one. */
  readonly watchdog: WatchdogMode;
  /** Number of watchdog devices that cannot be opened. */
  readonly brokenWatchdogs: number;
  readonly clientCount: number;
  readonly thinkMs: number;
  /** Mean time between two faults. */
  readonly faultEveryMs: number;
  /** Mean duration of a temporary fault. */
  readonly faultLengthMs: number;
  /** Mean time between pauses of the processes on one machine. Absent: no pauses. */
  readonly pausesEveryMs?: number;
  /** A seed keeps its periods as a standby cluster, which a run with a mutant's options otherwise lacks. */
  readonly keepsStandbyPeriods?: true;
  /** Probability that a fault targets the leader instead of a random member. */
  readonly leaderBias: number;
  readonly memberSlotsTtlS: number;
  /** In the format of the `slots` setting. */
  readonly permanentSlots: Readonly<Record<string, unknown>>;
  /** `replicatefrom` by member. */
  readonly upstreams: ReadonlyMap<string, string | undefined>;
  readonly faults: ReadonlyMap<FaultKind, number>;
  /** How long a member with a stalled disk may remain the leader. Set it only in runs without other faults. */
  readonly leaderHangsMsMax?: number;
  /**
   * Maximum clock rate of the fencing mechanism: 1 for a watchdog without the guard, as no time daemon adjusts its
   * clock.
   */
  readonly fenceClockRateMax?: number;
  /** How long faults are injected before all of them are repaired. */
  readonly faultyMs: number;
  /** How long the cluster may then take to become healthy. */
  readonly healingMs: number;
}
