// Backups. Their feature diagnoses them, and the primary reads its status.
import type { RepositoryName } from '../../../config/features/backup.ts';
import { isNeverLeader } from '../../../core/model/tags.ts';
import { durationText } from '../../../core/model/units.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { REPOSITORY_WORDS } from '../../../errors/features/repository-error.ts';
import { aboutSecond, withoutSecond, withSecondHint } from '../../repository/second-texts.ts';
import type { BackupProblem, BackupStatus, RunRecord } from '../../repository/status.ts';
import { type Condition, type Conditions, eachState, type Symptom, type Symptoms, wholeCluster } from '../condition.ts';
import { bySetup, ctl, sentence } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';
import type { MemberState } from '../topology.ts';

const { archiveHeld, archivingFails, corrupt, noBackup, pageErrors, retentionOverdue, walMissing } = BACKUP_ERRORS;
const FULL_BACKUP_GRACE_MS = 86_400_000;
const OVERDUE_MS = 7 * 86_400_000;
const BACKUP = {
  about: 'cluster',
  ids: ['backup-problem'],
  hint: 'run "kornakctl backup status" to see the error',
} as const;

export const BACKUP_CONDITIONS = {
  archive_held: {
    ...BACKUP,
    title: 'archiving on hold',
    severity: 'critical',
    hint: 'run "kornakctl backup take-over" if the source is stopped, or else choose a new stanza; "kornakctl doctor" says how',
    detect: ofBackups((status) => reported(status, archiveHeld)),
  },
  archiving_off: {
    ...BACKUP,
    title: 'archiving turned off',
    severity: 'critical',
    hint: 'remove the setting that the alert names, reload PostgreSQL, and take a backup',
    detect: ofBackups(overriddenArchiving),
  },
  archive_gap: {
    ...BACKUP,
    title: 'gap in the WAL archive',
    severity: 'critical',
    heldWith: 'backup_too_old',
    hint: 'run "kornakctl backup status", and take a backup unless one is running',
    detect: ofBackups((status) => {
      if (status.listing === null) return undefined;
      return status.listing.gaps.some((gap) => !gap.is_covered) ? reported(status, walMissing) : [];
    }),
  },
  backup_unusable: {
    ...BACKUP,
    title: 'backup missing or damaged',
    severity: 'critical',
    heldWith: 'backup_too_old',
    // A new cluster has no backup yet, and neither has one that was just upgraded or restored.
    detect: ofBackups((status) => {
      const isAwaited = isNew(status) || (status.running?.kind === 'backup' && status.last_attempt?.ok !== false);
      const found = reported(status, corrupt, pageErrors, ...(isAwaited ? [] : [noBackup]));
      return found.length > 0 || status.last_backup !== null ? found : undefined;
    }),
  },
  backup_overdue: {
    ...BACKUP,
    title: 'backup overdue for a week',
    severity: 'critical',
    ids: ['backup-old'],
    heldWith: 'backup_too_old',
    hint: 'run "kornakctl backup status", then take a backup',
    detect: ofBackups((status, snapshot, repo) =>
      status.last_backup === null ? undefined : tooOld(status, snapshot, repo, OVERDUE_MS),
    ),
  },
  kept_backup_lost: {
    ...BACKUP,
    title: 'kept backup lost',
    severity: 'critical',
    heldWith: 'backup_too_old',
    detect: ofBackups((status) => (status.listing === null ? undefined : reported(status, BACKUP_ERRORS.keptLost))),
  },
  kept_backup_at_risk: {
    ...BACKUP,
    title: 'kept backup at risk',
    severity: 'warning',
    heldWith: 'backup_too_old',
    detect: ofBackups((status) => {
      const { marksUnreadable, keptUntested, notKept } = BACKUP_ERRORS;
      return status.listing === null ? undefined : reported(status, marksUnreadable, keptUntested, notKept);
    }),
  },
  foreign_timeline: {
    ...BACKUP,
    title: 'another server archives into the repository',
    severity: 'warning',
    heldWith: 'backup_too_old',
    hint: 'stop the other server, and then run "kornakctl switchover" to get a higher timeline',
    detect: ofBackups((status) =>
      status.listing === null ? undefined : reported(status, BACKUP_ERRORS.foreignTimeline),
    ),
  },
  repository_failing: {
    ...BACKUP,
    title: 'backup repository failing',
    severity: 'warning',
    heldWith: 'archiving_failing',
    detect: ofBackups(failingRepository),
  },
  backup_too_old: {
    ...BACKUP,
    title: 'backup too old',
    severity: 'warning',
    ids: ['backup-problem', 'backup-old'],
    hint: 'run "kornakctl backup status", then take a backup',
    detect: ofBackups(tooOld),
  },
  full_backup_missed: {
    ...BACKUP,
    title: 'scheduled full backup missed',
    severity: 'warning',
    heldWith: 'backup_too_old',
    hint: 'run "kornakctl backup create --type full", which shows the error if it fails again',
    detect: ofBackups(missedFullBackup),
  },
  backup_stalled: {
    ...BACKUP,
    title: 'backup stalled',
    severity: 'warning',
    detect: ofBackups((status) => reported(status, BACKUP_ERRORS.stalled)),
  },
  expiry_failing: {
    ...BACKUP,
    title: 'backups not expiring',
    severity: 'warning',
    hint: 'run "kornakctl backup status" to see the cause',
    detect: ofBackups((status) =>
      reported(status, retentionOverdue, BACKUP_ERRORS.neverExpired, BACKUP_ERRORS.offlineBackups),
    ),
  },
  drill_failed: {
    ...BACKUP,
    title: 'restore drill failed',
    severity: 'warning',
    detect: ofBackups(({ last_drill: run }) => failedRun('drill', run)),
  },
  verify_failed: {
    ...BACKUP,
    title: 'backup verification failed',
    severity: 'warning',
    detect: ofBackups(({ last_verify: run }) => failedRun('verification', run)),
  },
  member_cannot_archive: {
    ...BACKUP,
    title: 'member could not archive',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl backup status" to see the cause',
    detect: eachState((member, snapshot) => explained(snapshot, (status) => cannotArchive(member, status, snapshot))),
  },
  backup_problem: {
    ...BACKUP,
    title: 'backup problem',
    severity: 'warning',
    quiet: 'covered',
    coveredBy: ['archiving_failing', 'archiving_off', 'archive_gap', 'backup_too_old', 'verify_failed'],
    detect: ofBackups((status, _, repo) =>
      status.problems.map((problem) => {
        if (problem.code !== noBackup.code || !isNew(status))
          return { summary: `backups: ${problem.message}`, problem };
        const hint = `wait for the schedule to take it, or run "kornakctl backup create${REPOSITORY_WORDS[repo].repoOption}"`;
        return { summary: 'backups: the first backup has not been taken yet', problem, hint };
      }),
    ),
  },
  no_backups: {
    title: 'no backups',
    severity: 'info',
    about: 'cluster',
    quiet: 'note',
    hint: 'unless another tool takes them, set kornak.backup.repository',
    detect: wholeCluster((snapshot) => {
      const summary = 'backups are not configured, and replicas do not protect against deleted or damaged data';
      return snapshot.backup === 'off'
        ? [{ summary, ...bySetup(snapshot, 'Add a backup section to the cluster file.') }]
        : [];
    }),
  },
} satisfies Conditions;

/** Time to restart the members for archive_mode. The first backup starts by itself about a minute after that. */
const FIRST_BACKUP_WAIT_MS = 300_000;

/** The commands that always apply to a problem. Those in other hints are alternatives, or depend on a condition. */
const STEPS: Readonly<Record<string, readonly [action: string, ...options: string[]]>> = {
  [noBackup.code]: ['create'],
  [corrupt.code]: ['create', '--type', 'full'],
  [walMissing.code]: ['list'],
  [BACKUP_ERRORS.recoveryFailed.code]: ['verify'],
};

/** The evidence and the fix follow from the problem. */
type Found = readonly (Symptom & { readonly problem?: BackupProblem | undefined; readonly hint?: string })[];
type Find = (status: BackupStatus, snapshot: Snapshot, repo: RepositoryName) => Found | undefined;

function ofBackups(find: Find): Condition['detect'] {
  return wholeCluster((snapshot) => explained(snapshot, find));
}

/** Evaluates each repository by itself. */
function explained(snapshot: Snapshot, find: Find): Symptoms {
  const { backup } = snapshot;
  if (backup === undefined || backup === 'off') return backup && [];
  const first = explainedIn(withoutSecond(backup), snapshot, 'first', find);
  const second = backup.second === undefined ? [] : explainedIn(backup.second, snapshot, 'second', find)?.map(ofSecond);
  const all = [...(first ?? []), ...(second ?? [])];
  return all.length > 0 || (first !== undefined && second !== undefined) ? all : undefined;
}

function ofSecond({ summary, topic, ...rest }: Symptom): Symptom {
  return { ...rest, summary: aboutSecond(summary), ...(topic !== undefined && { topic: aboutSecond(topic) }) };
}

function explainedIn(backup: BackupStatus, snapshot: Snapshot, repo: RepositoryName, find: Find): Symptoms {
  const { cluster } = snapshot;
  return find(backup, snapshot, repo)?.map(({ problem, hint, ...symptom }) => {
    if (problem === undefined) return symptom;
    const { code } = problem;
    const index = placeOf(problem, backup.problems);
    // The listed problems have their repository's advice already. Those of runs and of members have the first one's.
    const needsSecondHint = repo === 'second' && !backup.problems.includes(problem);
    return {
      topic:
        code === archivingFails.code ? `archiver ${backup.member}` : `backups ${index < 0 ? symptom.summary : index}`,
      evidence: [
        `${backup.member} reports ${code}`,
        `last usable backup: ${backup.last_backup?.finished_at ?? 'none'}`,
      ],
      fix: sentence(hint ?? (needsSecondHint ? withSecondHint(problem) : problem).hint),
      commands: [...stepsFor(problem, cluster, repo), ctl('backup', 'status', cluster)],
      ...symptom,
    };
  });
}

/** The status repeats the problems of runs and of members. An entry that names neither is matched by its code. */
function placeOf(problem: BackupProblem, listed: readonly BackupProblem[]): number {
  if (listed.includes(problem)) return listed.indexOf(problem);
  return listed.findIndex(
    ({ code, member = problem.member, run = problem.run }) =>
      code === problem.code && member === problem.member && run === problem.run,
  );
}

function stepsFor({ code, member }: BackupProblem, cluster: string, repo: RepositoryName): readonly string[] {
  if (code === BACKUP_ERRORS.restartPending.code && member !== undefined) return [ctl('restart', cluster, member)];
  const step = STEPS[code];
  return step === undefined ? [] : [backupCommand(cluster, repo, ...step)];
}

function backupCommand(cluster: string, repo: RepositoryName, action: string, ...options: readonly string[]): string {
  return ctl('backup', action, cluster, ...(repo === 'second' ? ['--repo', repo] : []), ...options);
}

function reported({ problems }: BackupStatus, ...errors: readonly { readonly code: string }[]): Found {
  return problems
    .filter(({ code }) => errors.some((it) => it.code === code))
    .map((problem) => ({ summary: problem.message, problem }));
}

/** Before the first backup, another archive_command is the user's own setup. After it, the cluster has lost its backups. */
function overriddenArchiving(status: BackupStatus, { backup }: Snapshot): Found | undefined {
  if (backup === 'off' || status === backup?.second) return [];
  const problem = status.members.find(({ name }) => name === status.member)?.problem;
  if (problem?.code !== BACKUP_ERRORS.ownArchiving.code) return [];
  if (status.last_backup === null) return status.listing === null ? undefined : [];
  const hint =
    'remove that setting, with ALTER SYSTEM RESET if it is in postgresql.auto.conf, and reload PostgreSQL; ' +
    'then run "kornakctl backup create", because the archive may have a gap';
  return [
    { summary: `archiving is turned off: ${problem.message}`, problem: { ...problem, member: status.member }, hint },
  ];
}

function receivesNoWal({ suspension, archive }: BackupStatus): boolean {
  return (suspension !== undefined && suspension.resumed_at === undefined) || archive?.failing === true;
}

/** With one repository, `archiving_failing` says it all. With two, PostgreSQL cannot tell which one fails, or that one is suspended. */
function failingRepository(status: BackupStatus, { backup }: Snapshot): Found {
  if (backup === 'off' || backup?.second === undefined) return [];
  if (!receivesNoWal(status)) return [];
  const [found] = reported(status, BACKUP_ERRORS.suspended, BACKUP_ERRORS.repositoryFull, archivingFails);
  if (found === undefined) return [];
  const cause = status.members.find(({ name }) => name === status.member)?.problem?.message;
  const summary = `${found.summary}${cause === undefined ? '' : `; ${cause}`}`;
  return [{ ...found, summary: status === backup.second ? summary : `first repository: ${summary}` }];
}

function failureOf(kind: BackupProblem['run'], run: RunRecord | null): BackupProblem | undefined {
  return run?.problem && { ...run.problem, run: kind };
}

function failedRun(kind: 'drill' | 'verification', run: RunRecord | null): Found {
  if (run?.ok !== false) return [];
  const summary = `the ${kind} on ${run.member} at ${run.finished_at} failed: ${run.problem?.message ?? 'no reason was recorded'}`;
  return [{ summary, problem: failureOf(kind, run) }];
}

/** A member has these until it has read the repository after its start, or again after the primary has created or upgraded the stanza. */
const WHILE_STARTING = [BACKUP_ERRORS.memberCannotArchive, BACKUP_ERRORS.otherCluster, BACKUP_ERRORS.noStanza];
const START_GRACE_MS = 120_000;

function cannotArchive(
  { name, state, tags }: MemberState,
  backup: BackupStatus,
  snapshot: Snapshot,
): Found | undefined {
  const problemOf = (member: string) => backup.members.find((each) => each.name === member)?.problem;
  const problem = problemOf(name);
  if (problem === null || isNeverLeader(tags)) return [];
  if (problem === undefined || state !== 'running' || isInGracePeriod(backup, snapshot)) return undefined;
  // A problem that the primary has too, such as an unreachable repository, is not this member's.
  if (kindOf(problem.code) === kindOf(problemOf(backup.member)?.code)) return undefined;
  const summary = `${name} would archive no WAL as the primary: ${problem.message}`;
  const graceMs = WHILE_STARTING.some(({ code }) => code === problem.code) ? START_GRACE_MS : undefined;
  return [{ summary, problem: { ...problem, member: name }, causes: [`member_down/${name}`], graceMs }];
}

/** A repository that does not answer can be slow for one member, and unreachable for another. */
function kindOf(code: string | undefined): string | undefined {
  return code === BACKUP_ERRORS.repositorySlow.code ? BACKUP_ERRORS.repositoryUnreachable.code : code;
}

function willBeRepeated(attempt: RunRecord | null): boolean {
  return attempt?.problem?.code === BACKUP_ERRORS.leaderChanged.code;
}

/** No backup has been tried, except for one that the next primary will repeat. */
function isNew({ listing, last_attempt: attempt }: BackupStatus): boolean {
  return (attempt === null || willBeRepeated(attempt)) && (listing === null || listing.backups.length === 0);
}

function isInGracePeriod(status: BackupStatus, { limits, backupsOnForMs = 0 }: Snapshot): boolean {
  return isNew(status) && backupsOnForMs < Math.min(FIRST_BACKUP_WAIT_MS, limits.backupAgeMs);
}

function tooOld(status: BackupStatus, snapshot: Snapshot, repo: RepositoryName, overdueMs = 0): Found | undefined {
  const { last_backup: backup, last_attempt: attempt, max_age_seconds: own } = status;
  const [setting, backupAgeMs] =
    own === undefined ? ['alerts.backup_age', snapshot.limits.backupAgeMs] : ['backup.second.max_age', own * 1000];
  if (backup === null) return isInGracePeriod(status, snapshot) ? undefined : withoutBackup(status);
  const ageMs = snapshot.nowMs - Date.parse(backup.finished_at);
  if (ageMs <= backupAgeMs + overdueMs) return [];
  const cause = attempt?.problem === undefined ? '' : `: ${attempt.problem.message}`;
  return [
    {
      id: 'backup-old',
      topic: 'backup age',
      summary: `the newest usable backup, ${backup.label}, is ${durationText(ageMs)} old${cause}`,
      evidence: [`it finished at ${backup.finished_at}`, `kornak.${setting} is ${durationText(backupAgeMs)}`],
      fix: 'Take a backup now, and check the backup schedule.',
      commands: [backupCommand(snapshot.cluster, repo, 'create')],
    },
  ];
}

/** Smaller backups that succeed hide this from `backup_too_old`. Without them, that condition reports it. */
function missedFullBackup(status: BackupStatus, { nowMs, cluster }: Snapshot, repo: RepositoryName): Found | undefined {
  const { full_due_at: dueAt, last_backup: last, listing } = status;
  if (listing === null) return undefined;
  if (dueAt === undefined || last === null || last.type === 'full') return [];
  const dueMs = Date.parse(dueAt);
  if (Date.parse(last.finished_at) < dueMs || nowMs < dueMs + FULL_BACKUP_GRACE_MS) return [];
  return [
    {
      summary: `no full backup has been taken since one was due at ${dueAt}, so old backups do not expire`,
      commands: [backupCommand(cluster, repo, 'create', '--type', 'full')],
    },
  ];
}

function withoutBackup({ listing, last_attempt: attempt, running, problems }: BackupStatus): Found | undefined {
  if (running?.kind === 'backup' && willBeRepeated(attempt)) return undefined;
  const problem = failureOf('backup', attempt) ?? (listing === null ? problems[0] : undefined);
  if (problem === undefined && (listing === null || running !== null)) return undefined;
  const summary = `no usable backup is known${problem === undefined ? '' : `: ${problem.message}`}`;
  return [{ summary, problem: problem ?? noBackup() }];
}
