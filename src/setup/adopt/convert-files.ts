// Changes an adopted server's configuration files. Run this as postgres, who can make any of them a link.
import { readFile, realpath, rename, rm, stat, symlink } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { confLine, RECOVERY_MARK, recoveryLinesOf } from '../../postgres/access/conf/postgresql-conf.ts';
import { exists, removeFile, replaceFile, syncDirectory } from '../../system/write-file.ts';
import { keep } from '../apply/stock-cluster.ts';
import { sha256 } from '../observe/host-facts.ts';
import type { OldNode } from '../plan/adopt-steps.ts';
import type { Target } from './old-server.ts';

/** In postgresql.conf until the new agent has written its own. */
export const INTERIM_MARK = '# The settings from before the adoption.';

export async function keepAndReplace(path: string, content: string | Uint8Array, mode: number): Promise<void> {
  await keep(path);
  await replaceFile({ path, mode, owner: undefined }, content);
}

export async function isSameFile(one: string, other: string): Promise<boolean> {
  const [a, b] = await Promise.all([stat(one, { bigint: true }), stat(other, { bigint: true })]);
  return a.dev === b.dev && a.ino === b.ino;
}

/**
 * Moves the configuration into the data directory, where clones and backups find it. A running server cannot change the
 * paths of its files, so the old ones lead there until it restarts. After each write, they give the same `settings`.
 */
export async function convertFiles(
  files: OldNode['files'],
  { dataDir, stateDir, port }: Pick<Target, 'dataDir' | 'stateDir' | 'port'>,
  settings: readonly (readonly [name: string, value: string])[],
): Promise<void> {
  const mode = (await stat(`${dataDir}/PG_VERSION`)).mode & 0o777;
  const conf = `${dataDir}/postgresql.conf`;
  const old = await readFile(files.config, 'utf8');
  // The first lines tell the new agent who has managed the server.
  const head = old.split('\n', 2).filter((line) => line.startsWith('#') && line !== INTERIM_MARK);
  const recovery = old.includes(RECOVERY_MARK) ? [RECOVERY_MARK, ...recoveryLinesOf(old)] : [];
  const lines = [...head, INTERIM_MARK, ...settings.map(([name, value]) => confLine(name, value)), ...recovery];
  await keepAndReplace(conf, `${lines.join('\n')}\n`, mode);
  const forward = [...head, confLine('data_directory', dataDir), `port = ${port}`, `include '${conf}'`];
  if (!(await isSameFile(files.config, conf))) await keepAndReplace(files.config, `${forward.join('\n')}\n`, 0o644);
  await keepAndReplace(`${dataDir}/postgresql.base.conf`, '# The settings are in the cluster file.\n', mode);
  await keepAndReplace(`${dataDir}/postgresql.auto.conf`, '# ALTER SYSTEM writes this file.\n', mode);
  await moveAndLink(files.hba, `${dataDir}/pg_hba.conf`, mode);
  await moveAndLink(files.ident, `${dataDir}/pg_ident.conf`, mode);
  // The new agent would start with the settings that an earlier Kornak agent has tested, and those need the old files.
  for (const dir of [stateDir, `${homedir()}/.local/state/kornak/${sha256(dataDir).slice(0, 12)}`])
    await removeFile(`${dir}/settings.json`);
}

async function moveAndLink(from: string, to: string, mode: number): Promise<void> {
  const entryOf = async (path: string): Promise<string> => join(await realpath(dirname(path)), basename(path));
  await keep(from);
  if (!(await exists(from)) || (await entryOf(from)) === (await entryOf(to))) return;
  await keepAndReplace(to, await readFile(from), mode);
  await rm(`${from}.new`, { force: true });
  await symlink(to, `${from}.new`);
  await rename(`${from}.new`, from);
  await syncDirectory(dirname(from));
}
