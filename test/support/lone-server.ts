// One PostgreSQL server without an agent or etcd, on which the restore and dump features run in the test's process.
import { appendFileSync, existsSync } from 'node:fs';
import { Client } from 'pg';
import { onTestFinished } from 'vitest';
import type { Context, Task } from '../../src/features/dump/tools.ts';
import type { Query, SqlOptions } from '../../src/features/feature.ts';
import type { Instance } from '../../src/features/copies/instance.ts';
import { LoopDisk } from '../../lab/faults/loop-disk.ts';
import { DEBIAN_MAJOR } from '../../src/local/cluster/product.ts';
import { AS_POSTGRES, findServerOwner } from '../../src/local/process/postgres-account.ts';
import { run, runChecked } from '../../src/local/process/run.ts';
import { view } from './core-builders.ts';
import { binDirOf } from './postgres-versions.ts';
import { realClock } from './real-clock.ts';
import { directoryUntil, scratchDirectory } from './restores.ts';

export interface Address {
  readonly host: string;
  readonly port: number;
  readonly user?: string;
  readonly password?: string;
  readonly database?: string;
}

/** Registers work for the end of the test or program. The last one registered runs first. */
export type OnEnd = (cleanUp: () => void | Promise<void>) => void;

/** Unless a test sets `listen_addresses` and `port`, this only names the server's socket. */
const PORT = 5432;

export const TASK: Task = {
  signal: new AbortController().signal,
  progress: () => undefined,
  confirm: () => Promise.resolve(),
  passPointOfNoReturn: () => Promise.resolve(),
};

export async function withQuery<T>(address: Address, work: (query: Query) => Promise<T>): Promise<T> {
  const client = new Client({ user: 'postgres', database: 'postgres', ...address });
  await client.connect();
  try {
    return await work(
      async (text, values = []) => (await client.query<Record<string, unknown>>(text, [...values])).rows ?? [],
    );
  } finally {
    await client.end();
  }
}

/** The column `value` of the first row, as text. */
export async function valueAt(address: Address, statement: string): Promise<string> {
  return String((await withQuery(address, (query) => query(statement)))[0]?.['value']);
}

/** A file system of its own, until the current test ends. */
export function smallDisk(sizeMiB: number): string {
  const dir = scratchDirectory();
  const disk = new LoopDisk(`${dir}/image`, `${dir}/disk`, 'postgres', { sizeMiB });
  onTestFinished(() => disk.dispose());
  return disk.path;
}

export class LoneServer {
  readonly dir: string;
  readonly target: Address;
  readonly version: number;
  readonly dataDir: string;
  readonly archiveCommand: string;
  /** The member's pgBackRest repository. It is configured once a test has created it. */
  readonly repository: string;
  /** The fields of a restore request that name the base backup. */
  readonly source: { readonly from_basebackup: string; readonly wal_archive: string };

  /** By default, it stops when the current test ends. */
  static async start(
    version = DEBIAN_MAJOR,
    dataDir?: string,
    parameters: Readonly<Record<string, string>> = {},
    onEnd: OnEnd = onTestFinished,
  ): Promise<LoneServer> {
    const dir = directoryUntil(onEnd, ['archive', 'state']);
    const server = new LoneServer(dir, version, dataDir, Number(parameters['port'] ?? PORT));
    await server.run('initdb', '-N', '-U', 'postgres', '-E', 'UTF8', '--wal-segsize=1', '-D', server.dataDir);
    const settings = {
      listen_addresses: '',
      unix_socket_directories: server.dir,
      archive_mode: 'on',
      archive_command: server.archiveCommand,
      fsync: 'off',
      ...parameters,
    };
    const lines = Object.entries(settings).map(([name, text]) => `${name} = '${text}'\n`);
    appendFileSync(`${server.dataDir}/postgresql.conf`, lines.join(''));
    onEnd(async () => void (await run(server.#command('pg_ctl', 'stop', '-mi', '-D', server.dataDir))));
    await server.pgCtl('start');
    return server;
  }

  private constructor(dir: string, version: number, dataDir: string | undefined, port: number) {
    this.dir = dir;
    this.archiveCommand = `cp %p ${dir}/archive/%f`;
    this.repository = `${dir}/repository`;
    this.source = { from_basebackup: `${dir}/base`, wal_archive: `${dir}/archive` };
    this.target = { host: this.dir, port };
    this.version = version;
    this.dataDir = dataDir ?? `${this.dir}/data`;
  }

  #command(program: string, ...args: readonly string[]): readonly string[] {
    return [...AS_POSTGRES, `${binDirOf(this.version)}/${program}`, ...args];
  }

  /** Runs one of PostgreSQL's programs, which connects to this server. */
  run(program: string, ...args: readonly string[]): Promise<string> {
    return runChecked(this.#command(program, ...args), {
      env: { PGHOST: this.dir, PGPORT: String(this.target.port), PGUSER: 'postgres' },
    });
  }

  pgCtl(action: string): Promise<string> {
    return this.run('pg_ctl', action, '-w', '-D', this.dataDir, '-l', `${this.dir}/log`);
  }

  takeBaseBackup(): Promise<string> {
    return this.run('pg_basebackup', '-D', this.source.from_basebackup, '-Ft', '-z', '-N', '--checkpoint=fast');
  }

  sql(statement: string, database = 'postgres'): Promise<string> {
    return valueAt({ ...this.target, database }, statement);
  }

  /** `systemId` is the value of the cluster's /initialize key. */
  restoreHost(parameters: Readonly<Record<string, string>> = {}, systemId?: string): Instance {
    const context = this.#context(parameters, systemId);
    const binaries = { dir: binDirOf(this.version), majorVersion: this.version };
    const { member, signal } = context;
    return { context, member, dataDir: this.dataDir, binaries, signal } as unknown as Instance;
  }

  dumpContext(path: string): Context {
    const lock = { lost: new AbortController().signal, release: () => Promise.resolve() };
    const settings = () => ({ path, retention: 7, timeoutMs: 120_000 });
    return { ...this.#context({}), settings, keys: { hold: () => Promise.resolve(lock) } } as unknown as Context;
  }

  #context(parameters: Readonly<Record<string, string>>, systemId?: string) {
    const owner = findServerOwner();
    const address = this.target;
    const logins = { superuser: { username: 'postgres' }, replication: { username: 'replicator' } };
    const postgresql = { dataDir: this.dataDir, database: 'postgres', parameters, byRole: { replica: {} }, ...logins };
    const cluster = { view: view({ initialize: { value: systemId, revision: 0 } }) };
    const member = {
      dataDir: this.dataDir,
      binDir: binDirOf(this.version),
      runAs: owner && { ...owner, user: 'postgres' },
      config: () => ({ postgresql }),
      status: () => ({ isPrimary: true }),
      server: () => address,
      sql: <T>({ database = 'postgres' }: SqlOptions, work: (query: Query) => Promise<T>) =>
        withQuery({ ...address, database }, work),
    };
    return {
      scope: 'demo',
      name: 'a',
      dir: `${this.dir}/state`,
      clock: realClock,
      signal: new AbortController().signal,
      log: { log: (_: string, text: string) => console.error(text) },
      sources: () => ({
        local: existsSync(this.repository) ? { kornak: { backup: { repository: { path: this.repository } } } } : {},
        shared: {},
      }),
      publish: () => undefined,
      keysOf: () => ({ get: () => undefined, list: () => [] }),
      cluster: () => cluster,
      dcs: { read: () => Promise.resolve(cluster) },
      member,
    };
  }
}
