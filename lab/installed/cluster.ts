// The cluster that setup installs, on three machines without systemd or SSH, and two for applications.
import { readFileSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { Workspace } from '../cluster/workspace.ts';
import { newerPrograms } from '../debian/newer-programs.ts';
import { selectedDebian } from '../machines/images.ts';
import { machineAddress } from '../machines/machines.ts';
import type { LinkQuality } from '../network/frame-schedule.ts';
import { type NamespaceHost, namespacesMissing, Network } from '../network/namespaces.ts';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { programsMissing } from '../process/programs-missing.ts';
import { run, runChecked, type RunOptions, type RunResult } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { InstalledNode } from './node.ts';
import { installPatroni, type PatroniTimings } from './patroni.ts';

const NAMES = ['pg1', 'pg2', 'pg3'];
export const OTHER_APP_ADDRESS = '10.0.0.6';
const ROUTED_ADDRESSES = ['10.0.1.11', '10.0.2.12', '10.0.3.13'];
const HEALTHY_WITHIN_MS = 120_000;
const LOG_DIR = join(PACKAGE_ROOT, 'build/results/installed');

/** What `setup apply` does after the cluster has formed. */
const CREATE_USER = `kornakctl database create shop --force
kornakctl user create shop --database shop --access owner --password-file shop.secrets/users/shop.password --force`;
const CREATE_AUTH = `export PGPASSWORD=$(cat shop.secrets/superuser.password) PGSSLMODE=verify-full PGSSLROOTCERT=/etc/kornak/tls/ca.crt
kornakctl pgbouncer generate --create-auth --auth-file /etc/kornak/secrets/pgbouncer-users.txt`;

export interface InstallOptions {
  /** Patroni replaces the agents. */
  readonly patroni?: PatroniTimings | undefined;
  /** Puts each machine's PostgreSQL on a block device of this size. */
  readonly volumeMB?: number;
  /** Gives each node a subnet of its own, behind a router. A virtual IP works only if it is listed here. */
  readonly routed?: { readonly floating: readonly string[] } | undefined;
  /** Delays and loses packets, and allows `network.pause`. Not together with `routed`. */
  readonly links?: LinkQuality;
  /** The largest packet on those `links`. */
  readonly mtu?: number;
  /** Runs when the machines have their files, before their first boot. */
  readonly beforeBoot?: (cluster: InstalledCluster) => Promise<void>;
  /** The secrets that the cluster file names. */
  readonly secrets?: Readonly<Record<string, string>>;
}

interface ListedMember {
  readonly name: string;
  readonly role: string;
  readonly state: string;
}

/** Returns why the cluster cannot run here, or undefined if it can. */
export function installedMissing(): string | undefined {
  const programs = ['etcd', 'haproxy', 'pgbouncer', 'keepalived', 'nft', 'curl', 'psql', 'pg_lsclusters', 'pgrep'];
  return programsMissing(...programs) ?? namespacesMissing();
}

function createNetwork(name: string, { routed, links, mtu }: InstallOptions): Promise<Network> {
  const apps = [OTHER_APP_ADDRESS, machineAddress('ops')];
  if (routed !== undefined) return Network.createRouted(name, [...apps, ...ROUTED_ADDRESSES], routed.floating);
  const addresses = [...apps, ...NAMES.map(machineAddress)];
  return links === undefined ? Network.create(name, addresses) : Network.createSlow(name, addresses, links, mtu);
}

export class InstalledCluster {
  readonly network: Network;
  readonly nodes: readonly InstalledNode[];
  /** The application's machine, 10.0.0.5. It sees this computer's files. */
  readonly app: NamespaceHost;
  /** A second one, for clients that need other kernel settings. */
  readonly otherApp: NamespaceHost;
  /** Has cluster.yml and shop.secrets. */
  readonly dir: string;
  readonly caFile: string;
  readonly #workspace: Workspace;

  /**
   * The guide's cluster, with the database and user `shop`. `more` is added to its cluster file. `checkout` has Kornak.
   * With KORNAK_TEST_DEBIAN=13, it runs Debian 13's etcd, proxies and pgBackRest.
   */
  static async create(more = '', checkout = PACKAGE_ROOT, options: InstallOptions = {}): Promise<InstalledCluster> {
    const workspace = await Workspace.create(true);
    let cluster: InstalledCluster | undefined;
    try {
      cluster = new InstalledCluster(workspace, await createNetwork(workspace.name, options));
      await cluster.#install(more, resolve(checkout), options);
      return cluster;
    } catch (error) {
      await (cluster ?? workspace).remove();
      throw error;
    }
  }

  private constructor(workspace: Workspace, network: Network) {
    const [otherApp, app, ...hosts] = network.hosts;
    if (app === undefined || otherApp === undefined) throw new Error('the network has no host');
    this.network = network;
    this.app = app;
    this.otherApp = otherApp;
    this.nodes = hosts.map((host, index) => new InstalledNode(`pg${index + 1}`, host, network, workspace.dir));
    this.dir = workspace.dir;
    this.caFile = join(workspace.dir, 'shop.secrets/ca.crt');
    this.#workspace = workspace;
  }

  /** That of the user `shop`. */
  get password(): string {
    return readFileSync(join(this.dir, 'shop.secrets/users/shop.password'), 'utf8').trim();
  }

  at(name: string): InstalledNode {
    const node = this.nodes.find((each) => each.name === name);
    if (node === undefined) throw new Error(`the cluster has no node named ${name}`);
    return node;
  }

  /** Runs a program on the application's machine, with the password in PGPASSWORD. */
  onApp(command: readonly string[], options: RunOptions = {}): Promise<RunResult> {
    return run([...this.app.enter, ...command], { ...options, env: { PGPASSWORD: this.password, ...options.env } });
  }

  /** A libpq URL for one address, without the keepalives that `kornakctl connect` prints. */
  url(address: string, port: number): string {
    return `postgresql://shop@${address}:${port}/shop?sslmode=verify-full&sslrootcert=${this.caFile}&connect_timeout=10`;
  }

  /** Runs SQL as the application. A failure rejects. */
  async sql(url: string, query: string): Promise<string> {
    const { code, stdout, stderr } = await this.onApp(['psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', url], {
      input: query,
    });
    if (code !== 0) throw new Error(`"${query}" failed: ${stderr}`);
    return stdout.trim();
  }

  /** The body of a successful answer of a node's REST API, as the application's machine gets it. */
  api({ address }: InstalledNode, path: string): Promise<string> {
    const curl = ['curl', '-sSf', '--max-time', '5', '--noproxy', '*', '--cacert', this.caFile];
    return runChecked([...this.app.enter, ...curl, `https://${address}:8008${path}`]);
  }

  primary(): Promise<InstalledNode> {
    return until('a node is the primary', () => this.#findPrimary(), HEALTHY_WITHIN_MS);
  }

  /** Waits until every node that is on streams from the primary, at least one synchronously (in quorum mode all), and leads clients to it. Returns the primary. */
  healthy(): Promise<InstalledNode> {
    const check = async (): Promise<InstalledNode | undefined> => {
      const primary = await this.#protectedPrimary();
      if (primary === undefined) return undefined;
      const urls = this.nodes.flatMap(({ isOn, address }) =>
        isOn ? [this.url(address, 5000), this.url(address, 6432)] : [],
      );
      for (const url of urls) if ((await this.sql(url, 'SELECT pg_is_in_recovery()')) !== 'f') return undefined;
      return primary;
    };
    return until('the cluster is healthy', check, HEALTHY_WITHIN_MS);
  }

  /** Makes `node` the primary. If another node is the one named synchronous standby, that one stops for a moment. */
  async lead(node: InstalledNode): Promise<void> {
    const primary = await this.healthy();
    if (primary === node) return;
    const standby = (await this.members(primary)).find(({ role }) => role === 'sync_standby')?.name ?? node.name;
    if (standby !== node.name) {
      await this.at(standby).stop('kornak');
      const isChosen = ({ name, role }: ListedMember): boolean => name === node.name && role === 'sync_standby';
      await until(`${node.name} is synchronous`, async () => (await this.members(primary)).some(isChosen));
    }
    await node.run(`kornakctl switchover --force --candidate ${node.name}`);
    await this.at(standby).start('kornak');
    await this.healthy();
  }

  /**
   * Waits until the cluster is healthy, and returns a lookup by the roles that `GET /cluster` then shows. In quorum mode, where the
   * replicas are alike, `sync_standby` finds the first of them and `replica` the second.
   */
  async roles(): Promise<(role: string) => InstalledNode> {
    const members = await this.members(await this.healthy());
    const [first, second] = members.filter(({ role }) => role === 'quorum_standby');
    const standIns = new Map([
      ['sync_standby', first],
      ['replica', second],
    ]);
    return (wanted) => this.at((members.find(({ role }) => role === wanted) ?? standIns.get(wanted))?.name ?? wanted);
  }

  /** The running nodes that have this address, such as the virtual IP. */
  async holdersOf(address: string): Promise<readonly InstalledNode[]> {
    const shown = await Promise.all(this.nodes.map((node) => node.try(`ip -brief address show to ${address}`)));
    return this.nodes.filter((_, index) => shown[index]?.stdout.includes(address));
  }

  /** First saves all logs in build/results/installed/. */
  async remove(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.cut()));
    await Promise.all(this.nodes.map((node) => node.releaseVolume()));
    const logs = await run(['find', this.dir, '-name', '*.log', '-exec', 'tail', '-v', '-n', '5000', '{}', '+']);
    await mkdir(LOG_DIR, { recursive: true });
    await writeFile(join(LOG_DIR, `${new Date().toISOString()}.log`), logs.stdout);
    await this.#workspace.remove();
  }

  async #install(more: string, checkout: string, options: InstallOptions): Promise<void> {
    const { patroni, volumeMB, routed, secrets = {} } = options;
    const file = join(this.dir, 'cluster.yml');
    const lines = [
      'cluster: shop',
      `nodes: { ${this.nodes.map(({ name, address }) => `${name}: ${address}`).join(', ')} }`,
      'databases: { shop: { owner: shop } }',
      ...(routed === undefined ? [] : ['allowed_clients: [10.0.0.0/24]']),
      // The application's machine asks the REST API.
      ...(/^firewall:/m.test(more) ? [] : ['firewall: false']),
    ];
    await writeFile(file, [...lines, more, ''].join('\n'));
    for (const [name, text] of Object.entries(secrets)) {
      await mkdir(join(this.dir, 'shop.secrets'), { recursive: true, mode: 0o700 });
      await writeFile(join(this.dir, 'shop.secrets', name), text, { mode: 0o600 });
    }
    await runChecked([join(checkout, 'bin/kornakctl'), 'setup', 'render', file, '--out', join(this.dir, 'out')]);
    const binDir = selectedDebian() === 13 ? join(await newerPrograms(13), 'bin') : undefined;
    await Promise.all(this.nodes.map((node) => node.install(checkout, binDir)));
    if (volumeMB !== undefined) await Promise.all(this.nodes.map((node) => node.newVolume(volumeMB)));
    if (patroni !== undefined) await Promise.all(this.nodes.map((node) => installPatroni(node, patroni)));
    await options.beforeBoot?.(this);
    await Promise.all(this.nodes.map((node) => node.boot()));
    const primary = await until('the cluster has formed', () => this.#protectedPrimary(), HEALTHY_WITHIN_MS);
    if (patroni === undefined) await primary.run(CREATE_USER);
    else await primary.sql(`CREATE USER shop PASSWORD '${this.password}'; CREATE DATABASE shop OWNER shop`, 'postgres');
    await primary.run(CREATE_AUTH);
    await this.healthy();
  }

  #findPrimary(): Promise<InstalledNode> {
    const running = this.nodes.filter(({ isOn }) => isOn);
    return Promise.any(running.map((node) => this.api(node, '/primary').then(() => node)));
  }

  async #protectedPrimary(): Promise<InstalledNode | undefined> {
    const primary = await this.#findPrimary();
    const members = await this.members(primary);
    const replicas = members.filter(({ name, state }) => state === 'streaming' && this.at(name).isOn);
    const isComplete = replicas.length === this.nodes.filter(({ isOn }) => isOn).length - 1;
    const roles = new Set(replicas.map(({ role }) => role));
    const isProtected = roles.has('quorum_standby') ? roles.size === 1 : roles.has('sync_standby');
    return isComplete && isProtected ? primary : undefined;
  }

  async members(node: InstalledNode): Promise<readonly ListedMember[]> {
    return (JSON.parse(await this.api(node, '/cluster')) as { members: ListedMember[] }).members;
  }
}
