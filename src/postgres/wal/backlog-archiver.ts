// Passes a former primary's unarchived WAL to the user's own archive_command, while the member already runs as a standby.
// Kornak's own backups fill their gaps themselves.
import { link, lstat, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { SqlStatus } from '../../core/model/local-postgres.ts';
import { deadlineIn } from '../../system/deadline.ts';
import { volumeOf } from '../../system/disk-space.ts';
import { ensureDirectory, exists, syncDirectory, touch } from '../../system/write-file.ts';
import type { Binaries } from '../control/binaries.ts';
import { reasonOf } from '../job-failure.ts';
import type { JobContext } from '../jobs/job-context.ts';
import type { PostgresOptions } from '../options.ts';
import { archiveFile, markArchived, readyFiles, serverSetting, type ShellContext } from './archive-ready.ts';
import { BACKLOG_DIR, changeBacklog, readBacklog, WAL_FILE_NAME, walFilesOf, walFilesText } from './backlog-record.ts';

const RETRY_MS = 10_000;
const ONE_FILE_MS = 600_000;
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
  if (typeof file === 'string' || ['in archive recovery', 'shut down in recovery'].includes(file.control.state))
    return false;
  if (await exists(join(options.dataDir, 'backup_label'))) return false;
  const [mode, command] = await Promise.all(
    ['archive_mode', 'archive_command'].map((name) => serverSetting(context, name)),
  );
  if (mode === 'off' || (mode === 'always' && next === 'standby')) return false;
  return command !== options.archiving?.()?.['archive_command'];
}

/** Hard links take no time and no space. A file that cannot be linked is recorded too, and so reported as lost. */
function keep(options: PostgresOptions, names: readonly string[]): Promise<void> {
  const [walDir, dir] = [join(options.dataDir, 'pg_wal'), join(options.dataDir, BACKLOG_DIR)];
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

export class BacklogArchiver {
  readonly #options: PostgresOptions;
  readonly #readVolume: typeof volumeOf;
  readonly #closed = new AbortController();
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
    if (status === undefined || binaries === undefined || status.startedAt === this.#doneFor) return;
    void this.#ifDue('archive', () => this.#archiveAll(binaries, status.startedAt));
    void this.#ifDue('room', () => this.#makeRoom());
  }

  close(): void {
    this.#closed.abort();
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
    if ((await readBacklog(options.stateDir)).waiting.length > 0) await this.#review();
    while (this.#status?.startedAt === startedAt && !this.#closed.signal.aborted) {
      const [next] = (await readBacklog(options.stateDir)).waiting;
      if (next === undefined) {
        await rm(this.#path(''), { recursive: true, force: true });
        this.#doneFor = startedAt;
        return;
      }
      if (this.#mayBePromoted() || (await this.#stateOf(...next)) !== 'waiting') return;
      const deadline = { ...deadlineIn(options.clock, ONE_FILE_MS), signal: this.#closed.signal };
      if (!(await this.#archive({ options, binaries, deadline }, next[0]))) return;
    }
  }

  /** Its own archiver would then continue, and many commands fail for a file that is archived twice. */
  #mayBePromoted(): boolean {
    return this.#status?.kind === 'standby' && this.#status.upstream === undefined && this.#options.isNostream !== true;
  }

  async #archive(context: ShellContext, name: string): Promise<boolean> {
    const { options } = context;
    const command = await serverSetting(context, 'archive_command');
    const isInPlace = await exists(this.#path(`../archive_status/${name}.ready`));
    // Tools that archive in the background look for this file.
    await touch(this.#path(`archive_status/${name}.ready`));
    const failure = command
      ? await archiveFile(context, command, join(isInPlace ? 'pg_wal' : BACKLOG_DIR, name))
      : 'archive_command is not set';
    if (failure === undefined) {
      await markArchived(options.dataDir, name);
      await this.#remove([name], []);
    } else if (!this.#closed.signal.aborted && failure !== (await readBacklog(options.stateDir)).failure) {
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
    await changeBacklog(this.#options, ({ waiting, lost }) => ({
      waiting: waiting.filter(([name]) => !names.has(name)),
      failure: undefined,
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
