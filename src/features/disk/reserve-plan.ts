// Decides how large a reserve should be now. Pure.
import type { ReserveSetting } from '../../config/features/disk.ts';
import { MIB } from '../../core/basics/magnitudes.ts';
import type { Volume } from '../../system/disk-space.ts';
import type { ReserveFile } from './reserve-file.ts';
import type { ReservePlace } from './reserve-places.ts';

export interface ReserveSituation {
  readonly setting: ReserveSetting;
  readonly maxWalBytes: number;
  readonly use: ReservePlace['use'];
  readonly volume: Pick<Volume, 'totalBytes' | 'freeBytes'>;
  readonly file: ReserveFile | undefined;
  /** The cluster is healthy, and runs no operation that may need the space. */
  readonly isSettled: boolean;
  readonly nowMs: number;
}

/** etcd allocates two files of 64 MB, and a start of PostgreSQL needs a few WAL segments. */
const START_BYTES = 192 * MIB;
const AUTO_BYTES_MAX = 8192 * MIB;
/** The time to begin whatever the reserve was released for. */
const RELEASED_MS = 60_000;

/** 0 deletes the file, and undefined leaves it alone. A disk that fills never shrinks it, because the writer would take the space. */
export function nextReserveBytes(situation: ReserveSituation): number | undefined {
  const { volume, file } = situation;
  const wanted = wantedBytes(situation);
  const held = file?.bytes ?? 0;
  if (wanted === 0) return file && 0;
  // The size of a pooled file system varies all the time.
  if (Math.abs(wanted - held) <= wanted / 20) return undefined;
  if (held > wanted) return situation.setting === 'auto' && volume.freeBytes < held ? undefined : wanted;
  if (staysReleased(situation)) return undefined;
  return volume.freeBytes - (wanted - held) >= Math.max(wanted, volume.totalBytes / 10) ? wanted : undefined;
}

function staysReleased({ file, isSettled, nowMs }: ReserveSituation): boolean {
  return file?.bytes === 0 && (!isSettled || Math.abs(nowMs - file.changedAtMs) < RELEASED_MS);
}

function wantedBytes({ setting, maxWalBytes, use, volume: { totalBytes } }: ReserveSituation): number {
  // A full primary goes on writing into recycled segments. A replica that has stopped needs room for that WAL.
  const forWal = Math.min(maxWalBytes, totalBytes / 20);
  const bytes =
    setting === 'auto' ? Math.max(Math.min(START_BYTES + totalBytes / 100, AUTO_BYTES_MAX), forWal) : setting;
  const most = { postgres: Infinity, etcd: START_BYTES, none: 0 }[use];
  return Math.floor(Math.min(bytes, most, totalBytes / 5) / MIB) * MIB;
}
