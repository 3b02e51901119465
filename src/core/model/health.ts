import type { Lsn } from './lsn.ts';
import { type Seen, unknown } from './seen.ts';

/** What a directory is for: the data directory, pg_wal (which may be elsewhere), PostgreSQL's own log, the agent's state. */
export type VolumeUse = 'data' | 'wal' | 'log' | 'state';

/**
 * ok: a write reached the disk. stalled: a write has not returned. readOnly: the file system is read-only. full: no space, or less
 * than one WAL segment. failing: any other error, such as a missing device.
 */
export type VolumeState = 'ok' | 'stalled' | 'readOnly' | 'full' | 'failing';

/** The health of one directory's file system, tested with a small write. */
export interface VolumeHealth {
  readonly use: VolumeUse;
  readonly path: string;
  readonly state: VolumeState;
  /** The boot-clock time at which this state began. For `stalled`, the time at which the write began. */
  readonly sinceMs: number;
  /** The space available to PostgreSQL's user; undefined if not measured yet. */
  readonly freeBytes: number | undefined;
  /** The operating system's error message. */
  readonly why: string | undefined;
}

/** A server error that fails the sessions of every role and database. */
export interface SessionFault {
  /** machine: any other error of the server's machine, such as a lack of processes or memory. It is only reported. */
  readonly kind: 'sharedMemory' | 'sharedCatalog' | 'lockTable' | 'machine';
  readonly why: string;
  /** Prepared transactions hold most of the locks, so a successor would get them at its promotion. */
  readonly isInherited?: boolean;
  /** The first and the last of the consecutive connections that it has failed. */
  readonly sinceMs: number;
  readonly lastMs: number;
}

/** How the server responds to new connections. All times are boot-clock times. */
export interface ServerHealth {
  /** When a new connection last got an answer to a statement. */
  readonly answeredMs: number | undefined;
  /** Since when new connections have had no response. Undefined if the last one got a response, even a refusal. */
  readonly silentSinceMs: number | undefined;
  /** Why new connections are refused, such as too many clients. A server that refuses them is not hung. */
  readonly refusal: string | undefined;
  readonly fault?: SessionFault | undefined;
  /** The last new connection got an error from the server that does not come from its load or its state, such as a refused login. */
  readonly rejects?: boolean;
  /** On a standby that rejects connections: whether its processes show that it is streaming. */
  readonly receivesWal?: boolean | undefined;
  /** On a standby that counts its locks: the replay position at the last new connection, if that worked and found room for locks. */
  readonly freeAtLsn?: Lsn | undefined;
  /** Since when commits have been waiting for a WAL flush that makes no progress; undefined if none are stuck. */
  readonly stuckSinceMs: number | undefined;
}

export interface LocalHealth {
  readonly server: ServerHealth;
  readonly storage: Seen<readonly VolumeHealth[]>;
  /** The space that the WAL's disk would have without temporary files. It is measured only while there are logical slots. */
  readonly walRoomBytes?: number | undefined;
  /** The number of processes that use the data directory without a postmaster. After a kill, these are the ones in state D. */
  readonly leftovers: number;
}

export const NO_SERVER_HEALTH: ServerHealth = {
  answeredMs: undefined,
  silentSinceMs: undefined,
  refusal: undefined,
  stuckSinceMs: undefined,
};

/** The state before the first health check. */
export const NO_HEALTH: LocalHealth = { server: NO_SERVER_HEALTH, storage: unknown('not checked yet'), leftovers: 0 };

/** Why a PostgreSQL server cannot serve as primary, as published to the other members. */
export type UnfitKind = 'hung' | 'stalled' | 'readOnly' | 'full' | 'failing';
