// Keeps a standby off the timelines that another server has archived, such as a restored copy. A timeline is foreign if the archive
// has it while the leader runs on a lower one. restore-wal.sh reads the notes that this file writes, and adds to them.
import { readdir, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { ControlData } from '../../../core/model/local-postgres.ts';
import { maxLsn } from '../../../core/model/lsn.ts';
import { atMost, type Deadline, within } from '../../../system/deadline.ts';
import { exists, removeFile, touch } from '../../../system/write-file.ts';
import type { PostgresOptions } from '../base/options.ts';
import { type ArchiveFiles, listedTimelines, writeNote } from './archive-notes.ts';
import {
  historyFileName,
  historyFromText,
  historyTimelines,
  PLACEHOLDER,
  readHistory,
} from '../formats/history-file.ts';

const REFRESH_MS = 30_000;
const DISK_MS = 2_000;

export class ForeignTimelines {
  readonly #options: PostgresOptions;
  #leader: number | undefined;
  #dueMs = 0;
  #isQueued = false;
  /** It never rejects. */
  #noting: Promise<void> = Promise.resolve();

  constructor(options: PostgresOptions) {
    this.#options = options;
  }

  /** Takes `Plan.leaderTimeline`, and updates the notes in the background. */
  noteLeader(timeline: number | undefined): void {
    if (timeline === this.#leader && this.#options.clock.bootMs() < this.#dueMs) return;
    this.#leader = timeline;
    this.#refresh();
  }

  /** PostgreSQL also looks for the latest timeline in pg_wal, where it keeps the history files that it has fetched. */
  async beforeStart(control: ControlData, deadline: Deadline): Promise<void> {
    const { dataDir, archiveFiles } = this.#options;
    this.#refresh();
    const marked = await within(
      this.#noting.then(() => archiveFiles && markedTimelines(archiveFiles)),
      atMost(deadline, DISK_MS),
    );
    for (const timeline of await historyTimelines(dataDir)) {
      const isForeign = this.#leader === undefined ? marked?.includes(timeline) === true : timeline > this.#leader;
      if (isForeign && timeline > timelineOf(control) && !(await hasSegments(dataDir, timeline)))
        await removeFile(join(dataDir, 'pg_wal', historyFileName(timeline)));
    }
  }

  /** After a failed start: the latest timeline, if it does not continue the local WAL, and no leader is known to have reached it. */
  async obstacle(control: ControlData): Promise<number | undefined> {
    const { dataDir } = this.#options;
    const latest = (await historyTimelines(dataDir)).at(-1) ?? 0;
    if (latest <= Math.max(this.#leader ?? 0, timelineOf(control))) return undefined;
    const history = historyFromText((await readHistory(dataDir, latest)) ?? '');
    const forkLsn = history.find(({ timeline }) => timeline === timelineOf(control))?.lsn ?? 0n;
    return forkLsn <= maxLsn(control.checkpointLsn, control.minRecoveryEndLsn) ? latest : undefined;
  }

  #refresh(): void {
    this.#dueMs = this.#options.clock.bootMs() + REFRESH_MS;
    const files = this.#options.archiveFiles;
    if (files === undefined || this.#isQueued) return;
    this.#isQueued = true;
    this.#noting = this.#noting
      .then(() => {
        this.#isQueued = false;
        return this.#write(files);
      })
      .catch((error: unknown) =>
        this.#options.note?.(`could not note the leader's timeline for restore_command: ${reasonOf(error)}`, 'WARNING'),
      );
  }

  async #write(files: ArchiveFiles): Promise<void> {
    if (!(await exists(dirname(files.leader)))) return;
    // The list comes first, because the leader must still be running after it was made.
    const listed = await listedTimelines(files.timelines);
    const leader = this.#leader;
    if (Number.isFinite(leader)) await writeNote(files.leader, `1 ${process.pid} ${leader}\n`);
    else await rm(files.leader, { force: true });
    if (leader === undefined) return;
    for (const timeline of listed ?? []) if (timeline > leader) await touch(markerOf(files, timeline));
    for (const timeline of await markedTimelines(files)) {
      const isDeleted =
        listed?.includes(timeline) === false && (await isOlder(markerOf(files, timeline), files.timelines));
      if (timeline <= leader || isDeleted) await this.#unmark(files, timeline, leader);
    }
  }

  /** A placeholder would keep the WAL receiver from fetching the real file. Those of skipped numbers must stay. */
  async #unmark(files: ArchiveFiles, timeline: number, leader: number): Promise<void> {
    const { dataDir } = this.#options;
    await removeFile(markerOf(files, timeline));
    if (timeline >= leader && (await readHistory(dataDir, timeline)) === PLACEHOLDER)
      await removeFile(join(dataDir, 'pg_wal', historyFileName(timeline)));
  }
}

/** Empty if the notes cannot be read, in which case restore-wal.sh hides nothing either. */
export async function markedTimelines({ foreign }: ArchiveFiles): Promise<readonly number[]> {
  const prefix = `${basename(foreign)}.`;
  return (await readdir(dirname(foreign)).catch(() => []))
    .filter((name) => name.startsWith(prefix))
    .map((name) => Number.parseInt(name.slice(prefix.length), 16));
}

function markerOf({ foreign }: ArchiveFiles, timeline: number): string {
  return `${foreign}.${historyFileName(timeline)}`;
}

async function isOlder(path: string, other: string): Promise<boolean> {
  return (await stat(path)).mtimeMs < (await stat(other)).mtimeMs;
}

function timelineOf({ checkpointTimeline, minRecoveryEndTimeline }: ControlData): number {
  return Math.max(checkpointTimeline, minRecoveryEndTimeline);
}

async function hasSegments(dataDir: string, timeline: number): Promise<boolean> {
  const prefix = historyFileName(timeline).slice(0, 8);
  return (await readdir(join(dataDir, 'pg_wal'))).some((name) => name.length === 24 && name.startsWith(prefix));
}
