// Connects SQL and PostgreSQL's client programs to the primary, wherever it runs.
import { basename, join } from 'node:path';
import type { RunningOperation } from '../../client/record/operation.ts';
import type { Upstream } from '../../core/model/local-postgres.ts';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { copyToolEnvironment } from '../../postgres/jobs/context/copy-programs.ts';
import { findMemberBinaries } from '../../postgres/access/programs/binaries.ts';
import { programIn } from '../../postgres/access/base/options.ts';
import { conninfo } from '../../postgres/access/sql/conninfo.ts';
import { NO_TEMP_FILE_LIMIT, SUPERUSER_OPTIONS } from '../../postgres/access/sql/session-settings.ts';
import { withConnection } from '../../postgres/access/sql/sql-connection.ts';
import { type ToolLogin, withToolLogin } from '../../postgres/jobs/context/tool-login.ts';
import { type Deadline, deadlineIn } from '../../system/deadline.ts';
import { Refusal } from '../../system/refusal.ts';
import { programFailure, type ProgramResult, type ProgramRun } from '../../system/run-program.ts';
import { ensureDirectory, writeFileIfChanged } from '../../system/write-file.ts';
import { type DiskWatch, withDiskWatch } from '../../system/disk-watch.ts';
import { RESERVE_BYTES } from '../copies/disk-watch.ts';
import { runAttached } from '../repository/pgbackrest/run.ts';
import type { FeatureContext, LocalMember, Query } from '../feature.ts';
import { alsoStoppedBy, type Client, type LoadTarget, publishedAddresses, startupOption } from '../import/target.ts';

export type Context = FeatureContext<'dump'>;
export type Task = Pick<RunningOperation, 'signal' | 'progress' | 'confirm' | 'passPointOfNoReturn'>;

export interface Tools {
  readonly deadline: Deadline;
  /** `database` defaults to the agent's own. */
  sql<T>(database: string | undefined, work: (query: Query) => Promise<T>): Promise<T>;
  /** Gives `work` the primary as an import sees it. Throws Refusal if it was about to fill a disk. */
  asTarget<T>(work: (target: LoadTarget) => Promise<T>): Promise<T>;
  /** The superuser's login to a database, with these settings. */
  client(database: string, settings: Readonly<Record<string, string>>): Client;
  /** Writes a private file for the programs, and returns its path. */
  write(name: string, text: string): Promise<string>;
  /** The command line of a client program that connects to this database. It has no secrets. */
  command(program: string, database: string | undefined, ...args: readonly string[]): readonly string[];
  /** Runs a program as the PostgreSQL account. Returns why it failed, if it did. Throws Refusal if it was about to fill a disk. */
  run(command: readonly string[]): Promise<string | undefined>;
}

interface Job {
  readonly activity: 'creation' | 'restore' | 'tables' | 'plan';
  readonly signal: AbortSignal;
  /** The directories whose disks the programs fill. */
  readonly fills: readonly string[];
}

export async function withTools<T>(
  context: Context,
  { activity, signal, fills }: Job,
  work: (tools: Tools) => Promise<T>,
): Promise<T> {
  const { member, upstream } = primaryOf(context);
  const deadline = deadlineIn(context.clock, context.settings().timeoutMs, signal);
  const { postgresql } = member.config();
  const found = await findMemberBinaries({ ...postgresql, dataDir: member.dataDir, binDir: member.binDir }, deadline);
  if (found.kind === 'missing') throw new Refusal(found.problem);
  const { binaries } = found;
  const { superuser: login, database: ownDatabase } = postgresql;
  const stateDir = join(context.dir, activity);
  await ensureDirectory(stateDir, member.runAs);
  const caller = { options: { ...postgresql, stateDir, runAs: member.runAs }, binaries };
  const pathOf = (name: string): string => programIn(binaries.dir, name, postgresql);
  const place = { ...upstream, database: ownDatabase, login };
  const addresses = publishedAddresses(context);
  const target = { place, addresses, deadline, program: pathOf, runAs: member.runAs, dir: stateDir };
  return await withToolLogin(caller, { login, upstream, pairs: { dbname: ownDatabase } }, (given) =>
    work({
      deadline,
      sql: (database = ownDatabase, use) =>
        withConnection({ ...upstream, database, login }, 'dump', deadline, async (connection) => {
          await connection.query('SET statement_timeout = 0', deadline);
          return use((text, values = []) =>
            connection.query(values.length === 0 ? text : { text, values: [...values] }, deadline),
          );
        }),
      asTarget: (use) => withDiskWatch(diskWatch('the restore', fills), (full) => use(alsoStoppedBy(target, full))),
      client: (database, settings) => toolClient(given, database, settings),
      async write(name, text) {
        const path = join(stateDir, name);
        await writeFileIfChanged({ path, mode: 0o600, owner: member.runAs }, text);
        return path;
      },
      command: (program, database = ownDatabase, ...args) => [
        pathOf(program),
        ...toolClient(given, database).args,
        ...args,
      ],
      async run([program = '', ...args]) {
        const name = basename(program);
        const run = { program, args, runAs: member.runAs, deadline, env: toolClient(given, ownDatabase).env };
        const result = await runWatched(run, name, fills);
        return result.kind === 'exited' && result.code === 0 ? undefined : programFailure(name, result);
      },
    }),
  );
}

function toolClient(
  { dsn, env }: ToolLogin,
  database: string,
  settings: Readonly<Record<string, string>> = {},
): Client {
  const options = Object.entries(settings).map(([name, value]) => startupOption(name, value));
  return {
    // The last of two values applies.
    args: [`--dbname=${dsn} ${conninfo({ dbname: database })}`, '--no-password'],
    env: {
      ...copyToolEnvironment(env),
      PGOPTIONS: [SUPERUSER_OPTIONS, `-c ${NO_TEMP_FILE_LIMIT}`, ...options].join(' '),
    },
  };
}

function diskWatch(program: string, dirs: readonly string[]): DiskWatch {
  return {
    dirs: () => dirs,
    problem: (disk) => DUMP_ERRORS.diskFilling({ program, ...disk }),
    floorBytes: RESERVE_BYTES,
  };
}

/** Only the program is stopped, so that the caller can still clean up. */
function runWatched({ deadline, ...run }: ProgramRun, name: string, dirs: readonly string[]): Promise<ProgramResult> {
  return withDiskWatch(diskWatch(name, dirs), async (filling) => {
    const signal = AbortSignal.any([deadline.signal, filling]);
    const result = await runAttached({ ...run, deadline: { ...deadline, signal } });
    if (result.kind === 'cancelled') filling.throwIfAborted();
    return result;
  });
}

function primaryOf(context: Context): { member: LocalMember; upstream: Upstream } {
  const { member } = context;
  const upstream = member?.status()?.isPrimary === true ? member.server() : publishedAddresses(context)[0];
  if (member === undefined || upstream === undefined)
    throw new Refusal(DUMP_ERRORS.noPrimary({ cluster: context.scope }));
  return { member, upstream };
}
