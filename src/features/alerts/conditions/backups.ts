// Backups. Their feature diagnoses them, and the primary reads its status.
import { isNeverLeader } from '../../../core/model/tags.ts';
import { durationText } from '../../../core/model/units.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import type { BackupStatus, RunRecord } from '../../backup/status.ts';
import { backupAdvice, backupAgeAdvice } from '../../monitor/doctor/checks/services.ts';
import type { MemberState } from '../topology.ts';
import { assessed, type Condition, type Conditions, type Symptoms, wholeCluster } from './condition.ts';
import type { Facts } from './facts.ts';

export const BACKUP_CONDITIONS = {
  archive_held: {
    title: 'archiving on hold',
    severity: 'critical',
    about: 'cluster',
    hint: 'run "kornakctl backup take-over" if the source is stopped, or else "kornakctl edit-config -s kornak.backup.stanza=NEW_NAME"',
    detect: reported(BACKUP_ERRORS.archiveHeld.code),
  },
  backup_too_old: {
    title: 'backup too old',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl backup status", then take a backup',
    detect: ofBackups(tooOld),
  },
  expiry_failing: {
    title: 'backups not expiring',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl backup expire" to see the cause',
    detect: reported(BACKUP_ERRORS.retentionOverdue.code),
  },
  drill_failed: {
    title: 'restore drill failed',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl backup status" to see the error',
    detect: ofBackups(({ last_drill: run }) => failedRun('drill', run)),
  },
  verify_failed: {
    title: 'backup verification failed',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl backup status" to see the error',
    detect: ofBackups(({ last_verify: run }) => failedRun('verification', run)),
  },
  member_cannot_archive: {
    title: 'member could not archive',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl backup status" to see the cause',
    detect: (facts) =>
      (facts.topology?.members ?? []).flatMap((each) => assessed(each.name, cannotArchive(each, facts))),
  },
} satisfies Conditions;

/** Time to restart the members for archive_mode. The first backup starts by itself about a minute after that. */
const FIRST_BACKUP_WAIT_MS = 300_000;

function ofBackups(find: (status: BackupStatus, facts: Facts) => Symptoms): Condition['detect'] {
  return wholeCluster((facts) => (facts.backup === 'off' ? [] : facts.backup && find(facts.backup, facts)));
}

function reported(code: string): Condition['detect'] {
  return ofBackups(({ problems }) => {
    const problem = problems.find((each) => each.code === code);
    return problem === undefined ? [] : [{ summary: problem.message, advice: backupAdvice(code) }];
  });
}

function failedRun(kind: string, run: RunRecord | null): Symptoms {
  if (run?.ok !== false) return [];
  const summary = `the ${kind} on ${run.member} at ${run.finished_at} failed: ${run.problem?.message ?? 'no reason was recorded'}`;
  return [{ summary, advice: backupAdvice(run.problem?.code) }];
}

function cannotArchive({ name, state, tags }: MemberState, facts: Facts): Symptoms {
  const { backup } = facts;
  if (backup === undefined) return undefined;
  if (backup === 'off' || isNeverLeader(tags)) return [];
  const problemOf = (member: string) => backup.members.find((each) => each.name === member)?.problem;
  const problem = problemOf(name);
  if (problem === null) return [];
  if (problem === undefined || state !== 'running' || isInGracePeriod(backup, facts)) return undefined;
  // A problem that the primary has too, such as an unreachable repository, is not this member's.
  if (problem.code === problemOf(backup.member)?.code) return undefined;
  return [
    { summary: `${name} would archive no WAL as the primary: ${problem.message}`, advice: backupAdvice(problem.code) },
  ];
}

/** Backups have just been turned on, and none has been tried. */
function isInGracePeriod(
  { listing, last_attempt: attempt }: BackupStatus,
  { limits, backupsOnForMs = 0 }: Facts,
): boolean {
  const isNew = attempt === null && (listing === null || listing.backups.length === 0);
  return isNew && backupsOnForMs < Math.min(FIRST_BACKUP_WAIT_MS, limits().backupAgeMs);
}

function tooOld(status: BackupStatus, facts: Facts): Symptoms {
  const { last_backup: backup, last_attempt: attempt } = status;
  if (backup === null) return isInGracePeriod(status, facts) ? undefined : withoutBackup(status);
  const ageMs = facts.nowMs - Date.parse(backup.finished_at);
  if (ageMs <= facts.limits().backupAgeMs) return [];
  const cause = attempt?.problem === undefined ? '' : `: ${attempt.problem.message}`;
  const summary = `the newest usable backup, ${backup.label}, is ${durationText(ageMs)} old${cause}`;
  return [{ summary, advice: (evidence) => backupAgeAdvice(backup, evidence) }];
}

function withoutBackup({ listing, last_attempt: attempt, running, problems }: BackupStatus): Symptoms {
  const problem = attempt?.problem ?? (listing === null ? problems[0] : undefined);
  if (problem === undefined && (listing === null || running !== null)) return undefined;
  const summary = `no usable backup is known${problem === undefined ? '' : `: ${problem.message}`}`;
  return [{ summary, advice: backupAdvice((problem ?? BACKUP_ERRORS.noBackup).code) }];
}
