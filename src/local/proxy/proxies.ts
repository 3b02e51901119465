// HAProxy, PgBouncer and a router in front of a running cluster, set up with kornakctl as a user would.
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import type { Member } from '../cluster/member.ts';
import { KORNAK, type Product } from '../cluster/product.ts';
import { ETCD_USER } from '../etcd/etcd-login.ts';
import { LOOPBACK } from '../network/host.ts';
import type { Program } from '../process/launch.ts';
import { findServerOwner, giveTo } from '../process/postgres-account.ts';
import { run, runChecked } from '../process/run.ts';
import { until } from '../wait.ts';
import type { SqlTarget } from '../writer/session.ts';
import { ProxyProgram } from './proxy-program.ts';

export interface ProxyPorts {
  readonly write: number;
  readonly read: number;
  readonly stats: number;
  readonly pgbouncer: number;
}

export interface ProxiesOptions {
  /** The directory for their files. Its name is the router's name. */
  readonly dir: string;
  readonly scope: string;
  readonly etcdEndpoints: readonly string[];
  readonly etcdPassword?: string;
  /** Its file and its superuser are used to set up the proxies. */
  readonly member: Pick<Member, 'file' | 'target'>;
  readonly ports: ProxyPorts;
  /** PgBouncer connects to the primary through an included file, instead of through HAProxy. */
  readonly isDirect?: boolean;
  /** The authentication file of a PgBouncer that already serves this cluster. */
  readonly authFile?: string;
  /** Further flags for `kornakctl pgbouncer generate`. */
  readonly pgbouncerFlags?: Readonly<Record<string, string>>;
  /** Whose kornakctl generates their configuration. */
  readonly product?: Product;
  readonly onStart?: (program: Program) => void;
}

export class Proxies {
  readonly haproxy: ProxyProgram;
  readonly pgbouncer: ProxyProgram;
  readonly router: ProxyProgram;
  readonly name: string;
  readonly ports: ProxyPorts;
  readonly socket: string;
  readonly authFile: string;
  readonly databasesFile: string;
  readonly #options: ProxiesOptions;

  constructor(options: ProxiesOptions) {
    const { dir, ports, onStart } = options;
    this.#options = options;
    this.name = dir.slice(dir.lastIndexOf('/') + 1);
    this.ports = ports;
    this.socket = join(dir, 'haproxy.sock');
    this.authFile = options.authFile ?? join(dir, 'userlist.txt');
    this.databasesFile = join(dir, 'databases.ini');
    this.haproxy = new ProxyProgram({ name: 'haproxy', file: join(dir, 'haproxy.cfg'), port: ports.write, onStart });
    const ini = join(dir, 'pgbouncer.ini');
    this.pgbouncer = new ProxyProgram({ name: 'pgbouncer', file: ini, port: ports.pgbouncer, onStart });
    this.router = new ProxyProgram({ name: 'router', file: join(dir, 'router.yml'), onStart });
  }

  /** The superuser's login through one of the ports. */
  target(port: Exclude<keyof ProxyPorts, 'stats'>): SqlTarget {
    return { ...this.#options.member.target, name: port, host: LOOPBACK, port: this.ports[port] };
  }

  /** Resolves when the router reports both proxies without a problem. */
  async start(signal?: AbortSignal): Promise<void> {
    await this.startWithoutRouter();
    await this.router.start();
    await until('the router reports both proxies', async () => signal?.aborted === true || this.isHealthy());
    signal?.throwIfAborted();
  }

  async startWithoutRouter(): Promise<void> {
    await this.configure();
    await Promise.all([this.haproxy.start(), this.pgbouncer.start()]);
  }

  async configure(): Promise<void> {
    const { dir } = this.#options;
    await mkdir(dir, { recursive: true, mode: 0o700 });
    giveTo(findServerOwner(), dir);
    await rm(this.databasesFile, { force: true });
    await Promise.all([this.#configureHaproxy(), this.#configurePgbouncer()]);
    await writeFile(this.router.file, JSON.stringify(await this.#routerConfig(), null, 2), { mode: 0o600 });
  }

  /** The `kornak.routing` settings for these proxies. */
  async settings(): Promise<JsonRecord> {
    const [, username, , password] = (await readFile(this.authFile, 'utf8')).split('"');
    const file = this.#options.isDirect === true ? { databases_file: this.databasesFile } : {};
    return {
      haproxy: { socket: this.socket },
      pgbouncer: { host: LOOPBACK, port: this.ports.pgbouncer, username, password, ...file },
    };
  }

  /** This router's entries in `kornakctl routing status`. */
  async status(): Promise<readonly JsonRecord[]> {
    const { stdout } = await run(KORNAK.ctl(this.#options.member.file, 'routing', 'status', '--json'));
    const { proxies } = JSON.parse(stdout) as { proxies: readonly unknown[] };
    return proxies.filter(isRecord).filter(({ router }) => router === this.name);
  }

  async isHealthy(): Promise<boolean> {
    const status = await this.status();
    return status.filter(({ state }) => state === 'ok').length === 2 && status.some(({ isReady }) => isReady === true);
  }

  async stop(): Promise<void> {
    await this.router.stop();
    await Promise.all([this.haproxy.stop(), this.pgbouncer.stop()]);
  }

  async #configureHaproxy(): Promise<void> {
    const { write, read, stats } = this.ports;
    const flags = { bind: LOOPBACK, 'write-port': write, 'read-port': read, 'stats-port': stats };
    // The connection limit fits the usual limit of 1024 open files.
    const text = await this.#generate('haproxy', { ...flags, socket: this.socket, user: '', 'max-connections': 400 });
    await writeFile(this.haproxy.file, text);
  }

  async #configurePgbouncer(): Promise<void> {
    const { write, pgbouncer } = this.ports;
    const route =
      this.#options.isDirect === true ? { 'databases-file': this.databasesFile } : { 'haproxy-port': write };
    const flags = { bind: LOOPBACK, port: pgbouncer, 'socket-dir': '', 'auth-file': this.authFile, ...route };
    const text = await this.#generate('pgbouncer', { ...flags, ...this.#options.pgbouncerFlags }, '--create-auth');
    // The lab's clients send `options` to override PGOPTIONS, which PgBouncer 1.18 would reject.
    await writeFile(this.pgbouncer.file, `${text}ignore_startup_parameters = extra_float_digits,options\n`);
  }

  #generate(proxy: string, flags: Readonly<Record<string, string | number>>, ...more: string[]): Promise<string> {
    const { file, target } = this.#options.member;
    const args = Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, String(value)]);
    const env = { PGUSER: target.user, PGPASSWORD: target.password };
    return runChecked((this.#options.product ?? KORNAK).ctl(file, proxy, 'generate', ...args, ...more), { env });
  }

  async #routerConfig(): Promise<JsonRecord> {
    const { dir, scope, etcdEndpoints, etcdPassword } = this.#options;
    const login = etcdPassword === undefined ? {} : { username: ETCD_USER, password: etcdPassword };
    return {
      scope,
      name: this.name,
      etcd3: { hosts: etcdEndpoints.map((endpoint) => new URL(endpoint).host), ...login },
      kornak: { state_dir: join(dir, 'state'), routing: await this.settings() },
    };
  }
}
