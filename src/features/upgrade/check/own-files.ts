// Tries the operator's own files and commands on the new version: access rules, certificates and the WAL archive.
import { rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { archivingCommands, backupDirOf } from '../../../config/features/backup-commands.ts';
import { masked } from '../../../core/settings/mask.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { ServerFiles } from '../../../postgres/access/conf/debian-clusters.ts';
import { TLS_FILES } from '../../../postgres/access/conf/tls-files.ts';
import { ownFilesIn } from '../../../postgres/jobs/directories/own-files.ts';
import { programFailure } from '../../../system/run-program.ts';
import { copyOwned, ensureDirectory, exists, writeFileIfChanged } from '../../../system/write-file.ts';
import type { Query } from '../../feature.ts';
import { adoptConfiguration } from '../../restore/copy/copy-files.ts';
import { configuredParameter, hasSucceeded, type Instance, runAsPostgres } from '../../copies/instance.ts';
import { controlOf, type Instances } from '../data/programs.ts';
import { NO_ARCHIVE, stopServer, type Workshop } from '../data/workshop.ts';

/** An empty, stopped data directory of the new version. */
export interface TrialParts extends Instances {
  readonly workshop: Workshop;
  readonly newDir: string;
}

const RESTORE_MS = 30_000;
/** Besides the second timeline, which a replica asks for first. An archive may have expired the early ones. */
const RECENT_TIMELINES = 4;

function tlsFiles({ dataDir }: Instance, { settings }: ServerFiles): Record<string, string> {
  const paths = Object.entries({ ...TLS_FILES, ssl_crl_dir: '' }).flatMap(([name, usual]) => {
    const path = settings.get(name)?.value ?? usual;
    return path === '' ? [] : [[name, resolve(dataDir, path)] as const];
  });
  return Object.fromEntries(paths);
}

/** Why the new version would not start with the member's pg_hba.conf and certificates, in any role. */
export async function accessErrors(parts: TrialParts, files: ServerFiles): Promise<readonly string[]> {
  const { next, workshop, newDir } = parts;
  const tls = { ssl: files.settings.get('ssl')?.value ?? 'off', ...tlsFiles(next, files) };
  const errors = [...(await notCarriedOver(next, [...files.all, ...Object.values(tlsFiles(next, files))]))];
  for (const hba of [files.hba, ...(await rulesOfOtherRoles(parts))]) {
    const options = await workshop.options(next, newDir, { ...NO_ARCHIVE, fsync: 'off', ...tls, hba_file: hba });
    const failure = await workshop.start(next, newDir, options);
    await stopServer(next, newDir);
    if (failure !== undefined) return [...errors, masked(failure)];
  }
  return errors;
}

/** Lines that name other files are left out, because those paths are relative to the real file. */
async function rulesOfOtherRoles({ next: { member }, workshop }: TrialParts): Promise<readonly string[]> {
  const { byRole, pgHba = [] } = member.config().postgresql;
  const ofRoles = Object.values(byRole).flatMap((role) => role.pgHba ?? []);
  if (ofRoles.length === 0) return [];
  const lines = [...new Set([...pgHba, ...ofRoles])].filter((line) => !/[\s,]@|^\s*include/.test(line));
  const path = join(workshop.dir, 'pg_hba-of-all-roles.conf');
  await writeFileIfChanged({ path, mode: 0o600, owner: member.runAs }, [...lines, 'local all all reject\n'].join('\n'));
  return [path];
}

async function notCarriedOver({ dataDir }: Instance, needed: readonly string[]): Promise<readonly string[]> {
  const carried = [...(await ownFilesIn(dataDir)).kept, join(dataDir, 'postgresql.auto.conf')];
  const errors: string[] = [];
  for (const path of needed.filter((each) => each.startsWith(`${dataDir}/`)))
    if (!carried.some((each) => `${path}/`.startsWith(`${each}/`)) && (await exists(path)))
      errors.push(`${path} would stay behind in the old data directory, so move it out of there`);
  return errors;
}

/** For a server with the member's pg_ident.conf. After one error in that file, PostgreSQL starts without any mapping. */
export async function identErrors(next: Instance, query: Query, { ident }: ServerFiles): Promise<readonly string[]> {
  // PostgreSQL 14 lacks the view.
  if (next.binaries.majorVersion < 15 || !(await exists(ident))) return [];
  const rows =
    await query(`SELECT line_number, coalesce(error, 'invalid line') AS error, to_json(m) ->> 'file_name' AS file
    FROM pg_ident_file_mappings m WHERE error IS NOT NULL OR map_name IS NULL LIMIT 10`);
  return rows.map(
    ({ line_number: line, error, file }) =>
      `line ${String(line)} of ${typeof file === 'string' ? file : ident}: ${String(error)}`,
  );
}

/** On the primary, the command is only in the configuration. */
function ownRestoreCommands(local: Instance, { settings }: ServerFiles): readonly string[] {
  const name = 'restore_command';
  const { recoveryConf, byRole } = local.member.config().postgresql;
  const ours = archivingCommands(backupDirOf(local.member.stateDir))[name];
  const commands = [
    settings.get(name)?.value,
    configuredParameter(local, name),
    recoveryConf?.[name],
    byRole.replica.parameters?.[name],
  ];
  return [...new Set(commands)].filter(
    (each): each is string => typeof each === 'string' && ![ours, ''].includes(each),
  );
}

/**
 * Timelines start again at 1, and a replica follows the newest history file that it can restore. So the command runs in a stand-in
 * for the new data directory, where it must not find those of the old version. That is beside the real one, for relative paths.
 */
export async function archiveProblems({ old, newDir }: TrialParts, files: ServerFiles): Promise<readonly Problem[]> {
  const commands = ownRestoreCommands(old, files);
  if (commands.length === 0) return [];
  const dir = `${old.dataDir}.upgrade-probe`;
  const { runAs } = old.member;
  const { checkpointTimeline: current } = await controlOf(old, old.dataDir);
  const recent = Array.from({ length: RECENT_TIMELINES }, (_, back) => Math.max(2, current + 1 - back));
  const names = [...new Set([2, ...recent])].map(
    (each) => `${each.toString(16).toUpperCase().padStart(8, '0')}.history`,
  );
  await rm(dir, { recursive: true, force: true });
  try {
    for (const name of ['', 'global', 'pg_wal']) await ensureDirectory(join(dir, name), runAs);
    for (const name of ['PG_VERSION', 'global/pg_control']) await copyOwned(join(newDir, name), join(dir, name), runAs);
    await adoptConfiguration(old, dir, false);
    for (const [command, name] of commands.flatMap((each) => names.map((file) => [each, file] as const))) {
      const reason = await tryRestore(old, command, dir, name);
      if (reason !== undefined) return [UPGRADE_ERRORS.ownArchive({ member: old.context.name, reason })];
    }
    return [];
  } finally {
    await rm(dir, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** Undefined if the command reports that the file is missing. */
async function tryRestore(local: Instance, command: string, cwd: string, name: string): Promise<string | undefined> {
  const target = 'pg_wal/RECOVERYHISTORY';
  const values: Readonly<Record<string, string>> = { '%f': name, '%p': target, '%r': '0'.repeat(24), '%%': '%' };
  const input = command.replaceAll(/%[fpr%]/g, (each) => values[each] ?? each);
  const run = {
    program: 'sh',
    args: [],
    input,
    cwd,
    env: { PGDATA: cwd },
    inherits: true,
    endsChildren: true,
  } as const;
  const result = await runAsPostgres(local, run, RESTORE_MS);
  local.signal.throwIfAborted();
  if (hasSucceeded(result) && (await exists(join(cwd, target)))) return `it returns ${name} of the old version`;
  // PostgreSQL treats these as fatal.
  return result.code === null || result.code > 125
    ? masked(programFailure(`the command for ${name}`, result))
    : undefined;
}
