// Takes a member out of Debian's cluster of the old version: copy the configuration, record the move, and only then unregister.
// The PostgreSQL account controls these directories, so it runs every command.
import { lstat, readdir, readlink, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import {
  dropHazard,
  olderRegistrations,
  type Registration,
  serverFiles,
  unregisterCommand,
  unregisterSteps,
} from '../../../postgres/access/conf/debian-clusters.ts';
import { withoutChecksum } from '../../../postgres/access/conf/generated-file.ts';
import { realPath } from '../../../postgres/access/processes/find-postmaster.ts';
import { directoryVersion } from '../../../postgres/access/data/data-directory.ts';
import { configDirOf, type ConfigLocation } from '../../../postgres/access/base/options.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { programFailure, runProgram } from '../../../system/run-program.ts';
import {
  type ConfigMove,
  configMoveOf,
  movedPath,
  ownConfigDir,
  readUpgradeFile,
} from '../../../system/upgrade-file.ts';
import { ensureDirectory, exists, syncAll, syncDirectory, writeFileIfChanged } from '../../../system/write-file.ts';
import { logFailure } from '../../host/problem-of.ts';
import { hasSucceeded, type Instance, readAsPostgres } from '../../copies/instance.ts';
import type { Journal, UpgradingMember } from '../journal.ts';
import { stepFailure } from './programs.ts';

const COMMAND_MS = 60_000;
/** In postgresql.conf, pg_hba.conf, pg_ident.conf and pg_hosts.conf. */
const NAMES_FILE =
  /^([ \t]*(?:include(?:_if_exists|_dir)?|hba_file|ident_file|hosts_file)(?:[ \t]*=[ \t]*|[ \t]+|(?=')))(?:(['"])(.+?)\2|([^\s#'"]+))/gim;

/** The agent may not have read the recorded move yet. */
async function locationOf({ member, dataDir }: UpgradingMember): Promise<ConfigLocation> {
  const where = { ...member.config().postgresql, dataDir };
  const move = configMoveOf(dataDir, await readUpgradeFile(dataDir));
  return move?.from === resolve(configDirOf(where)) ? { ...where, configDir: move.to } : where;
}

/** Undefined, and does nothing, unless the configuration directory is a Debian cluster of a version before `major`. */
export async function copyConfiguration(
  local: Instance,
  major: number,
  to = ownConfigDir(local.dataDir),
): Promise<ConfigMove | undefined> {
  const where = await locationOf(local);
  const from = resolve(configDirOf(where));
  const source = realPath(from);
  if (source === local.dataDir || !(await olderRegistrations(where, major)).some(({ dir }) => dir === source))
    return undefined;
  if (await exists(to)) await run(local, 'mv', '-T', to, `${to}.replaced-${Date.now()}`);
  await ensureDirectory(to, local.member.runAs);
  await run(local, 'cp', '--archive', '-T', source, to);
  await redirect(local, { from, to }, '');
  await syncAll(to);
  await syncDirectory(dirname(to));
  return { from, to };
}

/** For a member that missed the upgrade. Returns the copied directory, unless it is too late to move. A failure must not prevent the clone. */
export async function copyForClone(next: Instance): Promise<string | undefined> {
  const { dataDir, binaries, context } = next;
  const isInTime = async (): Promise<boolean> => (await directoryVersion(dataDir)) !== binaries.majorVersion;
  try {
    const move = (await isInTime()) ? await copyConfiguration(next, binaries.majorVersion) : undefined;
    return (await isInTime()) ? move?.from : undefined;
  } catch (error) {
    logFailure(context.log, 'upgrade', error);
    return undefined;
  }
}

/** After a rollback. */
export async function removeCopy({ dataDir }: UpgradingMember, { configCopiedFrom: from }: Journal): Promise<void> {
  if (from !== undefined && (await readUpgradeFile(dataDir))?.configMovedFrom !== from)
    await rm(ownConfigDir(dataDir), { recursive: true, force: true });
}

/** Makes the links and includes below one directory of the copy lead to the same contents as before. */
async function redirect(local: Instance, move: ConfigMove, below: string): Promise<void> {
  const moved = (path: string): string => movedPath(move, path, below);
  for (const name of await readdir(join(move.to, below))) {
    const path = join(move.to, below, name);
    const found = await lstat(path);
    if (found.isDirectory()) await redirect(local, move, join(below, name));
    if (found.isSymbolicLink()) await run(local, 'ln', '-sfT', '--', moved(await readlink(path)), path);
    if (!found.isFile()) continue;
    const before = (await readAsPostgres(local, path)) ?? '';
    const after = before.replaceAll(
      NAMES_FILE,
      (...[, start, quote = '', quoted, bare = '']: (string | undefined)[]) =>
        `${start}${quote}${moved(quoted ?? bare)}${quote}`,
    );
    if (after !== before)
      await writeFileIfChanged({ path, mode: found.mode & 0o777, owner: local.member.runAs }, withoutChecksum(after));
  }
}

/** Tries the move with a copy in `dir`. Returns the configuration with which the new version would start, and what the plan says. */
export async function tryMove(
  local: Instance,
  major: number,
  dir: string,
): Promise<{ where: ConfigLocation; warnings: readonly string[] }> {
  const { name } = local.context;
  const move = await copyConfiguration(local, major, dir);
  const where = { ...(await locationOf(local)), ...(move && { configDir: move.to }) };
  const warnings: string[] = [];
  if (move !== undefined) {
    warnings.push(
      `${name} moves its PostgreSQL configuration from ${move.from} to ${ownConfigDir(local.dataDir)}. Edit it there afterwards.`,
    );
    const staying = [...(await serverFiles(where)).settings].filter(([, { value }]) => value.includes(`${move.from}/`));
    if (staying.length > 0)
      warnings.push(`Keep ${move.from} on ${name} until you have changed ${staying.map(([each]) => each).join(', ')}.`);
  }
  for (const each of await olderRegistrations(where, major))
    if (each.is_in_use || (await failureOf(local, 'sh', '-c', 'test -w "$0"', each.dir)) !== undefined)
      warnings.push(`${dropHazard(each, name)}. After the upgrade, ${unregisterSteps(each, local.dataDir)}`);
  return { where, warnings };
}

/** A kept member's data really is the old version's cluster. */
async function staleRegistrations(local: UpgradingMember): Promise<readonly Registration[]> {
  const major = (await readUpgradeFile(local.dataDir))?.major ?? (await directoryVersion(local.dataDir));
  return olderRegistrations(await locationOf(local), major ?? 0);
}

/** The member serves either way, so a failure is only logged. `cleanupNotes` and doctor report what is left. */
export async function unregister(local: UpgradingMember): Promise<void> {
  const { log } = local.context;
  try {
    for (const each of (await staleRegistrations(local)).filter(({ is_in_use: isInUse }) => !isInUse)) {
      await run(local, ...unregisterCommand(each));
      await syncDirectory(each.dir);
      log.log('INFO', `unregistered Debian's cluster ${each.name}, so that its removal cannot delete the data`);
    }
  } catch (error) {
    logFailure(log, 'upgrade', error);
  }
}

export async function cleanupNotes(local: UpgradingMember): Promise<readonly string[]> {
  return (await staleRegistrations(local)).map(
    (each) =>
      `Warning: ${dropHazard(each, local.context.name)}. To prevent that, ${unregisterSteps(each, local.dataDir)}`,
  );
}

async function failureOf(
  { member, context }: UpgradingMember,
  program: string,
  ...args: string[]
): Promise<string | undefined> {
  const deadline = deadlineIn(context.clock, COMMAND_MS);
  const result = await runProgram({ program, args, runAs: member.runAs, deadline });
  return hasSucceeded(result) ? undefined : programFailure(program, result);
}

async function run(local: UpgradingMember, program: string, ...args: string[]): Promise<void> {
  const failure = await failureOf(local, program, ...args);
  if (failure !== undefined) throw stepFailure(local, failure);
}
