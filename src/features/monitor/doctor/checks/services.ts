// Backups. Their feature diagnoses them, and doctor passes that on.
import { durationText } from '../../../../core/model/units.ts';
import { BACKUP_ERRORS } from '../../../../errors/features/backup.ts';
import type { Problem } from '../../../../errors/problem.ts';
import type { BackupEntry } from '../../../backup/status.ts';
import { type Evidence, isPrimary, thresholdsOf } from '../evidence.ts';
import type { Finding } from '../report.ts';
import { type Advice, type Check, commandsIn, ctl, sentence } from './check.ts';
import { virtualIp } from './virtual-ip.ts';

/** With these, recent commits or all data could not be restored. */
const CRITICAL: ReadonlySet<string> = new Set(
  [BACKUP_ERRORS.noBackup, BACKUP_ERRORS.corrupt, BACKUP_ERRORS.walMissing, BACKUP_ERRORS.pageErrors].map(
    ({ code }) => code,
  ),
);

/** The commands in these hints always apply. Those in other hints are alternatives, or depend on a condition. */
const HAS_STEPS: ReadonlySet<string> = new Set(
  [
    BACKUP_ERRORS.noBackup,
    BACKUP_ERRORS.corrupt,
    BACKUP_ERRORS.walMissing,
    BACKUP_ERRORS.restartPending,
    BACKUP_ERRORS.recoveryFailed,
  ].map(({ code }) => code),
);

const FIRST_BACKUP = {
  message: 'the first backup has not been taken yet',
  hint: 'wait for the schedule to take it, or run "kornakctl backup create"',
};

function awaitsFirstBackup({ backup }: Evidence): boolean {
  return backup?.last_attempt === null && backup.listing?.backups.length === 0;
}

function backupFinding(problem: Problem, evidence: Evidence): Finding {
  const { backup, cluster } = evidence;
  const { code } = problem;
  // Every new cluster is in this state for a minute.
  const isExpected = code === BACKUP_ERRORS.noBackup.code && awaitsFirstBackup(evidence);
  const { message, hint } = isExpected ? FIRST_BACKUP : problem;
  return {
    id: 'backup-problem',
    severity: CRITICAL.has(code) && !isExpected ? 'critical' : 'warning',
    member: null,
    summary: `backups: ${message}`,
    evidence: [
      `${backup?.member} reports ${code}`,
      `last usable backup: ${backup?.last_backup?.finished_at ?? 'none'}`,
    ],
    fix: sentence(hint),
    commands: [...(HAS_STEPS.has(code) ? commandsIn(hint, cluster) : []), ctl('backup', 'status', cluster)],
  };
}

/** For a condition that the backup feature reports as a problem with this code. */
export function backupAdvice(code: string | undefined): (evidence: Evidence) => Advice {
  return (evidence) => {
    const problem = evidence.backup?.problems.find((each) => each.code === code);
    return problem === undefined ? { id: 'backup-problem' } : backupFinding(problem, evidence);
  };
}

export function backupAgeAdvice({ label, finished_at: at }: BackupEntry, evidence: Evidence): Advice {
  return {
    id: 'backup-old',
    evidence: [
      `${label} finished at ${at}`,
      `kornak.alerts.backup_age is ${durationText(thresholdsOf(evidence).backupAgeMs)}`,
    ],
    fix: 'Take a backup now, and check kornak.backup.schedule.',
    commands: [ctl('backup', 'create', evidence.cluster)],
  };
}

const backups: Check = (evidence) => {
  const isArchivingReported = evidence.members.some(
    (member) => isPrimary(member) && member.inspection?.facts.postgres?.archiver.is_failing,
  );
  return (evidence.backup?.problems ?? [])
    .filter(({ code }) => code !== BACKUP_ERRORS.archivingFails.code || !isArchivingReported)
    .map((problem) => backupFinding(problem, evidence));
};

export const SERVICE_CHECKS: readonly Check[] = [backups, virtualIp];
