// Creates the files of a copy from a backup, and gives it the member's configuration.
import { chmod, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { isRecoveryParameter } from '../../../core/settings/recovery-parameters.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { ownFilesIn } from '../../../postgres/jobs/directories/own-files.ts';
import { withoutSettings } from '../../../postgres/access/conf/postgresql-conf.ts';
import { confNamesOf } from '../../../postgres/access/base/options.ts';
import { Refusal } from '../../../system/refusal.ts';
import { programFailure, runProgram } from '../../../system/run-program.ts';
import { ensureDirectory, exists, replaceIfChanged, syncAll } from '../../../system/write-file.ts';
import { BULK_MS, deadlineFor, type Instance, hasSucceeded, readAsPostgres } from '../../copies/instance.ts';
import type { CatalogBackup, Tablespace } from '../plan/catalog.ts';
import type { BackupSource } from '../source/source.ts';
import { parked, parkedTablespace, walHomeOf } from '../../copies/places.ts';
import { withStallWatch } from './stall-watch.ts';

const AUTO_CONF = 'postgresql.auto.conf';
/** tablespace_map would point the copy's tablespaces at the live ones. */
const NOT_WANTED = ['tablespace_map', 'standby.signal', 'recovery.signal', 'recovery.conf', 'backup_manifest'];
/** Settings of the source server that must not apply to another cluster. */
const SOURCE_ONLY = /^(archive_(command|library|cleanup_command)|restore_command|data_directory|external_pid_file)$/i;

export interface Extraction {
  readonly source: BackupSource;
  readonly backup: CatalogBackup;
  readonly tablespaces: readonly Tablespace[];
  readonly label: string;
  readonly onProgress: (fraction: number) => void;
}

export async function extractCopy(local: Instance, extraction: Extraction): Promise<void> {
  const { source, backup, label, onProgress } = extraction;
  const dataDir = parked(local.dataDir, label);
  const tablespaces = extraction.tablespaces.map(({ oid, path }) => ({ oid, path: parkedTablespace(path, label) }));
  for (const { path } of [{ path: dataDir }, ...tablespaces]) await ensureDirectory(path, local.member.runAs);
  await withStallWatch(local.context.clock, dataDir, (stalled) =>
    source.extract(backup, { dataDir, tablespaces, onProgress, signal: AbortSignal.any([local.signal, stalled]) }),
  );
  await chmod(dataDir, 0o700);
  for (const name of NOT_WANTED) await rm(join(dataDir, name), { force: true });
  await removeSettings(local, join(dataDir, AUTO_CONF), isRecoveryParameter);
  const walHome = await walHomeOf(local.dataDir);
  if (walHome === undefined) return;
  const walDir = join(dataDir, 'pg_wal');
  const separate = parked(walHome, label);
  await copy(local, [walDir, separate]);
  await syncAll(separate);
  await rm(walDir, { recursive: true });
  await symlink(separate, walDir);
}

/**
 * A restore does not roll back configuration or certificates: the member keeps its own. If it has none, the backup's files
 * stay, but another cluster's lose the settings that would write to its archive.
 */
export async function adoptConfiguration(local: Instance, dir: string, isForeign: boolean): Promise<void> {
  const { conf, base } = confNamesOf(local.member.config().postgresql);
  if (isForeign)
    for (const name of new Set([AUTO_CONF, 'postgresql.conf', conf, base]))
      await removeSettings(local, join(dir, name), (setting) => SOURCE_ONLY.test(setting));
  if (!(await exists(join(local.dataDir, AUTO_CONF)))) return;
  const paths = [...(await ownFilesIn(local.dataDir)).kept, join(local.dataDir, AUTO_CONF)];
  await copy(local, [...paths, dir]);
  for (const path of paths) await syncAll(dir + path.slice(local.dataDir.length));
  await removeSettings(local, join(dir, AUTO_CONF), isRecoveryParameter);
}

async function removeSettings(local: Instance, path: string, isUnwanted: (name: string) => boolean): Promise<void> {
  const text = await readAsPostgres(local, path);
  if (text !== undefined)
    await replaceIfChanged(
      { path, mode: 0o600, owner: local.member.runAs },
      undefined,
      withoutSettings(text, isUnwanted),
    );
}

/** Preserves owners, modes and links. */
async function copy(local: Instance, paths: readonly string[]): Promise<void> {
  const args = ['--archive', '--remove-destination', '--', ...paths];
  const result = await runProgram({ program: 'cp', args, runAs: undefined, deadline: deadlineFor(local, BULK_MS) });
  if (!hasSucceeded(result)) throw new Refusal(POSTGRES_ERRORS.copyFailed({ detail: programFailure('cp', result) }));
}
