import type { Job, JobOutcome, JobProgress, ServerSettings } from '../core/model/job.ts';
import type { DivergenceRecord } from '../core/model/divergence-record.ts';
import type { RemoteServer, RemoteState } from '../core/model/inspection.ts';
import type { LocalPostgres, PostmasterId, Upstream } from '../core/model/local-postgres.ts';
import type { HistoryEntry } from '../core/model/cluster.ts';
import type { LogicalSlotWork } from '../core/model/logical-slot.ts';
import type { ArchiveUse } from '../core/model/plan.ts';
import type { Lsn } from '../core/model/lsn.ts';
import type { LoginTarget, RefusedLogin } from '../core/model/fitness.ts';
import type { CollationContext } from '../core/model/collations.ts';

/** Connects a job to its runner. */
export interface JobControl {
  /** Checked again just before the promote signal. If it returns false or times out, the server must not be promoted. */
  mayPromote(): Promise<boolean>;
  progress(progress: JobProgress): void;
  isCancelled(): boolean;
  /** The listener is called at most once, and immediately if the job is already cancelled. */
  onCancel(listener: () => void): void;
}

/** Tries this member's logins on other members. Refusals that repeat appear in later observations. */
interface LoginChecks {
  /** Starts the periodic try if it is due. It is due soon after this standby has lost its stream from `unreached`. */
  consider(targets: () => readonly LoginTarget[], unreached?: string): void;
  /** Returns the logins that are refused now, within a few seconds. Never rejects. */
  tryNow(targets: readonly LoginTarget[]): Promise<readonly RefusedLogin[]>;
}

/** Stops and continues the postmaster alone. Nothing here blocks, and a postmaster that has exited is ignored. */
interface PostmasterSuspension {
  suspend(postmaster: PostmasterId): void;
  resume(postmaster: PostmasterId): void;
  isSuspended(postmaster: PostmasterId): boolean;
}

/** Observes and controls the local PostgreSQL. It makes no decisions. */
export interface Postgres {
  readonly logins?: LoginChecks;
  readonly suspension?: PostmasterSuspension;
  /** Receives what the check of this member's collations must know about the others. */
  readonly collations?: { noteCluster(context: CollationContext): void };
  /** Returns a complete, fresh observation within `budgetMs`. Parts that timed out are `unknown`. Never throws. */
  observe(budgetMs: number): Promise<LocalPostgres>;
  /** The listener is called when the postmaster exits, the connection or the WAL receiver is lost, or a standby catches up. */
  onChange(listener: (what: string) => void): void;
  /** Whether this postmaster has exited or was killed. Cheap enough for every health check, and never blocks. */
  hasExited?(postmaster: PostmasterId): boolean;
  /** Runs one job to its end. A cancelled job ends soon, as failed. The deadline is a boot-clock time. Never throws. */
  run(job: Job, control: JobControl, deadlineMs: number): Promise<JobOutcome>;
  /**
   * Writes the configuration files and reloads a running server. Success means that it was signaled, not that the settings are in
   * effect.
   */
  applySettings(settings: ServerSettings, budgetMs: number): Promise<JobOutcome>;
  createSlot(name: string, budgetMs: number): Promise<JobOutcome>;
  /** Fails if the slot is in use, unless it is a logical one and `endsConsumer` is set. */
  dropSlot(name: string, budgetMs: number, endsConsumer?: boolean): Promise<JobOutcome>;
  /** Advances physical slots to these positions, but never beyond the server's own WAL. */
  advanceSlots(to: Readonly<Record<string, Lsn>>, budgetMs: number): Promise<JobOutcome>;
  /**
   * Starts creating and advancing logical slots, which may wait for clients' transactions. Does nothing while earlier work is
   * running. The results appear in later observations, as slots and broken slots.
   */
  tendLogicalSlots(work: readonly LogicalSlotWork[]): void;
  /** While this is on, a standby's health checks also report `ServerHealth.freeAtLsn`. */
  countLocks?(isOn: boolean): void;
  /** Acts in the background, and only on the restore_command of Kornak's own backups. */
  useArchive?(use: ArchiveUse): void;
  /** Takes `Plan.leaderTimeline` in each cycle. */
  noteLeaderTimeline?(timeline: number | undefined): void;
  /** Resumes paused WAL replay on a standby. */
  resumeReplay(budgetMs: number): Promise<JobOutcome>;
  /** Durably writes or removes the file that `LocalPostgres.pauseNoted` reports. */
  notePause(paused: boolean, budgetMs: number, member: string): Promise<JobOutcome>;
  /**
   * Sends SIGKILL to the postmaster, then to every process that uses the data directory. Succeeds when none is left. Writes
   * standby.signal, so that a manual start is read-only.
   */
  kill(budgetMs: number): Promise<JobOutcome>;
  /** The flush position of a running primary, for the `SyncMark` that follows a new setting. */
  flushLsn(budgetMs: number): Promise<Lsn | undefined>;
  /** Connects to another member's PostgreSQL as the replication user. Never throws. */
  inspect(address: Upstream, budgetMs: number): Promise<RemoteServer>;
  /** Connects to a server of another cluster as the replication user. Never throws. */
  remoteState?(address: Upstream, budgetMs: number): Promise<RemoteState>;
  /** The divergence records, oldest first. Rejects if they cannot be read. */
  divergences(): Promise<readonly DivergenceRecord[]>;
  /** Why the data directory could not be replaced. Checked before a healthy server is stopped for a reinitialization. */
  reinitializeObstacle?(removesData: boolean): Promise<string | undefined>;
  /** Deletes the saved data of a divergence, but keeps its record. Undefined if there is no such record; rejects if deletion fails. */
  discardDivergence(id: string): Promise<DivergenceRecord | undefined>;
  /** Rows of the newest history file, oldest first; empty on timeline 1. */
  timelineHistory(budgetMs: number): Promise<readonly HistoryEntry[]>;
}
