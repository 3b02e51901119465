// One PostgreSQL server behind a PgBouncer in transaction mode, both without Kornak, in a network namespace of their own.
// An application that fails here too does not fail because of Kornak.
import { appendFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DEBIAN_BIN_DIR } from '../../src/local/cluster/product.ts';
import { launch } from '../../src/local/process/launch.ts';
import { AS_POSTGRES, findServerOwner, giveTo } from '../../src/local/process/postgres-account.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { Workspace } from '../cluster/workspace.ts';
import { type NamespaceHost, Network } from '../network/namespaces.ts';
import type { Application } from './application.ts';
import { connectionTo, Deployment } from './deployment.ts';

const PASSWORD = 'plain-password';

const PGBOUNCER = `[databases]
* = host=127.0.0.1 port=5432 auth_user=postgres
[pgbouncer]
listen_addr = 127.0.0.1
unix_socket_dir =
pool_mode = transaction
auth_type = scram-sha-256
ignore_startup_parameters = extra_float_digits
`;

export class PlainServer {
  readonly #workspace: Workspace;
  readonly #host: NamespaceHost;
  readonly #dir: string;

  static async create(): Promise<PlainServer> {
    const workspace = await Workspace.create(true);
    try {
      const [host] = (await Network.create(workspace.name, ['10.0.0.5'])).hosts;
      if (host === undefined) throw new Error('the network has no host');
      const server = new PlainServer(workspace, host);
      await server.#start();
      return server;
    } catch (error) {
      await workspace.remove();
      throw error;
    }
  }

  private constructor(workspace: Workspace, host: NamespaceHost) {
    this.#workspace = workspace;
    this.#host = host;
    this.#dir = join(workspace.dir, 'server');
  }

  /** Creates the application's database and its owner. */
  async deploy({ name, createsDatabases = false }: Application): Promise<Deployment> {
    await this.sql(`CREATE USER ${name} PASSWORD '${PASSWORD}' ${createsDatabases ? 'CREATEDB' : ''};
      CREATE DATABASE ${name} OWNER ${name}`);
    const login = { user: name, database: name, password: PASSWORD };
    const connection = connectionTo('127.0.0.1:5432', login, '127.0.0.1:6432');
    return Deployment.create(this.#host, join(this.#workspace.dir, name), connection);
  }

  /** Runs SQL as the superuser. */
  async sql(query: string, database = 'postgres'): Promise<string> {
    const psql = ['psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-h', this.#dir, '-U', 'postgres', database];
    return (await runChecked(psql, { input: query })).trim();
  }

  /** Writes a database as SQL without owners, and returns the file. */
  async dump(database: string): Promise<string> {
    const file = join(this.#dir, `${database}.sql`);
    await this.#asPostgres('pg_dump', '-h', this.#dir, '--no-owner', '-f', file, database);
    return file;
  }

  remove(): Promise<void> {
    return this.#workspace.remove();
  }

  async #start(): Promise<void> {
    const dir = this.#dir;
    await mkdir(dir);
    giveTo(findServerOwner(), dir);
    await this.#asPostgres('initdb', '-N', '-E', 'UTF8', '--locale=C.UTF-8', '--auth-host=scram-sha-256', 'data');
    await appendFile(join(dir, 'data/postgresql.conf'), `unix_socket_directories = '${dir}'\nmax_connections = 200\n`);
    await this.#asPostgres('pg_ctl', 'start', '-D', 'data', '-l', 'postgresql.log');
    await this.sql(`ALTER ROLE postgres PASSWORD '${PASSWORD}'`);
    await writeFile(join(dir, 'users.txt'), `"postgres" "${PASSWORD}"\n`);
    await writeFile(join(dir, 'pgbouncer.ini'), `${PGBOUNCER}auth_file = ${dir}/users.txt\n`);
    const command = [...this.#host.launchPrefix, ...AS_POSTGRES, 'pgbouncer', join(dir, 'pgbouncer.ini')];
    launch({ command, logFile: join(dir, 'pgbouncer.log'), orphanSignal: 'KILL' });
    await until('PgBouncer answers', () => this.#asPostgres('pg_isready', '-h', '127.0.0.1', '-p', '6432'));
  }

  #asPostgres(program: string, ...args: readonly string[]): Promise<string> {
    const prefix = [...this.#host.launchPrefix, ...AS_POSTGRES, 'env', '--chdir', this.#dir];
    return runChecked([...prefix, join(DEBIAN_BIN_DIR, program), ...args]);
  }
}
