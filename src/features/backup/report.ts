// The status and the metrics, from what the member has in memory.
import { locationOf } from '../../config/features/backup-repository.ts';
import type { BackupSettings } from '../../config/features/backup.ts';
import { BACKUP_ERRORS } from '../../errors/features/backup.ts';
import type { Problem } from '../../errors/problem.ts';
import { isDefined } from '../../system/is-defined.ts';
import type { FeatureMetric } from '../feature.ts';
import { metric, type MetricName } from '../metrics.ts';
import { nextRun } from '../schedule.ts';
import { gapsToText } from '../repository/coverage.ts';
import { isSuspended } from './archive/suspension.ts';
import { possibleLeaders } from './member/announcer.ts';
import type { BackupContext } from './member/repository-setup.ts';
import { SCHEDULES } from './operations/automatic.ts';
import { retentionProblem, surplusProblem } from './operations/expire.ts';
import { SKEW_MS } from './operations/retention.ts';
import { runningJobs, type Service, type Services } from './operations/start.ts';
import { hasFailedDrill, recordAt, type RepositoryState } from './records.ts';
import { aboutSecond, withSecondHint } from '../repository/second-texts.ts';
import type { BackupProblem, BackupStatus, MemberReadiness, RunRecord } from '../repository/status.ts';
import { foreignTimelines } from './archive/foreign.ts';
import { isGood } from './operations/choices.ts';
import { lossProblem, marksProblem } from './keeping/kept-list.ts';
import { allBackupsOf } from '../repository/pgbackrest/info.ts';

const NEW_STANZA =
  'the primary creates it in a new repository; if this lasts, check that all members mount the same storage there';

export function emptyStatus(member: string): BackupStatus {
  const runs = { last_attempt: null, last_verify: null, last_drill: null, last_successful_drill: null };
  const rest = { listing: null, last_backup: null, archive: null, running: null, next_runs: {} };
  return { configured: false, member, problems: [], members: [], ...runs, ...rest };
}

/** A repository that has never had a backup has lost none, so it needs no advice about deleted ones. */
function forRepository(problem: Problem, { has_backups: hasBackups }: RepositoryState): Problem {
  return hasBackups !== true && problem.code === BACKUP_ERRORS.noStanza.code
    ? { ...problem, hint: NEW_STANZA }
    : problem;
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

function fullDueAt(context: BackupContext, listing: BackupStatus['listing']): string | undefined {
  const { full: cron, timeZone } = context.settings().schedule;
  const newest = listing?.backups.findLast((backup) => backup.type === 'full' && isGood(backup));
  return newest && nextRun({ cron, timeZone }, new Date(Date.parse(newest.finished_at) + SKEW_MS))?.toISOString();
}

/** The problems of the other members that can become the leader. */
function memberProblems(context: BackupContext, members: readonly MemberReadiness[]): readonly BackupProblem[] {
  const leaders = possibleLeaders(context);
  return members.flatMap(({ name, problem }) => {
    if (problem === null || name === context.name || !leaders.includes(name)) return [];
    // It concerns the whole cluster, and is reported once.
    if (problem.code === BACKUP_ERRORS.archiveHeld.code) return [];
    const isNamed = [BACKUP_ERRORS.memberCannotArchive, BACKUP_ERRORS.restartPending].some(
      ({ code }) => code === problem.code,
    );
    return [{ ...problem, member: name, message: isNamed ? problem.message : `on ${name}: ${problem.message}` }];
  });
}

function foreignTimelineProblem(service: Service): Problem | undefined {
  const { own = 0, timelines = [] } = foreignTimelines(service) ?? {};
  return timelines.length === 0 ? undefined : BACKUP_ERRORS.foreignTimeline({ timelines: timelines.join(', '), own });
}

/** The next backup's turn must not hide a failure. */
function untestedProblem(state: RepositoryState): Problem | undefined {
  const { kept = [], kept_tried: tried = {}, last_kept_drill: last } = state;
  const label = kept.map((entry) => entry.label).find((each) => hasFailedDrill(state, each));
  if (label === undefined) return undefined;
  const problem = last?.label === label ? last.problem : undefined;
  return BACKUP_ERRORS.keptUntested({ label, detail: problem?.message ?? `see the events after ${tried[label]}` });
}

function keptProblems({ setup, watcher: { inspection } }: Service): readonly (Problem | undefined)[] {
  if (inspection === undefined) return [];
  return [
    lossProblem(inspection.kept, inspection.listing, Date.now()),
    marksProblem(inspection.kept, allBackupsOf(inspection.catalog), Date.now()),
    untestedProblem(setup.state),
  ];
}

function failedRun(run: NonNullable<BackupProblem['run']>, record: RunRecord | undefined): BackupProblem | undefined {
  return record?.problem && { ...record.problem, run, message: `the last ${run} failed: ${record.problem.message}` };
}

function problemsOf(service: Service, members: readonly MemberReadiness[]): readonly BackupProblem[] {
  const { setup, watcher } = service;
  const { last_attempt: attempt, last_verify: verify, last_drill: drill } = setup.state;
  const { backups = [], gaps = [] } = watcher.inspection?.coverage ?? {};
  const uncovered = gaps.filter((gap) => !gap.is_covered);
  const isWithoutBackup = watcher.inspection !== undefined && !backups.some(isGood);
  return [
    watcher.problem && { ...watcher.problem, member: setup.context.name },
    watcher.archiveProblem,
    ...(watcher.inspection?.awaited?.problems ?? []),
    uncovered.length > 0 ? BACKUP_ERRORS.walMissing({ detail: gapsToText(uncovered) }) : undefined,
    isWithoutBackup ? BACKUP_ERRORS.noBackup() : undefined,
    failedRun('backup', attempt),
    failedRun('verification', verify),
    failedRun('drill', drill),
    ...keptProblems(service),
    watcher.scanProblem,
    foreignTimelineProblem(service),
    retentionProblem(service, Date.now()),
    surplusProblem(service),
    ...memberProblems(setup.context, members),
  ]
    .filter(isDefined)
    .map((problem) => (setup.name === 'second' ? withSecondHint(problem) : problem))
    .map((problem) => forRepository(problem, setup.state));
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
  const labeled = second.problems.map((problem) => ({ ...problem, message: aboutSecond(problem.message) }));
  return { ...status, problems: [...status.problems, ...labeled], second };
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
    last_backup: listing?.backups.findLast(isGood) ?? null,
    last_attempt,
    last_verify,
    last_drill,
    last_successful_drill,
    archive: watcher.progress?.status ?? null,
    running: runningOf(context),
    next_runs: nextRunsOf(context),
    full_due_at: fullDueAt(context, listing),
    suspension: state.suspension,
    is_new: state.has_backups !== true,
    ...settingsShown(context.settings()),
  };
}

function gauge(name: MetricName, value: number | boolean | undefined): readonly FeatureMetric[] {
  return value === undefined ? [] : [metric(name, [{ value: Number(value) }])];
}

function seconds(time: string | undefined): number {
  return time === undefined ? 0 : Date.parse(time) / 1000;
}

function repositoryMetrics({ listing, last_backup: last }: BackupStatus): readonly FeatureMetric[] {
  if (listing === null) return [];
  const { backups, gaps, restorable } = listing;
  const range = restorable.at(-1);
  return [
    gauge('kornak_backup_last_success_timestamp_seconds', seconds(last?.finished_at)),
    gauge(
      'kornak_backup_last_duration_seconds',
      last ? seconds(last.finished_at) - seconds(last.started_at) : undefined,
    ),
    gauge(
      'kornak_backup_repository_bytes',
      backups.reduce((sum, each) => sum + each.repository_bytes, 0),
    ),
    gauge(
      'kornak_backup_unusable_backups',
      backups.filter(({ state }) => state !== 'ok' && state !== 'other_timeline').length,
    ),
    gauge('kornak_backup_restorable_from_timestamp_seconds', range && seconds(range.from)),
    gauge('kornak_archive_gaps', gaps.length),
    gauge('kornak_archive_uncovered_gaps', gaps.filter((gap) => !gap.is_covered).length),
  ].flat();
}

/** The second repository's samples have a label. Those of the first stay as they are with one repository. */
export function metricsOf([first, second]: Services): readonly FeatureMetric[] {
  const metrics = new Map(serviceMetrics(first).map((each) => [each.name, each]));
  for (const each of serviceMetrics(second)) {
    const samples = each.samples.map((sample) => ({ ...sample, labels: { repo: 'second' } }));
    metrics.set(each.name, { ...each, samples: [...(metrics.get(each.name)?.samples ?? []), ...samples] });
  }
  return [...metrics.values()];
}

/** Only the primary reports on the repository, so that each condition has one series. */
function serviceMetrics(service: Service): readonly FeatureMetric[] {
  const { setup, watcher } = service;
  if (!setup.isConfigured) return [];
  const ready = gauge('kornak_backup_ready', watcher.problem === undefined);
  if (!setup.isPrimary) return ready;
  const status = repositoryStatus(service);
  const { archive, last_successful_drill: drill } = status;
  return [
    ready,
    repositoryMetrics(status),
    gauge('kornak_backup_members_not_ready', memberProblems(setup.context, status.members).length),
    gauge('kornak_backup_last_attempt_failed', status.last_attempt?.ok === false),
    gauge('kornak_backup_last_drill_failed', status.last_drill?.ok === false),
    gauge('kornak_backup_last_drill_success_timestamp_seconds', seconds(drill?.finished_at)),
    gauge('kornak_backup_last_drill_duration_seconds', drill ? drill.duration_ms / 1000 : undefined),
    gauge('kornak_archive_failing', archive?.failing),
    gauge('kornak_archive_suspended', isSuspended(setup)),
    gauge('kornak_archive_lag_bytes', archive?.lag_bytes),
    gauge('kornak_archive_lag_seconds', archive?.lag_seconds),
  ].flat();
}
