// Debian registers a cluster as /etc/postgresql/VERSION/NAME/postgresql.conf. pg_dropcluster, which a purge of that version's package
// also runs, deletes the data directory that this file names, whichever version the data has.
import { readdir, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { shellCommand } from '../../../system/shell-quote.ts';
import { ownConfigDir } from '../../../system/upgrade-file.ts';
import { exists } from '../../../system/write-file.ts';
import { configDirOf, type ConfigLocation, confPathOf } from '../base/options.ts';
import { inEffect, readSettings } from './read-settings.ts';

export interface Registration {
  /** Such as `15/main`. */
  readonly name: string;
  readonly dir: string;
  /** The member reads a file that pg_dropcluster deletes, so the cluster cannot be unregistered yet. */
  readonly is_in_use: boolean;
}

export interface ServerFiles {
  readonly hba: string;
  readonly ident: string;
  /** Those two, and every file with a setting. */
  readonly all: readonly string[];
  readonly settings: ReadonlyMap<string, { readonly value: string }>;
}

const DROPPED = ['postgresql.conf', 'pg_hba.conf', 'pg_ident.conf'];

/** The variable is that of Debian's own tools. */
export function debianRoot(env: NodeJS.ProcessEnv = process.env): string {
  return env['PG_CLUSTER_CONF_ROOT'] ?? '/etc/postgresql';
}

export async function serverFiles(where: ConfigLocation): Promise<ServerFiles> {
  const conf = confPathOf(where);
  const read = [...(await readSettings(conf)), ...(await readSettings(join(where.dataDir, 'postgresql.auto.conf')))];
  const settings = inEffect(read);
  const pathOf = (setting: string, name: string): string =>
    resolve(configDirOf(where), settings.get(setting)?.value ?? name);
  const hba = pathOf('hba_file', 'pg_hba.conf');
  const ident = pathOf('ident_file', 'pg_ident.conf');
  return { hba, ident, settings, all: [...new Set([conf, hba, ident, ...read.map(({ file }) => file)])] };
}

/** The clusters of versions before `major` whose removal would delete this member's data or configuration. */
export async function olderRegistrations(where: ConfigLocation, major: number): Promise<readonly Registration[]> {
  const root = debianRoot();
  const names: string[] = [];
  for (const version of (await namesIn(root)).filter((each) => Number(each) < major))
    names.push(...(await namesIn(join(root, version))).map((each) => `${version}/${each}`));
  if (names.length === 0) return [];
  const used = new Set<string>();
  for (const file of (await serverFiles(where)).all)
    used.add(await real(file)).add(join(await real(dirname(file)), basename(file)));
  const found: Registration[] = [];
  for (const name of names) {
    const dir = await real(join(root, name));
    const isInUse = DROPPED.some((file) => used.has(join(dir, file)));
    // A cluster that this account cannot read belongs to another one.
    const data = await registeredData(dir, name).catch(() => undefined);
    if (isInUse || data === (await real(where.dataDir))) found.push({ name, dir, is_in_use: isInUse });
  }
  return found;
}

async function registeredData(dir: string, name: string): Promise<string | undefined> {
  const conf = join(dir, 'postgresql.conf');
  if (!(await exists(conf))) return undefined;
  const named = inEffect(await readSettings(conf)).get('data_directory')?.value;
  const link = join(dir, 'pgdata');
  return real(named ?? ((await exists(link)) ? link : `/var/lib/postgresql/${name}`));
}

export function unregisterCommand({ dir }: Registration): readonly [string, ...string[]] {
  return ['mv', `${dir}/postgresql.conf`, `${dir}/postgresql.conf.unregistered`];
}

export function dropHazard({ name }: Registration, member: string): string {
  const [version, cluster] = name.split('/');
  return `"pg_dropcluster ${version} ${cluster}", or a purge of postgresql-${version}, would delete the upgraded data of ${member}`;
}

/** What an operator does so that the old version can be removed. */
export function unregisterSteps(registration: Registration, dataDir: string): string {
  const last = `run as root: ${shellCommand(...unregisterCommand(registration))}`;
  if (!registration.is_in_use) return last;
  const copy = shellCommand('cp', '-anT', registration.dir, ownConfigDir(dataDir));
  return (
    `copy its configuration with "${copy}", point postgresql.config_dir and any other path that names the old directory at the copy, ` +
    `stop and start the agent (on the leader, switch over first), and then ${last}`
  );
}

function namesIn(dir: string): Promise<readonly string[]> {
  return readdir(dir).catch(() => []);
}

function real(path: string): Promise<string> {
  return realpath(path).catch(() => path);
}
