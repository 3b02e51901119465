// Notices that files are deleted or replaced under the running server, and when they are back (docs/adr/0072-lost-files.md).
import { isDeepStrictEqual } from 'node:util';
import type { ControlData, LocalPostgres, LostFiles, PostmasterId } from '../../../core/model/local-postgres.ts';
import type { Job, JobOutcome } from '../../../core/model/job.ts';
import { jobHas } from '../../../core/model/job-kinds.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { isRejection } from '../../access/sql/session-fault.ts';
import type { Sql } from '../../access/sql/sql-connection.ts';
import { known } from '../../../core/model/seen.ts';
import { isSameProcess } from '../../../system/process-table.ts';
import { reasonOf } from '../../access/base/job-failure.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { CONTROL_FRESH_MS } from '../../access/data/data-directory.ts';
import { isPauseNoted } from '../../access/data/pause-note.ts';
import { pidFrom } from '../../access/processes/find-postmaster.ts';
import type { DirectoryFacts } from '../../disk/protocol.ts';
import { DatabaseFiles, type DatabaseLoss } from './database-files.ts';
import { EntryWatch } from './entry-watch.ts';
import { exchangedBetween, gravityOf, isSameFile, lostBetween, overwrittenBetween } from './lost-files.ts';
import { type LostFilesRecord, readLostFiles, saveLostFiles } from './lost-files-record.ts';
import {
  areInPlace,
  hasNoOtherControl,
  type Originals,
  followOriginals,
  isOtherData,
  originalsOf,
  standIn,
  type TimedLook,
} from './original-files.ts';
import { ReturnCheck } from './return-check.ts';

const ACTIONS = {
  databases: 'check the directories of the databases',
  read: 'read the record of lost files',
  write: 'record that PostgreSQL has lost files',
  watch: 'watch the data directory, so deleted files are noticed up to a cycle later',
} as const;

/** A server that has answered the agent, and its directory at that time. */
interface Watched {
  readonly postmaster: PostmasterId;
  readonly facts: DirectoryFacts;
  /** The last look that showed no loss. */
  complete: TimedLook;
  /** A job is stopping it, and whoever asked for that may exchange the directory as soon as it has exited. */
  isStopping: boolean;
  primarySinceMs?: number;
  control?: ControlData;
}

/** The record after pg_control has gone, returned or been exchanged while the server was down. Undefined if other data is there. */
function afterOtherControl(record: LostFilesRecord, facts: DirectoryFacts): LostFilesRecord | undefined {
  const { originals } = record;
  if (originals === undefined || isOtherData(originals, facts)) return undefined;
  // After a downgrade, the record counts only if it names the pg_control that is there.
  return hasNoOtherControl(originals, facts) ? { ...record, controlFile: facts.controlFile } : record;
}

export class LostFilesWatch {
  readonly #options: PostgresOptions;
  readonly #onChange: (what: string) => void;
  #watched: Watched | undefined;
  #entries: EntryWatch | undefined;
  #look: TimedLook | undefined;
  #running: PostmasterId | undefined;
  #record: LostFilesRecord | undefined;
  #return: ReturnCheck | undefined;
  readonly #databases = new DatabaseFiles();
  #isLoaded = false;
  #isStopping = false;
  #warned: string | undefined;
  #saved: Promise<void> = Promise.resolve();

  constructor(options: PostgresOptions, onChange: (what: string) => void) {
    this.#options = options;
    this.#onChange = onChange;
  }

  get found(): LostFiles | undefined {
    if (this.#record === undefined) return undefined;
    const { detail, isReplaced, isOneDatabase } = this.#record;
    const lost = { detail, isReplaced, ...(isOneDatabase && { isOneDatabase }) };
    if (this.#running === undefined) return this.#return?.mayEnd === true ? { ...lost, mayEnd: true } : lost;
    // A server that has its files again is not killed while they are checked.
    return this.#return?.isChecking === true ? undefined : lost;
  }

  /** Reads the record of an earlier agent. Call it before the first look. */
  async load(): Promise<void> {
    if (this.#isLoaded) return;
    this.#isLoaded = true;
    this.#record = await readLostFiles(this.#options).catch((error: unknown) => this.#warn('read', error));
  }

  /** Takes each look at the directory, and the postmaster that was running after it. */
  noteLook(facts: DirectoryFacts, postmaster: PostmasterId | undefined): void {
    const look = { facts, atMs: Date.now() };
    const isGone = this.#running !== undefined && !isSameProcess(this.#running, postmaster);
    [this.#look, this.#running] = [look, postmaster];
    this.#review(facts, postmaster);
    if (this.#watched !== undefined) this.#compare(this.#watched, look, postmaster);
    this.#followReturn(look);
    if (isGone) this.#forgetServer();
    // A server without its files may never answer a restarted agent.
    if (this.#record !== undefined && postmaster !== undefined) this.#watchEntries();
  }

  /** Takes each observation. A server is watched from its first answer on. */
  consider({ data, postmaster, sql }: Pick<LocalPostgres, 'data' | 'postmaster' | 'sql'>): void {
    const [status, isStopping, complete] = [known(sql), this.#isStopping, this.#look];
    if (postmaster === undefined || status === undefined || complete?.facts.controlFile === undefined) return;
    // A slow disk can leave the last look older than this server, and even than its data.
    if (this.#watched === undefined && pidFrom(complete.facts.pidFile) !== postmaster.pid) return;
    this.#running = postmaster;
    this.#watched ??= { postmaster, facts: complete.facts, complete, isStopping };
    this.#watched.isStopping = isStopping;
    this.#watchEntries();
    if (status.kind === 'primary' && data.kind === 'cluster') this.#compareControl(this.#watched, data.control);
  }

  beginJob(job: Job): void {
    this.#isStopping = jobHas(job, 'serverDown');
    if (this.#watched !== undefined) this.#watched.isStopping ||= this.#isStopping;
  }

  endJob(job: Job, outcome: JobOutcome): void {
    this.#isStopping = false;
    if (outcome.kind !== 'done' || !jobHas(job, 'replacesData')) return;
    this.#databases.forget();
    this.#keep(undefined);
  }

  /** Takes a connection that has just answered. A lost connection or a timeout is for the health checks to report. */
  readonly checkDatabases = async (sql: Sql, postmaster: PostmasterId, deadline: Deadline): Promise<void> => {
    const before = this.#record;
    // Without `base`, every database is missing.
    if (before !== undefined && before.isOneDatabase !== true) return;
    try {
      const result = await this.#databases.check(sql, before, deadline);
      if (result === undefined || result.lost === before || this.#record?.detail !== before?.detail) return;
      this.#keep(undefined);
      this.#report(postmaster, result.lost);
    } catch (error) {
      if (isRejection(error)) this.#warn('databases', error);
    }
  };

  close(): void {
    this.#forgetServer();
    this.#return?.cancel();
  }

  #forgetServer(): void {
    this.#entries?.close();
    this.#entries = undefined;
    this.#watched = undefined;
  }

  #compare(watched: Watched, look: TimedLook, postmaster: PostmasterId | undefined): void {
    const isRunning = isSameProcess(watched.postmaster, postmaster);
    // The loss can crash the server before the agent looks. In maintenance mode, an operator may have stopped it first.
    if (!isRunning && (postmaster !== undefined || watched.isStopping || isPauseNoted(this.#options))) return;
    // An exit removes postmaster.pid, so its absence is then no sign of a replacement.
    const { pidFile = '' } = watched.facts;
    const facts = isRunning ? look.facts : { pidFile, ...look.facts };
    this.#report(watched.postmaster, this.#lossAt(watched, facts), watched.complete);
    if (this.#record === undefined || this.#record.isOneDatabase === true) this.#noteComplete(watched, look);
  }

  #lossAt(watched: Watched, facts: DirectoryFacts): LostFiles | undefined {
    const lost = lostBetween(watched.facts, facts);
    if (lost?.isReplaced === true || this.#entries === undefined) return lost;
    return exchangedBetween(watched.complete.facts, facts, this.#entries.hasChanged) ?? lost;
  }

  /** An entry can vanish in the middle of a look, which then lists it without its status. */
  #noteComplete(watched: Watched, look: TimedLook): void {
    if (originalsOf(look) === undefined) return;
    watched.complete = look;
    this.#entries?.reset();
  }

  /** Takes a finding about a running server. The first one is kept, unless a later one is graver. */
  #report(postmaster: PostmasterId, lost: DatabaseLoss | undefined, complete?: TimedLook): void {
    const before = this.#record;
    if (lost === undefined || (before !== undefined && gravityOf(lost) <= gravityOf(before))) return;
    // If a database was missing before, the return of the other files proves nothing.
    const originals = before === undefined ? complete && originalsOf(complete) : before.originals;
    this.#keep({ ...lost, postmaster, controlFile: this.#look?.facts.controlFile, originals });
    this.#onChange('the running server has lost files');
  }

  /** The record describes the directory that the server left. It ends if other data is put there, or someone starts a server. */
  #review(facts: DirectoryFacts, postmaster: PostmasterId | undefined): void {
    const [record, { controlFile }] = [this.#record, facts];
    if (record === undefined) return;
    const isSame = isSameFile(record.controlFile, controlFile);
    if (isSameProcess(record.postmaster, postmaster)) this.#keep(isSame ? record : { ...record, controlFile });
    // The other databases work, and the lost one is still missing after a start.
    else if (postmaster !== undefined)
      this.#keep(record.isOneDatabase && isSame ? { ...record, postmaster } : undefined);
    else if (!isSame)
      this.#keep(this.#watched === undefined ? afterOtherControl(record, facts) : { ...record, controlFile });
  }

  /** Ends the finding when the same files are back, nothing has stood in their place, and only the server has changed them. */
  #followReturn(look: TimedLook): void {
    const [record, entries] = [this.#record, this.#entries];
    if (record?.originals === undefined || record.isReplaced) return;
    const other = standIn(record.originals, look.facts);
    if (other !== undefined) return this.#keep({ ...record, detail: `${other} was replaced`, isReplaced: true });
    const originals = followOriginals(record.originals, look, {
      isRunning: this.#running !== undefined,
      wasWatching: entries?.isComplete === true,
      mayHaveHadStandIn: entries?.mayHaveHadStandIn === true,
    });
    this.#keep({ ...record, originals });
    this.#checkReturn(originals, look);
  }

  #checkReturn(originals: Originals, look: TimedLook): void {
    if (areInPlace(originals, look.facts)) this.#entries?.reset();
    this.#return ??= new ReturnCheck(this.#options, this.#onChange);
    this.#return.consider(originals, look.facts);
    if (!this.#return.hasPassed) return;
    this.#options.note?.('the lost files are back and unchanged, so the data directory is used again', 'INFO');
    if (this.#watched !== undefined) this.#noteComplete(this.#watched, look);
    this.#keep(undefined);
  }

  /** A cached pg_control can be from before the server's start, when a backup's checkpoint may still go back. */
  #compareControl(watched: Watched, control: ControlData): void {
    const nowMs = this.#options.clock.bootMs();
    watched.primarySinceMs ??= nowMs;
    if (nowMs - watched.primarySinceMs <= CONTROL_FRESH_MS) return;
    this.#report(watched.postmaster, watched.control && overwrittenBetween(watched.control, control));
    watched.control = control;
  }

  /** Every commit between a replacement and the kill can be lost, so a deletion starts the next cycle at once. */
  #watchEntries(): void {
    this.#entries ??= new EntryWatch(
      this.#options.dataDir,
      () => this.#onChange('an entry of the data directory changed'),
      (error) => this.#warn('watch', error),
    );
  }

  /** The write runs in the background, because a hung disk must not delay the kill. */
  #keep(record: LostFilesRecord | undefined): void {
    if (isDeepStrictEqual(record, this.#record)) return;
    this.#record = record;
    if (record === undefined || record.isReplaced) {
      this.#return?.cancel();
      this.#return = undefined;
    }
    const save = (): Promise<void> => saveLostFiles(this.#options, this.#record);
    this.#saved = this.#saved.then(save).catch((error: unknown) => this.#warn('write', error));
  }

  #warn(action: keyof typeof ACTIONS, error: unknown): undefined {
    const text = `could not ${ACTIONS[action]}: ${reasonOf(error)}`;
    if (text !== this.#warned) this.#options.note?.(text, 'WARNING');
    this.#warned = text;
    return undefined;
  }
}
