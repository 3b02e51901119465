// The status and the metrics, from what the member has in memory.
import { locationOf } from '../../config/features/backup-repository.ts';
import type { BackupSettings } from '../../config/features/backup.ts';
import { BACKUP_ERRORS } from '../../errors/features/backup.ts';
import type { Problem } from '../../errors/problem.ts';
import { isDefined } from '../../system/is-defined.ts';
import type { FeatureMetric } from '../feature.ts';
import { nextRun } from '../schedule.ts';
import { gapToText } from '../repository/coverage.ts';
import { isSuspended } from './archive/suspension.ts';
import { possibleLeaders } from './member/announcer.ts';
import type { BackupContext } from './member/setup.ts';
import { SCHEDULES } from './operations/automatic.ts';
import { retentionProblem } from './operations/expire.ts';
import { runningJobs, type Service, type Services } from './operations/start.ts';
import { recordAt } from './records.ts';
import { aboutSecond, withSecondHint } from '../repository/second-texts.ts';
import type { BackupStatus, MemberReadiness } from '../repository/status.ts';

export function emptyStatus(member: string): BackupStatus {
  const runs = { last_attempt: null, last_verify: null, last_drill: null, last_successful_drill: null };
  const rest = { listing: null, last_backup: null, archive: null, running: null, next_runs: {} };
  return { configured: false, member, problems: [], members: [], ...runs, ...rest };
}

function readinessOf({ setup: { context }, watcher }: Service): readonly MemberReadiness[] {
  return (context.cluster().view?.members ?? []).map(({ name }) => {
    const record =
      name === context.name ? { problem: watcher.problem ?? null } : recordAt(context.keys, `members/${name}`);
    return {
      name,
      problem: record === undefined ? BACKUP_ERRORS.memberCannotArchive({ member: name }) : record.problem,
    };
  });
}

function nextRunsOf(context: BackupContext): BackupStatus['next_runs'] {
  const { schedule } = context.settings();
  const runs = SCHEDULES.flatMap((name) => {
    const at = nextRun({ cron: schedule[name], timeZone: schedule.timeZone }, new Date());
    return at === undefined ? [] : [[name, at.toISOString()] as const];
  });
  return Object.fromEntries(runs);
}

/** The problems of the other members that can become the leader. */
function memberProblems(context: BackupContext, members: readonly MemberReadiness[]): readonly Problem[] {
  const leaders = possibleLeaders(context);
  return members.flatMap(({ name, problem }) => {
    if (problem === null || name === context.name || !leaders.includes(name)) return [];
    // It concerns the whole cluster, and is reported once.
    if (problem.code === BACKUP_ERRORS.archiveHeld.code) return [];
    const isNamed = [BACKUP_ERRORS.memberCannotArchive, BACKUP_ERRORS.restartPending].some(
      ({ code }) => code === problem.code,
    );
    return [isNamed ? problem : { ...problem, message: `on ${name}: ${problem.message}` }];
  });
}

function problemsOf(service: Service, members: readonly MemberReadiness[]): readonly Problem[] {
  const { setup, watcher } = service;
  const { last_attempt: attempt, last_verify: verify, last_drill: drill } = setup.state;
  const { backups = [], gaps = [] } = watcher.inspection?.coverage ?? {};
  const uncovered = gaps.filter((gap) => !gap.is_covered).map(gapToText);
  const isWithoutBackup = watcher.inspection !== undefined && !backups.some(({ state }) => state === 'ok');
  return [
    watcher.problem,
    watcher.archiveProblem,
    ...(watcher.inspection?.awaited?.problems ?? []),
    uncovered.length > 0 ? BACKUP_ERRORS.walMissing({ detail: uncovered.join('; ') }) : undefined,
    isWithoutBackup ? BACKUP_ERRORS.noBackup() : undefined,
    ...Object.entries({ backup: attempt, verification: verify, drill }).map(
      ([kind, run]) => run?.problem && { ...run.problem, message: `the last ${kind} failed: ${run.problem.message}` },
    ),
    retentionProblem(service, Date.now()),
    ...memberProblems(setup.context, members),
  ].filter(isDefined);
}

function runningOf(context: BackupContext): BackupStatus['running'] {
  const leader = context.cluster().view?.leader?.name;
  const job = runningJobs(context).find(
    (it) => it.member === leader && it.parent === undefined && it.is_queued !== true,
  );
  return job === undefined ? null : { kind: job.kind, member: job.member, task: job.id };
}

export function statusOf([first, other]: Services): BackupStatus {
  const status = repositoryStatus(first);
  if (!other.setup.isConfigured) return status;
  const second = repositoryStatus(other);
  const problems = second.problems.map(withSecondHint);
  const labeled = problems.map((problem) => ({ ...problem, message: aboutSecond(problem.message) }));
  return { ...status, problems: [...status.problems, ...labeled], second: { ...second, problems } };
}

function settingsShown(settings: BackupSettings): Pick<BackupStatus, 'location' | 'max_age_seconds'> {
  const maxAgeMs = settings.isFromSecond && settings.second.maxAgeMs;
  return { location: locationOf(settings), max_age_seconds: maxAgeMs && maxAgeMs / 1000 };
}

function repositoryStatus(service: Service): BackupStatus {
  const { setup, watcher } = service;
  const { context, state } = setup;
  if (!setup.isConfigured) return emptyStatus(context.name);
  const members = readinessOf(service);
  const listing = watcher.inspection?.listing ?? null;
  const { last_attempt = null, last_verify = null, last_drill = null, last_successful_drill = null } = state;
  return {
    configured: true,
    member: context.name,
    problems: problemsOf(service, members),
    members,
    listing,
    last_backup: listing?.backups.findLast((backup) => backup.state === 'ok') ?? null,
    last_attempt,
    last_verify,
    last_drill,
    last_successful_drill,
    archive: watcher.progress?.status ?? null,
    running: runningOf(context),
    next_runs: nextRunsOf(context),
    suspension: state.suspension,
    ...settingsShown(context.settings()),
  };
}

function gauge(name: string, help: string, value: number | boolean | undefined): readonly FeatureMetric[] {
  return value === undefined
    ? []
    : [{ name: `kornak_${name}`, type: 'gauge', help, samples: [{ value: Number(value) }] }];
}

function seconds(time: string | undefined): number {
  return time === undefined ? 0 : Date.parse(time) / 1000;
}

function repositoryMetrics({ listing, last_backup: last }: BackupStatus): readonly FeatureMetric[] {
  if (listing === null) return [];
  const { backups, gaps, restorable } = listing;
  const range = restorable.at(-1);
  return [
    gauge(
      'backup_last_success_timestamp_seconds',
      'When the newest good backup finished; 0 if there is none.',
      seconds(last?.finished_at),
    ),
    gauge(
      'backup_last_duration_seconds',
      'How long the newest good backup took.',
      last ? seconds(last.finished_at) - seconds(last.started_at) : undefined,
    ),
    gauge(
      'backup_repository_bytes',
      'Size of all backups in the repository, without WAL.',
      backups.reduce((sum, each) => sum + each.repository_bytes, 0),
    ),
    gauge(
      'backup_unusable_backups',
      'Backups that are damaged or lack WAL.',
      backups.filter(({ state }) => state !== 'ok' && state !== 'other_timeline').length,
    ),
    gauge(
      'backup_restorable_from_timestamp_seconds',
      'Start of the newest range that can be restored.',
      range && seconds(range.from),
    ),
    gauge('archive_gaps', 'Gaps in the WAL archive.', gaps.length),
    gauge(
      'archive_uncovered_gaps',
      'Gaps in the WAL archive with no backup after them.',
      gaps.filter((gap) => !gap.is_covered).length,
    ),
  ].flat();
}

/** The second repository's samples have a label. Those of the first stay as they are with one repository. */
export function metricsOf([first, second]: Services): readonly FeatureMetric[] {
  const metrics = new Map(serviceMetrics(first).map((metric) => [metric.name, metric]));
  for (const metric of serviceMetrics(second)) {
    const samples = metric.samples.map((sample) => ({ ...sample, labels: { repo: 'second' } }));
    metrics.set(metric.name, { ...metric, samples: [...(metrics.get(metric.name)?.samples ?? []), ...samples] });
  }
  return [...metrics.values()];
}

/** Only the primary reports on the repository, so that each condition has one series. */
function serviceMetrics(service: Service): readonly FeatureMetric[] {
  const { setup, watcher } = service;
  if (!setup.isConfigured) return [];
  const ready = gauge(
    'backup_ready',
    '1 if this member could archive and back up as the leader.',
    watcher.problem === undefined,
  );
  if (!setup.isPrimary) return ready;
  const status = repositoryStatus(service);
  const { archive, last_successful_drill: drill } = status;
  return [
    ready,
    repositoryMetrics(status),
    gauge(
      'backup_members_not_ready',
      'Other members that could become the leader but could not archive.',
      memberProblems(setup.context, status.members).length,
    ),
    gauge('backup_last_attempt_failed', '1 if the last backup failed.', status.last_attempt?.ok === false),
    gauge('backup_last_drill_failed', '1 if the last restore drill failed.', status.last_drill?.ok === false),
    gauge(
      'backup_last_drill_success_timestamp_seconds',
      'When the last successful drill finished; 0 if none has.',
      seconds(drill?.finished_at),
    ),
    gauge(
      'backup_last_drill_duration_seconds',
      'How long the last successful drill took.',
      drill ? drill.duration_ms / 1000 : undefined,
    ),
    gauge('archive_failing', '1 if the last attempt to archive WAL failed.', archive?.failing),
    gauge('archive_suspended', '1 if this one of two repositories receives no WAL.', isSuspended(setup)),
    gauge('archive_lag_bytes', 'Size of the complete WAL segments that wait to be archived.', archive?.lag_bytes),
    gauge('archive_lag_seconds', 'How long the oldest of those segments has waited.', archive?.lag_seconds),
  ].flat();
}
