// Keeps the index of an archive up to date. Each scan lists the newest directories and a few others, so that its cost
// does not grow with the archive.
import type { HistoryEntry } from '../../core/model/cluster.ts';
import type { Problem } from '../../errors/problem.ts';
import { historyFileName } from '../../postgres/access/formats/history-file.ts';
import { atMost, type Deadline, isOver } from '../../system/deadline.ts';
import { DIRECTORY_BYTES, directoryOf, neighborOf, type Stretch, stretchesOf, timelineOf } from './archive-index.ts';
import { type Catalog, type Contents, segmentBytesOf, WalPath } from './coverage.ts';
import { type Archive, archiveOf, listEach, ListingFailure, newestTimelineIn } from './pgbackrest/archive.ts';
import { readContents } from './pgbackrest/catalog.ts';
import type { ArchiveEntries } from './pgbackrest/info.ts';
import type { Repository } from './pgbackrest/repository.ts';

export interface ScanOptions {
  readonly deadline: Deadline;
  /** By default, the newest in the archive. */
  readonly timeline?: number | undefined;
  /** By default, it is read from the archive. */
  readonly history?: readonly HistoryEntry[] | undefined;
  /** No directory within this much WAL from the end stays unlisted. */
  readonly recentBytes?: number;
  /** The segments that are known to be damaged. */
  readonly damaged?: readonly string[] | undefined;
  /** List many of the directories that have never been listed, and one that has failed. */
  readonly catchesUp?: boolean | undefined;
}

/** Directories that have all their segments, beginning with the one that was listed longest ago. */
export type CompleteDirectories = readonly (readonly [string, readonly Stretch[]])[];

/** How many directories a scan lists: those that may still change, older ones in turn, and never listed ones. */
const PER_SCAN = { incomplete: 8, old: 8, catchingUp: 128 };
/** After this long, a scan starts no further listing of an old directory. */
const OLD_MS = 5_000;
/** Object stores return this many names per request. A longer list of directories is reused for a while. */
const PAGE_NAMES = 1_000;
const ROOT_REUSE_MS = 300_000;

export class ArchiveScanner {
  /** In the order in which they were listed. */
  readonly #listed: Map<string, readonly Stretch[]>;
  /** Old directories whose last listing failed. A scan retries at most one, so that they cannot hold up the others. */
  readonly #failed = new Map<string, Problem>();
  #root: { readonly entries: ArchiveEntries; readonly extent: string; readonly atMs: number } | undefined;
  #damaged: readonly string[] = [];
  #lastPlace = 0;

  constructor(known: CompleteDirectories = []) {
    this.#listed = new Map(known);
  }

  get complete(): CompleteDirectories {
    return [...this.#listed].filter(([directory]) => this.#isComplete(directory));
  }

  /** Why an old part of the archive cannot be listed. */
  get problem(): Problem | undefined {
    return [...this.#failed.values()][0];
  }

  /** Rejects with ListingFailure if the newest part of the archive cannot be listed. */
  async scan(archive: Archive, contents: Contents, options: ScanOptions): Promise<Catalog> {
    const { deadline } = options;
    const segmentBytes = segmentBytesOf(contents.backups);
    this.#lastPlace = DIRECTORY_BYTES / Number(segmentBytes) - 1;
    this.#noteDamage(options.damaged ?? []);
    const { directories: all, files: histories } = await this.#readRoot(archive, contents, options);
    const fresh = new Set<string>();
    const list = async (directory: string): Promise<boolean> => {
      if (!fresh.has(directory)) await this.#list(archive, directory, deadline);
      fresh.add(directory);
      return this.#listed.get(directory)?.length !== 0;
    };
    const timeline = options.timeline ?? (await newestTimelineIn(all, list));
    const history =
      options.history ?? (histories.has(historyFileName(timeline)) ? await archive.history(timeline, deadline) : []);
    const path = new WalPath({ timeline, history }, segmentBytes);
    const onPath = all.filter((directory) => path.spanIn(directory) !== undefined);
    await listEach(this.#mayHaveChanged(onPath, options.recentBytes ?? 0), list);
    const old = all.filter((directory) => !fresh.has(directory));
    await this.#listOld(archive, old, options);
    const directories = new Map(all.map((name) => [name, this.#listed.get(name) ?? ('unlisted' as const)]));
    return { ...contents, timeline, history, archived: { histories, directories } };
  }

  /** Lists these directories now, for the next scan. Rejects with ListingFailure unless all could be listed. */
  async recheck(archive: Archive, directories: readonly string[], deadline: Deadline): Promise<void> {
    await listEach(directories, (directory) => this.#list(archive, directory, deadline));
    this.#root = undefined;
  }

  #noteDamage(damaged: readonly string[]): void {
    for (const name of damaged) if (!this.#damaged.includes(name)) this.#listed.delete(directoryOf(name));
    this.#damaged = damaged;
  }

  async #readRoot(archive: Archive, contents: Contents, { deadline, timeline }: ScanOptions): Promise<ArchiveEntries> {
    const atMs = deadline.clock.bootMs();
    const [oldest = '', newest = ''] = contents.archiveEnds ?? [];
    const extent = [oldest, newest].map(directoryOf).join();
    // A new directory changes the extent only if it is on the archive's newest timeline.
    const known = timeline === timelineOf(newest) ? this.#root : undefined;
    if (known?.extent === extent && known.entries.directories.length > PAGE_NAMES && atMs - known.atMs < ROOT_REUSE_MS)
      return known.entries;
    const entries = await archive.list('', deadline);
    const present = new Set(entries.directories);
    for (const map of [this.#listed, this.#failed])
      for (const directory of map.keys()) if (!present.has(directory)) map.delete(directory);
    this.#root = { entries, extent, atMs };
    return entries;
  }

  async #list(archive: Archive, directory: string, deadline: Deadline): Promise<void> {
    const { files } = await archive.list(directory, deadline);
    this.#failed.delete(directory);
    this.#listed.delete(directory);
    this.#listed.set(directory, stretchesOf(files, this.#damaged));
  }

  #isComplete(directory: string): boolean {
    const [first, last] = this.#listed.get(directory)?.[0] ?? [];
    return first === 0 && last === this.#lastPlace;
  }

  /** The end of the archive, and the newest directories that lacked segments, which may have arrived since. */
  #mayHaveChanged(onPath: readonly string[], recentBytes: number): readonly string[] {
    const fromBytes = startOf(onPath.at(-1) ?? '') - Math.max(recentBytes, DIRECTORY_BYTES);
    const recent = onPath.filter((name) => !this.#listed.has(name) && startOf(name) + DIRECTORY_BYTES > fromBytes);
    const incomplete = onPath.filter((name) => this.#listed.has(name) && !this.#isComplete(name));
    return [...recent, ...incomplete.slice(-PER_SCAN.incomplete), ...onPath.slice(-1)];
  }

  /** Continues with the newest directories that were never listed, and then with those listed longest ago. */
  async #listOld(archive: Archive, old: readonly string[], { deadline, catchesUp }: ScanOptions): Promise<void> {
    const readable = new Set(old.filter((name) => !this.#failed.has(name)));
    // The directory before a gap has the time up to which a restore is possible.
    const isBeforeGap = (name: string): boolean => {
      const next = neighborOf(name, 1);
      return this.#listed.has(next) ? this.#listed.get(next)?.[0]?.[0] !== 0 : !readable.has(next);
    };
    const newestFirst = [...readable].filter((name) => !this.#listed.has(name)).toReversed();
    const unlisted = [...new Set([...newestFirst.filter(isBeforeGap), ...newestFirst])];
    const stale = [...this.#listed.keys()].filter((name) => readable.has(name));
    const count = Math.max(PER_SCAN.old, catchesUp === true ? Math.min(unlisted.length, PER_SCAN.catchingUp) : 0);
    const retried = catchesUp === true ? [...this.#failed.keys()].slice(0, 1) : [];
    const due = [...retried, ...[...unlisted, ...stale].slice(0, count)];
    const enough = atMost(deadline, OLD_MS);
    const list = (directory: string): Promise<void> =>
      this.#list(archive, directory, deadline).catch((error: unknown) => {
        if (!(error instanceof ListingFailure)) throw error;
        this.#failed.delete(directory);
        this.#failed.set(directory, error.problem);
      });
    await listEach(due, list, () => isOver(enough));
  }
}

function startOf(directory: string): number {
  return Number.parseInt(directory.slice(8), 16) * DIRECTORY_BYTES;
}

/** One look at a repository, without earlier knowledge. The older part of a large archive stays unlisted. */
export async function readCatalog(repository: Repository, deadline: Deadline): Promise<Catalog> {
  const contents = await readContents(repository, deadline);
  return new ArchiveScanner().scan(archiveOf(repository, contents), contents, { deadline, catchesUp: true });
}
