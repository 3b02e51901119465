// A repository that archive_command has taken out of archiving. The script only creates a file, because it must work by itself.
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { locationOf } from '../../../config/features/backup-repository.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { exists, readIfPresent, removeFile, writeFileIfChanged } from '../../../system/write-file.ts';
import { SUSPENDED, SUSPENSION_DUE } from '../member/pair-scripts.ts';
import type { RepositorySetup } from '../member/repository-setup.ts';
import { IMPATIENT, readInfo } from '../../repository/pgbackrest/catalog.ts';
import type { Repository } from '../../repository/pgbackrest/repository.ts';
import { runPgBackRest } from '../../repository/pgbackrest/run.ts';
import { changeState } from '../records.ts';

const WRITE_TEST = 'kornak-write-test';
const CHANGE_MS = 60_000;

export function suspensionProblem({ state: { suspension }, context, isPaired }: RepositorySetup): Problem | undefined {
  if (!isPaired || suspension === undefined || suspension.resumed_at !== undefined) return undefined;
  const { since, first_missing: file } = suspension;
  return BACKUP_ERRORS.suspended({ repository: locationOf(context.settings()), since, file });
}

export function isSuspended(setup: RepositorySetup): boolean {
  return suspensionProblem(setup) !== undefined;
}

/** It receives WAL again, and has had no full backup since. */
export function needsFullBackup(setup: RepositorySetup): boolean {
  return setup.state.suspension !== undefined && !isSuspended(setup);
}

async function inTurn(setup: RepositorySetup, change: () => Promise<void>): Promise<void> {
  if ((await setup.suspensionChanges.run(change, setup.deadline(CHANGE_MS))) !== undefined) return;
  const detail = `the suspension files in ${setup.context.dir} could not be updated in time`;
  throw new KornakError(BACKUP_ERRORS.notReady({ member: setup.context.name, detail }));
}

/** The primary copies the file to etcd, and the replicas copy it back, so that a suspension outlasts a failover. */
export function shareSuspension(setup: RepositorySetup, isInRecovery: boolean): Promise<void> {
  return inTurn(setup, () => share(setup, isInRecovery));
}

async function share(setup: RepositorySetup, isInRecovery: boolean): Promise<void> {
  const { context } = setup;
  const path = join(context.dir, SUSPENDED);
  if (!context.cluster().isCurrent) return;
  if (isSuspended(setup)) {
    if (isInRecovery) await setup.put(SUSPENDED, `${setup.state.suspension?.first_missing}\n`);
    // It was promoted before it had the file. Only archive_command can stop a hanging upload before it releases the WAL.
    else if (!(await exists(path))) await setup.put(SUSPENSION_DUE, '');
    return;
  }
  await removeFile(join(context.dir, SUSPENSION_DUE));
  if (isInRecovery || !setup.isPaired) await removeFile(path);
  else await recordSuspension(setup, path);
}

async function recordSuspension(setup: RepositorySetup, path: string): Promise<void> {
  const { context, id } = setup;
  const text = await readIfPresent(path);
  if (text === undefined || !setup.isPrimary) return;
  // The file is empty if the disk was full.
  const named = /^[0-9A-F]{8}[\w.]{0,40}$/.exec(text.trim())?.[0] ?? 'an unknown segment';
  // Until the full backup, the gap begins where the first suspension did.
  const { since, first_missing: file } = setup.state.suspension ?? {
    since: (await stat(path)).mtime.toISOString(),
    first_missing: named,
  };
  await changeState(context.keys, id, { suspension: { since, first_missing: file } });
  const problem = BACKUP_ERRORS.suspended({ repository: locationOf(context.settings()), since, file });
  context.publish({ kind: 'archive.suspended', text: problem.message, problem, level: 'ERROR' });
}

/** A repository that is full or read-only can still be read. Throws KornakError. */
export async function assertWritable(repository: Repository, deadline: Deadline): Promise<void> {
  const path = join(repository.dir, WRITE_TEST);
  await writeFileIfChanged({ path, mode: 0o600, owner: repository.runAs }, ' '.repeat(2 ** 20));
  const args = ['--no-archive-async', '--reset-archive-push-queue-max', IMPATIENT, path];
  await runPgBackRest(repository, { command: 'archive-push', args, deadline });
  const stored = `archive/${repository.stanza}/${(await readInfo(repository, deadline)).archiveId}/${WRITE_TEST}`;
  await runPgBackRest(repository, { command: 'repo-rm', args: [IMPATIENT, stored], deadline });
}

export function resumeArchiving(setup: RepositorySetup): Promise<void> {
  return inTurn(setup, () => resume(setup));
}

async function resume({ context, id, state: { suspension } }: RepositorySetup): Promise<void> {
  if (suspension === undefined) return;
  for (const name of [SUSPENSION_DUE, SUSPENDED]) await removeFile(join(context.dir, name));
  await changeState(context.keys, id, { suspension: { ...suspension, resumed_at: new Date().toISOString() } });
  const text = `resumed archiving to ${locationOf(context.settings())}; a full backup follows`;
  context.publish({
    kind: 'archive.resumed',
    text,
    evidence: { since: suspension.since, first_missing: suspension.first_missing },
  });
}
