// The expiry of a repository with marks. pgBackRest's retention would delete the oldest backups first, so each one is named. Pure.
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { isEndOnly, keepReasons, reasonsText } from '../../repository/marks.ts';
import { type ExpireRun, expiresWal, expiringNow, NO_RETENTION, type RetentionFacts } from '../operations/retention.ts';
import { type Stored, withKeeping } from './period-marks.ts';

export interface ExpiryPlan {
  /** The backups that stay, with the marks that must be stored before the first run. */
  readonly remaining: readonly Stored[];
  readonly expires: readonly string[];
  readonly runs: readonly ExpireRun[];
}

/** More than the time between two monthly full backups. */
const TRUSTED_MS = 35 * 86_400_000;

/** A clock that jumps ahead makes a backup due, and would end years of marks. So the full backup before the newest limits the time. */
function trustedNowMs({ earlier, backups, nowMs }: RetentionFacts): number {
  const previous = [...earlier, ...backups].filter(({ type }) => type === 'full').at(-2);
  return Math.min(nowMs, (previous === undefined ? 0 : Date.parse(previous.finished_at)) + TRUSTED_MS);
}

/** Deletes what the ordinary retention has passed, unless it is kept. `backups` is oldest first. */
export function planExpiry(backups: readonly Stored[], facts: RetentionFacts): ExpiryPlan {
  const kept = keepReasons(backups, trustedNowMs(facts));
  const passed = expiringNow(facts);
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
    expiresWal(facts, undefined),
  );
}

/** Deletes one backup and those that depend on it. Throws KornakError if any of them is kept. */
export function planDeletion(backups: readonly Stored[], label: string, facts: RetentionFacts): ExpiryPlan {
  const reasons = keepReasons(backups, facts.nowMs).get(label);
  if (reasons !== undefined) throw new KornakError(BACKUP_ERRORS.isKept({ label, reasons: reasonsText(reasons) }));
  const expires = [label];
  for (const backup of backups) if (expires.includes(backup.prior ?? '')) expires.push(backup.label);
  return deleting(backups, expires, expiresWal(facts, label));
}

/** The last run deletes WAL. pgBackRest keeps all of it for that many full backups, and each older backup's own. */
function deleting(backups: readonly Stored[], expires: readonly string[], withWal: boolean): ExpiryPlan {
  const remaining = backups.filter(({ label }) => !expires.includes(label));
  const roots = backups.filter(({ label, prior = '' }) => expires.includes(label) && !expires.includes(prior));
  const fulls = remaining.filter(({ type }) => type === 'full');
  const oldest = fulls.findIndex((backup) => !isEndOnly(backup));
  const wal = withWal && oldest >= 0 ? [`--repo1-retention-archive=${fulls.length - oldest}`] : [];
  return {
    remaining,
    expires,
    runs: [...roots.map(({ label }) => ({ set: label, args: NO_RETENTION })), { args: [...NO_RETENTION, ...wal] }],
  };
}
