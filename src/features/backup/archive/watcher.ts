// Follows the local server and the repository.
import { join } from 'node:path';
import pLimit from 'p-limit';
import { locationOf } from '../../../config/features/backup-repository.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { atMost, type Deadline, poll } from '../../../system/deadline.ts';
import { isDropping } from '../../disk/wal-backlog.ts';
import { featureProblem } from '../../host/problem-of.ts';
import { backlogLimit } from '../member/pair-scripts.ts';
import {
  type ArchiveProgress,
  archivingProblem,
  readArchiveProgress,
  readServerFacts,
  type ServerFacts,
} from '../member/server-facts.ts';
import type { RepositorySetup } from '../member/repository-setup.ts';
import { stanzaOf } from '../../repository/pgbackrest/config.ts';
import { problemFromOutput } from '../../repository/pgbackrest/failure.ts';
import { ListingFailure } from '../../repository/pgbackrest/archive.ts';
import type { Catalog } from '../../repository/coverage.ts';
import type { BackupEntry } from '../../repository/status.ts';
import { type Lacking, pushHeldFiles } from './fill.ts';
import { inspect, type Inspection, readBackups } from './inspect.ts';
import { SavedScan } from './saved-scan.ts';
import { assertWritable, isSuspended, resumeArchiving, suspensionProblem } from './suspension.ts';

const INSPECT_EVERY_MS = { primary: 60_000, replica: 300_000, failing: 5_000 };
/** Reading a slow repository may take no more than this share of the time. */
const INSPECT_SHARE = 1 / 10;
/** For this long after a promotion, a replica that has not answered is asked again soon. */
const URGENT_MS = 600_000;
const ARCHIVE_MS = 30_000;
/** Well within the time that the primary waits for an answer. */
const SUPPLY_MS = 20_000;
const POLL_MS = 100;
const ARCHIVER_RETRY_MS = 5_000;
const SQL_MS = 5_000;

function pauseAfter({ awaited, archivedLsn }: Inspection, tookMs: number, primaryForMs: number): number {
  if (awaited !== undefined && primaryForMs < URGENT_MS) return Math.max(INSPECT_EVERY_MS.failing, tookMs);
  return Math.max(INSPECT_EVERY_MS[archivedLsn === undefined ? 'replica' : 'primary'], tookMs / INSPECT_SHARE);
}

export class Watcher {
  readonly #setup: RepositorySetup;
  facts: ServerFacts | undefined;
  /** Only on a primary that archives into the repository. */
  progress: ArchiveProgress | undefined;
  inspection: Inspection | undefined;
  /** When the first inspection since the last successful one began. */
  unreadSinceMs: number | undefined;
  #wouldArchive = false;
  #wokenAtMs = Number.NEGATIVE_INFINITY;
  #serverProblem: Problem | undefined;
  #repositoryProblem: Problem | undefined;
  #promoted: { readonly timeline: number; readonly atMs: number } | undefined;
  /** The repository and timeline that `inspection` describes. */
  #described: string | undefined;
  #inspected: { readonly situation: string; readonly nextAtMs: number } | undefined;
  readonly betweenInspections = pLimit(1);
  readonly #lacking: Lacking = new Map();
  readonly #scan: SavedScan;
  #isSupplying = false;

  constructor(setup: RepositorySetup) {
    this.#setup = setup;
    this.#scan = new SavedScan(setup);
  }

  /** Why this member cannot archive and back up. */
  get problem(): Problem | undefined {
    return this.#setup.problem ?? this.#serverProblem ?? this.#repositoryProblem;
  }

  /** Why an old part of the archive cannot be checked for gaps. That prevents no backup. */
  get scanProblem(): Problem | undefined {
    return this.#scan.problem;
  }

  /** PostgreSQL runs, and archives into the repository when it is the primary. */
  get isArchiving(): boolean {
    return this.#setup.isConfigured && this.facts !== undefined && this.#serverProblem === undefined;
  }

  /** Stays true while PostgreSQL does not answer, so that one slow query does not release the WAL. */
  get keepsWal(): boolean {
    return this.#setup.isConfigured && this.#wouldArchive;
  }

  /** `inspection` describes the current repository and timeline. */
  get isInspected(): boolean {
    return this.#described === this.#target();
  }

  /** Throws KornakError unless this member can back up now. */
  assertReady(): ServerFacts {
    const { facts } = this;
    const problem = this.#setup.problem ?? this.#serverProblem;
    if (problem !== undefined) throw new KornakError(problem);
    if (facts !== undefined) return facts;
    throw new KornakError(
      BACKUP_ERRORS.notReady({ member: this.#setup.context.name, detail: 'PostgreSQL does not answer' }),
    );
  }

  async readServer(): Promise<void> {
    const { context, member } = this.#setup;
    const isRunning = member.status()?.state === 'running';
    const facts = isRunning ? await readServerFacts(member).catch(() => undefined) : undefined;
    if (facts !== undefined) {
      const isStandbyCluster = context.cluster().view?.config.value?.standbyCluster !== undefined;
      const problem = isStandbyCluster ? BACKUP_ERRORS.standbyCluster() : archivingProblem(facts, this.#setup.feature);
      this.#wouldArchive = problem === undefined;
      this.#serverProblem = problem ?? this.#setup.holdProblem;
    }
    this.progress = facts && (await this.#readProgress(facts));
    this.facts = facts;
  }

  async #readProgress(facts: ServerFacts): Promise<ArchiveProgress | undefined> {
    const { context, member, isPrimary } = this.#setup;
    const { timeline } = facts;
    if (!isPrimary || timeline === undefined || this.#serverProblem !== undefined) return undefined;
    if (timeline !== this.#promoted?.timeline) this.#promoted = { timeline, atMs: context.clock.bootMs() };
    const spoolDir = join(context.dir, 'spool/archive', stanzaOf(context.settings(), context.scope), 'out');
    let progress = await readArchiveProgress(member.dataDir, spoolDir, facts, this.#setup.isPaired);
    // PostgreSQL takes a dropped file for a success.
    if (await isDropping(member.stateDir, facts.archiver.last_archived_wal))
      progress = { ...progress, status: { ...progress.status, failing: true } };
    // pgBackRest deletes its error file when it tries again.
    const isSameFailure = progress.status.failing && this.progress?.status.failing === true;
    return isSameFailure ? { ...progress, output: progress.output ?? this.progress?.output } : progress;
  }

  /** Archives those of the WAL segments that this member has, or as many as it can in time. Returns their names. */
  async supply(files: readonly string[]): Promise<readonly string[]> {
    if (this.#isSupplying) throw new KornakError(BACKUP_ERRORS.busy({ detail: 'an earlier request for WAL' }));
    this.#isSupplying = true;
    try {
      await this.readServer();
      return await pushHeldFiles(this.#setup, this.assertReady(), files, this.#setup.deadline(SUPPLY_MS));
    } finally {
      this.#isSupplying = false;
    }
  }

  /** Reads the repository now, after any inspection that is running. Rejects with KornakError. */
  inspect({ startsOver = false, catchesUp = false } = {}): Promise<Inspection> {
    return this.betweenInspections(() => this.#inspect(startsOver, catchesUp));
  }

  /** The last inspection, or a new one if that has failed or describes another repository or timeline. */
  async latest(): Promise<Inspection> {
    const isValid = this.isInspected && this.#repositoryProblem === undefined;
    return (isValid ? this.inspection : undefined) ?? (await this.inspect());
  }

  /** Like `inspect`, but first lists the chosen directories of the archive again. Other inspections go on meanwhile. */
  async recheck(choose: (catalog: Catalog) => readonly string[], deadline: Deadline): Promise<Inspection> {
    const { catalog } = await this.latest();
    await this.#scan.recheck(catalog, choose(catalog), deadline);
    return this.inspect();
  }

  /** Reads the backups, also if the archive cannot be listed. Inspects only a repository that may need a repair. */
  async backups(startsOver = false): Promise<readonly BackupEntry[]> {
    const isWorking = this.isInspected && this.problem === undefined && !isSuspended(this.#setup);
    if (startsOver || !isWorking || this.#setup.state.has_backups !== true)
      await this.inspect({ startsOver }).catch((error: unknown) => {
        if (!(error instanceof ListingFailure)) throw error;
      });
    return this.betweenInspections(() => readBackups(this.#setup, this.assertReady(), this.inspection));
  }

  /** After a change, or when the last inspection is old. */
  get isInspectionDue(): boolean {
    return this.facts !== undefined && (this.#isInspectionOld() || this.#inspected?.situation !== this.#situation());
  }

  /** Call it often. */
  async inspectIfDue(): Promise<void> {
    if (this.isInspectionDue)
      await this.inspect({ catchesUp: this.#isInspectionOld() && this.isInspected }).catch(() => undefined);
  }

  #isInspectionOld(): boolean {
    return this.#setup.context.clock.bootMs() >= (this.#inspected?.nextAtMs ?? 0);
  }

  #target(): string {
    return `${this.#setup.id} ${this.#setup.context.cluster().view?.initialize.value} ${this.progress === undefined ? 'replica' : this.facts?.timeline}`;
  }

  #situation(): string {
    const { keys } = this.#setup.context;
    const shared = this.progress === undefined ? keys.get('state')?.revision : this.progress.status.failing;
    return `${this.#target()} ${shared} ${isSuspended(this.#setup)} ${this.#setup.revision} ${this.#setup.problem?.code}`;
  }

  async #inspect(startsOver: boolean, catchesUp: boolean): Promise<Inspection> {
    const { clock } = this.#setup.context;
    await this.readServer();
    const situation = this.#situation();
    const target = this.#target();
    const startedAtMs = clock.bootMs();
    const { facts, progress } = this;
    if (target !== this.#described) this.#lacking.clear();
    let pauseMs = INSPECT_EVERY_MS.failing;
    const wasSuspended = this.#isResumable();
    this.unreadSinceMs ??= startedAtMs;
    try {
      const promotedAtMs = this.#promoted?.atMs ?? 0;
      const inspection = await inspect(this.#setup, {
        facts,
        archivedLsn: progress?.archivedLsn,
        promotedAtMs,
        startsOver,
        lacking: this.#lacking,
        scan: this.#scan,
        catchesUp,
      });
      const hadFailed = this.#repositoryProblem !== undefined || this.#described !== target;
      this.inspection = inspection;
      this.#repositoryProblem = undefined;
      this.#described = target;
      this.unreadSinceMs = undefined;
      if (wasSuspended) await this.#resume();
      else pauseMs = pauseAfter(inspection, clock.bootMs() - startedAtMs, startedAtMs - promotedAtMs);
      if (hadFailed && progress !== undefined) await this.#wakeArchiver();
      return inspection;
    } catch (error) {
      this.#noteFailure(error, target);
      throw error;
    } finally {
      this.#inspected = { situation, nextAtMs: clock.bootMs() + pauseMs };
    }
  }

  #noteFailure(error: unknown, target: string): void {
    this.#repositoryProblem = featureProblem('backup', error);
    if (target !== this.#described) this.inspection = undefined;
    // The repository has answered, so a running backup must not be stopped.
    if (error instanceof ListingFailure) this.unreadSinceMs = undefined;
  }

  #isResumable(): boolean {
    return isSuspended(this.#setup) && this.progress !== undefined;
  }

  /** Waits until PostgreSQL has released the old backlog, which would suspend the repository again. */
  async #resume(): Promise<void> {
    await assertWritable(await this.#setup.repository(), this.#setup.deadline(ARCHIVE_MS));
    await this.readServer();
    const status = this.progress?.status;
    if (status === undefined) return;
    if (status.failing || status.lag_bytes <= backlogLimit(this.#setup.context.settings()) / 2)
      await resumeArchiving(this.#setup);
  }

  /** The archiver sleeps for a minute after it has failed, as it does until the stanza exists. */
  async #wakeArchiver(): Promise<void> {
    // It may have failed during the inspection, or on a history file, which `progress` does not count.
    const facts = await readServerFacts(this.#setup.member).catch(() => this.facts);
    if (facts?.archiver.failing !== true) return;
    this.#wokenAtMs = this.#setup.context.clock.bootMs();
    await this.#switchWal().catch(() => undefined);
  }

  async #switchWal(): Promise<void> {
    await this.#setup.member.sql({ timeoutMs: SQL_MS }, async (query) => {
      // An empty segment is not switched.
      await query("SELECT pg_create_restore_point('kornak_backup')::text");
      await query('SELECT pg_switch_wal()::text');
    });
  }

  /** Waits a limited time until everything written so far is archived. Throws KornakError if archiving fails. */
  async archiveCurrentWal(deadline: Deadline): Promise<void> {
    const { facts, progress } = this;
    if (progress === undefined || facts === undefined) return;
    await this.#switchWal();
    const hasEnded = async (): Promise<true | undefined> => {
      await this.readServer();
      const { archivedLsn = 0n, status } = this.progress ?? {};
      // The archiver tries three times before it gives up.
      const hasGivenUp = status?.failing === true && status.failed_count >= progress.status.failed_count + 3;
      return archivedLsn > facts.position || hasGivenUp || undefined;
    };
    await poll(hasEnded, POLL_MS, atMost(deadline, ARCHIVE_MS));
    const problem = this.#archiveFailure();
    if (problem !== undefined) throw new KornakError(problem);
  }

  get archiveProblem(): Problem | undefined {
    const isRetrying = this.#setup.context.clock.bootMs() - this.#wokenAtMs < ARCHIVER_RETRY_MS;
    return isRetrying ? suspensionProblem(this.#setup) : this.#archiveFailure();
  }

  #archiveFailure(): Problem | undefined {
    const { context } = this.#setup;
    const { status, output } = this.progress ?? {};
    if (status?.failing !== true || isSuspended(this.#setup)) return suspensionProblem(this.#setup);
    const place = { location: locationOf(context.settings()), stanza: stanzaOf(context.settings(), context.scope) };
    const cause = output === undefined ? undefined : problemFromOutput(place, 'archive-push', output);
    if (cause?.code === BACKUP_ERRORS.repositoryFull.code) return cause;
    const waiting = `segments waiting: ${status.lag_segments}, the oldest for ${status.lag_seconds} s`;
    const detail = cause === undefined ? waiting : `${cause.message}; ${waiting}`;
    return BACKUP_ERRORS.archivingFails({ member: context.name, detail });
  }
}
