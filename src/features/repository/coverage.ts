// Works out what can be restored. pgBackRest's own checks do not notice WAL that is missing at a timeline switch. Pure.
import { firstFew } from '../../core/basics/first-few.ts';
import type { HistoryEntry } from '../../core/model/cluster.ts';
import { type Lsn, lsn, lsnToText } from '../../core/model/lsn.ts';
import { historyFileName } from '../../postgres/access/formats/history-file.ts';
import { segmentName } from '../../postgres/access/formats/wal-segments.ts';
import { type ArchiveIndex, DIRECTORY_BYTES, directoryOf, isMissing, storedMsOf, timelineOf } from './archive-index.ts';
import type { Backup, StanzaInfo } from './pgbackrest/info.ts';
import type { ArchiveGap, BackupEntry, RestorableRange } from './status.ts';
import { isEndOnly } from './marks.ts';

export interface Contents extends StanzaInfo {
  /** Labels of backups that `info` lists, although their directory is gone. */
  readonly deleted?: readonly string[];
}

export interface Catalog extends Contents {
  readonly archived: ArchiveIndex;
  /** The timeline that a restore follows, and its ancestors, oldest first. */
  readonly timeline: number;
  readonly history: readonly HistoryEntry[];
}

export interface Coverage {
  readonly backups: readonly BackupEntry[];
  readonly restorable: readonly RestorableRange[];
  readonly gaps: readonly ArchiveGap[];
  /** The newest segment that the archive has, or should have, for this timeline. */
  readonly lastSegment: string | undefined;
  /** The segments since the oldest backup whose directory has not been listed yet. */
  readonly uncheckedSegments: number;
}

export interface CoverageOptions {
  /** Labels of backups, and names of WAL segments, that are known to be damaged. */
  readonly damaged?: readonly string[] | undefined;
  /** The primary considers every segment before this position archived, so one that is absent is a gap even at the end. */
  readonly archivedLsn?: Lsn | undefined;
  /** Segments from here on may still wait, and parallel archiving stores them in any order. The default is `archivedLsn`. */
  readonly waitingFromLsn?: Lsn | undefined;
}

/** Consecutive segments, by their numbers. */
interface Span {
  readonly first: number;
  readonly last: number;
}

/** The segments along one timeline's history, by their number from the beginning of WAL. */
export class WalPath {
  readonly segmentBytes: bigint;
  readonly #timelines: readonly { readonly timeline: number; readonly begin: bigint; readonly end?: Lsn | undefined }[];

  constructor({ timeline, history }: Pick<Catalog, 'timeline' | 'history'>, segmentBytes: bigint) {
    this.segmentBytes = segmentBytes;
    this.#timelines = [...history, { timeline, lsn: undefined }].map((entry, index) => ({
      timeline: entry.timeline,
      begin: history[index - 1]?.lsn ?? 0n,
      end: entry.lsn,
    }));
  }

  numberAt(position: bigint): number {
    return Number(position / this.segmentBytes);
  }

  numberOf(name: string): number {
    return this.numberAt(BigInt(`0x${name.slice(8, 16)}`) << 32n) + Number.parseInt(name.slice(16, 24), 16);
  }

  startOf(number: number): Lsn {
    return lsn(BigInt(number) * this.segmentBytes);
  }

  /** Recovery reads the segment in which a timeline begins from that timeline, not from its parent. */
  nameOf(number: number): string {
    const owner = this.#timelines.findLast(({ begin }) => this.numberAt(begin) <= number);
    return segmentName(owner?.timeline ?? 1, this.startOf(number), this.segmentBytes);
  }

  /** The segments that recovery reads from a directory of the archive, if any. The directory begins with `base`. */
  spanIn(directory: string): (Span & { readonly base: number }) | undefined {
    const wanted = timelineOf(directory);
    const index = this.#timelines.findIndex(({ timeline }) => timeline === wanted);
    const own = this.#timelines[index];
    if (own === undefined) return undefined;
    const base = this.numberOf(`${directory}00000000`);
    const later = this.#timelines.slice(index + 1).map(({ begin }) => this.numberAt(begin));
    const first = Math.max(base, this.numberAt(own.begin));
    const last = Math.min(base + DIRECTORY_BYTES / Number(this.segmentBytes), ...later) - 1;
    return first <= last ? { base, first, last } : undefined;
  }

  /** Splits a range of segments by the directories that they belong in. */
  *directoriesOf(range: Span): Generator<Span & { readonly base: number; readonly directory: string }> {
    for (let { first } = range; first <= range.last;) {
      const directory = directoryOf(this.nameOf(first));
      const last = Math.min(range.last, Math.max(first, this.spanIn(directory)?.last ?? first));
      yield { directory, base: this.numberOf(`${directory}00000000`), first, last };
      first = last + 1;
    }
  }

  includes(backup: Backup): boolean {
    return this.#timelines.some(
      ({ timeline, end }) => timeline === backup.timeline && backup.stopLsn <= (end ?? backup.stopLsn),
    );
  }
}

const DEFAULT_SEGMENT_BYTES = 16n << 20n;

/** pgBackRest does not report the segment size, but it follows from a position and the name of its segment. */
export function segmentBytesOf(backups: readonly Backup[]): bigint {
  const sizes = [DEFAULT_SEGMENT_BYTES, ...Array.from({ length: 11 }, (_, power) => 1n << BigInt(20 + power))];
  const fits = (size: bigint): boolean =>
    backups.every(({ timeline, startLsn, startSegment }) => segmentName(timeline, startLsn, size) === startSegment);
  return sizes.find(fits) ?? DEFAULT_SEGMENT_BYTES;
}

interface Run {
  readonly first: number;
  last: number;
  readonly isPresent: boolean;
}

/** Splits a range into runs that are all present or all missing. Its cost follows the number of directories. */
export function runsOf(
  { directories }: ArchiveIndex,
  path: WalPath,
  range: Span,
  damaged: readonly string[] = [],
): readonly Run[] {
  const runs: Run[] = [];
  const extendTo = (last: number, isPresent: boolean): void => {
    const run = runs.at(-1);
    const first = run === undefined ? range.first : run.last + 1;
    if (last < first) return;
    if (run?.isPresent === isPresent) run.last = last;
    else runs.push({ first, last, isPresent });
  };
  for (const { directory, base, last } of path.directoriesOf(range)) {
    const stretches = directories.get(directory) ?? [];
    const bad = damaged.filter((name) => name.startsWith(directory)).toSorted();
    for (const [from, to] of stretches === 'unlisted' ? [[0, Infinity] as const] : stretches) {
      const end = Math.min(base + to, last);
      extendTo(Math.min(base + from - 1, last), false);
      for (const number of bad.map((name) => path.numberOf(name)).filter((each) => each <= end)) {
        extendTo(number - 1, true);
        extendTo(number, false);
      }
      extendTo(end, true);
    }
    extendTo(last, false);
  }
  return runs;
}

/** The newest segment on the path that has been seen in the archive, or -1. */
function lastNumber({ directories }: ArchiveIndex, path: WalPath): number {
  for (const directory of [...directories.keys()].toSorted().toReversed()) {
    const span = path.spanIn(directory);
    const stretches = directories.get(directory) ?? [];
    if (span === undefined || stretches === 'unlisted') continue;
    const stretch = stretches.findLast(([from, to]) => span.base + from <= span.last && span.base + to >= span.first);
    if (stretch !== undefined) return Math.min(span.base + stretch[1], span.last);
  }
  return -1;
}

/** The WAL that a backup needs to become consistent. */
export function ownWalOf(
  { timeline, startSegment, stopSegment }: Backup,
  segmentBytes: bigint,
): readonly [WalPath, Span] {
  const path = new WalPath({ timeline, history: [] }, segmentBytes);
  return [path, { first: path.numberOf(startSegment), last: path.numberOf(stopSegment) }];
}

/** The directories with the WAL that these backups need to become consistent. */
export function ownDirectoriesOf(backups: readonly Backup[]): readonly string[] {
  const segmentBytes = segmentBytesOf(backups);
  return backups.flatMap((backup) => {
    const [path, range] = ownWalOf(backup, segmentBytes);
    return [...path.directoriesOf(range)].map(({ directory }) => directory);
  });
}

export function coverageOf(catalog: Catalog, options: CoverageOptions = {}): Coverage {
  const { damaged = [], archivedLsn, waitingFromLsn = archivedLsn } = options;
  const { archived } = catalog;
  const path = new WalPath(catalog, segmentBytesOf(catalog.backups));
  const backups = backupEntries(catalog, damaged, (backup) =>
    runsOf(archived, ...ownWalOf(backup, path.segmentBytes), damaged).some(({ isPresent }) => !isPresent),
  );
  const usable = catalog.backups.filter((backup, index) => backups[index]?.state === 'ok' && !isEndOnly(backup));
  const onPath = catalog.backups.filter((backup) => path.includes(backup) && !isEndOnly(backup));
  const last = Math.max(
    lastNumber(archived, path),
    path.numberAt(archivedLsn ?? 0n) - 1,
    ...onPath.map((each) => path.numberOf(each.stopSegment)),
  );
  const first = Math.min(...onPath.map(({ startLsn }) => path.numberAt(startLsn)));
  const runs = runsOf(archived, path, { first, last }, damaged);
  const lastDue = waitingFromLsn === undefined ? last : path.numberAt(waitingFromLsn) - 1;
  const gaps = runs
    .filter((run) => !run.isPresent && run.first <= lastDue)
    .map((run) => ({ first: run.first, last: Math.min(run.last, lastDue) }))
    .map((run) => ({
      first: path.nameOf(run.first),
      last: path.nameOf(run.last),
      files: run.last - run.first + 1,
      is_covered: usable.some(({ startLsn }) => path.numberAt(startLsn) > run.last),
    }));
  return {
    backups,
    restorable: runs.filter(({ isPresent }) => isPresent).flatMap((run) => rangeOf(run, usable, catalog, path)),
    gaps: [...historyGap(catalog, usable), ...gaps],
    lastSegment: last < 0 ? undefined : path.nameOf(last),
    uncheckedSegments: [...path.directoriesOf({ first, last })]
      .filter(({ directory }) => archived.directories.get(directory) === 'unlisted')
      .reduce((sum, span) => sum + span.last - span.first + 1, 0),
  };
}

/** The backups with their states. */
export function backupEntries(
  catalog: Omit<Catalog, 'archived'>,
  damaged: readonly string[],
  lacksWal: (backup: Backup) => boolean,
): readonly BackupEntry[] {
  const path = new WalPath(catalog, segmentBytesOf(catalog.backups));
  const bad = new Set([...damaged, ...(catalog.deleted ?? [])]);
  const stateOf = (backup: Backup): BackupEntry['state'] => {
    if ([backup.label, ...backup.references].some((label) => bad.has(label))) return 'damaged';
    if (lacksWal(backup)) return 'missing_wal';
    if (backup.hasPageErrors) return 'page_errors';
    return path.includes(backup) ? 'ok' : 'other_timeline';
  };
  return catalog.backups.map((backup) => ({ ...entryOf(backup), state: stateOf(backup) }));
}

function rangeOf(run: Run, usable: readonly Backup[], catalog: Catalog, path: WalPath): readonly RestorableRange[] {
  const backups = usable.filter(
    ({ startLsn, stopSegment }) => path.numberAt(startLsn) >= run.first && path.numberOf(stopSegment) <= run.last,
  );
  const [oldest] = backups;
  if (oldest === undefined) return [];
  // The backup ended at some point during its last second.
  const fromMs = oldest.finishedAtMs + 1000;
  const toMs = Math.max(fromMs, storedMsOf(catalog.archived, path.nameOf(run.last)) ?? 0);
  return [
    {
      from: new Date(fromMs).toISOString(),
      to: new Date(toMs).toISOString(),
      from_lsn: lsnToText(oldest.stopLsn),
      to_lsn: lsnToText(path.startOf(run.last + 1)),
      backups: backups.map(({ label }) => label),
    },
  ];
}

/** Without the history file of a timeline, recovery cannot reach it from an older one. */
function historyGap({ timeline, archived, backups }: Catalog, usable: readonly Backup[]): readonly ArchiveGap[] {
  const name = historyFileName(timeline);
  if (!isMissing(archived, name) || backups.every((backup) => backup.timeline >= timeline || isEndOnly(backup)))
    return [];
  return [{ first: name, last: name, files: 1, is_covered: usable.some((backup) => backup.timeline === timeline) }];
}

export function entryOf(backup: Backup): Omit<BackupEntry, 'state'> {
  return {
    label: backup.label,
    type: backup.type,
    started_at: new Date(backup.startedAtMs).toISOString(),
    finished_at: new Date(backup.finishedAtMs).toISOString(),
    timeline: backup.timeline,
    start_lsn: lsnToText(backup.startLsn),
    stop_lsn: lsnToText(backup.stopLsn),
    database_bytes: backup.databaseBytes,
    repository_bytes: backup.repositoryBytes,
    ...(isEndOnly(backup) && { end_only: true }),
  };
}

export function gapToText({ first, last, files }: ArchiveGap): string {
  return files === 1 ? first : `${files} segments from ${first} to ${last}`;
}

const GAPS_NAMED = 5;

/** For a message, which may be stored in etcd. */
export function gapsToText(gaps: readonly ArchiveGap[]): string {
  return firstFew(gaps.map(gapToText), GAPS_NAMED, 'gaps').join('; ');
}
