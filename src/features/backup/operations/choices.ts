// The decisions of backups and expiry. Pure.
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { Coverage } from '../../repository/coverage.ts';
import { currentBackup } from '../archive/listing.ts';
import type { BackupEntry, BackupType } from '../../repository/status.ts';

export interface Standby {
  readonly name: string;
  readonly lagBytes: number;
  /** Commits wait for it. */
  readonly isSynchronous: boolean;
}

interface Retention {
  readonly days?: number | undefined;
  readonly full: number;
}

export interface ExpireRun {
  /** A backup to delete whatever the retention says. */
  readonly set?: string | undefined;
  readonly args: readonly string[];
}

const DAY_MS = 86_400_000;
/** pgBackRest's maximum count. */
const NO_RETENTION = ['--repo1-retention-full-type=count', '--repo1-retention-full=9999999'];
/** pgBackRest gives a standby one minute to replay up to the start of the backup. */
const LAG_BYTES_MAX = 64 * 2 ** 20;

/** Prefers a replica whose load cannot slow down commits. */
export function bestReplica(streaming: readonly Standby[]): string | undefined {
  return streaming
    .filter(({ lagBytes }) => lagBytes <= LAG_BYTES_MAX)
    .toSorted((a, b) => Number(a.isSynchronous) - Number(b.isSynchronous) || a.name.localeCompare(b.name))[0]?.name;
}

/** pgBackRest would build on a backup that is damaged or belongs to an abandoned timeline. */
export function effectiveType(wanted: BackupType, backups: readonly BackupEntry[]): BackupType {
  const isSound = (backup: BackupEntry | undefined): boolean => backup?.state === 'ok';
  if (wanted === 'full' || !isSound(backups.findLast(({ type }) => type === 'full'))) return 'full';
  return wanted === 'incr' && isSound(backups.at(-1)) ? 'incr' : 'diff';
}

/** Why a backup is needed now, regardless of the schedule. */
export function reasonForBackup(coverage: Coverage): 'first' | 'gap' | undefined {
  // Another backup of a damaged database would be no better.
  if (currentBackup(coverage) !== undefined || coverage.backups.at(-1)?.state === 'page_errors') return undefined;
  return coverage.backups.length === 0 ? 'first' : 'gap';
}

/** The count to give pgBackRest so that `wanted` good full backups remain. It would count damaged ones too. */
export function fullBackupsToKeep(backups: readonly BackupEntry[], wanted: number): number {
  const fulls = backups.filter(({ type }) => type === 'full');
  const oldestKept = fulls.filter(({ state }) => state === 'ok').slice(-wanted)[0];
  return Math.max(wanted, fulls.length - (oldestKept === undefined ? 0 : fulls.indexOf(oldestKept)));
}

/** Overrides the configured retention, so that pgBackRest does not delete good backups in favor of damaged ones. */
export function retentionArguments(
  backups: readonly BackupEntry[],
  label: string | undefined,
  { days, full }: Retention,
): readonly string[] {
  const remaining = backups.filter((backup) => backup.label !== label);
  if (days === undefined) return [`--repo1-retention-full=${fullBackupsToKeep(remaining, full)}`];
  // A retention by time cannot skip damaged backups.
  return label === undefined ? [] : NO_RETENTION;
}

/**
 * The runs of `expire` that leave the backups of earlier databases alone, of which `earlierFulls` are full. pgBackRest's retention
 * deletes the oldest first, so this names each surplus backup instead. The last run deletes the WAL that no backup needs.
 */
export function runsKeepingEarlier(
  backups: readonly BackupEntry[],
  label: string | undefined,
  { days, full }: Retention,
  { earlierFulls, nowMs }: { readonly earlierFulls: number; readonly nowMs: number },
): readonly ExpireRun[] {
  const fulls = backups.filter(({ type }) => type === 'full');
  const firstKept =
    days === undefined
      ? fulls.length - fullBackupsToKeep(fulls, full)
      : fulls.findLastIndex(({ state, finished_at: at }) => state === 'ok' && Date.parse(at) < nowMs - days * DAY_MS);
  const surplus = label === undefined ? fulls.slice(0, Math.max(0, firstKept)).map((each) => each.label) : [label];
  const remaining = earlierFulls + fulls.filter((each) => !surplus.includes(each.label)).length;
  const args = [...NO_RETENTION, '--reset-repo1-retention-diff'];
  return [...surplus.map((set) => ({ set, args })), { args: [...args, `--repo1-retention-archive=${remaining}`] }];
}

/** Why pgBackRest must not expire `label`, or apply the retention if it is undefined. */
export function expiryRefusal(backups: readonly BackupEntry[], label: string | undefined): Problem | undefined {
  const isGood = ({ state }: BackupEntry): boolean => state === 'ok';
  if (label === undefined) {
    const newest = backups.findLast(({ type }) => type === 'full');
    return newest === undefined || isGood(newest) ? undefined : BACKUP_ERRORS.lastGoodBackup({ label: 'old backups' });
  }
  const index = backups.findIndex((backup) => backup.label === label);
  if (index < 0) return BACKUP_ERRORS.unknownBackup({ label });
  // The label of a differential or incremental backup begins with that of its full backup.
  const remains = (backup: BackupEntry, at: number): boolean =>
    at < index || !backup.label.startsWith(label.slice(0, 16));
  return backups.filter(remains).some(isGood) ? undefined : BACKUP_ERRORS.lastGoodBackup({ label });
}
