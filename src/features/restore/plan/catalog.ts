// What a restore needs to know about a set of backups and their WAL, whichever tool wrote them.
import type { HistoryEntry } from '../../../core/model/cluster.ts';
import type { Lsn } from '../../../core/model/lsn.ts';
import { timelineOf } from '../../repository/archive-index.ts';
import type { Marked } from '../../repository/marks.ts';

export interface Tablespace {
  readonly oid: string;
  readonly path: string;
}

export interface CatalogBackup extends Marked {
  /** With two repositories: the description of the one that has it. */
  readonly source?: string;
  readonly timeline: number;
  readonly startLsn: Lsn;
  readonly stopLsn: Lsn;
  readonly finishedMs: number;
  /** The size of the restored files. */
  readonly bytes: number;
  /** A verification or a drill has found it damaged. It is used only if it is named. */
  readonly isDamaged?: boolean;
  /** The database had pages with invalid checksums. It is used only if no other backup reaches the target. */
  readonly hasPageErrors?: boolean;
}

export interface Catalog {
  readonly systemId: string;
  /** Set if these backups precede a `stanza-upgrade`: the system identifier that the stanza has now. */
  readonly successorId?: string | undefined;
  /** Undefined if only the extracted files show it. */
  readonly majorVersion?: number;
  readonly segmentBytes: bigint;
  /** Oldest first. */
  readonly backups: readonly CatalogBackup[];
  /** WAL segments by name, with the time at which each was stored. */
  readonly segments: ReadonlyMap<string, number>;
  /** Directories of a pgBackRest archive that exist, but whose segments are not in `segments`. They count as complete. */
  readonly unlisted?: ReadonlySet<string> | undefined;
  /** The highest number that the archive has a file for. */
  readonly highestTimeline: number;
  /** The ancestors of timelines. It has at least those of the timeline that was asked for, if they are known. */
  readonly histories: ReadonlyMap<number, readonly HistoryEntry[]>;
  /** When each copy of a history file was stored. */
  readonly historyTimes: readonly (readonly [timeline: number, storedMs: number])[];
}

/** The newest timeline that has WAL. */
export function newestTimeline({ segments }: Catalog): number {
  return Math.max(1, ...new Set([...segments.keys()].map(timelineOf)));
}
