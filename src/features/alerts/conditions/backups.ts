import { durationText } from '../../../core/model/units.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import type { BackupStatus } from '../../backup/status.ts';
import { clusterVerdict, combined, UNKNOWN, type Verdict } from './finding.ts';

type Backups = Pick<BackupStatus, 'listing' | 'last_backup' | 'last_attempt' | 'last_drill' | 'running' | 'problems'>;

export const NO_BACKUP_ALERTS: Verdict = combined([
  clusterVerdict('archive_held', undefined),
  clusterVerdict('backup_too_old', undefined),
  clusterVerdict('expiry_failing', undefined),
  clusterVerdict('drill_failed', undefined),
]);

/** The first backup starts by itself about a minute after backups are turned on. */
const FIRST_BACKUP_WAIT_MS = 300_000;

export interface BackupTimes {
  readonly nowMs: number;
  readonly ageMaxMs: number;
  /** How long this process has known that backups are turned on. */
  readonly configuredForMs: number;
}

export function backupsVerdict(status: Backups, times: BackupTimes): Verdict {
  const reported = (code: string): string | undefined => status.problems.find((it) => it.code === code)?.message;
  const drill = status.last_drill;
  const failure = `the drill on ${drill?.member} at ${drill?.finished_at} failed: ${drill?.problem?.message ?? 'no reason was recorded'}`;
  return combined([
    clusterVerdict('archive_held', reported(BACKUP_ERRORS.archiveHeld.code)),
    clusterVerdict('expiry_failing', reported(BACKUP_ERRORS.retentionOverdue.code)),
    ageVerdict(status, times),
    clusterVerdict('drill_failed', drill?.ok === false ? failure : undefined),
  ]);
}

function awaitsFirst({ listing, last_attempt: attempt }: Backups, { ageMaxMs, configuredForMs }: BackupTimes): boolean {
  const isNew = attempt === null && listing?.backups.length === 0;
  return isNew && configuredForMs < Math.min(FIRST_BACKUP_WAIT_MS, ageMaxMs);
}

function ageVerdict(status: Backups, times: BackupTimes): Verdict {
  const { nowMs, ageMaxMs } = times;
  const { listing, last_backup: backup, last_attempt: attempt, running, problems } = status;
  const problem = attempt?.problem ?? (listing === null ? problems[0] : undefined);
  const cause = problem === undefined ? '' : `: ${problem.message}`;
  if (backup === null) {
    const isStarting = problem === undefined && (listing === null || running !== null || awaitsFirst(status, times));
    return isStarting ? UNKNOWN : clusterVerdict('backup_too_old', `no usable backup is known${cause}`);
  }
  const ageMs = nowMs - Date.parse(backup.finished_at);
  const summary = `the newest usable backup, ${backup.label}, is ${durationText(ageMs)} old${cause}`;
  return clusterVerdict('backup_too_old', ageMs > ageMaxMs ? summary : undefined);
}
