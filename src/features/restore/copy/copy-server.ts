// A PostgreSQL server on a restored copy. No client of the cluster can reach it, it archives nothing, and it connects nowhere.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { killWritersOf } from '../../../postgres/clone/copy-programs.ts';
import { postmasterAtWork } from '../../../postgres/control/find-postmaster.ts';
import { killServer, signal } from '../../../postgres/control/kill-server.ts';
import { controlDataFromText, controlFields, type ControlFile } from '../../../postgres/data/control-data.ts';
import { withConnection } from '../../../postgres/sql/sql-connection.ts';
import { asAccount } from '../../../system/as-account.ts';
import { userEnvironment } from '../../../system/child-environment.ts';
import { deadlineIn, poll } from '../../../system/deadline.ts';
import { childrenOf, isAlive, readProcess, title } from '../../../system/process-table.ts';
import { Refusal } from '../../../system/refusal.ts';
import { programFailure } from '../../../system/run-program.ts';
import { writeFileIfChanged } from '../../../system/write-file.ts';
import { isolationSettings } from '../../backup/scratch/scratch-server.ts';
import { type Host, postgresProgram, runAsPostgres, within } from '../host.ts';
import { OWN_SOCKET_RULE } from './access-rules.ts';
import { createSocketDirectory, removeSocketDirectory } from './socket-directory.ts';

export type Parameters = Readonly<Record<string, string>>;

export interface CopyControl extends ControlFile {
  /** The settings that the WAL was written with. Lower ones stop recovery, and some others would discard data. */
  readonly parameters: Parameters;
}

const POLL_MS = 25;
const STOP_MS = 1_800_000;
const QUICK_STOP_MS = 5_000;
const SQL_MS = 10_000;
const LOG_TAIL_BYTES = 32_768;

/** Added to the settings of a drill, for a copy that may become the cluster's data. */
const DURABLE: Parameters = {
  cluster_name: 'kornak-restore',
  unix_socket_permissions: '0700',
  hot_standby: 'on',
  fsync: 'on',
  max_replication_slots: '100',
  // Files of the new timeline are marked for archiving, and are archived once the copy is the cluster's primary.
  archive_mode: 'on',
  restore_command: '',
  default_transaction_read_only: 'off',
  log_line_prefix: '%m ',
  update_process_title: 'on',
  // The agent's passwords are set on this server.
  password_encryption: 'scram-sha-256',
  log_statement: 'none',
  log_min_duration_statement: '-1',
  log_min_error_statement: 'panic',
};

export async function readControl(host: Host, dir: string): Promise<CopyControl | string> {
  const program = postgresProgram(host, 'pg_controldata');
  const result = await runAsPostgres(host, { program, args: [dir], env: { LC_ALL: 'C' } }, SQL_MS);
  const file = controlDataFromText(result.stdout);
  if (file === undefined) return programFailure('pg_controldata', result);
  const fields = controlFields(result.stdout);
  const parameters = Object.fromEntries<string>([
    ...[...file.standbyMinimums].map(([name, value]) => [name, String(value)] as const),
    ...['wal_level', 'wal_log_hints', 'track_commit_timestamp'].map(
      (name) => [name, fields.get(`${name} setting`) ?? ''] as const,
    ),
  ]);
  return { ...file, parameters };
}

export class CopyServer {
  readonly host: Host;
  readonly dir: string;
  readonly logPath: string;
  readonly #port: number;
  #postmaster: PostmasterId | undefined;
  #socketDir: string;

  /** Without `listen_addresses`, the port only names the socket in a private directory. */
  constructor(host: Host, dir: string, port = 1) {
    this.host = host;
    this.dir = dir;
    this.#port = port;
    this.#socketDir = host.context.dir;
    this.logPath = join(host.context.dir, port === 1 ? 'restore.log' : 'inspect.log');
  }

  /** It may change with each start. */
  get socketDir(): string {
    return this.#socketDir;
  }

  async control(): Promise<CopyControl> {
    const control = await readControl(this.host, this.dir);
    if (typeof control === 'string') throw this.failure(control);
    return control;
  }

  /** Does not wait until it accepts connections. The server outlives the feature host. */
  async start(parameters: Parameters): Promise<void> {
    const { runAs } = this.host.member;
    this.#socketDir = await createSocketDirectory(this.host, this.dir);
    const all = {
      ...isolationSettings(this.host.binaries.majorVersion),
      ...DURABLE,
      ...(await this.#localSettings()),
      ...(await this.control()).parameters,
      ...parameters,
    };
    const args = ['-D', this.dir, ...Object.entries(all).map(([name, value]) => `--${name}=${value}`)];
    const [program, programArgs] = asAccount(runAs, postgresProgram(this.host, 'postgres'), args);
    const log = await open(this.logPath, 'w', 0o600);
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
    const { context, member, binaries } = this.host;
    const write = async (name: string, text: string): Promise<string> => {
      const path = join(context.dir, name);
      await writeFileIfChanged({ path, mode: 0o600, owner: member.runAs }, text);
      return path;
    };
    const empty = await write('empty.conf', '');
    return {
      config_file: empty,
      ident_file: empty,
      hba_file: await write('hba.conf', OWN_SOCKET_RULE),
      unix_socket_directories: this.#socketDir,
      port: String(this.#port),
      // Rewound replicas need the WAL from the last checkpoint before the target.
      ...(binaries.majorVersion >= 13 ? { wal_keep_size: '256MB' } : { wal_keep_segments: '16' }),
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
    const { database, superuser } = this.host.member.config().postgresql;
    const place = { host: this.#socketDir, port: this.#port, database, login: { username: superuser.username } };
    const deadline = within(this.host, SQL_MS);
    return withConnection(place, 'restore', deadline, async (connection) => {
      let row = {};
      for (const statement of statements) [row = {}] = await connection.query(statement, deadline);
      return row;
    });
  }

  /** The end of the log of the last start. */
  async log(): Promise<string> {
    const file = await open(this.logPath, 'r');
    try {
      const position = Math.max(0, (await file.stat()).size - LOG_TAIL_BYTES);
      const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(LOG_TAIL_BYTES), position });
      return buffer.toString('utf8', 0, bytesRead);
    } finally {
      await file.close();
    }
  }

  /** Shuts down cleanly, or throws. */
  async stop(): Promise<void> {
    if (this.#postmaster !== undefined && this.isRunning()) signal(this.#postmaster.pid, 'SIGINT');
    await poll(() => (this.isRunning() ? undefined : true), POLL_MS, within(this.host, STOP_MS));
    const { state } = (await this.control()).control;
    if (this.isRunning() || !state.startsWith('shut down')) throw this.failure('it did not shut down cleanly');
    await removeSocketDirectory(this.host, this.dir);
  }

  /** Ends everything that works on the copy, including what an earlier feature host started. Cannot be cancelled. */
  async kill(): Promise<void> {
    const { clock } = this.host.context;
    await killWritersOf(this.dir, clock);
    const postmaster = this.isRunning() ? this.#postmaster : postmasterAtWork(this.dir);
    // An immediate shutdown frees the shared memory, which SIGKILL would leave behind.
    if (postmaster !== undefined && signal(postmaster.pid, 'SIGQUIT'))
      await poll(() => (isAlive(postmaster) ? undefined : true), POLL_MS, deadlineIn(clock, QUICK_STOP_MS));
    if (!(await killServer(this.dir, postmaster, deadlineIn(clock, QUICK_STOP_MS))))
      throw this.failure('its processes survived SIGKILL');
    // Until it died, the server could start another prefetch, which would re-create the directory of a deleted copy.
    await killWritersOf(this.dir, clock);
    await removeSocketDirectory(this.host, this.dir);
  }

  failure(detail: string): Refusal {
    return new Refusal(RESTORE_ERRORS.serverFailed({ detail, log: this.logPath }));
  }
}
