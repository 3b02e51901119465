// The expiry of a repository with marks. pgBackRest's retention would delete the oldest backups first, so each one is named. Pure.
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { isEndOnly, keepReasons, reasonsText } from '../../repository/marks.ts';
import { type ExpireRun, NO_RETENTION } from '../operations/retention.ts';
import { type Stored, withKeeping } from './period-marks.ts';

export interface ExpiryPlan {
  /** The backups that stay, with the marks that must be stored before the first run. */
  readonly remaining: readonly Stored[];
  readonly expires: readonly string[];
  readonly runs: readonly ExpireRun[];
}

/** `passed` has the labels that the ordinary retention would delete now. `backups` is oldest first. */
export function planExpiry(backups: readonly Stored[], passed: readonly string[], nowMs: number): ExpiryPlan {
  const kept = keepReasons(backups, nowMs);
  const isPassed = (backup: Stored): boolean => isEndOnly(backup) || passed.includes(backup.label);
  const oldFulls = backups.filter((backup) => backup.type === 'full' && isPassed(backup));
  // The label of a differential or incremental backup begins with that of its full backup.
  const losesWal = ({ label }: Stored): boolean => oldFulls.some((full) => label.startsWith(full.label));
  const expires = backups.filter((backup) => (isPassed(backup) || losesWal(backup)) && !kept.has(backup.label));
  return deleting(
    backups.map((backup) =>
      losesWal(backup) && !isEndOnly(backup) ? withKeeping(backup, { end_only: true }) : backup,
    ),
    expires.map(({ label }) => label),
  );
}

/** Deletes one backup and those that depend on it. Throws KornakError if any of them is kept. */
export function planDeletion(backups: readonly Stored[], label: string, nowMs: number): ExpiryPlan {
  const reasons = keepReasons(backups, nowMs).get(label);
  if (reasons !== undefined) throw new KornakError(BACKUP_ERRORS.isKept({ label, reasons: reasonsText(reasons) }));
  const expires = [label];
  for (const backup of backups) if (expires.includes(backup.prior ?? '')) expires.push(backup.label);
  return deleting(backups, expires);
}

/** The last run deletes WAL. pgBackRest keeps all of it for that many full backups, and each older backup's own. */
function deleting(backups: readonly Stored[], expires: readonly string[]): ExpiryPlan {
  const remaining = backups.filter(({ label }) => !expires.includes(label));
  const roots = backups.filter(({ label, prior = '' }) => expires.includes(label) && !expires.includes(prior));
  const fulls = remaining.filter(({ type }) => type === 'full');
  const oldest = fulls.findIndex((backup) => !isEndOnly(backup));
  const wal = oldest < 0 ? [] : [{ args: [...NO_RETENTION, `--repo1-retention-archive=${fulls.length - oldest}`] }];
  return { remaining, expires, runs: [...roots.map(({ label }) => ({ set: label, args: NO_RETENTION })), ...wal] };
}
