// A PostgreSQL server on a restored copy. No client of the cluster can reach it, it archives nothing, and it connects nowhere.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { open, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { failed, type Result, succeeded } from '../../core/basics/result.ts';
import type { PostmasterId } from '../../core/model/local-postgres.ts';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import { killWritersOf } from '../../postgres/jobs/context/copy-programs.ts';
import { postmasterAtWork } from '../../postgres/access/processes/find-postmaster.ts';
import { killServer, signal } from '../../postgres/access/processes/kill-server.ts';
import { controlDataFromText, controlFields, type ControlFile } from '../../postgres/access/formats/control-data.ts';
import { type SqlPlace, withConnection } from '../../postgres/access/sql/sql-connection.ts';
import { asAccount } from '../../system/as-account.ts';
import { userEnvironment } from '../../system/child-environment.ts';
import { deadlineIn, poll } from '../../system/deadline.ts';
import { childrenOf, isAlive, readProcess, title } from '../../system/process-table.ts';
import { readAt } from '../../system/read-range.ts';
import { Refusal } from '../../system/refusal.ts';
import { programFailure } from '../../system/run-program.ts';
import { writeFileIfChanged } from '../../system/write-file.ts';
import { deadlineFor, type Instance, postgresProgram, runAsPostgres } from './instance.ts';
import { OWN_SOCKET_RULE } from './access-rules.ts';
import { extensionSettings, isolationSettings, originLimits, type Parameters } from './server-settings.ts';
import { createSocketDirectory, removeSocketDirectory } from './socket-directory.ts';

export interface WalLayout {
  readonly segmentBytes: bigint;
  readonly pageBytes: bigint;
}

export interface CopyControl extends ControlFile {
  /** The settings that the WAL was written with. Lower ones stop recovery, and some others would discard data. */
  readonly parameters: Parameters;
  readonly layout: WalLayout;
  readonly catalogVersion: string;
  /** Recovery has begun, and has not reached the end of the backup. */
  readonly isInBackup: boolean;
}

const POLL_MS = 25;
const STOP_MS = 1_800_000;
const QUICK_STOP_MS = 5_000;
const SQL_MS = 10_000;
const LOG_TAIL_BYTES = 32_768;

export async function readControl(local: Instance, dir: string): Promise<Result<CopyControl>> {
  const program = postgresProgram(local, 'pg_controldata');
  const result = await runAsPostgres(local, { program, args: [dir], env: { LC_ALL: 'C' } }, SQL_MS);
  const file = controlDataFromText(result.stdout);
  if (file === undefined) return failed(programFailure('pg_controldata', result));
  const fields = controlFields(result.stdout);
  const parameters = Object.fromEntries<string>([
    ...[...file.standbyMinimums].map(([name, value]) => [name, String(value)] as const),
    ...['wal_level', 'wal_log_hints', 'track_commit_timestamp'].map(
      (name) => [name, fields.get(`${name} setting`) ?? ''] as const,
    ),
  ]);
  const size = (label: string): bigint => BigInt(fields.get(label) ?? 0);
  return succeeded({
    ...file,
    parameters,
    layout: { segmentBytes: size('Bytes per WAL segment'), pageBytes: size('WAL block size') },
    catalogVersion: fields.get('Catalog version number') ?? '',
    isInBackup: !/^0\/0+$/.test(fields.get('Backup start location') ?? ''),
  });
}

export class CopyServer {
  readonly local: Instance;
  readonly dir: string;
  readonly logPath: string;
  /** By the wall clock, to compare with the times of files. */
  startedAtMs = 0;
  readonly #port: number;
  #postmaster: PostmasterId | undefined;
  #socketDir: string;

  /** Without `listen_addresses`, the port only names the socket in a private directory. */
  constructor(local: Instance, dir: string, port = 1) {
    this.local = local;
    this.dir = dir;
    this.#port = port;
    this.#socketDir = local.context.dir;
    this.logPath = join(local.context.dir, port === 1 ? 'restore.log' : 'inspect.log');
  }

  /** It may change with each start. */
  get socketDir(): string {
    return this.#socketDir;
  }

  /** Where the configured superuser connects without a password. */
  get place(): SqlPlace {
    const { database, superuser } = this.local.member.config().postgresql;
    return { host: this.#socketDir, port: this.#port, database, login: { username: superuser.username } };
  }

  async control(): Promise<CopyControl> {
    const control = await readControl(this.local, this.dir);
    if (control.kind === 'failed') throw this.failure(control.why);
    return control.value;
  }

  /** Does not wait until it accepts connections. The server outlives the feature host, except in a drill. `recorded` replaces the settings in pg_control. */
  async start(parameters: Parameters, recorded?: Parameters): Promise<void> {
    const { runAs } = this.local.member;
    this.#socketDir = await createSocketDirectory(this.local, this.dir);
    const all = {
      ...isolationSettings(this.local),
      ...(await originLimits(this.local, this.dir)),
      ...(await this.#localSettings()),
      ...(recorded ?? (await this.control()).parameters),
      ...parameters,
    };
    const args = ['-D', this.dir, ...Object.entries(all).map(([name, value]) => `--${name}=${value}`)];
    const postgres = postgresProgram(this.local, 'postgres');
    const [program, programArgs] =
      this.local.drill === undefined
        ? asAccount(runAs, postgres, args)
        : asAccount(runAs, 'setpriv', ['--pdeathsig', 'QUIT', '--', postgres, ...args]);
    // The PostgreSQL account could have put a link in its place.
    await rm(this.logPath, { force: true });
    const log = await open(this.logPath, 'wx', 0o600);
    this.startedAtMs = Date.now();
    try {
      const env = userEnvironment(process.env, runAs);
      const child = spawn(program, programArgs, { cwd: '/', env, detached: true, stdio: ['ignore', log.fd, log.fd] });
      child.unref();
      await once(child, 'spawn');
      this.#postmaster = readProcess(child.pid ?? 0);
    } finally {
      await log.close();
    }
  }

  async #localSettings(): Promise<Parameters> {
    const { context, member } = this.local;
    const write = async (name: string, text: string): Promise<string> => {
      const path = join(context.dir, name);
      await writeFileIfChanged({ path, mode: 0o600, owner: member.runAs }, text);
      return path;
    };
    return {
      data_directory: this.dir,
      config_file: await write('extensions.conf', extensionSettings(this.local)),
      ident_file: await write('empty.conf', ''),
      hba_file: await write('hba.conf', OWN_SOCKET_RULE),
      unix_socket_directories: this.#socketDir,
      port: String(this.#port),
    };
  }

  isRunning(): boolean {
    return this.#postmaster !== undefined && isAlive(this.#postmaster);
  }

  /** The WAL segment that recovery is reading or waiting for. */
  currentSegment(): string | undefined {
    const [startup] = this.#postmaster ? childrenOf(this.#postmaster, (text) => text.includes('startup')) : [];
    return startup && /\b[0-9A-F]{24}\b/.exec(title(startup.pid))?.[0];
  }

  /** Runs the statements as the configured superuser, and returns the first row of the last one. */
  sql(...statements: readonly string[]): Promise<Readonly<Record<string, unknown>>> {
    const deadline = deadlineFor(this.local, SQL_MS);
    return withConnection(this.place, 'restore', deadline, async (connection) => {
      let row = {};
      for (const statement of statements) [row = {}] = await connection.query(statement, deadline);
      return row;
    });
  }

  /** Writes the dirty buffers, if the WAL has had a checkpoint since the last restartpoint. */
  async flush(): Promise<void> {
    const deadline = deadlineFor(this.local, STOP_MS);
    await withConnection(this.place, 'restore', deadline, async (connection) => {
      for (const statement of ['SET statement_timeout = 0', 'CHECKPOINT']) await connection.query(statement, deadline);
    });
  }

  /** The end of the log of the last start. */
  async log(): Promise<string> {
    const position = Math.max(0, (await stat(this.logPath)).size - LOG_TAIL_BYTES);
    return (await readAt(this.logPath, position, LOG_TAIL_BYTES)).toString();
  }

  /** Shuts down cleanly, or throws. */
  async stop(): Promise<void> {
    if (this.#postmaster !== undefined && this.isRunning()) signal(this.#postmaster.pid, 'SIGINT');
    await poll(() => (this.isRunning() ? undefined : true), POLL_MS, deadlineFor(this.local, STOP_MS));
    const { state } = (await this.control()).control;
    if (this.isRunning() || !state.startsWith('shut down')) throw this.failure('it did not shut down cleanly');
    await removeSocketDirectory(this.local, this.dir);
  }

  /** Ends everything that works on the copy, including what an earlier feature host started. Cannot be cancelled. */
  async kill(): Promise<void> {
    const { clock } = this.local.context;
    await killWritersOf(this.dir, clock);
    const postmaster = this.isRunning() ? this.#postmaster : postmasterAtWork(this.dir);
    // An immediate shutdown frees the shared memory, which SIGKILL would leave behind.
    if (postmaster !== undefined && signal(postmaster.pid, 'SIGQUIT'))
      await poll(() => (isAlive(postmaster) ? undefined : true), POLL_MS, deadlineIn(clock, QUICK_STOP_MS));
    if (!(await killServer(this.dir, postmaster, deadlineIn(clock, QUICK_STOP_MS))))
      throw this.failure('its processes survived SIGKILL');
    // Until it died, the server could start another prefetch, which would re-create the directory of a deleted copy.
    await killWritersOf(this.dir, clock);
    await removeSocketDirectory(this.local, this.dir);
  }

  failure(detail: string): Refusal {
    return new Refusal(RESTORE_ERRORS.serverFailed({ detail, log: this.logPath }));
  }
}
