// kornakctl backup status. It exits with 1 if anything needs attention.
import type { TaskRecord } from '../../../core/model/task.ts';
import { callFeature, taskCall } from '../../../client/feature-client.ts';
import { durationText } from '../../../core/model/units.ts';
import type { Session } from '../../../ctl/session.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { formatProblem } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import { BACKUP_API } from '../api.ts';
import type { ArchiveStatus, BackupStatus, RunRecord } from '../../repository/status.ts';
import { rangeLines } from './list.ts';
import { leaderOf } from './shared.ts';
import { reportingFailure } from '../../../ctl/output/json-failure.ts';
import { timeToText } from '../../../ctl/typed-time.ts';

export function status(cluster: string | undefined, isJson: boolean, session: Session): Promise<number> {
  return reportingFailure(session.terminal, isJson, async () => {
    const leader = await leaderOf(cluster, session);
    const found = await callFeature(session, leader, BACKUP_API.status);
    if (!found.configured) throw new Refusal(BACKUP_ERRORS.notConfigured());
    const task = found.running && (await callFeature(session, leader, taskCall(BACKUP_API.create, found.running.task)));
    session.terminal.out(isJson ? JSON.stringify(found) : statusLines(found, task).join('\n'));
    return found.problems.length === 0 ? 0 : 1;
  });
}

function runToText(run: RunRecord | null): string {
  if (run === null) return 'never';
  return `${run.ok ? 'passed' : 'failed'} at ${timeToText(run.finished_at)} on ${run.member}, in ${durationText(run.duration_ms)}`;
}

function archiveToText(archive: ArchiveStatus | null): string {
  if (archive === null) return 'not archiving';
  const last = archive.last_archived_at === null ? '' : `; last archived at ${timeToText(archive.last_archived_at)}`;
  return `${archive.failing ? 'failing' : 'working'}; segments waiting: ${archive.lag_segments}${last}`;
}

function taskToText({ kind, progress }: TaskRecord): string {
  const percent = progress?.fraction === undefined ? '' : ` (${Math.floor(progress.fraction * 100)}%)`;
  return progress === undefined ? kind : `${kind}: ${progress.phase}${percent}`;
}

function statusLines(found: BackupStatus, task: TaskRecord | null): readonly string[] {
  const { second, problems } = found;
  const blocks =
    second === undefined
      ? repositoryLines(found, task)
      : [
          'First repository',
          ...repositoryLines(found, null),
          '',
          'Second repository',
          ...repositoryLines(second, null),
          '',
          ...(task === null ? [] : [`Running:     ${taskToText(task)}`]),
        ];
  return [...blocks, ...problems.map((problem) => formatProblem(problem))];
}

function repositoryLines(found: BackupStatus, task: TaskRecord | null): readonly string[] {
  const { listing, location, suspension, last_backup: backup } = found;
  const next = Object.entries(found.next_runs).map(([name, at]) => `${name} at ${timeToText(at)}`);
  const fields = {
    Repository:
      listing === null
        ? [location, 'not read'].filter(Boolean).join(', ')
        : `${listing.repository}, stanza ${listing.stanza}`,
    'Last backup': backup === null ? 'none' : `${backup.label}, finished at ${timeToText(backup.finished_at)}`,
    'Last verify': runToText(found.last_verify),
    'Last drill': runToText(found.last_drill),
    'WAL archive':
      suspension !== undefined && suspension.resumed_at === undefined
        ? `suspended since ${timeToText(suspension.since)}`
        : archiveToText(found.archive),
    'Next runs': next.join(', ') || 'none',
    ...(task !== null && { Running: taskToText(task) }),
  };
  return [
    ...Object.entries(fields).map(([name, value]) => `${`${name}:`.padEnd(13)}${value}`),
    ...(listing === null ? [] : rangeLines(listing)),
  ];
}
