// Passes a former primary's unarchived WAL to the user's own archive_command, while the member already runs as a standby.
// Kornak's own backups fill their gaps themselves.
import { link, lstat, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { SqlStatus } from '../../../core/model/local-postgres.ts';
import { deadlineIn, within } from '../../../system/deadline.ts';
import { volumeOf } from '../../../system/disk-space.ts';
import { ensureDirectory, exists, syncDirectory } from '../../../system/write-file.ts';
import type { Binaries } from '../../access/programs/binaries.ts';
import type { JobContext } from '../context/job-context.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { isOwnCommand, markArchived, readyFiles, serverSetting } from './archive-ready.ts';
import { archiveBacklogFile } from './backlog-command.ts';
import {
  BACKLOG_DIR,
  changeBacklog,
  readBacklog,
  WAL_FILE_NAME,
  walFilesOf,
  walFilesText,
} from '../../access/wal/backlog-record.ts';

const RETRY_MS = 10_000;
/** One bad file does not hold up the later ones, and an archive that is down is not asked for each. */
const FAILURES_MAX = 3;
/** A standby that has had no upstream for longer is not about to be promoted. */
const ELECTION_MS = 60_000;
/** How long a stopping agent waits for the running command, and then for the disk. */
const EXIT_MS = { command: 120_000, disk: 2_000 };
/** With less free space than this, the standby needs the room. */
const ROOM = { share: 1 / 20, maxBytes: 8 * 2 ** 30 };

/** Call it before a stopped primary's files are changed. A failure is only logged, because the member must still rejoin. */
export async function keepBacklog(context: JobContext, next: 'standby' | 'replaced'): Promise<void> {
  const { options } = context;
  const ready = (await readyFiles(options.dataDir)).filter((name) => WAL_FILE_NAME.test(name));
  try {
    if (ready.length > 0 && (await isLeftBehind(context, next))) await keep(options, ready);
  } catch (error) {
    options.note?.(`could not keep the unarchived ${walFilesText(walFilesOf(ready))}: ${reasonOf(error)}`, 'ERROR');
  }
}

async function isLeftBehind(context: JobContext, next: 'standby' | 'replaced'): Promise<boolean> {
  const { options, directory, binaries, deadline } = context;
  const file = await directory.control(binaries.dir, 0, deadline);
  if (file.kind === 'failed' || ['in archive recovery', 'shut down in recovery'].includes(file.value.control.state))
    return false;
  if (await exists(join(options.dataDir, 'backup_label'))) return false;
  const [mode, command] = await Promise.all(
    ['archive_mode', 'archive_command'].map((name) => serverSetting(context, name)),
  );
  if (mode === 'off' || (mode === 'always' && next === 'standby')) return false;
  return !isOwnCommand(context, command);
}

/** Hard links take no time and no space. A file that cannot be linked is recorded too, and so reported as lost. */
function keep(options: PostgresOptions, names: readonly string[]): Promise<void> {
  const walDir = join(options.dataDir, 'pg_wal');
  const dir = join(options.dataDir, BACKLOG_DIR);
  return changeBacklog(options, async ({ waiting }) => {
    const files = new Map(waiting);
    for (const name of names) {
      const found = await lstat(join(walDir, name)).catch(() => undefined);
      if (found !== undefined) files.set(name, found.mtimeMs);
    }
    try {
      for (const each of [dir, join(dir, 'archive_status')]) await ensureDirectory(each, options.runAs);
      for (const name of names)
        if (files.has(name) && !(await exists(join(dir, name)))) await link(join(walDir, name), join(dir, name));
      for (const each of [dir, walDir]) await syncDirectory(each);
    } catch (error) {
      options.note?.(`could not keep unarchived WAL in ${dir}: ${reasonOf(error)}`, 'ERROR');
    }
    return { waiting: [...files] };
  });
}

/**
 * Records links whose record is missing, and returns whether there were any. A file that changed after the directory did was recycled,
 * and so counts as lost.
 */
async function adoptUnrecorded(options: PostgresOptions): Promise<boolean> {
  const dir = join(options.dataDir, BACKLOG_DIR);
  if (!(await exists(dir))) return false;
  const recorded = new Map((await readBacklog(options.stateDir)).waiting);
  const names = (await readdir(dir)).filter((name) => WAL_FILE_NAME.test(name) && !recorded.has(name));
  if (names.length === 0) return false;
  const linkedMs = (await lstat(dir)).mtimeMs;
  await changeBacklog(options, async ({ waiting }) => {
    const files = new Map(waiting);
    for (const name of names.toSorted()) files.set(name, Math.min(linkedMs, (await lstat(join(dir, name))).mtimeMs));
    return { waiting: [...files] };
  });
  return true;
}

async function logUnarchived({ dataDir, stateDir, archiving, note }: PostgresOptions): Promise<void> {
  const ready = archiving?.() === undefined ? await readyFiles(dataDir) : [];
  const names = new Set([...ready, ...(await readBacklog(stateDir)).waiting.map(([name]) => name)]);
  if (names.size === 0) return;
  const files = walFilesText(walFilesOf([...names].toSorted()));
  note?.(`exiting with the unarchived ${files}; start this member again, or take a new base backup`, 'WARNING');
}

export class BacklogArchiver {
  readonly #options: PostgresOptions;
  readonly #readVolume: typeof volumeOf;
  #isClosed = false;
  /** The last attempt to archive a file. */
  #attempt: Promise<unknown> = Promise.resolve();
  #aloneSinceMs: number | undefined;
  #status: SqlStatus | undefined;
  /** The start time of the server for which nothing is left to do. A backlog arises only while the server is down. */
  #doneFor: string | undefined;
  readonly #dueMs = { archive: 0, room: 0 };

  constructor(options: PostgresOptions, readVolume = volumeOf) {
    this.#readVolume = readVolume;
    this.#options = options;
  }

  /** Call it with each observation. The work runs in the background. */
  consider(status: SqlStatus | undefined, binaries: Binaries | undefined): void {
    this.#status = status;
    const isAlone = status?.kind === 'standby' && status.upstream === undefined && this.#options.isNostream !== true;
    this.#aloneSinceMs = isAlone ? (this.#aloneSinceMs ?? this.#options.clock.bootMs()) : undefined;
    if (status === undefined || binaries === undefined || status.startedAt === this.#doneFor) return;
    void this.#ifDue('archive', () => this.#archiveAll(binaries, status.startedAt));
    void this.#ifDue('room', () => this.#makeRoom());
  }

  /** Starts no further command. One that is running continues. */
  close(): void {
    this.#isClosed = true;
  }

  /** Waits for the running command, because the machine may stop next, and logs what is left. Never rejects. */
  async finish(): Promise<void> {
    const { clock, note } = this.#options;
    try {
      await within(this.#attempt, deadlineIn(clock, EXIT_MS.command));
      await within(logUnarchived(this.#options), deadlineIn(clock, EXIT_MS.disk));
    } catch (error) {
      note?.(`could not check for unarchived WAL: ${reasonOf(error)}`, 'WARNING');
    }
  }

  async #ifDue(kind: 'archive' | 'room', work: () => Promise<void>): Promise<void> {
    const { clock, note } = this.#options;
    if (clock.bootMs() < this.#dueMs[kind]) return;
    this.#dueMs[kind] = Infinity;
    await work().catch((error: unknown) =>
      note?.(`could not archive the WAL from this member's time as primary: ${reasonOf(error)}`, 'WARNING'),
    );
    this.#dueMs[kind] = clock.bootMs() + RETRY_MS;
  }

  async #archiveAll(binaries: Binaries, startedAt: string): Promise<void> {
    const options = this.#options;
    await adoptUnrecorded(options);
    await this.#review();
    let failures = 0;
    while (this.#status?.startedAt === startedAt && !this.#isClosed && failures < FAILURES_MAX) {
      const { waiting } = await readBacklog(options.stateDir);
      if (waiting.length === 0) {
        // The record may have been damaged meanwhile, and the links may be the only copy of that WAL.
        if (await adoptUnrecorded(options)) continue;
        await rm(this.#path(''), { recursive: true, force: true });
        this.#doneFor = startedAt;
      }
      const next = waiting[failures];
      if (next === undefined || this.#mayBePromoted() || (await this.#stateOf(...next)) !== 'waiting') return;
      this.#attempt = this.#archive(binaries, next[0], failures === 0);
      if ((await this.#attempt) !== true) failures += 1;
    }
  }

  /** Its own archiver would then continue, and many commands fail for a file that is archived twice. */
  #mayBePromoted(): boolean {
    return this.#options.clock.bootMs() - (this.#aloneSinceMs ?? -Infinity) < ELECTION_MS;
  }

  async #archive(binaries: Binaries, name: string, isFirst: boolean): Promise<boolean> {
    const options = this.#options;
    const failure = await archiveBacklogFile(options, binaries, name);
    if (failure === undefined) {
      await markArchived(options.dataDir, name);
      await this.#remove([name], []);
    } else if (isFirst && failure !== (await readBacklog(options.stateDir)).failure) {
      options.note?.(`could not archive ${this.#path(name)}: ${failure}`, 'WARNING');
      await changeBacklog(options, () => ({ failure }));
    }
    return failure === undefined;
  }

  /** A changed file was recycled, because something has overridden `wal_recycle`. */
  async #stateOf(name: string, changedMs: number): Promise<'waiting' | 'settled' | 'lost'> {
    const path = this.#path(name);
    const has = (state: string): Promise<boolean> => exists(this.#path(`../archive_status/${name}.${state}`));
    if (this.#status?.kind === 'primary' && (await has('ready'))) return 'settled';
    if (!(await exists(path)) || (await lstat(path)).mtimeMs !== changedMs) return 'lost';
    return (await has('done')) ? 'settled' : 'waiting';
  }

  async #review(): Promise<void> {
    const found = { waiting: [] as string[], settled: [] as string[], lost: [] as string[] };
    for (const [name, changedMs] of (await readBacklog(this.#options.stateDir)).waiting)
      found[await this.#stateOf(name, changedMs)].push(name);
    if (found.settled.length + found.lost.length > 0) await this.#remove(found.settled, found.lost);
  }

  async #remove(settled: readonly string[], gone: readonly string[]): Promise<void> {
    const names = new Set([...settled, ...gone]);
    const files = walFilesOf(gone);
    if (gone.length > 0)
      this.#options.note?.(`${walFilesText(files)} can no longer be archived; take a new base backup`, 'ERROR');
    // Before the record changes, so that a recycled file is never adopted.
    for (const name of gone) await rm(this.#path(name), { force: true });
    await changeBacklog(this.#options, ({ waiting, lost, failure }) => ({
      waiting: waiting.filter(([name]) => !names.has(name)),
      failure: waiting[0] === undefined || names.has(waiting[0][0]) ? undefined : failure,
      ...(gone.length > 0 && {
        lost: {
          first: lost?.first ?? files.first,
          last: files.last,
          count: files.count + (lost?.count ?? 0),
          at_ms: Date.now(),
        },
      }),
    }));
    for (const name of names)
      for (const each of [name, `archive_status/${name}.ready`]) await rm(this.#path(each), { force: true });
  }

  /** Deletes only what PostgreSQL has already removed from pg_wal. The next review reports it. */
  async #makeRoom(): Promise<void> {
    for (const [name] of (await readBacklog(this.#options.stateDir)).waiting) {
      const { freeBytes, totalBytes } = await this.#readVolume(this.#path('..'));
      if (freeBytes >= Math.min(ROOM.maxBytes, totalBytes * ROOM.share)) return;
      if (!(await exists(this.#path(`../${name}`)))) await rm(this.#path(name), { force: true });
    }
  }

  #path(name: string): string {
    return join(this.#options.dataDir, BACKLOG_DIR, name);
  }
}
