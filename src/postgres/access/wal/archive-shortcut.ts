// Keeps a slow backup repository from delaying a change of leader. PostgreSQL runs restore_command before it reconnects a stream and
// during a promotion, and waits for it each time. The agent shortens those waits in two ways:
//
// - Lookups. Before a promotion, the agent checks whether the archive has the files that PostgreSQL would request.
// - The skip note. While this small file is recent, Kornak's restore_command reports every file as missing without contacting the
//   repository, and Kornak's archive_command waits briefly before it sends a file. restore-skip.sh reads the note.
//
// If a step here fails, PostgreSQL only contacts the repository itself, as it normally does.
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

/** How long the result of a lookup is reused, counted from the start of the lookup. */
const FRESH_MS = 3_000;
/**
 * How long a promotion waits for a lookup, counted from the start of the lookup. The wait is shorter if the backup feature has
 * recently listed the archive's timelines.
 */
const PATIENCE_MS = { listed: 100, unlisted: 700 };
/** The least time between two skips in one term, so that a replica whose stream keeps ending can still use the archive. */
const SKIP_EVERY_MS = 10_000;
/** The time that restore_command needs from checking the note to starting its request to the repository. */
const SCRIPT_START_MS = 40;
/** The time allowed for one request by restore_command. It exceeds the script's usual limit of 0.7 s. */
const REQUEST_MS = 1_000;
/** The lifetime of the skip note. restore_command ignores a note of this age. */
const NOTE_MS = 4_000;
/** The least time between two writes of the skip note for the same server. */
const RENEW_MS = 1_000;
/** How long a promotion waits for each access to the notes. They may be on another disk than the data, and that disk may hang. */
const DISK_MS = 500;

/** The server's settings for reading the archive, as it last reported them. */
export interface ArchiveSettings {
  readonly restoreCommand: string | undefined;
  readonly segmentBytes: bigint;
}

/** One check whether the archive has a file. */
interface Lookup {
  readonly startedMs: number;
  /** False also if the repository failed. */
  readonly isFound: Promise<boolean>;
}

interface Promotion {
  readonly postmaster: PostmasterId;
  /** The end of the WAL that this standby has. */
  readonly held: WalPosition;
  /** What that WAL is known to include. Undefined if the archive may have commits that it lacks. */
  readonly holds: Holding | undefined;
  /** The highest timeline number that etcd shows as used. */
  readonly above: number;
}

export class ArchiveShortcut {
  readonly foreign: ForeignTimelines;
  readonly #options: PostgresOptions;
  readonly #settings: () => ArchiveSettings | undefined;
  /** The recent lookups, by the name of the file. */
  readonly #lookups = new Map<string, Lookup>();
  /** The last skip that followed the end of a stream. */
  #lastSkip: { readonly term: number; readonly atMs: number } | undefined;
  /** The server and the time in the skip note, while the note is known to exist. */
  #note: { readonly pid: number; readonly atMs: number } | undefined;
  /** The latest write of the skip note. Later writes and removals wait for it. It never rejects. */
  #lastWrite: Promise<void> = Promise.resolve();
  /** Cancels the timer that kills a request which began while the note was being written. */
  #cancelSecondKill: CancelTimer | undefined;

  constructor(options: PostgresOptions, settings: () => ArchiveSettings | undefined) {
    this.#options = options;
    this.#settings = settings;
    this.foreign = new ForeignTimelines(options);
  }

  /** Carries out what a plan asks of a standby: writes the skip note, starts the lookups for a promotion, or both. */
  use(postmaster: PostmasterId, { streamsFirstIn: term, isAhead, question }: ArchiveUse): void {
    const files = this.#ownFiles();
    if (files === undefined) return;
    const atMs = this.#options.clock.bootMs();
    if (isAhead === true) this.#skip(files, postmaster);
    else if (term !== undefined && (term !== this.#lastSkip?.term || atMs - this.#lastSkip.atMs >= SKIP_EVERY_MS)) {
      this.#lastSkip = { term, atMs };
      this.#skip(files, postmaster);
    }
    if (question !== undefined)
      for (const name of this.#requestedFiles(question.timeline, question.position)) this.#lookUp(files, name);
  }

  /**
   * Decides, just before a promotion, whether PostgreSQL may skip the archive, and writes or removes the skip note accordingly.
   * Returns the highest timeline number that the promotion must not use.
   */
  async prepare(promotion: Promotion, deadline: Deadline): Promise<number> {
    const files = this.#ownFiles();
    if (files === undefined) return promotion.above;
    const notes = Promise.all([listedTimelines(files.timelines), markedTimelines(files)]);
    const [listed, marked = []] = (await within(notes, atMost(deadline, DISK_MS))) ?? [];
    // A number is also taken if the archive has that timeline, or had it as a foreign one.
    let { above } = promotion;
    while (listed?.includes(above + 1) === true || marked.includes(above + 1)) above += 1;
    const patienceMs = listed === undefined ? PATIENCE_MS.unlisted : PATIENCE_MS.listed;
    if (await this.#needsArchive(files, { ...promotion, above }, patienceMs, deadline))
      await this.#endSkip(files, promotion.postmaster, deadline);
    else {
      this.#skip(files, promotion.postmaster);
      await within(this.#lastWrite, atMost(deadline, DISK_MS));
    }
    return above;
  }

  /** Writes the skip note to make archive_command wait. Call it just before a primary stops for a switchover. */
  delayArchiving(postmaster: PostmasterId): void {
    const files = this.#ownFiles();
    if (files !== undefined) this.#skip(files, postmaster);
  }

  /** Removes the skip note, which ends the delay of `delayArchiving` early. */
  resumeArchiving(): void {
    const files = this.#options.archiveFiles;
    if (files !== undefined) this.#removeNote(files).catch((error: unknown) => this.#warn(error));
  }

  /** The paths of Kornak's script and notes. Undefined unless the server uses Kornak's restore_command. */
  #ownFiles(): ArchiveFiles | undefined {
    const own = this.#options.archiving?.()?.['restore_command'];
    return own !== undefined && own === this.#settings()?.restoreCommand ? this.#options.archiveFiles : undefined;
  }

  /** Whether the promotion must read the archive. A lookup that does not end in time counts as a missing file. */
  async #needsArchive(
    files: ArchiveFiles,
    { held, holds, above }: Promotion,
    patienceMs: number,
    deadline: Deadline,
  ): Promise<boolean> {
    // PostgreSQL copies the current history file into the new one, and must fetch it if pg_wal lacks it.
    const ownHistory = join(this.#options.dataDir, 'pg_wal', historyFileName(held.timeline));
    if (holds === undefined || (held.timeline > 1 && !(await exists(ownHistory)))) return true;
    const answers = this.#requestedFiles(above + 1, holds === 'allWal' ? undefined : held).map((name) => {
      const { startedMs, isFound } = this.#lookUp(files, name);
      return within(isFound, atMost(deadline, Math.max(1, startedMs + patienceMs - deadline.clock.bootMs())));
    });
    return (await Promise.all(answers)).includes(true);
  }

  /** The files that a promotion requests: the history file of `timeline`, and the segment at `position` if that is given. */
  #requestedFiles(timeline: number, position: WalPosition | undefined): readonly string[] {
    const segmentBytes = this.#settings()?.segmentBytes;
    if (position === undefined || segmentBytes === undefined) return [historyFileName(timeline)];
    return [historyFileName(timeline), segmentName(position.timeline, position.lsn, segmentBytes)];
  }

  /** Starts a lookup of the file, or returns the one that started within `FRESH_MS`. */
  #lookUp(files: ArchiveFiles, name: string): Lookup {
    const nowMs = this.#options.clock.bootMs();
    for (const [each, { startedMs }] of this.#lookups) if (nowMs - startedMs >= FRESH_MS) this.#lookups.delete(each);
    const lookup = this.#lookups.get(name) ?? { startedMs: nowMs, isFound: this.#isInArchive(files, name) };
    this.#lookups.set(name, lookup);
    return lookup;
  }

  /** Whether restore_command can download the file. The download is deleted afterwards. */
  async #isInArchive({ script }: ArchiveFiles, name: string): Promise<boolean> {
    const { clock, runAs } = this.#options;
    const target = `${script}.${name}`;
    // This deadline is later than the script's own. Killing the script would not end its download, which has its own process group
    // and would leave the file behind.
    const deadline = deadlineIn(clock, FRESH_MS + REQUEST_MS);
    const { code } = await runProgram({ program: 'sh', args: [script, name, target, 'ahead'], runAs, deadline });
    await removeFile(target).catch((error: unknown) => this.#warn(error));
    return code === 0;
  }

  /**
   * Writes the skip note in the background, and kills the request that restore_command is waiting for. The note is not synced to
   * disk, because it need not survive a crash, and a sync would delay the promotion.
   */
  #skip({ skip }: ArchiveFiles, postmaster: PostmasterId): void {
    const write = async (): Promise<void> => {
      const atMs = this.#options.clock.bootMs();
      if (this.#note?.pid === postmaster.pid && atMs - this.#note.atMs < RENEW_MS) return;
      await writeNote(skip, `1 ${postmaster.pid} ${Math.floor(uptime())}\n`);
      this.#note = { pid: postmaster.pid, atMs };
      endArchiveRequest(postmaster);
      this.#cancelSecondKill?.();
      this.#cancelSecondKill = this.#options.clock.after(SCRIPT_START_MS, () => endArchiveRequest(postmaster));
    };
    this.#lastWrite = this.#lastWrite.then(write).catch((error: unknown) => this.#warn(error));
  }

  /** Removes the skip note after any pending write. Returns whether it existed. */
  #removeNote({ skip }: ArchiveFiles): Promise<boolean> {
    return this.#lastWrite.then(() => {
      this.#cancelSecondKill?.();
      this.#note = undefined;
      return removeFile(skip);
    });
  }

  /**
   * Removes the skip note, and waits until the current run of restore_command has ended. That run may have been skipped, and the
   * promotion would take its result for the end of the archive.
   */
  async #endSkip(files: ArchiveFiles, postmaster: PostmasterId, deadline: Deadline): Promise<void> {
    const removal = this.#removeNote(files);
    // A note that cannot be removed expires by itself.
    const hadNote = await within(removal, atMost(deadline, DISK_MS + NOTE_MS)).catch((error: unknown) => {
      this.#warn(error);
      return pause(NOTE_MS, deadline);
    });
    if (hadNote !== false) await archiveRequestHasEnded(postmaster, atMost(deadline, REQUEST_MS));
  }

  #warn(error: unknown): void {
    this.#options.note?.(`could not prepare the archive for a change of leader: ${reasonOf(error)}`, 'WARNING');
  }
}
