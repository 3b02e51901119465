// Runs pg_upgrade, and explains its failures.
import { readdir, readFile, rm } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { basename, join } from 'node:path';
import { masked } from '../../../core/settings/mask.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { NO_TEMP_FILE_LIMIT, sessionOptions } from '../../../postgres/access/sql/session-settings.ts';
import { Refusal } from '../../../system/refusal.ts';
import { lastLines, type ProgramResult } from '../../../system/run-program.ts';
import { copyOwned, ensureDirectory, exists, writeFileIfChanged } from '../../../system/write-file.ts';
import type { Parameters } from '../../copies/server-settings.ts';
import { hasSucceeded, type Instance, postgresProgram, runAsPostgres } from '../../copies/instance.ts';
import { type Instances, withMemberLogin } from './programs.ts';
import { NO_ARCHIVE, PORT, type Workshop } from './workshop.ts';

export interface PgUpgrade extends Instances {
  readonly workshop: Workshop;
  readonly oldDir: string;
  readonly newDir: string;
  /** Further settings of the new server. */
  readonly settings: Parameters;
}

/** Each job takes a connection. */
export const JOBS = Math.min(availableParallelism(), 8);
const REQUIRED_DIRECTORIES = [
  'base',
  'global',
  'pg_multixact',
  'pg_subtrans',
  'pg_tblspc',
  'pg_twophase',
  'pg_wal',
  'pg_xact',
];
const SOCKET_LINE = 4;
const TAIL_MS = 10_000;

/** Returns the time that it took. The new directory may not be flushed to disk yet. */
export async function pgUpgrade(upgrade: PgUpgrade): Promise<number> {
  const { old, next, workshop, oldDir } = upgrade;
  const startedMs = old.context.clock.bootMs();
  const noSync = next.binaries.majorVersion >= 15 ? ['--no-sync'] : [];
  const args = [`--old-port=${PORT}`, `--old-options=${await workshop.options(old, oldDir)}`, ...noSync];
  await run(upgrade, args, { PGOPTIONS: `${sessionOptions(0, old.binaries.majorVersion)} -c ${NO_TEMP_FILE_LIMIT}` });
  return Math.round(old.context.clock.bootMs() - startedMs);
}

/**
 * Checks the running primary. pg_upgrade first tries to start the old directory, and then connects to the socket in its postmaster.pid.
 * So it gets a stand-in that cannot be started, and that names the address at which the agent logs in. Returns its warnings.
 */
export async function pgUpgradeCheck(upgrade: Omit<PgUpgrade, 'oldDir'>): Promise<readonly string[]> {
  const { dataDir, member } = upgrade.old;
  const oldDir = join(upgrade.workshop.dir, 'stand-in');
  for (const name of ['', ...REQUIRED_DIRECTORIES]) await ensureDirectory(join(oldDir, name), member.runAs);
  for (const name of ['PG_VERSION', 'global/pg_control'])
    await copyOwned(join(dataDir, name), join(oldDir, name), member.runAs);
  const { host, port } = member.server();
  const lines = (await readFile(join(dataDir, 'postmaster.pid'), 'utf8')).split('\n').with(SOCKET_LINE, host);
  await writeFileIfChanged(
    { path: join(oldDir, 'postmaster.pid'), mode: 0o600, owner: member.runAs },
    lines.join('\n'),
  );
  const { username } = member.config().postgresql.superuser;
  const { superuser } = upgrade.workshop.template;
  const newDir = username === superuser ? upgrade.newDir : await withHiddenLogin(upgrade, username);
  const check = { ...upgrade, oldDir, newDir };
  const args = ['--check', '--retain', `--old-port=${port}`, `--username=${username}`];
  const role = `-c role=${superuser.replaceAll(/[\s\\]/g, String.raw`\$&`)}`;
  const { stdout } = await withMemberLogin(upgrade.old, (env) =>
    run(check, args, { ...env, PGHOST: undefined, PGOPTIONS: `${env['PGOPTIONS']} ${role}` }),
  );
  const paths = await outputFiles(check);
  const warnings: string[] = [];
  for (const text of warningsIn(stdout)) {
    const lists = await tails(
      upgrade.next,
      paths.filter((path) => text.includes(basename(path))),
    );
    // The files that it names are about to be deleted.
    warnings.push([`pg_upgrade: ${text.replaceAll(/\n\s+\/.*/g, '')}`, ...lists].join('\n').replaceAll('\n', '\n  '));
  }
  for (const path of paths) await rm(path);
  return warnings;
}

/** The text that follows a check with the status "warning" or "notice", up to the next check. */
function warningsIn(output: string): readonly string[] {
  return output
    .split(/^(?=Checking |Creating |\*Clusters are)/m)
    .flatMap((section) => /^.*(?:warning|notice) *\n([^]*)/.exec(section)?.[1]?.trim() ?? []);
}

/**
 * pg_upgrade must run as the install user, whose password the agent does not know. So the check logs in as the agent's superuser, and
 * assumes that role. It uses the same login for the new cluster, in which it must see no second role. Returns such a throwaway cluster.
 */
async function withHiddenLogin({ next, workshop }: Omit<PgUpgrade, 'oldDir'>, username: string): Promise<string> {
  const dir = join(workshop.dir, 'check-data');
  await workshop.initdb(next, dir);
  const options = await workshop.options(next, dir, { ...NO_ARCHIVE, fsync: 'off', allow_system_table_mods: 'on' });
  const script = `SELECT format('CREATE ROLE %I SUPERUSER LOGIN', $1::text) AS statement UNION ALL
    SELECT format('CREATE OR REPLACE VIEW pg_catalog.pg_roles AS %s WHERE rolname <> %L', rtrim(pg_get_viewdef('pg_roles'::regclass), ';'), $1)`;
  await workshop.withServer(next, dir, options, () =>
    workshop.sql(next, 'template1', async (query) => {
      for (const { statement } of await query(script, [username])) await query(String(statement));
    }),
  );
  return dir;
}

/** An option in `more` overrides the usual one. */
async function run(upgrade: PgUpgrade, more: readonly string[], env: NodeJS.ProcessEnv): Promise<ProgramResult> {
  const { old, next, workshop, oldDir, newDir, settings } = upgrade;
  const args = [
    '--link',
    `--jobs=${JOBS}`,
    `--username=${workshop.template.superuser}`,
    `--socketdir=${workshop.socketDir}`,
    `--old-bindir=${old.binaries.dir}`,
    `--old-datadir=${oldDir}`,
    `--new-bindir=${next.binaries.dir}`,
    `--new-datadir=${newDir}`,
    `--new-port=${PORT}`,
    `--new-options=${await workshop.options(next, newDir, { ...NO_ARCHIVE, ...settings })}`,
    ...more,
  ];
  const program = postgresProgram(next, 'pg_upgrade');
  const result = await runAsPostgres(next, { program, args, env, cwd: workshop.dir, fills: workshop.dir });
  next.signal.throwIfAborted();
  if (!hasSucceeded(result))
    throw await failureOf(upgrade, more.includes('--check') ? 'pg_upgrade --check' : 'pg_upgrade', result);
  return result;
}

/** Before version 15, they are in its working directory. */
async function outputFiles({ workshop, newDir }: PgUpgrade): Promise<readonly string[]> {
  const outputDir = join(newDir, 'pg_upgrade_output.d');
  const paths = (await exists(outputDir))
    ? (await readdir(outputDir, { recursive: true })).map((name) => join(outputDir, name))
    : (await readdir(workshop.dir)).map((name) => join(workshop.dir, name));
  return paths.filter((path) => /\.(txt|log)$/.test(path));
}

/** Its files are deleted with the new directory, so their ends are saved. The `.txt` files list the objects that are in the way. */
async function failureOf(upgrade: PgUpgrade, program: string, result: ProgramResult): Promise<Refusal> {
  const { next } = upgrade;
  const { context, member } = next;
  const paths = await outputFiles(upgrade);
  const lists = await tails(
    next,
    paths.filter((path) => path.endsWith('.txt')),
  );
  const logs = await tails(
    next,
    paths.filter((path) => path.endsWith('.log')),
  );
  const log = join(context.dir, 'pg_upgrade.log');
  await writeFileIfChanged(
    { path: log, mode: 0o600, owner: member.runAs },
    [result.stdout, result.stderr, ...lists, ...logs].join('\n'),
  );
  const output = `${result.stdout}\n${result.stderr}`.split(/ ok\s*\n/).at(-1) ?? '';
  const errors = new Set(logs.flatMap((text) => text.match(/\b(?:ERROR|PANIC): .*/g) ?? []));
  const detail = [lastLines(output, 15), ...lists, ...[...errors].slice(0, 3)].join('\n');
  return new Refusal(UPGRADE_ERRORS.pgUpgrade({ program, detail, log, member: context.name }));
}

/** The logs repeat the statements that create roles, subscriptions and user mappings. */
async function tails(local: Instance, paths: readonly string[]): Promise<readonly string[]> {
  const texts: string[] = [];
  for (const path of paths) {
    const { stdout } = await runAsPostgres(local, { program: 'tail', args: ['--lines=30', '--', path] }, TAIL_MS);
    texts.push(`${basename(path)}:\n${masked(stdout.trim()).replaceAll(/(password"?\s+)E?'.*/gi, '$1...')}`);
  }
  return texts;
}
