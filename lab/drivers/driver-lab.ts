// Real drivers on the installed cluster, each with the settings that `kornakctl connect` prints on a node.
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import type { SyncMode } from '../cluster/member-config.ts';
import { InstalledCluster, type InstallOptions } from '../installed/cluster.ts';
import type { InstalledNode } from '../installed/node.ts';
import { httpStatus, startHaproxy } from '../proxy/host-haproxy.ts';
import type { DriverName } from '../../src/client/connect/choices.ts';
import { type WayIn, WAYS_IN } from '../../src/client/connect/haproxy-text.ts';
import { RETRIES_SYSCTL } from '../../src/client/connect/recipe.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until, withTimeout } from '../../src/local/wait.ts';
import { shellCommand } from '../../src/system/shell-quote.ts';
import { type ClientCommand, DriverClient } from './client.ts';
import { buildClient } from './programs.ts';
import { DriverWriter } from './writer.ts';
import { missingRows } from '../../src/local/writer/missing-rows.ts';

/** More compilers and interpreters at once would starve the cluster. */
const STARTS_AT_ONCE = 3;
const FIRST_ANSWER_MS = 60_000;
export const VIRTUAL_IP = '10.0.0.100';
/** The pools of all drivers together need more than the default of 100 connections. */
const PARAMETERS = { max_connections: 200 };

/** With `request`, every driver sends the same statement with one parameter, and prepares it if it normally would. */
export const REQUEST_FUNCTION =
  "CREATE FUNCTION request(query text, OUT result text) LANGUAGE plpgsql AS 'BEGIN EXECUTE query INTO result; END'";
const SCHEMA = `CREATE TABLE writes (id uuid PRIMARY KEY); ${REQUEST_FUNCTION}`;

export interface ClientChoice {
  readonly driver: DriverName;
  /** For `kornakctl connect`. */
  readonly flags?: readonly string[];
  /** Runs on a machine with the sysctl that the command's warning names. */
  readonly hasSysctl?: boolean;
}

export interface DriverLabOptions extends InstallOptions {
  readonly loadBalancer?: string;
  /** The default is true, unless the caller runs a `loadBalancer`. */
  readonly hasVirtualIp?: boolean;
  /** Replaces setup's default. */
  readonly synchronousMode?: SyncMode | undefined;
  /** Added to the cluster file. */
  readonly more?: string;
  /** Another build of Kornak. */
  readonly checkout?: string | undefined;
}

export class DriverLab {
  readonly cluster: InstalledCluster;
  readonly #built = new Map<string, ClientCommand>();
  readonly #running: { stop(): void }[] = [];

  static async create(
    { loadBalancer, more = '', checkout, synchronousMode, ...options }: DriverLabOptions = {},
    parameters: Readonly<Record<string, string>> = {},
  ): Promise<DriverLab> {
    const { hasVirtualIp = loadBalancer === undefined } = options;
    const proxy = { virtual_ip: hasVirtualIp ? VIRTUAL_IP : undefined, load_balancer: loadBalancer };
    const postgresql = { synchronous_mode: synchronousMode, parameters: { ...PARAMETERS, ...parameters } };
    const file = `proxy: ${JSON.stringify(proxy)}\npostgresql: ${JSON.stringify(postgresql)}\n${more}`;
    const cluster = await InstalledCluster.create(file, checkout, options);
    try {
      await runChecked([...cluster.otherApp.enter, 'sysctl', RETRIES_SYSCTL]);
      if (hasVirtualIp)
        await until('the virtual IP answers', () => cluster.sql(cluster.url(VIRTUAL_IP, 5000), 'SELECT 1'));
      await cluster.sql(cluster.url((await cluster.primary()).address, 5000), SCHEMA);
      return new DriverLab(cluster);
    } catch (error) {
      await cluster.remove();
      throw error;
    }
  }

  private constructor(cluster: InstalledCluster) {
    this.cluster = cluster;
  }

  printed({ driver, flags = [] }: ClientChoice): Promise<string> {
    const node = this.cluster.nodes.find(({ isOn }) => isOn) ?? this.cluster.at('pg1');
    return node.run(
      shellCommand('kornakctl', 'connect', '--driver', driver, '--ca-file', this.cluster.caFile, ...flags),
    );
  }

  async build(choice: ClientChoice): Promise<ClientCommand> {
    const { app, otherApp, password } = this.cluster;
    const { driver, flags = [], hasSysctl = false } = choice;
    const name = [driver, ...flags].join(' ');
    const dir = await mkdtemp(join(this.cluster.dir, `${name.replaceAll(/\W+/g, '-')}-`));
    const command = await buildClient(driver, await this.printed(choice), dir);
    const { launchPrefix } = hasSysctl ? otherApp : app;
    return { name, dir, command: [...launchPrefix, ...command], env: { PGPASSWORD: password } };
  }

  async start(command: ClientCommand): Promise<DriverClient> {
    const client = await DriverClient.start(command);
    this.#running.push(client);
    return client;
  }

  /** Returns clients that have answered one request. */
  async connect(choices: readonly ClientChoice[]): Promise<readonly DriverClient[]> {
    const clients: DriverClient[] = [];
    const waiting = choices.entries();
    const work = async (): Promise<void> => {
      for (const [index, choice] of waiting) {
        const command = this.#built.get(JSON.stringify(choice)) ?? (await this.build(choice));
        this.#built.set(JSON.stringify(choice), command);
        const client = await this.start(command);
        await withTimeout(client.request('SELECT 1'), FIRST_ANSWER_MS);
        clients[index] = client;
      }
    };
    await Promise.all(Array.from({ length: STARTS_AT_ONCE }, work));
    return clients;
  }

  write(
    client: DriverClient,
    lineFor = (id: string) => `INSERT INTO writes VALUES ('${id}') RETURNING 1`,
    pauseMs?: number,
  ): DriverWriter {
    const writer = new DriverWriter(client, lineFor, pauseMs);
    this.#running.push(writer);
    return writer;
  }

  /** The acknowledged ids that the primary, or the server `on`, does not have. */
  async lost(writers: readonly DriverWriter[], table = 'writes', on?: InstalledNode): Promise<readonly string[]> {
    const ids = writers.flatMap(({ acknowledged }) => acknowledged.map(({ id }) => id));
    const primary = on ?? (await this.cluster.primary());
    return missingRows(ids, (await primary.sql(`SELECT id FROM ${table}`)).split('\n'));
  }

  /** Gives `node` the primary and the virtual IP. Returns the flags for a host list that starts with it. */
  async concentrateOn(node: InstalledNode): Promise<readonly string[]> {
    await this.cluster.lead(node);
    return this.routeThrough(node);
  }

  /** Gives `node` the virtual IP. Returns the flags for a host list that starts with it. */
  async routeThrough(node: InstalledNode): Promise<readonly string[]> {
    const { cluster } = this;
    const others = cluster.nodes.filter((each) => each !== node);
    await until(`only ${node.name} has the virtual IP`, async () => {
      const holders = await cluster.holdersOf(VIRTUAL_IP);
      for (const other of others) if (holders.includes(other)) await other.stop('kornak-keepalived');
      return holders.length === 1 && holders[0] === node;
    });
    await until('the virtual IP answers', () => cluster.sql(cluster.url(VIRTUAL_IP, 5000), 'SELECT 1'));
    for (const other of others) await other.start('kornak-keepalived');
    return ['--host', [node, ...others].map(({ address }) => address).join(',')];
  }

  /** Runs the printed local proxy, which prefers `node`, until `stopClients`. Returns the flags for its clients. */
  async startLocalProxy(node: InstalledNode): Promise<readonly string[]> {
    const { cluster } = this;
    for (const way of WAYS_IN)
      await until(`${node.name} reports /${way} as open`, async () => (await this.healthStatus(node, way)) === 200);
    const config = await node.run(`kornakctl connect --local-proxy --host ${node.name}`);
    const proxy = await startHaproxy(cluster.app, config, join(cluster.dir, 'local-proxy'));
    this.#running.push({ stop: () => proxy.signal('SIGKILL') });
    await until('the local proxy answers', () => cluster.sql(cluster.url('127.0.0.1', 5000), 'SELECT 1'));
    return ['--local-proxy'];
  }

  healthStatus({ address }: InstalledNode, way: WayIn): Promise<number> {
    return httpStatus(this.cluster.app, `http://${address}:5002/${way}`);
  }

  /** Sends a command, such as PAUSE, to the console of every PgBouncer. */
  async sendToPools(command: string): Promise<void> {
    const psql = shellCommand('psql', '-X', '-p', '6432', '-U', 'pgbouncer', '-c', command);
    const script = `setpriv --reuid=postgres --regid=postgres --init-groups ${psql}`;
    await Promise.all(this.cluster.nodes.map((node) => node.run(script)));
  }

  stopClients(): void {
    for (const each of this.#running.splice(0)) each.stop();
  }

  async remove(): Promise<void> {
    this.stopClients();
    await this.cluster.remove();
  }
}
