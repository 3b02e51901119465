// Works out what can be restored. pgBackRest's own checks do not notice WAL that is missing at a timeline switch. Pure.
import type { HistoryEntry } from '../../core/model/cluster.ts';
import { type Lsn, lsn, lsnToText } from '../../core/model/lsn.ts';
import { historyFileName } from '../../postgres/wal/history-file.ts';
import { segmentName } from '../../postgres/wal/wal-segments.ts';
import type { Backup, StanzaInfo } from './pgbackrest/info.ts';
import type { ArchiveGap, BackupEntry, RestorableRange } from './status.ts';

export interface Catalog extends StanzaInfo {
  /** WAL segments and history files by name, with the time at which each was stored. */
  readonly archived: ReadonlyMap<string, number>;
  /** Labels of backups that `info` lists, although their directory is gone. */
  readonly deleted?: readonly string[];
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
}

export interface CoverageOptions {
  /** Labels of backups, and names of WAL segments, that are known to be damaged. */
  readonly damaged?: readonly string[] | undefined;
  /** The primary considers every segment before this position archived, so one that is absent is a gap even at the end. */
  readonly archivedLsn?: Lsn | undefined;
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

/** Splits the segments from `first` to `last` into runs that are all present or all missing. */
function runsOf(first: number, last: number, has: (number: number) => boolean): readonly Run[] {
  const runs: Run[] = [];
  for (let number = first; number <= last; number += 1) {
    const [isPresent, run] = [has(number), runs.at(-1)];
    if (run?.isPresent === isPresent) run.last = number;
    else runs.push({ first: number, last: number, isPresent });
  }
  return runs;
}

function lastNumber(catalog: Catalog, path: WalPath, archivedLsn: Lsn | undefined): number {
  let last = archivedLsn === undefined ? -1 : path.numberAt(archivedLsn) - 1;
  for (const name of catalog.archived.keys()) {
    const number = name.endsWith('.history') ? -1 : path.numberOf(name);
    if (number > last && path.nameOf(number) === name) last = number;
  }
  return last;
}

export function coverageOf(catalog: Catalog, { damaged = [], archivedLsn }: CoverageOptions = {}): Coverage {
  const path = new WalPath(catalog, segmentBytesOf(catalog.backups));
  const bad = new Set([...damaged, ...(catalog.deleted ?? [])]);
  const hasFile = (name: string): boolean => catalog.archived.has(name) && !bad.has(name);
  const states = new Map(catalog.backups.map((backup) => [backup, stateOf(backup, path, hasFile, bad)]));
  const usable = catalog.backups.filter((backup) => states.get(backup) === 'ok');
  const onPath = catalog.backups.filter((backup) => path.includes(backup));
  const last = Math.max(
    lastNumber(catalog, path, archivedLsn),
    ...onPath.map((each) => path.numberOf(each.stopSegment)),
  );
  const first = Math.min(...onPath.map(({ startLsn }) => path.numberAt(startLsn)));
  const runs = runsOf(first, last, (number) => hasFile(path.nameOf(number)));
  const gaps = runs
    .filter(({ isPresent }) => !isPresent)
    .map((run) => ({
      first: path.nameOf(run.first),
      last: path.nameOf(run.last),
      files: run.last - run.first + 1,
      is_covered: usable.some(({ startLsn }) => path.numberAt(startLsn) > run.last),
    }));
  return {
    backups: [...states].map(([backup, state]) => ({ ...entryOf(backup), state })),
    restorable: runs.filter(({ isPresent }) => isPresent).flatMap((run) => rangeOf(run, usable, catalog, path)),
    gaps: [...historyGap(catalog, usable), ...gaps],
    lastSegment: last < 0 ? undefined : path.nameOf(last),
  };
}

function stateOf(
  backup: Backup,
  path: WalPath,
  hasFile: (name: string) => boolean,
  damaged: ReadonlySet<string>,
): BackupEntry['state'] {
  const own = new WalPath({ timeline: backup.timeline, history: [] }, path.segmentBytes);
  const runs = runsOf(own.numberOf(backup.startSegment), own.numberOf(backup.stopSegment), (number) =>
    hasFile(own.nameOf(number)),
  );
  if ([backup.label, ...backup.references].some((label) => damaged.has(label))) return 'damaged';
  if (runs.some(({ isPresent }) => !isPresent)) return 'missing_wal';
  if (backup.hasPageErrors) return 'page_errors';
  return path.includes(backup) ? 'ok' : 'other_timeline';
}

function rangeOf(run: Run, usable: readonly Backup[], catalog: Catalog, path: WalPath): readonly RestorableRange[] {
  const backups = usable.filter(
    ({ startLsn, stopSegment }) => path.numberAt(startLsn) >= run.first && path.numberOf(stopSegment) <= run.last,
  );
  const [oldest] = backups;
  if (oldest === undefined) return [];
  // The backup ended at some point during its last second.
  const fromMs = oldest.finishedAtMs + 1000;
  const toMs = Math.max(fromMs, catalog.archived.get(path.nameOf(run.last)) ?? 0);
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
  if (archived.has(name) || backups.every((backup) => backup.timeline >= timeline)) return [];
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
  };
}

export function gapToText({ first, last, files }: ArchiveGap): string {
  return files === 1 ? first : `${files} segments from ${first} to ${last}`;
}
