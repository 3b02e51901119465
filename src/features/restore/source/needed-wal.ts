// Lists the part of a pgBackRest archive that one restore needs. The places where WAL ends or changes its timeline
// decide the result, so they are always listed. Between them, a gap only makes recovery fail, so that check has limits.
import type { HistoryEntry } from '../../../core/model/cluster.ts';
import { lsnFromText } from '../../../core/model/lsn.ts';
import { historyFileName } from '../../../postgres/access/formats/history-file.ts';
import { atMost, type Deadline, isOver } from '../../../system/deadline.ts';
import { directoryOf, neighborOf } from '../../repository/archive-index.ts';
import { segmentBytesOf, WalPath } from '../../repository/coverage.ts';
import { type Archive, listEach, ListingFailure, newestTimelineIn } from '../../repository/pgbackrest/archive.ts';
import type { ArchiveEntries, Backup, StanzaInfo } from '../../repository/pgbackrest/info.ts';
import type { BackupListing } from '../../repository/status.ts';
import { isBefore } from '../plan/route.ts';
import { namedBackup, type RestoreRequest, type Target } from '../request.ts';
import { isCalled } from '../../repository/marks.ts';

export interface WalReading extends StanzaInfo {
  /** History files and the listed segments by name, with the time at which each was stored. */
  readonly files: ReadonlyMap<string, number>;
  /** The directories that exist, but were not listed. */
  readonly unlisted?: ReadonlySet<string>;
  readonly timeline: number;
  readonly history: readonly HistoryEntry[];
}

interface Need extends Partial<Pick<RestoreRequest, 'target' | 'backup'>> {
  /** What the backup feature has found. */
  readonly known?: Pick<BackupListing, 'backups' | 'gaps'> | null | undefined;
  /** Where a drill ends. */
  readonly lastSegment?: string | undefined;
}

/** The check for gaps ends after this long, or with this many segments in memory. */
const CHECK = { ms: 15_000, segments: 65_536 };
const KNOWN_GAPS_MAX = 8;
const LATEST: Target = { kind: 'latest', value: '' };

export class NeededWal {
  readonly #archive: Archive;
  readonly #info: StanzaInfo;
  readonly #need: Need;
  readonly #directories: readonly string[];
  readonly #files: Map<string, number>;
  readonly #unlisted: Set<string>;
  /** For each listed directory that has segments, when the first of them was stored. */
  readonly #earliestMs = new Map<string, number>();

  /** `root` is the listing of the archive's own directory. */
  constructor(archive: Archive, info: StanzaInfo, root: ArchiveEntries, need: Need) {
    this.#archive = archive;
    this.#info = info;
    this.#need = need;
    this.#directories = root.directories;
    this.#files = new Map(root.files);
    this.#unlisted = new Set(root.directories);
  }

  /** Lists what a restore along `wanted` needs. Without it, lists only enough to find the newest timeline. */
  async read(wanted: number | undefined, deadline: Deadline): Promise<WalReading> {
    const list = (directory: string): Promise<boolean> => this.#list(directory, deadline);
    const timeline = wanted ?? (await newestTimelineIn(this.#directories, list));
    const history = this.#files.has(historyFileName(timeline)) ? await this.#archive.history(timeline, deadline) : [];
    if (wanted !== undefined) {
      const path = new WalPath({ timeline, history }, segmentBytesOf(this.#info.backups));
      const start = directoryOf(this.#startOn(path)?.startSegment ?? '');
      // Only recovery can tell whether such a target needs an older backup.
      const from = ['name', 'xid'].includes(this.#need.target?.kind ?? '') ? '' : start;
      await listEach(this.#turningPoints(path, history, from), list);
      await this.#checkForGaps(path, start, deadline);
      for (let ends = this.#beforeGaps(from); ends.length > 0; ends = this.#beforeGaps(from))
        await listEach(ends, list);
    }
    return { ...this.#info, files: this.#files, unlisted: new Set(this.#unlisted), timeline, history };
  }

  /** Lists a directory at most once, and returns whether it has segments. */
  async #list(directory: string, deadline: Deadline): Promise<boolean> {
    if (this.#unlisted.has(directory)) {
      const { files } = await this.#archive.list(directory, deadline);
      for (const [name, storedMs] of files) this.#files.set(name, storedMs);
      if (files.size > 0) this.#earliestMs.set(directory, Math.min(...files.values()));
      this.#unlisted.delete(directory);
    }
    return this.#earliestMs.has(directory);
  }

  /** The newest sound backup that certainly precedes the target. The restore starts from no older one. */
  #startOn(path: WalPath): Backup | undefined {
    const { target = LATEST, known } = this.#need;
    const named = namedBackup(this.#need);
    const { backups } = this.#info;
    if (named !== undefined) return backups.find((backup) => isCalled(backup, named));
    const damaged = new Set(known?.backups.filter(({ state }) => state === 'damaged').map(({ label }) => label));
    return backups
      .filter((backup) => path.includes(backup) && !backup.hasPageErrors && !damaged.has(backup.label))
      .findLast(({ finishedAtMs, stopLsn }) => isBefore({ finishedMs: finishedAtMs + 1000, stopLsn }, target));
  }

  /** The directories in which a timeline begins, forks or ends, and those around gaps that are already known. */
  #turningPoints(path: WalPath, history: readonly HistoryEntry[], from: string): readonly string[] {
    const present = new Set(this.#directories);
    const edges = this.#directories.filter((name) => [-1, 1].some((step) => !present.has(neighborOf(name, step))));
    const forks = history.flatMap(({ timeline, lsn }) => {
      const parent = new WalPath({ timeline, history: [] }, path.segmentBytes);
      return [-1, 0, 1].map((step) => directoryOf(parent.nameOf(parent.numberAt(lsn) + step)));
    });
    const gaps = (this.#need.known?.gaps ?? [])
      .map(({ first }) => directoryOf(first))
      .filter((name) => name >= from && present.has(name))
      .slice(0, KNOWN_GAPS_MAX)
      .flatMap((name) => [neighborOf(name, -1), name]);
    return [...edges, ...forks, ...gaps, directoryOf(this.#need.lastSegment ?? '')].filter((name) => name >= from);
  }

  /** Lists from the backup towards the target. The plan names what stays unlisted, whatever the reason. */
  async #checkForGaps(path: WalPath, start: string, deadline: Deadline): Promise<void> {
    const { kind, value } = this.#need.target ?? LATEST;
    const stop = kind === 'backup' ? this.#startOn(path)?.stopLsn : lsnFromText(value);
    const last = ['lsn', 'backup'].includes(kind) ? path.numberAt(stop ?? 0n) + 1 : Number.MAX_SAFE_INTEGER;
    const targetMs = kind === 'time' ? Date.parse(value) : Infinity;
    const range = this.#directories.filter((name) => name >= start && (path.spanIn(name)?.first ?? Infinity) <= last);
    const limit = atMost(deadline, CHECK.ms);
    let isPastTarget = false;
    const list = async (directory: string): Promise<void> => {
      await this.#list(directory, limit);
      isPastTarget ||= (this.#earliestMs.get(directory) ?? 0) > targetMs;
    };
    try {
      await listEach(range, list, () => isPastTarget || isOver(limit) || this.#files.size >= CHECK.segments);
    } catch (error) {
      if (!(error instanceof ListingFailure)) throw error;
    }
  }

  /** Unlisted directories whose successor lacks its first segment. They show where and when the WAL ends. */
  #beforeGaps(from: string): readonly string[] {
    return [...this.#unlisted].filter((name) => {
      const next = neighborOf(name, 1);
      return name >= from && !this.#unlisted.has(next) && !this.#files.has(`${next}00000000`);
    });
  }
}
