// A directory beside the data in which the upgrade runs servers of its own. No client can reach them, and they run no jobs.
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { versionFacts } from '../../../core/basics/major-versions.ts';
import { isRecoveryParameter } from '../../../core/settings/recovery-parameters.ts';
import { writersOf } from '../../../postgres/jobs/context/copy-programs.ts';
import { confLine } from '../../../postgres/access/conf/postgresql-conf.ts';
import { inEffect, readSettings } from '../../../postgres/access/conf/read-settings.ts';
import { postmasterAtWork } from '../../../postgres/access/processes/find-postmaster.ts';
import { killServer, serverProcesses, signal } from '../../../postgres/access/processes/kill-server.ts';
import { confPathOf } from '../../../postgres/access/base/options.ts';
import { withConnection } from '../../../postgres/access/sql/sql-connection.ts';
import { deadlineIn, poll } from '../../../system/deadline.ts';
import { isAlive } from '../../../system/process-table.ts';
import { lastLines } from '../../../system/run-program.ts';
import { shellQuote } from '../../../system/shell-quote.ts';
import { ensureDirectory, exists, writeFileIfChanged } from '../../../system/write-file.ts';
import type { Query } from '../../feature.ts';
import { OWN_SOCKET_RULE } from '../../copies/access-rules.ts';
import { parked } from '../../copies/places.ts';
import { isolationSettings, type Parameters } from '../../copies/server-settings.ts';
import { createSocketDirectory, removeSocketDirectory } from '../../copies/socket-directory.ts';
import {
  deadlineFor,
  hasSucceeded,
  type Instance,
  postgresProgram,
  readAsPostgres,
  runAsPostgres,
} from '../../copies/instance.ts';
import type { UpgradingMember } from '../journal.ts';
import type { Template } from '../protocol.ts';
import { runTool, stepFailure } from './programs.ts';
import { removeTree } from '../../../system/file-tree.ts';

/** It only names a socket in a private directory. */
export const PORT = 1;
const POLL_MS = 10;
const STOP_MS = 60_000;
const KILL_MS = 5_000;
const SQL_MS = 3_600_000;
/** With the default max_locks_per_transaction, less a margin. */
const LOCKS_PER_SLOT = 50;
const SPARE_SLOTS = 16;
const ROUTINE_LINES = /^.*LOG: {2}(starting PostgreSQL|listening on|database system is shut down).*\n/gm;
/** These keep the member's values. The old server must retain its WAL, in case the upgrade is rolled back. */
const NOT_ISOLATED = new Set([
  'archive_mode',
  'wal_keep_size',
  'wal_keep_segments',
  'fsync',
  'shared_preload_libraries',
]);
/** For a directory whose WAL nobody needs. */
export const NO_ARCHIVE: Parameters = { archive_mode: 'off', wal_keep_size: '0' };

export class Workshop {
  readonly dir: string;
  readonly socketDir: string;
  readonly template: Template;
  /** The member's max_locks_per_transaction, as a multiple of its version's default. */
  readonly #locks: number;

  private constructor(dir: string, socketDir: string, template: Template, locks: number) {
    this.#locks = locks;
    this.dir = dir;
    this.socketDir = socketDir;
    this.template = template;
  }

  /** The member's settings are copied into one file, because their own files may move with the data directory. */
  static async open(local: Instance, template: Template): Promise<Workshop> {
    const { member, dataDir } = local;
    const dir = workshopOf(local);
    await closeWorkshop(local);
    await ensureDirectory(dir, member.runAs);
    const files = [confPathOf({ ...member.config().postgresql, dataDir }), join(dataDir, 'postgresql.auto.conf')];
    const own = inEffect((await Promise.all(files.map((file) => readSettings(file)))).flat());
    const locks =
      Number(own.get('max_locks_per_transaction')?.value) / versionFacts(local.binaries.majorVersion).locks || 1;
    const settings = [...own.values()]
      .filter(({ name }) => !isRecoveryParameter(name) && name !== 'external_pid_file')
      .map(({ name, value }) => `${confLine(name, value)}\n`);
    const texts = { 'member.conf': settings.join(''), 'hba.conf': OWN_SOCKET_RULE, 'empty.conf': '' };
    for (const [name, text] of Object.entries(texts))
      await writeFileIfChanged({ path: join(dir, name), mode: 0o600, owner: member.runAs }, text);
    return new Workshop(dir, await createSocketDirectory(local, dir), template, locks);
  }

  async initdb(local: Instance, dir: string, walDir?: string): Promise<void> {
    const { template } = this;
    const withoutChecksums = local.binaries.majorVersion >= 18 ? ['--no-data-checksums'] : [];
    const args = [
      `--pgdata=${dir}`,
      `--username=${template.superuser}`,
      `--encoding=${template.encoding}`,
      '--locale=C',
      `--lc-collate=${template.collate}`,
      `--lc-ctype=${template.ctype}`,
      `--wal-segsize=${template.segment_mb}`,
      '--auth=reject',
      '--no-sync',
      ...(template.has_checksums ? ['--data-checksums'] : withoutChecksums),
      ...(template.has_group_access ? ['--allow-group-access'] : []),
      ...(walDir === undefined ? [] : [`--waldir=${walDir}`]),
    ];
    await runTool(local, 'initdb', { args, fills: this.dir });
  }

  /** For `pg_ctl -o`. pg_upgrade limits their length, so a setting is on the command line only if it must override ALTER SYSTEM. */
  async options(local: Instance, dir: string, more: Parameters = {}): Promise<string> {
    const settings = {
      include: 'member.conf',
      ...Object.fromEntries(Object.entries(isolationSettings(local)).filter(([name]) => !NOT_ISOLATED.has(name))),
      // A background worker could change a table after the replicas have stopped.
      max_worker_processes: '0',
      max_locks_per_transaction: String(Math.ceil(this.#locks * versionFacts(local.binaries.majorVersion).locks)),
      ...this.#lockTableSettings(local),
      max_slot_wal_keep_size: '-1',
      default_tablespace: '',
      temp_tablespaces: '',
      cluster_name: 'kornak-upgrade',
      data_directory: dir,
      hba_file: join(this.dir, 'hba.conf'),
      ident_file: join(this.dir, 'empty.conf'),
      unix_socket_directories: this.socketDir,
      port: String(PORT),
      ...more,
    };
    const path = join(this.dir, `${local.binaries.majorVersion}.conf`);
    const lines = Object.entries(settings).map(([name, value]) => `${confLine(name, value)}\n`);
    await writeFileIfChanged({ path, mode: 0o600, owner: local.member.runAs }, lines.join(''));
    const altered = inEffect(await readSettings(join(dir, 'postgresql.auto.conf')));
    const overrides = Object.entries(settings).filter(([name]) => altered.has(name));
    return [['config_file', path], ...overrides].map((pair) => `-c ${shellQuote(pair.join('='))}`).join(' ');
  }

  /**
   * pg_dump locks every table of a database. The lock table also grows with the slots for autovacuum workers, none of which runs here.
   * A higher max_locks_per_transaction would be written to the WAL, and stop the replicas' replay after a rollback.
   */
  #lockTableSettings({ binaries }: Instance): Parameters {
    const slots = SPARE_SLOTS + Math.ceil((this.template.locked_relations ?? 0) / (this.#locks * LOCKS_PER_SLOT));
    return { [binaries.majorVersion >= 18 ? 'autovacuum_worker_slots' : 'autovacuum_max_workers']: String(slots) };
  }

  /** Returns the reason if the server does not start. */
  async start(local: Instance, dir: string, options: string): Promise<string | undefined> {
    const log = join(this.dir, 'server.log');
    await rm(log, { force: true });
    const args = ['start', '--wait', '-D', dir, '-l', log, '-o', options];
    const result = await runAsPostgres(local, { program: postgresProgram(local, 'pg_ctl'), args, fills: this.dir });
    local.signal.throwIfAborted();
    if (hasSucceeded(result)) return undefined;
    return lastLines(((await readAsPostgres(local, log)) ?? result.stderr).replaceAll(ROUTINE_LINES, ''), 12);
  }

  /** Runs `work` while a server is running, and shuts it down. */
  async withServer<T>(local: Instance, dir: string, options: string, work: () => Promise<T>): Promise<T> {
    try {
      const failure = await this.start(local, dir, options);
      if (failure !== undefined) throw stepFailure(local, `PostgreSQL did not start in ${dir}: ${failure}`);
      return await work();
    } finally {
      await stopServer(local, dir);
    }
  }

  sql<T>(local: Instance, database: string, work: (query: Query) => Promise<T>, budgetMs = SQL_MS): Promise<T> {
    const place = { host: this.socketDir, port: PORT, database, login: { username: this.template.superuser } };
    const deadline = deadlineFor(local, budgetMs);
    return withConnection(place, 'upgrade', deadline, async (connection) => {
      await connection.query('SET statement_timeout = 0', deadline);
      return work((text, values = []) => connection.query({ text, values: [...values] }, deadline));
    });
  }
}

function workshopOf({ dataDir }: UpgradingMember): string {
  return parked(dataDir, 'upgrade-work');
}

/** Cleanly, if possible. Cannot be cancelled. */
export async function stopServer(local: UpgradingMember, dir: string): Promise<void> {
  const { clock } = local.context;
  const postmaster = postmasterAtWork(dir);
  if (postmaster !== undefined && signal(postmaster.pid, 'SIGINT'))
    await poll(() => (isAlive(postmaster) ? undefined : true), POLL_MS, deadlineIn(clock, STOP_MS));
  if (!(await killServer(dir, postmaster, deadlineIn(clock, KILL_MS))))
    throw stepFailure(local, `the processes in ${dir} survived SIGKILL`);
}

/** Ends what this or an earlier feature host has started, including the servers in `others`, and removes the directory. */
export async function closeWorkshop(local: UpgradingMember, others: readonly string[] = []): Promise<void> {
  const dir = workshopOf(local);
  if (!(await exists(dir))) return;
  const inside = (await readdir(dir)).filter((name) => name.endsWith('-data')).map((name) => join(dir, name));
  const servers = [...others, ...inside];
  const killPrograms = (): true | undefined => {
    const writers = writersOf(dir);
    const spared = new Set(servers.flatMap((each) => serverProcesses(each, undefined)).map(({ pid }) => pid));
    const programs = writers.filter(({ pid }) => !spared.has(pid));
    for (const { pid } of programs) signal(pid, 'SIGKILL');
    return programs.length === 0 || undefined;
  };
  if ((await poll(killPrograms, POLL_MS, deadlineIn(local.context.clock, KILL_MS))) === undefined)
    throw stepFailure(local, 'pg_upgrade survived SIGKILL');
  for (const each of servers) await stopServer(local, each);
  await removeSocketDirectory(local, dir);
  await removeTree(dir);
}
