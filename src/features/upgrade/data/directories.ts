// Moves a member between its old and its new data directory. They share their relation files, so only one of them may ever be
// started. Each function can be repeated after a crash at any point. In a tablespace, each version has a subdirectory of its own.
import { join } from 'node:path';
import { confLine } from '../../../postgres/access/conf/postgresql-conf.ts';
import { directoryVersion } from '../../../postgres/access/data/data-directory.ts';
import { confNamesOf } from '../../../postgres/access/base/options.ts';
import { programFailure } from '../../../system/run-program.ts';
import { ensureDirectory, exists, writeFileIfChanged } from '../../../system/write-file.ts';
import { adoptConfiguration } from '../../restore/copy/copy-files.ts';
import { applyMove } from '../../copies/exchange.ts';
import { beforeUpgradeLabel, linksIn, parked, parkedTablespace, versionDirectoryIn } from '../../copies/places.ts';
import type { Parameters } from '../../copies/server-settings.ts';
import { hasSucceeded, type Instance, readAsPostgres, runAsPostgres } from '../../copies/instance.ts';
import type { Journal, UpgradingMember } from '../journal.ts';
import { stepFailure } from './programs.ts';
import { closeWorkshop } from './workshop.ts';
import { removeTree } from '../../../system/file-tree.ts';

const CONTROL = 'global/pg_control';
/** As pg_upgrade names it. */
const DISABLED_CONTROL = `${CONTROL}.old`;

/** Where the two versions of a data or WAL directory are while they are not in its place. */
export function placesOf(home: string, toMajor: number): { readonly oldDir: string; readonly newDir: string } {
  return { oldDir: parked(home, beforeUpgradeLabel(toMajor)), newDir: parked(home, `upgrade-${toMajor}`) };
}

export async function outsideDirectories(dataDir: string): Promise<Pick<Journal, 'tablespaces' | 'walHome'>> {
  const links = await linksIn(dataDir);
  return {
    tablespaces: links.filter(({ name }) => name !== 'pg_wal').map(({ target }) => target),
    walHome: links.find(({ name }) => name === 'pg_wal')?.target,
  };
}

/** Takes the old directory away from the agent and the guard, which would stop the server that pg_upgrade starts in it. */
export async function parkOld({ dataDir, member }: UpgradingMember, { to }: Journal): Promise<void> {
  const { oldDir } = placesOf(dataDir, to.major);
  if (!(await exists(oldDir))) await applyMove({ from: dataDir, to: oldDir }, member.runAs);
}

/** Gives the new directory the configuration in `oldDir` and the `added` settings, and flushes it to disk. */
export async function completeNew(local: Instance, journal: Journal, oldDir: string, added: Parameters): Promise<void> {
  const { newDir } = placesOf(local.dataDir, journal.to.major);
  const { member } = local;
  for (const name of ['postgresql.conf', 'pg_hba.conf', 'pg_ident.conf']) await removeTree(join(newDir, name));
  await adoptConfiguration({ ...local, dataDir: oldDir }, newDir, false);
  const base = join(newDir, confNamesOf(member.config().postgresql).base);
  const isIncluded = member.config().postgresql.customConf === undefined && (await exists(base));
  const path = isIncluded ? base : join(newDir, 'postgresql.auto.conf');
  for (const [name, value] of Object.entries(added))
    await writeFileIfChanged(
      { path, mode: 0o600, owner: member.runAs },
      `${(await readAsPostgres(local, path)) ?? ''}\n${confLine(name, value)}\n`,
    );
  await flushFileSystems(local, [newDir, join(newDir, 'pg_wal'), ...journal.tablespaces]);
}

export async function flushFileSystems(local: Instance, dirs: readonly string[]): Promise<void> {
  const args = ['--file-system', '--', ...dirs];
  const result = await runAsPostgres(local, { program: 'sync', args });
  if (!hasSucceeded(result)) throw stepFailure(local, programFailure('sync', result));
}

/** The old directory is disabled first, and the new one arrives last. */
export async function switchToNew(local: UpgradingMember, journal: Journal): Promise<void> {
  const {
    dataDir,
    member: { runAs },
  } = local;
  const { walHome, to } = journal;
  const { oldDir, newDir } = placesOf(dataDir, to.major);
  if (!(await exists(newDir))) {
    if ((await directoryVersion(dataDir)) === to.major) return;
    throw stepFailure(local, `the upgraded directory ${newDir} is missing`);
  }
  // An interrupted rebuild of the indexes may have left its server running.
  if (await exists(join(newDir, 'postmaster.pid'))) await closeWorkshop(local, [newDir]);
  await parkOld(local, journal);
  await applyMove({ from: join(oldDir, CONTROL), to: join(oldDir, DISABLED_CONTROL) }, runAs);
  if (walHome !== undefined) {
    const wal = placesOf(walHome, to.major);
    if (!(await exists(wal.oldDir))) await applyMove({ from: walHome, to: wal.oldDir }, runAs);
    await applyMove({ from: walHome, to: wal.oldDir, link: join(oldDir, 'pg_wal') }, runAs);
    await applyMove({ from: wal.newDir, to: walHome }, runAs);
    await applyMove({ from: wal.newDir, to: walHome, link: join(newDir, 'pg_wal') }, runAs);
  }
  await applyMove({ from: newDir, to: dataDir }, runAs);
}

/** Only before `switchToNew` has begun. */
export async function revertToOld(local: UpgradingMember, journal: Journal): Promise<void> {
  const {
    dataDir,
    member: { runAs },
  } = local;
  const { oldDir, newDir } = placesOf(dataDir, journal.to.major);
  await closeWorkshop(local, [oldDir, newDir]);
  await removeNew(local, journal.to.major, journal);
  if (journal.stage === 'prepared' || !(await exists(oldDir))) return;
  if (!(await exists(join(oldDir, CONTROL))))
    await applyMove({ from: join(oldDir, DISABLED_CONTROL), to: join(oldDir, CONTROL) }, runAs);
  await applyMove({ from: oldDir, to: dataDir }, runAs);
}

export async function removeNew(
  { dataDir }: UpgradingMember,
  major: number,
  { walHome, tablespaces }: Pick<Journal, 'tablespaces' | 'walHome'>,
): Promise<void> {
  await removeTree(placesOf(dataDir, major).newDir);
  if (walHome !== undefined) await removeTree(placesOf(walHome, major).newDir);
  await removeVersion(tablespaces, major);
}

/** After an undo or a restore, the old version's subdirectory of a tablespace belongs to the member's data again. */
export async function removeOld(
  { dataDir }: UpgradingMember,
  { from, to, walHome, tablespaces }: Journal,
): Promise<void> {
  if ((await directoryVersion(dataDir)) === to.major) await removeVersion(tablespaces, from.major);
  for (const each of tablespaces) await removeTree(parkedTablespace(each, beforeUpgradeLabel(to.major)));
  if (walHome !== undefined) await removeTree(placesOf(walHome, to.major).oldDir);
  await removeTree(placesOf(dataDir, to.major).oldDir);
}

/** A clone brings the primary's files, and the kept member's own may exist nowhere else. */
export async function saveConfiguration(local: Instance): Promise<void> {
  const dir = join(local.context.dir, `configuration-${local.binaries.majorVersion}`);
  await ensureDirectory(dir, local.member.runAs);
  await adoptConfiguration(local, dir, false);
  local.context.log.log('INFO', `saved the configuration files of the kept data directory in ${dir}`);
}

/** Leaves the kept member empty, so that the agent clones it. */
export async function discardKept(
  { dataDir, member }: UpgradingMember,
  { from, walHome, tablespaces }: Journal,
): Promise<void> {
  await removeVersion(tablespaces, from.major);
  for (const dir of walHome === undefined ? [dataDir] : [dataDir, walHome]) {
    await removeTree(dir);
    await ensureDirectory(dir, member.runAs);
  }
}

async function removeVersion(tablespaces: readonly string[], major: number): Promise<void> {
  for (const tablespace of tablespaces) {
    const name = await versionDirectoryIn(tablespace, major);
    if (name !== undefined) await removeTree(join(tablespace, name));
  }
}
