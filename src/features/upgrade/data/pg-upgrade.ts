// Runs pg_upgrade, and explains its failures.
import { readdir, readFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { basename, join } from 'node:path';
import { masked } from '../../../core/settings/mask.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { sessionOptions } from '../../../postgres/sql/session-settings.ts';
import { Refusal } from '../../../system/refusal.ts';
import { lastLines, type ProgramResult } from '../../../system/run-program.ts';
import { copyOwned, ensureDirectory, exists, writeFileIfChanged } from '../../../system/write-file.ts';
import type { Parameters } from '../../copies/server-settings.ts';
import { hasSucceeded, type Host, postgresProgram, runAsPostgres } from '../../copies/host.ts';
import { type Hosts, withMemberLogin } from './programs.ts';
import { NO_ARCHIVE, PORT, type Workshop } from './workshop.ts';

export interface PgUpgrade extends Hosts {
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
  await run(upgrade, args, { PGOPTIONS: sessionOptions(0, old.binaries.majorVersion) });
  return Math.round(old.context.clock.bootMs() - startedMs);
}

/**
 * Checks the running primary. pg_upgrade first tries to start the old directory, and then connects to the socket in its postmaster.pid.
 * So it gets a stand-in that cannot be started, and that names the address at which the agent logs in.
 */
export async function pgUpgradeCheck(upgrade: Omit<PgUpgrade, 'oldDir'>): Promise<void> {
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
  await withMemberLogin(upgrade.old, (env) =>
    run({ ...upgrade, oldDir }, ['--check', `--old-port=${port}`], { ...env, PGHOST: undefined }),
  );
}

async function run(upgrade: PgUpgrade, more: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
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
}

/** Its files are deleted with the new directory, so their ends are saved. The `.txt` files list the objects that are in the way. */
async function failureOf(
  { next, workshop, newDir }: PgUpgrade,
  program: string,
  result: ProgramResult,
): Promise<Refusal> {
  const { context, member } = next;
  const outputDir = join(newDir, 'pg_upgrade_output.d');
  const paths = (await exists(outputDir))
    ? (await readdir(outputDir, { recursive: true })).map((name) => join(outputDir, name))
    : (await readdir(workshop.dir)).map((name) => join(workshop.dir, name));
  const [lists, logs] = [
    await tails(
      next,
      paths.filter((path) => path.endsWith('.txt')),
    ),
    await tails(
      next,
      paths.filter((path) => path.endsWith('.log')),
    ),
  ];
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
async function tails(host: Host, paths: readonly string[]): Promise<readonly string[]> {
  const texts: string[] = [];
  for (const path of paths) {
    const { stdout } = await runAsPostgres(host, { program: 'tail', args: ['--lines=30', '--', path] }, TAIL_MS);
    texts.push(`${basename(path)}:\n${masked(stdout.trim()).replaceAll(/(password"?\s+)E?'.*/gi, '$1...')}`);
  }
  return texts;
}
