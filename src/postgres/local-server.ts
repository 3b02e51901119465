import { reasonOf } from '../core/basics/thrown.ts';
import type { HistoryEntry } from '../core/model/cluster.ts';
import type { DivergenceRecord } from '../core/model/divergence-record.ts';
import { type LocalHealth, NO_SERVER_HEALTH } from '../core/model/health.ts';
import type { Job, JobOutcome, ServerSettings } from '../core/model/job.ts';
import type { LogicalSlotWork } from '../core/model/logical-slot.ts';
import type { RemoteServer, RemoteState } from '../core/model/inspection.ts';
import type { LocalPostgres, PostmasterId, SqlStatus, Upstream } from '../core/model/local-postgres.ts';
import type { Lsn } from '../core/model/lsn.ts';
import type { ArchiveUse } from '../core/model/plan.ts';
import { known, type Seen, seen, unknown } from '../core/model/seen.ts';
import { POSTGRES_ERRORS } from '../errors/postgres.ts';
import type { JobControl, Postgres } from '../ports/postgres.ts';
import { Installation } from './access/programs/installation.ts';
import { failureText, outcomeOf, preparing, withHint } from './access/base/problems.ts';
import { CatchUpWatch } from './observe/status/catch-up-watch.ts';
import { ConfigurationFiles } from './access/conf/configuration-files.ts';
import { CONTROL_FRESH_MS, DataDirectoryReader } from './access/data/data-directory.ts';
import { atMost, type Deadline, deadlineIn, isOver } from '../system/deadline.ts';
import { Disks, type DisksState } from './observe/storage/disks.ts';
import type { DirectoryFacts } from './disk/protocol.ts';
import { SavedData } from './jobs/directories/saved-data.ts';
import { ArchiveShortcut } from './access/wal/archive-shortcut.ts';
import { newestHistory } from './access/formats/history-file.ts';
import { JobFailure } from './access/base/job-failure.ts';
import { runWatched } from './jobs/run/run-watched.ts';
import { WorkWatch } from './observe/status/work-watch.ts';
import { isLoginRefusal, loginRefusal } from './access/sql/login-refusal.ts';
import { serverProcesses } from './access/processes/kill-server.ts';
import { POSTMASTER_SUSPENSION } from './access/processes/suspend-postmaster.ts';
import { endLeftOvers } from './access/processes/left-overs.ts';
import type { PostgresOptions } from './access/base/options.ts';
import { Postmaster } from './access/programs/postmaster.ts';
import { ReceiverWatch, withStream } from './access/processes/receiver-process.ts';
import { RefusedReceiver } from './observe/health/refused-receiver.ts';
import { TroubleWatch } from './observe/health/trouble-watch.ts';
import { isReady, isStarting } from './access/processes/server-phase.ts';
import { OneAtATime } from '../system/one-at-a-time.ts';
import { isDeadOrDying, isSameProcess } from '../system/process-table.ts';
import { fenceServer } from './jobs/server/fence-server.ts';
import { endArchiving, endArchivingAtExit } from './jobs/archiving/last-archiving.ts';
import { LogicalSlotTender } from './jobs/slots/logical-slot-tender.ts';
import { advancePhysicalSlots, createPhysicalSlot, dropSlot, dropSlotInUse } from './jobs/slots/physical-slots.ts';
import { isPauseNoted, nameInPauseNote, notePause } from './access/data/pause-note.ts';
import { inspectRemote, remoteState } from './observe/status/inspect-remote.ts';
import { localPlace, replicationPlace } from './access/sql/sql-places.ts';
import { cannotConnectNow, type Sql } from './access/sql/sql-connection.ts';
import { BriefWork } from './jobs/run/brief-work.ts';
import { StatusReader } from './observe/status/status-reader.ts';
import { ChecksumWatch } from './observe/health/checksum-watch.ts';
import { ServerProbe } from './observe/health/server-probe.ts';
import { SmartShutdown } from './observe/health/smart-shutdown.ts';
import { manualPromotionOf } from './observe/status/manual-promotion.ts';
import { jobHas, RELOADING_JOBS } from '../core/model/job-kinds.ts';
import { AheadWatch } from './observe/health/ahead-watch.ts';
import { LastData } from './observe/storage/last-data.ts';
import { LostFilesWatch } from './observe/storage/lost-files-watch.ts';
import { isCrashedPrimary } from '../core/recovery/divergence.ts';
import { FitnessChecks } from './fitness-checks.ts';
import { BacklogArchiver } from './jobs/archiving/backlog-archiver.ts';

const LOOK_MS = 1_000;
const UNRESPONSIVE = POSTGRES_ERRORS.fileSystemUnresponsive();

/** The adapter for the PostgreSQL server that this agent manages. */
export class LocalServer implements Postgres {
  readonly suspension: typeof POSTMASTER_SUSPENSION = POSTMASTER_SUSPENSION;
  readonly #options: PostgresOptions;
  readonly #postmaster: Postmaster;
  readonly #receivers: ReceiverWatch;
  readonly #catchUp: CatchUpWatch;
  readonly #reader: StatusReader;
  readonly #directory: DataDirectoryReader;
  readonly #configuration: ConfigurationFiles;
  readonly #logicalSlots: LogicalSlotTender;
  readonly #listeners: ((what: string) => void)[] = [];
  readonly #disks: Disks;
  readonly #fitness: FitnessChecks;
  readonly #checksums: ChecksumWatch;
  readonly #probe: ServerProbe | undefined;
  /** Separate queues for operations that touch the disks, because each kind can hang on its own. */
  readonly #looks = new OneAtATime();
  readonly #reads = new OneAtATime();
  readonly #asks = new OneAtATime();
  readonly #writes = new OneAtATime();
  readonly #saved: SavedData;
  readonly #lastData = new LastData();
  #pidFile: string | undefined;
  #logs: Pick<DirectoryFacts, 'hasLogList' | 'logBytes'> = { hasLogList: true };
  readonly #installation: Installation;
  #running: AbortController | undefined;
  #lastError: string | undefined;
  #loginRefused: string | undefined;
  #refusesConnections = false;
  #hasKilledLeftovers = false;
  readonly #trouble: TroubleWatch;
  readonly #ahead: AheadWatch;
  readonly #lostFiles: LostFilesWatch;
  #jobKind: Job['kind'] | undefined;
  readonly #refused: RefusedReceiver;
  readonly #work: WorkWatch;
  readonly #archive: ArchiveShortcut;
  readonly #brief: BriefWork;
  readonly #backlog: BacklogArchiver;
  readonly #smartShutdown: SmartShutdown;

  #pausedAs: string | undefined;

  constructor(options: PostgresOptions) {
    this.#options = options;
    this.#pausedAs = nameInPauseNote(options);
    this.#postmaster = new Postmaster(options, () => this.#notifyOutside('stop', 'the postmaster exited'));
    this.#receivers = new ReceiverWatch(options.clock, () => this.#notifyOutside('cutOff', 'the WAL receiver exited'));
    const onLost = (): void => this.#notify('the connection to the server was lost');
    this.#configuration = new ConfigurationFiles(
      options,
      () => this.collations.rejectedRoles,
      () => this.collations.isElected,
    );
    this.#reader = new StatusReader(options, this.#configuration, this.#receivers, onLost);
    this.#catchUp = new CatchUpWatch(options.clock, this.#reader, () => this.#notify('a standby caught up'));
    this.#archive = new ArchiveShortcut(options, () => this.#reader.archiveSettings);
    this.#directory = new DataDirectoryReader(options);
    this.#installation = new Installation(options);
    this.#trouble = new TroubleWatch(options, () => this.#installation.known);
    this.#ahead = new AheadWatch(options, this.#installation, (what) => this.#notify(what));
    this.#lostFiles = new LostFilesWatch(options, (what) => this.#notify(what));
    this.#refused = new RefusedReceiver(options.clock);
    this.#work = new WorkWatch(options.clock);
    this.#logicalSlots = new LogicalSlotTender(options, () => this.#notify('logical slots were updated'));
    this.#backlog = new BacklogArchiver(options);
    this.#saved = new SavedData(options);
    this.#smartShutdown = new SmartShutdown(options);
    this.#checksums = new ChecksumWatch(options);
    const isWatched = options.diskProgram !== undefined;
    const postmasterNow = (): PostmasterId | undefined => this.#postmaster.find();
    const standing = (postmaster: PostmasterId): Sql => this.#reader.sql(postmaster);
    this.#probe = isWatched ? new ServerProbe(options.clock, localPlace(options), postmasterNow, standing) : undefined;
    this.#probe?.follow(this.#lostFiles.checkDatabases);
    this.#brief = new BriefWork(options, (postmaster = postmasterNow()) => postmaster && standing(postmaster));
    const state = (): DisksState => this.#disksState(postmasterNow());
    this.#disks = new Disks(options, state, (what) => this.#notify(what));
    this.#fitness = new FitnessChecks(options, this.#disks, this.#installation, (what) => this.#notify(what));
  }

  get logins(): FitnessChecks['logins'] {
    return this.#fitness.logins;
  }

  get collations(): FitnessChecks['collations'] {
    return this.#fitness.collations;
  }

  async observe(budgetMs: number): Promise<LocalPostgres> {
    const deadline = deadlineIn(this.#options.clock, budgetMs);
    await this.#endLeftOvers(deadline);
    const before = this.#postmaster.find();
    const [early, first] = await Promise.all([this.#data(before, deadline), this.#sql(before, deadline)]);
    // The pid file that was just read may reveal a new postmaster. The status of one that has exited no longer applies.
    const postmaster = this.#postmaster.find();
    // A running server's pg_control may come from the cache, and could hide the crash of a member that was just promoted.
    const data = before !== undefined && postmaster === undefined ? await this.#data(undefined, deadline) : early;
    const status = isSameProcess(before, postmaster) ? first : await this.#sql(postmaster, deadline);
    const sql = this.#refused.filter(status, await this.#trouble.lookAgain(deadline));
    if (postmaster !== undefined && sql.kind === 'seen') this.#catchUp.consider(postmaster, sql.value);
    const starting = postmaster !== undefined && sql.kind === 'unknown' && isStarting(this.#pidFile);
    this.#disks.note(this.#disksState(postmaster), sql);
    this.#backlog.consider(known(sql), this.#installation.known);
    const brokenSlots = this.#logicalSlots.broken(postmaster);
    const server = { data, postmaster, sql };
    const found = await this.#trouble.consider(server, this.#reader.waitsForWal, this.#logs, deadline);
    const trouble = this.#ahead.consider({ data, sql }, found);
    this.#lostFiles.consider(server);
    this.#considerShutdown(server);
    const work = this.#work.consider({ postmaster, sql, starting: starting || this.#refusesConnections });
    return {
      data,
      postmaster,
      starting,
      recovers: this.#refusesConnections && isReady(this.#pidFile),
      work,
      manualPromotion: manualPromotionOf({ data, starting, work }, this.#installation.known, this.#options),
      sql,
      exitedAfterCrash: postmaster === undefined && isCrashedPrimary(data) && this.#postmaster.exitedByItself(),
      isAheadOfPrimary: this.#ahead.isAhead,
      lostFiles: this.#lostFiles.found,
      lastError: this.#lastError,
      loginRefused: this.#loginRefused,
      trouble,
      health: this.#health(postmaster),
      fitness: this.#fitness.consider(server, this.#jobKind, this.#configuration),
      brokenSlots,
      slotsWithoutWal: this.#logicalSlots.withoutWal(sql),
      pauseNoted: isPauseNoted(this.#options),
      pausedAs: this.#pausedAs,
    };
  }

  onChange(listener: (what: string) => void): void {
    this.#listeners.push(listener);
  }

  hasExited(postmaster: PostmasterId): boolean {
    return isDeadOrDying(postmaster);
  }

  async run(job: Job, control: JobControl, deadlineMs: number): Promise<JobOutcome> {
    const abort = new AbortController();
    this.#running = abort;
    const { clock } = this.#options;
    const deadline: Deadline = { clock, atMs: deadlineMs, signal: abort.signal };
    // The job may change the directory, so drop the cached state. Also wait for any pending write from a kill.
    this.#lastData.forget();
    await this.#writes.run(() => Promise.resolve(), deadline);
    // A server may have been started by hand since the last observation.
    if (this.#postmaster.find() === undefined) await this.#look(atMost(deadline, LOOK_MS)).catch(() => undefined);
    control.onCancel(() => abort.abort());
    this.#jobKind = job.kind;
    if (RELOADING_JOBS.has(job.kind)) this.#fitness.reloads.expectReload();
    if (job.kind === 'stop') this.#smartShutdown.noteStop(this.#postmaster.find());
    this.#lostFiles.beginJob(job);
    const outcome = await outcomeOf(async () => {
      const binaries = await preparing(() =>
        this.#installation.forJob(job, this.#postmaster.find() !== undefined, deadline),
      );
      const context = {
        options: this.#options,
        binaries,
        postmaster: this.#postmaster,
        reader: this.#reader,
        configuration: this.#configuration,
        directory: this.#directory,
        archive: this.#archive,
        deadline,
        progress: (text: string, percent?: number) =>
          control.progress(percent === undefined ? { text } : { text, percent }),
        mayPromote: () => control.mayPromote(),
      };
      await preparing(() => endArchiving(context, job));
      await preparing(() => this.#fitness.volumes.assertReadyFor(job, deadline));
      if (jobHas(job, 'startsServer')) await this.collations.beforeStart(deadline);
      const facts = await runWatched(this.#work, context, job);
      if (jobHas(job, 'replacesData')) await this.#ahead.clear();
      return { kind: 'done', facts };
    });
    this.#jobKind = undefined;
    // The cached pg_control is that of a standby or a stopped server, and would hide a crash of the new primary.
    if (jobHas(job, 'opensForWrites')) this.#directory.forget();
    this.#lastData.endJob(job);
    this.#lostFiles.endJob(job, outcome);
    if (outcome.kind === 'done' && jobHas(job, 'replacesData'))
      await this.#trouble.forgetLog(deadlineIn(clock, LOOK_MS));
    // A failed start of the old data says nothing about the new data.
    if (outcome.kind === 'done' && job.kind === 'clone') this.#lastError = undefined;
    if (jobHas(job, 'startsServer')) this.#lastError = outcome.kind === 'failed' ? failureText(outcome) : undefined;
    return outcome;
  }

  applySettings(settings: ServerSettings, budgetMs: number): Promise<JobOutcome> {
    return this.#brief.run(budgetMs, async (deadline) => {
      const written = this.#configuration.write({ settings, role: { kind: 'keep' } });
      if ((await this.#writes.run(() => written, deadline)) === undefined) throw new JobFailure(UNRESPONSIVE);
      // A late reload would apply settings that may no longer be wanted.
      if (isOver(deadline)) throw new JobFailure(UNRESPONSIVE);
      const postmaster = this.#postmaster.find();
      if (postmaster !== undefined) this.#fitness.reloads.reload(postmaster);
      this.#configuration.noteSignalled(await written);
    });
  }

  createSlot(name: string, budgetMs: number): Promise<JobOutcome> {
    return this.#brief.withSql('slots', budgetMs, (sql, deadline) => createPhysicalSlot(sql, name, deadline));
  }

  dropSlot(name: string, budgetMs: number, endsConsumer = false): Promise<JobOutcome> {
    const drop = endsConsumer ? dropSlotInUse : dropSlot;
    return this.#brief.withSql('slots', budgetMs, (sql, deadline) => drop(sql, name, deadline));
  }

  advanceSlots(to: Readonly<Record<string, Lsn>>, budgetMs: number): Promise<JobOutcome> {
    return this.#brief.withSql('slots', budgetMs, (sql, deadline) => advancePhysicalSlots(sql, to, deadline));
  }

  tendLogicalSlots(work: readonly LogicalSlotWork[]): void {
    this.#logicalSlots.tend(work);
  }

  countLocks(isOn: boolean): void {
    this.#probe?.countLocks(isOn);
  }

  useArchive(use: ArchiveUse): void {
    const postmaster = this.#postmaster.find();
    if (postmaster !== undefined) this.#archive.use(postmaster, use);
  }

  noteLeaderTimeline(timeline: number | undefined): void {
    this.#archive.foreign.noteLeader(timeline);
  }

  resumeReplay(budgetMs: number): Promise<JobOutcome> {
    return this.#brief.withSql('replay', budgetMs, async (sql, deadline) => {
      await sql.query('SELECT pg_wal_replay_resume()', deadline);
    });
  }

  notePause(paused: boolean, budgetMs: number, member: string): Promise<JobOutcome> {
    this.#pausedAs = undefined;
    return this.#brief.run(budgetMs, () => notePause(this.#options, paused, member));
  }

  kill(budgetMs: number): Promise<JobOutcome> {
    // Cancels the running job, which might be about to start the server.
    this.#running?.abort();
    return this.#brief.run(budgetMs, (deadline) =>
      fenceServer(this.#options, this.#postmaster.find(), this.#lostFiles.found ? undefined : this.#writes, deadline),
    );
  }

  async flushLsn(budgetMs: number): Promise<Lsn | undefined> {
    const deadline = deadlineIn(this.#options.clock, budgetMs);
    const postmaster = this.#postmaster.find();
    if (postmaster === undefined) return undefined;
    return this.#reader.flushLsn(postmaster, deadline);
  }

  inspect(address: Upstream, budgetMs: number): Promise<RemoteServer> {
    return inspectRemote(replicationPlace(this.#options, address), deadlineIn(this.#options.clock, budgetMs));
  }

  remoteState(address: Upstream, budgetMs: number): Promise<RemoteState> {
    return remoteState(replicationPlace(this.#options, address), deadlineIn(this.#options.clock, budgetMs));
  }

  async timelineHistory(budgetMs = LOOK_MS): Promise<readonly HistoryEntry[]> {
    const rows = await this.#reads.run(
      () => newestHistory(this.#options.dataDir),
      deadlineIn(this.#options.clock, budgetMs),
    );
    return rows?.value ?? [];
  }

  divergences(budgetMs?: number): Promise<readonly DivergenceRecord[]> {
    return this.#saved.records(budgetMs);
  }

  reinitializeObstacle(removesData = false): Promise<string | undefined> {
    return this.#saved.obstacle(this.#fitness.volumes, removesData);
  }

  discardDivergence(id: string): Promise<DivergenceRecord | undefined> {
    return this.#saved.discard(id);
  }

  /** Waits up to two minutes for the archiver of a stopped server, then kills it. Rejects if it survives. */
  awaitArchiver(): Promise<void> {
    return endArchivingAtExit(this.#options, this.#postmaster.left()).then(() => this.#backlog.finish());
  }

  /** Releases the adapter's resources. The server keeps running. */
  close(): void {
    this.#listeners.length = 0;
    const watches = [this.#postmaster, this.#receivers, this.#catchUp, this.#work, this.#backlog, this.#lostFiles];
    for (const part of [...watches, this.#logicalSlots, this.#reader, this.#probe, this.#disks, this.#fitness.volumes])
      part?.close();
    this.collations.noteRole(false);
  }

  /** Runs once, before the first observation, to kill programs that a previous agent left running. */
  async #endLeftOvers(deadline: Deadline): Promise<void> {
    if (this.#hasKilledLeftovers) return;
    this.#hasKilledLeftovers = true;
    const { dataDir, note } = this.#options;
    for (const what of await endLeftOvers(dataDir, deadline))
      note?.(`killed ${what}, which a previous agent had started on ${dataDir}`, 'WARNING');
  }

  #considerShutdown({ data, postmaster }: Pick<LocalPostgres, 'data' | 'postmaster'>): void {
    if (this.#jobKind === undefined) this.#smartShutdown.consider({ data, postmaster }, this.#pidFile);
  }

  #disksState(postmaster: PostmasterId | undefined): DisksState {
    return { runs: postmaster !== undefined, data: this.#lastData.kind, logs: this.#probe?.logDirectory };
  }

  #health(postmaster: PostmasterId | undefined): LocalHealth {
    const isGone = postmaster === undefined && this.#postmaster.left() === undefined;
    const leftovers = isGone ? serverProcesses(this.#options.dataDir, undefined).length : 0;
    const server = withStream(this.#probe?.health() ?? NO_SERVER_HEALTH, postmaster);
    return { server, storage: this.#disks.health(), walRoomBytes: this.#disks.walRoom.bytes, leftovers };
  }

  async #look(deadline: Deadline): Promise<DirectoryFacts | undefined> {
    const looked = await this.#looks.run(() => this.#lostFiles.load().then(() => this.#disks.look()), deadline);
    this.#logs = looked?.value ?? { hasLogList: this.#logs.hasLogList };
    if (looked?.value === undefined) return undefined;
    this.#pidFile = looked.value.pidFile;
    this.#postmaster.notePidFile(this.#pidFile);
    this.#options.served?.note(this.#pidFile, this.#postmaster.find());
    this.#lostFiles.noteLook(looked.value, this.#postmaster.find());
    return looked.value;
  }

  /** Returns the last known state if the disk does not respond. */
  async #data(postmaster: PostmasterId | undefined, deadline: Deadline): Promise<LocalPostgres['data']> {
    const binaries = await this.#installation.find(postmaster !== undefined, deadline);
    if (binaries.kind !== 'found') {
      // A server keeps running while its programs are being replaced.
      await this.#look(deadline).catch(() => undefined);
      if (binaries.kind === 'missing') return { kind: 'unreadable', why: binaries.why };
      return this.#lastData.consider(binaries, postmaster !== undefined);
    }
    if (this.#fitness.volumes.missing.length > 0) this.#directory.forget();
    const freshWithinMs = postmaster === undefined ? 0 : CONTROL_FRESH_MS;
    try {
      const facts = await this.#look(deadline);
      const read = async () => {
        if (facts === undefined) return undefined;
        await this.#ahead.load(postmaster !== undefined);
        return this.#directory.read(facts, binaries.binaries.dir, freshWithinMs, deadline);
      };
      const found = (await this.#reads.run(read, deadline))?.value;
      return this.#lastData.consider(found, postmaster !== undefined);
    } catch (error) {
      return { kind: 'unreadable', why: reasonOf(error) };
    }
  }

  async #sql(postmaster: PostmasterId | undefined, deadline: Deadline): Promise<Seen<SqlStatus>> {
    this.#loginRefused = undefined;
    this.#refusesConnections = false;
    if (postmaster === undefined) return unknown('PostgreSQL is not running');
    // The server that post_bootstrap uses accepts writes, but is not a member's primary yet.
    if (this.#jobKind === 'bootstrap') return unknown('the cluster is being initialized');
    try {
      // Queued, because finding a standby's timeline reads files in pg_wal.
      const answer = await this.#asks.run(() => this.#reader.read(postmaster, deadline), deadline);
      if (answer === undefined) return unknown(UNRESPONSIVE.message);
      this.#probe?.noteAnswer();
      this.#checksums.consider();
      return seen(answer.value, this.#options.clock.bootMs());
    } catch (error) {
      this.#refusesConnections = cannotConnectNow(error);
      if (isLoginRefusal(error)) this.#loginRefused = withHint(loginRefusal(this.#options, reasonOf(error)));
      return unknown(reasonOf(error));
    }
  }

  /** That job waits for this event, and its end wakes the loop. A cycle just before would only delay that one. */
  #notifyOutside(kind: Job['kind'], what: string): void {
    if (this.#jobKind !== kind) this.#notify(what);
  }

  #notify(what: string): void {
    for (const listener of this.#listeners) listener(what);
  }
}
