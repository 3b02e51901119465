// Asks the archive ahead of a promotion what PostgreSQL would ask during it, and tells Kornak's restore_command when to skip the
// repository. The same note makes its archive_command wait briefly. A failure here only means that PostgreSQL asks by itself.
import { uptime } from 'node:os';
import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Holding } from '../../../core/model/job.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import type { WalPosition } from '../../../core/model/lsn.ts';
import type { ArchiveUse } from '../../../core/model/plan.ts';
import type { CancelTimer } from '../../../ports/clock.ts';
import { atMost, type Deadline, deadlineIn, pause, within } from '../../../system/deadline.ts';
import { runProgram } from '../../../system/run-program.ts';
import { exists, removeFile } from '../../../system/write-file.ts';
import { archiveRequestHasEnded, endArchiveRequest } from '../processes/startup-process.ts';
import type { PostgresOptions } from '../base/options.ts';
import { historyFileName } from '../formats/history-file.ts';
import { segmentName } from '../formats/wal-segments.ts';
import { type ArchiveFiles, listedTimelines, writeNote } from './archive-notes.ts';
import { ForeignTimelines, markedTimelines } from './foreign-timelines.ts';

/** How long an answer counts after its question. */
const FRESH_MS = 3_000;
/** How long a promotion waits for an answer after its question: with a recent list of the timelines, and without one. */
const PATIENCE_MS = { listed: 100, unlisted: 700 };
/** Within one term, the archive is skipped at most this often, so that a replica whose stream keeps ending still gets to use it. */
const SKIP_EVERY_MS = 10_000;
/** A script that began just before the note was written has started its request by then. */
const SCRIPT_START_MS = 40;
/** Longer than the script waits for the repository. */
const REQUEST_MS = 1_000;
/** restore-skip.sh ignores a note of this age. */
const NOTE_MS = 4_000;
/** A younger note is not written again. */
const RENEW_MS = 1_000;
/** The notes may be on another disk than the data. If it hangs, a promotion waits this long for each access. */
const DISK_MS = 500;

/** As the server last reported them. */
export interface ArchiveSettings {
  readonly restoreCommand: string | undefined;
  readonly segmentBytes: bigint;
}

interface Question {
  readonly askedMs: number;
  readonly isFound: Promise<boolean>;
}

interface Promotion {
  readonly postmaster: PostmasterId;
  readonly held: WalPosition;
  readonly holds: Holding | undefined;
  /** The highest timeline number that etcd shows as used. */
  readonly above: number;
}

export class ArchiveShortcut {
  readonly foreign: ForeignTimelines;
  readonly #options: PostgresOptions;
  readonly #settings: () => ArchiveSettings | undefined;
  /** By the name of the file. */
  readonly #questions = new Map<string, Question>();
  #skipped: { readonly term: number; readonly atMs: number } | undefined;
  /** The note that is known to exist. */
  #noted: { readonly pid: number; readonly atMs: number } | undefined;
  /** The last write of the note. It never rejects. */
  #noting: Promise<void> = Promise.resolve();
  #endAgain: CancelTimer | undefined;

  constructor(options: PostgresOptions, settings: () => ArchiveSettings | undefined) {
    this.#options = options;
    this.#settings = settings;
    this.foreign = new ForeignTimelines(options);
  }

  use(postmaster: PostmasterId, { streamsFirstIn: term, isAhead, question }: ArchiveUse): void {
    const files = this.#ownFiles();
    if (files === undefined) return;
    const atMs = this.#options.clock.bootMs();
    if (isAhead === true) this.#skip(files, postmaster);
    else if (term !== undefined && (term !== this.#skipped?.term || atMs - this.#skipped.atMs >= SKIP_EVERY_MS)) {
      this.#skipped = { term, atMs };
      this.#skip(files, postmaster);
    }
    if (question !== undefined)
      for (const name of this.#namesOf(question.timeline, question.position)) this.#ask(files, name);
  }

  /** Call it just before a promotion. Returns the highest timeline number that the promotion must not use. */
  async prepare(promotion: Promotion, deadline: Deadline): Promise<number> {
    const files = this.#ownFiles();
    if (files === undefined) return promotion.above;
    const notes = Promise.all([listedTimelines(files.timelines), markedTimelines(files)]);
    const [listed, marked = []] = (await within(notes, atMost(deadline, DISK_MS))) ?? [];
    let { above } = promotion;
    while (listed?.includes(above + 1) === true || marked.includes(above + 1)) above += 1;
    const patienceMs = listed === undefined ? PATIENCE_MS.unlisted : PATIENCE_MS.listed;
    if (await this.#needsArchive(files, { ...promotion, above }, patienceMs, deadline))
      await this.#endSkip(files, promotion.postmaster, deadline);
    else {
      this.#skip(files, promotion.postmaster);
      await within(this.#noting, atMost(deadline, DISK_MS));
    }
    return above;
  }

  /** Call it just before a primary stops for a switchover. */
  delayArchiving(postmaster: PostmasterId): void {
    const files = this.#ownFiles();
    if (files !== undefined) this.#skip(files, postmaster);
  }

  /** Ends that delay early. */
  resumeArchiving(): void {
    const files = this.#options.archiveFiles;
    if (files !== undefined) this.#removeNote(files).catch((error: unknown) => this.#warn(error));
  }

  /** Undefined if the server has no restore_command, or the user's own. */
  #ownFiles(): ArchiveFiles | undefined {
    const own = this.#options.archiving?.()?.['restore_command'];
    return own !== undefined && own === this.#settings()?.restoreCommand ? this.#options.archiveFiles : undefined;
  }

  async #needsArchive(
    files: ArchiveFiles,
    { held, holds, above }: Promotion,
    patienceMs: number,
    deadline: Deadline,
  ): Promise<boolean> {
    // The new history file begins with a copy of the old one.
    const ownHistory = join(this.#options.dataDir, 'pg_wal', historyFileName(held.timeline));
    if (holds === undefined || (held.timeline > 1 && !(await exists(ownHistory)))) return true;
    const answers = this.#namesOf(above + 1, holds === 'allWal' ? undefined : held).map((name) => {
      const { askedMs, isFound } = this.#ask(files, name);
      return within(isFound, atMost(deadline, Math.max(1, askedMs + patienceMs - deadline.clock.bootMs())));
    });
    return (await Promise.all(answers)).includes(true);
  }

  #namesOf(timeline: number, position: WalPosition | undefined): readonly string[] {
    const segmentBytes = this.#settings()?.segmentBytes;
    if (position === undefined || segmentBytes === undefined) return [historyFileName(timeline)];
    return [historyFileName(timeline), segmentName(position.timeline, position.lsn, segmentBytes)];
  }

  /** Returns the same question for as long as it is fresh. */
  #ask(files: ArchiveFiles, name: string): Question {
    const nowMs = this.#options.clock.bootMs();
    for (const [each, { askedMs }] of this.#questions) if (nowMs - askedMs >= FRESH_MS) this.#questions.delete(each);
    const question = this.#questions.get(name) ?? { askedMs: nowMs, isFound: this.#fetch(files, name) };
    this.#questions.set(name, question);
    return question;
  }

  async #fetch({ script }: ArchiveFiles, name: string): Promise<boolean> {
    const { clock, runAs } = this.#options;
    const target = `${script}.${name}`;
    // The script's own limit must come first. Its download has its own process group, and would leave the file behind.
    const deadline = deadlineIn(clock, FRESH_MS + REQUEST_MS);
    const { code } = await runProgram({ program: 'sh', args: [script, name, target, 'ahead'], runAs, deadline });
    await removeFile(target).catch((error: unknown) => this.#warn(error));
    return code === 0;
  }

  /** The note need not survive a crash, and a sync would delay the promotion. */
  #skip({ skip }: ArchiveFiles, postmaster: PostmasterId): void {
    const write = async (): Promise<void> => {
      const atMs = this.#options.clock.bootMs();
      if (this.#noted?.pid === postmaster.pid && atMs - this.#noted.atMs < RENEW_MS) return;
      await writeNote(skip, `1 ${postmaster.pid} ${Math.floor(uptime())}\n`);
      this.#noted = { pid: postmaster.pid, atMs };
      endArchiveRequest(postmaster);
      this.#endAgain?.();
      this.#endAgain = this.#options.clock.after(SCRIPT_START_MS, () => endArchiveRequest(postmaster));
    };
    this.#noting = this.#noting.then(write).catch((error: unknown) => this.#warn(error));
  }

  #removeNote({ skip }: ArchiveFiles): Promise<boolean> {
    return this.#noting.then(() => {
      this.#endAgain?.();
      this.#noted = undefined;
      return removeFile(skip);
    });
  }

  /** A request that was skipped must have ended, or the promotion would take it for the end of the archive. */
  async #endSkip(files: ArchiveFiles, postmaster: PostmasterId, deadline: Deadline): Promise<void> {
    const removal = this.#removeNote(files);
    // A note that cannot be removed expires by itself.
    const wasNoted = await within(removal, atMost(deadline, DISK_MS + NOTE_MS)).catch((error: unknown) => {
      this.#warn(error);
      return pause(NOTE_MS, deadline);
    });
    if (wasNoted !== false) await archiveRequestHasEnded(postmaster, atMost(deadline, REQUEST_MS));
  }

  #warn(error: unknown): void {
    this.#options.note?.(`could not prepare the archive for a change of leader: ${reasonOf(error)}`, 'WARNING');
  }
}
