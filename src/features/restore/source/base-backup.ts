// A backup made with pg_basebackup, and an archive that `archive_command = 'cp …'` fills.
import { rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { segmentName, segmentsOf } from '../../../postgres/access/formats/wal-segments.ts';
import { Refusal } from '../../../system/refusal.ts';
import { programFailure, shellTest } from '../../../system/run-program.ts';
import { exists } from '../../../system/write-file.ts';
import {
  configuredParameter,
  hasSucceeded,
  type Instance,
  postgresProgram,
  runAsPostgres,
} from '../../copies/instance.ts';
import { timelineOf } from '../../repository/archive-index.ts';
import type { Catalog, CatalogBackup } from '../plan/catalog.ts';
import { baseBackupTablespaces, describeBaseBackup, tarArguments, tarFilesIn } from './base-backup-files.ts';
import type { BackupSource, Destination } from './source.ts';
import { copyCommand, newestSegmentIn, readWalDirectory, segmentHeader } from './wal-directory.ts';

export function baseBackupSource(local: Instance, dir: string, archive: string): BackupSource {
  const member = local.context.name;
  return {
    description: `pg_basebackup in ${dir}, WAL archive ${archive}`,
    isOwnArchive: namesDirectory(configuredParameter(local, 'archive_command'), archive),
    async catalog() {
      const backup = await describeBaseBackup(local, dir).catch((error: unknown) => {
        throw new Refusal(RESTORE_ERRORS.notBaseBackup({ dir, member, reason: reasonOf(error) }));
      });
      return catalogOf(local, backup, archive).catch((error: unknown) => {
        throw new Refusal(RESTORE_ERRORS.archiveUnreadable({ dir: archive, member, reason: reasonOf(error) }));
      });
    },
    extract: (_, to) => extract({ ...local, signal: to.signal }, dir, to),
    tablespaces: () => baseBackupTablespaces(local, dir),
    restoreCommand: () => copyCommand(archive),
  };
}

async function catalogOf(local: Instance, backup: CatalogBackup, archive: string): Promise<Catalog> {
  const newest = await newestSegmentIn(archive);
  if (newest === undefined) throw new Error('it has no uncompressed WAL segments');
  const path = join(archive, newest);
  const header = await segmentHeader(path);
  const isReadable = hasSucceeded(await runAsPostgres(local, shellTest('-r', path), 10_000));
  if (header === undefined || !isReadable) throw new Error(`${newest} cannot be read as a WAL segment`);
  const { systemId, segmentBytes } = header;
  const first = segmentName(backup.timeline, backup.startLsn, segmentBytes);
  const { segments, histories, historyTimes } = await readWalDirectory(archive, segmentBytes, first);
  // By default the backup includes the WAL that was written while it ran.
  const hasOwnWal = (await tarFilesIn(backup.label)).has('pg_wal') || (await exists(join(backup.label, 'pg_wal')));
  const range = { timeline: backup.timeline, begin: backup.startLsn, end: backup.stopLsn };
  const own = hasOwnWal ? segmentsOf(range, segmentBytes).map((name) => [name, backup.finishedMs] as const) : [];
  const highestTimeline = Math.max(timelineOf(newest), ...histories.keys());
  return {
    systemId,
    segmentBytes,
    highestTimeline,
    backups: [backup],
    segments: new Map([...own, ...segments]),
    histories,
    historyTimes,
  };
}

async function extract(local: Instance, dir: string, { dataDir, tablespaces }: Destination): Promise<void> {
  const run = async (program: string, args: readonly string[]): Promise<void> => {
    const result = await runAsPostgres(local, { program, args, fills: dataDir });
    if (!hasSucceeded(result))
      throw new Refusal(RESTORE_ERRORS.backupDamaged({ backup: dir, detail: programFailure(program, result) }));
  };
  const tarFiles = await tarFilesIn(dir);
  const places = [{ oid: 'base', path: dataDir }, { oid: 'pg_wal', path: join(dataDir, 'pg_wal') }, ...tablespaces];
  if (!tarFiles.has('base')) await run('cp', ['--recursive', '--', `${dir}/.`, dataDir]);
  for (const { oid, path } of places) {
    const file = tarFiles.get(oid);
    if (file !== undefined) await run('tar', [...tarArguments(file), `--directory=${path}`]);
  }
  for (const { oid, path } of tablespaces) {
    await rm(join(dataDir, 'pg_tblspc', oid), { force: true });
    await symlink(path, join(dataDir, 'pg_tblspc', oid));
  }
  const manifest = join(dir, 'backup_manifest');
  const verify = postgresProgram(local, 'pg_verifybackup');
  if ((await exists(manifest)) && (await exists(verify)))
    await run(verify, ['--no-parse-wal', '--exit-on-error', `--manifest-path=${manifest}`, dataDir]);
  await run(postgresProgram(local, 'initdb'), ['--sync-only', `--pgdata=${dataDir}`]);
}

/** Whether a shell command has this directory, or a path in it, as an argument. */
export function namesDirectory(command: string, dir: string): boolean {
  const [, ...endings] = command.split(dir.replace(/(?<=.)\/+$/, ''));
  return endings.some((ending) => /^($|[/\s"';&|)])/.test(ending));
}
