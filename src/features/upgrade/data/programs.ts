// Finds and runs the programs of the two versions.
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import {
  type Binaries,
  binDirCandidates,
  findBinaries,
  usualBinDirs,
} from '../../../postgres/access/programs/binaries.ts';
import { NO_TEMP_FILE_LIMIT, sessionOptions } from '../../../postgres/access/sql/session-settings.ts';
import { withToolLogin } from '../../../postgres/jobs/context/tool-login.ts';
import { type Deadline, deadlineIn } from '../../../system/deadline.ts';
import { isExecutable } from '../../../system/executable.ts';
import { withDefaultOptions } from '../../../system/libpq-defaults.ts';
import { Refusal } from '../../../system/refusal.ts';
import { programFailure, type ProgramResult } from '../../../system/run-program.ts';
import { isSafeBinDir } from '../../../system/upgrade-file.ts';
import { exists } from '../../../system/write-file.ts';
import { type CopyControl, readControl } from '../../copies/copy-server.ts';
import { BULK_MS, hasSucceeded, type Instance, postgresProgram, runAsPostgres } from '../../copies/instance.ts';
import type { UpgradingMember } from '../journal.ts';

/** One member, with the programs of each version. */
export interface Instances {
  readonly old: Instance;
  readonly next: Instance;
}

const FIND_MS = 30_000;
const TOOLS = ['pg_upgrade', 'pg_ctl', 'pg_resetwal', 'pg_dump', 'pg_dumpall', 'pg_restore', 'psql', 'vacuumdb'];

/** Without `binDir`, it looks beside the configured programs, and where Debian and PGDG install them. */
export async function findPrograms(
  { context, member }: UpgradingMember,
  version: number,
  binDir?: string,
): Promise<Binaries> {
  const dirs = binDir === undefined ? usualBinDirs(member.binDir, version) : [binDir];
  let reason = `they are not in ${dirs.join(' or ')}`;
  for (const dir of dirs) {
    if (!isSafeBinDir(dir)) {
      if (await exists(dir)) reason = `the agent runs as root, and another account can change ${dir}`;
      continue;
    }
    const found = await findBinaries(
      { ...member.config().postgresql, binDir: dir },
      deadlineIn(context.clock, FIND_MS),
    );
    if (found.kind === 'missing' || found.binaries.majorVersion !== version) continue;
    const absent = TOOLS.filter((tool) => !isExecutable(`${dir}/${tool}`));
    if (absent.length === 0) return found.binaries;
    reason = `${dir} lacks ${absent.join(', ')}`;
  }
  throw new Refusal(UPGRADE_ERRORS.programs({ member: context.name, version, reason }));
}

/** One installation of each major version in the usual places and in PATH, newest first. */
export async function installedVersions(deadline: Deadline): Promise<readonly Binaries[]> {
  const versions = new Map<number, Binaries>();
  for (const binDir of binDirCandidates()
    .filter((dir) => isExecutable(`${dir}/pg_upgrade`))
    .toReversed()) {
    const found = await findBinaries({ binDir }, deadline);
    if (found.kind === 'found') versions.set(found.binaries.majorVersion, found.binaries);
  }
  return [...versions.values()].toSorted((a, b) => b.majorVersion - a.majorVersion);
}

export async function instancesFor(
  old: Instance,
  wanted: { to: number; bin_dir?: string | undefined },
): Promise<Instances> {
  return { old, next: { ...old, binaries: await findPrograms(old, wanted.to, wanted.bin_dir) } };
}

export function stepFailure({ context }: Pick<UpgradingMember, 'context'>, detail: string): Refusal {
  return new Refusal(UPGRADE_ERRORS.step({ member: context.name, detail }));
}

/** Runs one of PostgreSQL's programs, and throws unless it succeeds. */
export async function runTool(
  local: Instance,
  name: string,
  run: Omit<Parameters<typeof runAsPostgres>[1], 'program'>,
): Promise<ProgramResult> {
  const result = await runAsPostgres(local, { ...run, program: postgresProgram(local, name) }, BULK_MS);
  local.signal.throwIfAborted();
  if (!hasSucceeded(result)) throw stepFailure(local, programFailure(name, result));
  return result;
}

export async function controlOf(local: Instance, dir: string): Promise<CopyControl['control']> {
  const file = await readControl(local, dir);
  if (file.kind === 'failed') throw stepFailure(local, file.why);
  return file.value.control;
}

/** Gives `work` the variables with which libpq logs in to the member's server. pg_upgrade takes no connection string. */
export function withMemberLogin<T>(
  { context, member, binaries }: Instance,
  work: (env: NodeJS.ProcessEnv) => Promise<T>,
): Promise<T> {
  const { postgresql } = member.config();
  const login = withDefaultOptions(postgresql.superuser);
  const upstream = member.server();
  const options = Object.entries(login.options ?? {}).map(
    ([name, value]) => [`PG${name.replaceAll('_', '').toUpperCase()}`, value] as const,
  );
  const caller = { options: { ...postgresql, stateDir: context.dir, runAs: member.runAs }, binaries };
  return withToolLogin(caller, { login, upstream, pairs: { dbname: postgresql.database } }, ({ env }) =>
    work({
      ...Object.fromEntries(options),
      ...env,
      PGHOST: upstream.host,
      PGPORT: String(upstream.port),
      PGUSER: login.username,
      PGCONNECT_TIMEOUT: '10',
      PGOPTIONS: `${sessionOptions(0, binaries.majorVersion)} -c ${NO_TEMP_FILE_LIMIT}`,
    }),
  );
}
