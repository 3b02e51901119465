// Runs PostgreSQL on a restored copy, isolated from the live cluster: it never archives, replicates or runs background jobs.
import { chown, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { confLine } from '../../../postgres/conf/postgresql-conf.ts';
import { readControlData } from '../../../postgres/data/control-data.ts';
import { directoryVersion } from '../../../postgres/data/data-directory.ts';
import type { SqlPlace } from '../../../postgres/sql/sql-connection.ts';
import type { SystemAccount } from '../../../system/as-account.ts';
import { type Deadline, poll } from '../../../system/deadline.ts';
import { lastLines, type ProgramResult } from '../../../system/run-program.ts';
import { readIfPresent, removeFile, writeFileIfChanged } from '../../../system/write-file.ts';
import { runAttached } from '../pgbackrest/run.ts';

type Settings = Readonly<Record<string, string>>;

export interface ScratchOptions {
  readonly dataDir: string;
  /** The path of one of PostgreSQL's programs. */
  readonly programPath: (name: string) => string;
  readonly runAs: SystemAccount | undefined;
  /** restore_command, the recovery target, and any override of the defaults. They appear in the process list. */
  readonly settings: Settings;
  /** The server is stopped at this deadline. */
  readonly deadline: Deadline;
  readonly onLog?: (chunk: string) => void;
}

export interface ScratchServer {
  /** The socket directory and port. Any role may connect there without a password. */
  readonly address: Pick<SqlPlace, 'host' | 'port'>;
  /** Repeats `check` until it returns a value. Throws KornakError with PostgreSQL's own message if the server exits first. */
  waitFor<T>(check: () => Promise<T | undefined>): Promise<T>;
  /** Whether the server accepts connections as a primary. */
  isPromoted(): Promise<true | undefined>;
  /** An immediate shutdown. Never rejects. */
  stop(): Promise<void>;
}

const POLL_MS = 50;
/** PostgreSQL logs this once it has replayed the backup's own WAL. */
const CONSISTENT = 'consistent recovery state reached';

/** These go on the command line, which overrides the restored postgresql.auto.conf without changing it. */
export function isolationSettings(majorVersion: number): Settings {
  return {
    archive_mode: 'off',
    archive_command: '',
    ...(majorVersion >= 15 ? { archive_library: '' } : { stats_temp_directory: 'pg_stat_tmp' }),
    // Reading ahead would fail on a damaged segment before the WAL that precedes it has been replayed.
    ...(majorVersion >= 15 && { recovery_prefetch: 'off' }),
    archive_cleanup_command: '',
    recovery_end_command: '',
    recovery_min_apply_delay: '0',
    primary_conninfo: '',
    primary_slot_name: '',
    synchronous_standby_names: '',
    max_logical_replication_workers: '0',
    shared_preload_libraries: '',
    session_preload_libraries: '',
    listen_addresses: '',
    port: '5432',
    ssl: 'off',
    cluster_name: 'kornak-scratch',
    shared_buffers: '128MB',
    huge_pages: 'off',
    autovacuum: 'off',
    logging_collector: 'off',
    log_destination: 'stderr',
    log_min_messages: 'warning',
    lc_messages: 'C',
  };
}

/** Starts archive recovery. The server also stops if this process dies. */
export async function startScratch(options: ScratchOptions): Promise<ScratchServer> {
  const { dataDir, programPath, runAs, deadline } = options;
  const control = await readControlData(programPath('pg_controldata'), dataDir, deadline);
  if (typeof control === 'string') throw new KornakError(BACKUP_ERRORS.recoveryFailed({ detail: control }));
  const minimums = Object.fromEntries([...control.standbyMinimums].map(([name, value]) => [name, String(value)]));
  const isolation = isolationSettings((await directoryVersion(dataDir)) ?? 0);
  const runDir = await prepareFiles(options);
  const settings: Settings = { ...isolation, ...minimums, ...filesIn(runDir), ...options.settings };
  const stopper = new AbortController();
  let failure: Problem | undefined;
  let [isConsistent, logEnd] = [false, ''];
  const exited = runAttached(
    {
      program: programPath('postgres'),
      args: [
        '-D',
        dataDir,
        ...Object.entries({ ...settings, data_directory: dataDir }).map(([name, text]) => `--${name}=${text}`),
      ],
      runAs,
      deadline: { ...deadline, signal: AbortSignal.any([deadline.signal, stopper.signal]) },
      onStderr: (chunk) => {
        logEnd = logEnd.slice(-CONSISTENT.length) + chunk;
        isConsistent ||= logEnd.includes(CONSISTENT);
        options.onLog?.(chunk);
      },
    },
    'QUIT',
  ).then((result) => (failure = exitProblem(result, isConsistent)));
  const pidFile = async (): Promise<readonly string[]> =>
    ((await readIfPresent(join(dataDir, 'postmaster.pid'))) ?? '').split('\n');
  return {
    address: { host: runDir, port: Number(settings['port']) },
    waitFor: (check) => waitFor(check, () => failure, deadline),
    isPromoted: async () =>
      ((await pidFile())[7]?.trim() === 'ready' &&
        (await readIfPresent(join(dataDir, 'recovery.signal'))) === undefined) ||
      undefined,
    async stop() {
      const pid = Number((await pidFile().catch(() => []))[0]);
      if (failure === undefined && pid > 1) quit(pid);
      stopper.abort();
      await exited;
      await rm(runDir, { recursive: true, force: true }).catch(() => undefined);
    },
  };
}

function quit(pid: number): void {
  try {
    process.kill(pid, 'SIGQUIT');
  } catch {
    // It has just exited.
  }
}

function filesIn(runDir: string): Settings {
  return {
    config_file: join(runDir, 'postgresql.conf'),
    hba_file: join(runDir, 'pg_hba.conf'),
    ident_file: join(runDir, 'pg_ident.conf'),
    unix_socket_directories: runDir,
  };
}

/** Returns a private directory with a short path, which the socket needs. */
async function prepareFiles({ dataDir, runAs: owner }: ScratchOptions): Promise<string> {
  const runDir = await mkdtemp(join(tmpdir(), 'kornak-scratch-'));
  const write = (path: string, text: string) => writeFileIfChanged({ path, mode: 0o600, owner }, text);
  await write(join(runDir, 'postgresql.conf'), `${confLine('max_replication_slots', '100')}\n`);
  await write(join(runDir, 'pg_hba.conf'), 'local all all trust\n');
  await write(join(runDir, 'pg_ident.conf'), '');
  if (owner !== undefined) await chown(runDir, owner.uid, owner.gid);
  await removeFile(join(dataDir, 'standby.signal'));
  await write(join(dataDir, 'recovery.signal'), '');
  return runDir;
}

async function waitFor<T>(
  check: () => Promise<T | undefined>,
  failure: () => Problem | undefined,
  deadline: Deadline,
): Promise<T> {
  const found = await poll(async () => (failure() === undefined ? check() : null), POLL_MS, deadline);
  if (found !== undefined && found !== null) return found;
  const operation = 'the recovery of the restored copy';
  if (deadline.signal.aborted) throw new KornakError(BACKUP_ERRORS.cancelled({ operation }));
  if (found === undefined) throw new KornakError(BACKUP_ERRORS.timedOut({ operation }));
  throw new KornakError(failure() ?? BACKUP_ERRORS.recoveryFailed({ detail: 'it exited' }));
}

/** A signal from outside says nothing about the backup, and neither does a failure after the copy became consistent. */
export function exitProblem({ kind, code, stderr }: ProgramResult, isConsistent: boolean): Problem {
  const signalled = /terminated by signal (?:9|15)\b|received \w+ shutdown request/.test(stderr);
  return signalled || (kind === 'exited' && code === null)
    ? BACKUP_ERRORS.scratchKilled()
    : BACKUP_ERRORS[isConsistent ? 'replayFailed' : 'recoveryFailed']({ detail: causeIn(stderr) });
}

function causeIn(log: string): string {
  const errors = [...log.matchAll(/(?:FATAL|PANIC|ERROR): +(?:\[\d+\]: )?(.*)/g)]
    .map(([, message = '']) => message)
    .filter((message) => !message.startsWith('the database system is'));
  return errors.length > 0 ? [...new Set(errors)].slice(-3).join('; ') : lastLines(log, 2) || 'it exited';
}
