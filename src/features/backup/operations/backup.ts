// Takes a backup, on a replica if possible.
import { isBucket } from '../../../config/features/backup-repository.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { HOST_ERRORS } from '../../../errors/features/host.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { isOver } from '../../../system/deadline.ts';
import { featureProblem } from '../../host/problem-of.ts';
import { BACKUP_API } from '../api.ts';
import { ListingFailure } from '../../repository/pgbackrest/archive.ts';
import { fractionFromLine, runPgBackRest } from '../../repository/pgbackrest/run.ts';
import { changeState } from '../records.ts';
import type { BackupEntry, BackupResult, BackupType } from '../../repository/status.ts';
import { saveSettings } from '../saved-settings.ts';
import { effectiveType, expiryRefusal, membersToAvoid } from './choices.ts';
import { unlessStalled } from './copy-stall.ts';
import type { Operation } from './start.ts';
import { chooseReplica, runOnReplica } from './delegate.ts';
import { expireAfterBackup } from './expire.ts';
import { type Findings, recorded } from './recorded.ts';
import { withServer } from './standby-link.ts';
import { assertCanKeep, type KeepRequest, keepNewBackup } from './keep.ts';
import { storedIn } from '../keeping/stored-marks.ts';

export interface BackupRequest {
  readonly type: BackupType;
  /** The member to read from. By default a replica, or else the primary. */
  readonly member?: string | undefined;
  /** Start an empty repository where one with backups used to be. */
  readonly startsOver?: boolean | undefined;
  readonly keep?: KeepRequest | undefined;
}

/** Failures that are not the replica's. */
const SAME_ON_PRIMARY = new Set<string>([
  BACKUP_ERRORS.repositoryFull.code,
  BACKUP_ERRORS.labelTooEarly.code,
  HOST_ERRORS.taskCancelled.code,
]);

/** pgBackRest retries a file twice, 15 s apart. A bucket that throttles needs longer, above all where HTTP 429 is not retried. */
const BUCKET_RETRIES = '--job-retry=8';

export async function takeBackup(operation: Operation, request: BackupRequest): Promise<BackupResult> {
  const { setup, watcher, task } = operation;
  const { keep, startsOver = false } = request;
  // A name that is refused is no failed backup.
  if (keep !== undefined) assertCanKeep(storedIn(await watcher.inspect({ startsOver })), keep);
  return recorded(operation, 'backup', async (findings) => {
    task.progress({ phase: 'checking the repository' });
    await setup.repository();
    await watcher.readServer();
    watcher.assertReady();
    const before = await watcher.backups(startsOver);
    // If archiving fails, pgBackRest gives up only after a minute, and without the cause.
    await watcher.archiveCurrentWal(operation.deadline);
    const { suspension } = setup.state;
    const type = suspension === undefined ? effectiveType(request.type, before) : 'full';
    const reason =
      suspension === undefined
        ? `there is no sound backup to base a ${request.type} backup on`
        : 'archiving to this repository was suspended';
    const notes = type === request.type ? [] : [`took a ${type} backup, because ${reason}`];
    const label = await copyOrStartOver(operation, { ...request, type }, findings, notes);
    findings.label = label;
    task.progress({ phase: 'checking the backup' });
    const backups = await backupsAfterwards(operation, notes);
    const backup = soundBackup(backups, label, findings.member);
    const kept = keep && (await keepNewBackup(operation, label, keep));
    if (suspension !== undefined && suspension.resumed_at === setup.state.suspension?.resumed_at)
      await changeState(setup.context.keys, setup.id, { suspension: undefined });
    // An inspection may run `stanza-upgrade`, which writes the same file under another lock.
    await watcher.betweenInspections(() => saveSettings(operation));
    // Only now, so that a bad backup never displaces a good one.
    const expired = expiryRefusal(backups, undefined) === undefined ? await expireAfterBackup(operation, notes) : [];
    return [{ backup, kept, expired, notes }, `${backup.type} backup ${label} finished on ${findings.member}`];
  });
}

function soundBackup(backups: readonly BackupEntry[], label: string, member: string): BackupEntry {
  const backup = backups.find((each) => each.label === label);
  if (backup?.state === 'ok') return backup;
  if (backup?.state === 'page_errors') throw new KornakError(BACKUP_ERRORS.pageErrors({ label, member }));
  throw new KornakError(BACKUP_ERRORS.walMissing({ detail: `backup ${label} cannot be restored` }));
}

/** pgBackRest has waited for the new backup's own WAL, so an archive that cannot be listed does not fail it. */
async function backupsAfterwards({ watcher }: Operation, notes: string[]): Promise<readonly BackupEntry[]> {
  try {
    return (await watcher.inspect()).coverage.backups;
  } catch (error) {
    if (!(error instanceof ListingFailure)) throw error;
    notes.push(`the archive was not checked for gaps: ${error.problem.message}`);
    return watcher.backups();
  }
}

/** Once the newest full backup has been expired, pgBackRest 2.45 refuses to add to an older one. */
async function copyOrStartOver(
  operation: Operation,
  request: BackupRequest,
  findings: Findings,
  notes: string[],
): Promise<string> {
  try {
    return await copy(operation, request, findings, notes);
  } catch (error) {
    if (request.type === 'full' || featureProblem('backup', error).code !== BACKUP_ERRORS.labelTooEarly.code)
      throw error;
    notes.push('took a full backup, because the newest full backup was expired');
    return copy(operation, { ...request, type: 'full' }, findings, notes);
  }
}

async function copy(
  operation: Operation,
  { type, member }: BackupRequest,
  findings: Findings,
  notes: string[],
): Promise<string> {
  const { context, state } = operation.setup;
  const avoided = membersToAvoid(context.cluster().view?.members ?? [], state.last_attempt);
  const replica = await chooseReplica(operation, member, member === undefined ? avoided : []);
  if (replica === undefined) return runBackup(operation, type, []);
  try {
    findings.member = replica.name;
    return await withServer(operation, replica, (link) =>
      runOnReplica(operation, replica, 'backup', { ...BACKUP_API.replicaBackup, body: { type, link } }),
    );
  } catch (error) {
    const problem = featureProblem('backup', error);
    if (member !== undefined || isOver(operation.deadline) || SAME_ON_PRIMARY.has(problem.code)) throw error;
    const text = `used the primary, because the backup on ${replica.name} failed: ${problem.message}`;
    context.publish({ kind: 'backup.replica_failed', text, problem });
    notes.push(text);
    findings.member = context.name;
    return runBackup(operation, type, []);
  }
}

/** Runs pgBackRest on this member, and returns the label. */
export async function runBackup(
  { setup, task, deadline }: Operation,
  type: BackupType,
  args: readonly string[],
): Promise<string> {
  let label: string | undefined;
  task.progress({ phase: 'starting the backup' });
  const repository = await setup.repository();
  const run = {
    command: 'backup',
    args: [`--type=${type}`, ...(isBucket(setup.context.settings()) ? [BUCKET_RETRIES] : []), ...args],
    env: await setup.loginEnvironment(),
    onLine: (line: string): void => {
      const fraction = fractionFromLine(line);
      if (fraction !== undefined) task.progress({ phase: 'copying files', fraction });
      if (/^P00 +INFO: .*backup stop/.test(line)) task.progress({ phase: 'waiting for the WAL archive' });
      label = /^P00 +INFO: new backup label = (\S+)/.exec(line)?.[1] ?? label;
    },
  };
  await unlessStalled(deadline, (watched) => runPgBackRest(repository, { ...run, deadline: watched }));
  if (label === undefined)
    throw new KornakError(BACKUP_ERRORS.failed({ command: 'backup', detail: 'it reported no label' }));
  return label;
}
