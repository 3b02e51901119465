import type { FollowTarget, ServerSettings } from '../../src/core/model/job.ts';
import type { ControlState, LostFiles, UnfinishedWork } from '../../src/core/model/local-postgres.ts';
import type { LogicalSlot } from '../../src/core/model/logical-slot.ts';
import { contains, type WalEnd } from './wal.ts';

/** The system identifier of a data directory that was copied from another cluster. */
export const FOREIGN_SYSTEM_ID = '7555000000000000005';

/** A replication slot on a disk. */
export interface SimSlot {
  /** undefined: physical. */
  readonly logical: Omit<LogicalSlot, 'name'> | undefined;
  restartLsn: number | undefined;
  isLost: boolean;
}

/** The contents of a data directory. Its WAL is flushed, so it survives every crash, unless it is damaged. */
export interface ClusterFiles {
  readonly systemId: string;
  log: WalEnd;
  control: ControlState;
  /** The start of the last checkpoint record, on its own branch. */
  checkpoint: WalEnd;
  /** The minimum position that a standby has replayed. Only its WAL shows what it received beyond that. */
  minRecoveryEnd: WalEnd;
  standbySignal: boolean;
  /** A base backup that has never been started. */
  backupLabel: boolean;
  settings: ServerSettings;
  follow: FollowTarget | undefined;
  /** WAL before this position has been removed here. */
  walFrom: number;
  /** The postmaster removed its pid file after the crash of a backend. */
  exitedAfterCrash?: boolean;
  /** Replay found no room in the lock table. */
  exitedForLocks?: boolean;
  /** A table has a page with a wrong checksum, and the agent knows it. */
  pageDamage?: 'found' | 'failed a clone' | undefined;
  /** The next shutdown loses its WAL senders, and then switches segments. */
  switchesAlone?: boolean;
  /** Where the WAL ended before the switch that precedes the checkpoint. */
  switchLsn?: number | undefined;
  /** A step before pg_rewind fails. */
  blocksRewind?: boolean;
  /** The running standby cannot replay beyond this. After a restart, its WAL ends here. */
  readableUntil?: WalEnd | undefined;
  /** The upstream sent garbage after this position. Unlike other damage, it was never readable anywhere. */
  garbledFrom?: WalEnd | undefined;
  /** Files that recovery needs are missing, so no server starts on this directory or on a copy of it. */
  isIncomplete?: boolean;
  /** The directory of a database is missing, which does not prevent a start. An agent notices that only on a running primary. */
  lacksDatabase?: true | undefined;
  /** Its pages have no checksums. */
  lacksChecksums?: boolean;
  /** The agent has found that the primary went backwards. */
  isAhead?: boolean;
  /** The check of the WAL cannot run. */
  failsWalCheck?: boolean;
  /** Replay meets a damaged record during the next promotion. */
  damageAtPromotion?: (() => void) | undefined;
  readonly slots: Map<string, SimSlot>;
}

export type DiskFaultKind = 'stalled' | 'readOnly' | 'full';

/** A disk fault and the simulation time at which it began. */
export interface DiskFault {
  readonly kind: DiskFaultKind;
  readonly sinceMs: number;
}

export interface Disk {
  /** undefined: the data directory is empty. */
  files: ClusterFiles | undefined;
  /** The marker kept beside the data directory while an interrupted job would leave it unusable. */
  unfinished: UnfinishedWork | undefined;
  /** The directory that a restore has moved away, and puts back unless it commits. */
  kept?: Pick<Disk, 'files' | 'unfinished' | 'isTorn'> | undefined;
  lastError: string | undefined;
  /** The directory really is half old and half new, whether or not the marker says so. */
  isTorn: boolean;
  /** The divergence records written before WAL was discarded. */
  readonly records: DivergenceNote[];
  /** There is no room to archive diverged WAL. */
  isTight: boolean;
  fault: DiskFault | undefined;
  /** Operations that resume when the disk is no longer stalled. */
  waiting: (() => void)[];
  /** An agent has recorded maintenance mode on this disk. */
  pauseNoted: boolean;
  /** A configuration file has a mistake that voids every reload and prevents a start. */
  hasConfigMistake?: boolean;
  /** A bootstrap leaves its server running. */
  hasPostBootstrap?: boolean;
  /** The server that was running before the cluster had a leader. */
  firstPid?: number | undefined;
  /** How long a restarted standby replays this WAL. Absent: a random time. */
  replayMs?: number;
  /** What is wrong with PostgreSQL's installation or configuration. A new clone does not repair it. */
  readonly defects: Set<Defect>;
  /** The agent's record that files were deleted or replaced under a running server. */
  lostFiles?: LostFiles | undefined;
  /** The files that the record describes. It ends if they return. */
  lostCopy?: ClusterFiles | undefined;
  /** How long a clone takes over this machine's slow link. */
  slowCloneMs?: number;
}

/**
 * unreadable: the programs are missing, or the agent cannot read pg_control. refuses-remote: pg_hba.conf admits only the agent.
 * refuses-all: it admits nobody.
 */
export type Defect = 'unreadable' | 'start-fails' | 'promotion-fails' | 'refuses-remote' | 'refuses-all';

export interface DivergenceNote {
  readonly id: string;
  readonly end: WalEnd;
  readonly verdict: 'none' | 'diverged';
  isHeld: boolean;
}

export function emptyDisk(): Disk {
  return {
    files: undefined,
    unfinished: undefined,
    lastError: undefined,
    isTorn: false,
    records: [],
    isTight: false,
    fault: undefined,
    waiting: [],
    pauseNoted: false,
    defects: new Set(),
  };
}

export function newFiles(systemId: string, log: WalEnd, settings: ServerSettings): ClusterFiles {
  return {
    systemId,
    log,
    control: 'shut down',
    checkpoint: log,
    minRecoveryEnd: log,
    standbySignal: false,
    backupLabel: false,
    settings,
    follow: undefined,
    walFrom: 0,
    slots: new Map(),
  };
}

/** The WAL that a voter could provide. An unfinished data directory has none. */
export function heldBy(disk: Disk): WalEnd | undefined {
  const { unfinished, files } = disk.kept ?? disk;
  return unfinished === undefined ? files?.log : undefined;
}

/** Whether PostgreSQL refuses new connections from other machines. */
export function refusesLogins({ defects }: Disk): boolean {
  return defects.has('refuses-remote') || defects.has('refuses-all');
}

export function holds(disk: Disk, commit: WalEnd): boolean {
  const log = heldBy(disk);
  return log !== undefined && contains(log, commit);
}
