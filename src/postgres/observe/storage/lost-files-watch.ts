// Notices that files are deleted or replaced under the running server (docs/adr/0072-lost-files.md).
import { type FSWatcher, watch } from 'node:fs';
import { basename, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import pLimit from 'p-limit';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { ControlData, LocalPostgres, LostFiles, PostmasterId } from '../../../core/model/local-postgres.ts';
import type { Job, JobOutcome } from '../../../core/model/job.ts';
import { jobHas } from '../../../core/model/job-kinds.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { isRejection } from '../../access/sql/session-fault.ts';
import type { Sql } from '../../access/sql/sql-connection.ts';
import { known } from '../../../core/model/seen.ts';
import { isSameProcess } from '../../../system/process-table.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { CONTROL_FRESH_MS } from '../../access/data/data-directory.ts';
import { isPauseNoted } from '../../access/data/pause-note.ts';
import { pidFrom } from '../../access/processes/find-postmaster.ts';
import { ESSENTIAL_ENTRIES } from '../../disk/look.ts';
import type { DirectoryFacts } from '../../disk/protocol.ts';
import { DatabaseFiles } from './database-files.ts';
import {
  copiedBetween,
  gravityOf,
  isSameFile,
  lacksEssentials,
  lostBetween,
  overwrittenBetween,
} from './lost-files.ts';
import { type LostFilesRecord, readLostFiles, saveLostFiles } from './lost-files-record.ts';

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
  readonly watchers: readonly FSWatcher[];
  /** A job is stopping it, and whoever asked for that may exchange the directory as soon as it has exited. */
  isStopping: boolean;
  primarySinceMs?: number;
  control?: ControlData;
}

export class LostFilesWatch {
  readonly #options: PostgresOptions;
  readonly #onChange: (what: string) => void;
  #watched: Watched | undefined;
  #facts: DirectoryFacts | undefined;
  #record: LostFilesRecord | undefined;
  readonly #databases = new DatabaseFiles();
  #isLoaded = false;
  #isStopping = false;
  #warned: string | undefined;
  readonly #inTurn = pLimit(1);

  constructor(options: PostgresOptions, onChange: (what: string) => void) {
    this.#options = options;
    this.#onChange = onChange;
  }

  get found(): LostFiles | undefined {
    if (this.#record === undefined) return undefined;
    const { detail, isReplaced, isOneDatabase } = this.#record;
    const isIncomplete = this.#facts !== undefined && lacksEssentials(this.#facts);
    return { detail, isReplaced, ...(isOneDatabase && { isOneDatabase }), ...(isIncomplete && { isIncomplete }) };
  }

  /** Reads the record of an earlier agent. Call it before the first look. */
  async load(): Promise<void> {
    if (this.#isLoaded) return;
    this.#isLoaded = true;
    this.#record = await readLostFiles(this.#options).catch((error: unknown) => this.#warn('read', error));
    if (this.#record?.isOneDatabase === true) this.#databases.resume();
  }

  /** Takes each look at the directory, and the postmaster that was running after it. */
  noteLook(facts: DirectoryFacts, postmaster: PostmasterId | undefined): void {
    this.#facts = facts;
    this.#review(facts, postmaster);
    const watched = this.#watched;
    if (watched === undefined) return;
    if (isSameProcess(watched.postmaster, postmaster)) return this.#compareRunning(watched, facts);
    // The loss can crash the server before the agent looks. In maintenance mode, an operator may have stopped it first.
    const hasJustCrashed = postmaster === undefined && !watched.isStopping && !isPauseNoted(this.#options);
    // An exit removes postmaster.pid, so its absence is then no sign of a replacement.
    const { pidFile = '' } = watched.facts;
    if (hasJustCrashed) this.#report(watched.postmaster, lostBetween(watched.facts, { pidFile, ...facts }));
    this.close();
  }

  /** Takes each observation. A server is watched from its first answer on. */
  consider({ data, postmaster, sql }: Pick<LocalPostgres, 'data' | 'postmaster' | 'sql'>): void {
    const status = known(sql);
    const isStopping = this.#isStopping;
    if (postmaster === undefined || status === undefined || this.#facts?.controlFile === undefined) return;
    // A slow disk can leave the last look older than this server, and even than its data.
    if (this.#watched === undefined && pidFrom(this.#facts.pidFile) !== postmaster.pid) return;
    this.#watched ??= { postmaster, facts: this.#facts, watchers: this.#watchEntries(), isStopping };
    this.#watched.isStopping = isStopping;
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
    try {
      const result = await this.#databases.check(sql, deadline);
      if (result === undefined) return;
      if (result.lost !== undefined) this.#report(postmaster, result.lost);
      else if (this.#record?.isOneDatabase === true) this.#keep(undefined);
    } catch (error) {
      if (isRejection(error)) this.#warn('databases', error);
    }
  };

  close(): void {
    for (const watcher of this.#watched?.watchers ?? []) watcher.close();
    this.#watched = undefined;
  }

  /** A restarted agent may have begun to watch after the loss, so an unchanged directory does not mean that the files are back. */
  #compareRunning(watched: Watched, facts: DirectoryFacts): void {
    const lost = lostBetween(watched.facts, facts);
    if (lost !== undefined) return this.#report(watched.postmaster, lost);
    const isAboutEssentials = this.#record?.isReplaced === false && this.#record.isOneDatabase !== true;
    if (!isAboutEssentials || lacksEssentials(facts)) return;
    const copied = copiedBetween(watched.facts, facts);
    if (copied === undefined) this.#keep(undefined);
    else this.#report(watched.postmaster, copied);
  }

  /** Takes a finding about a running server. The first one is kept, unless a later one is graver. */
  #report(postmaster: PostmasterId, lost: LostFiles | undefined): void {
    if (lost === undefined || (this.#record !== undefined && gravityOf(lost) <= gravityOf(this.#record))) return;
    this.#keep({ ...lost, postmaster, controlFile: this.#facts?.controlFile });
    this.#onChange('the running server has lost files');
  }

  /** The record describes the directory that the server left. It ends if that is replaced or moved back, or someone starts it. */
  #review({ controlFile }: DirectoryFacts, postmaster: PostmasterId | undefined): void {
    const record = this.#record;
    if (record === undefined) return;
    const isSame = isSameFile(record.controlFile, controlFile);
    if (isSameProcess(record.postmaster, postmaster)) this.#keep(isSame ? record : { ...record, controlFile });
    else if (postmaster !== undefined) this.#keep(undefined);
    else if (!isSame) this.#keep(this.#watched === undefined ? undefined : { ...record, controlFile });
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
  #watchEntries(): readonly FSWatcher[] {
    const { dataDir } = this.#options;
    const names = new Set([...ESSENTIAL_ENTRIES, 'pg_control', basename(dataDir)]);
    const onEvent = (kind: string, name: string | null): void => {
      if (kind === 'rename' && names.has(name ?? '')) this.#onChange('an entry of the data directory changed');
    };
    return [dataDir, join(dataDir, 'global')].flatMap((path) => {
      try {
        return watch(path, { persistent: false }, onEvent).on('error', (error) => this.#warn('watch', error));
      } catch (error) {
        return this.#warn('watch', error) ?? [];
      }
    });
  }

  /** The write runs in the background, because a hung disk must not delay the kill. */
  #keep(record: LostFilesRecord | undefined): void {
    if (isDeepStrictEqual(record, this.#record)) return;
    this.#record = record;
    const save = (): Promise<void> => saveLostFiles(this.#options, this.#record);
    void this.#inTurn(save).catch((error: unknown) => this.#warn('write', error));
  }

  #warn(action: keyof typeof ACTIONS, error: unknown): undefined {
    const text = `could not ${ACTIONS[action]}: ${reasonOf(error)}`;
    if (text !== this.#warned) this.#options.note?.(text, 'WARNING');
    this.#warned = text;
    return undefined;
  }
}
