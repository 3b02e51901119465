// What the table needs from a cluster, whether it is the installed cluster or runs on machines with systemd.
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { DriverClient } from '../../../lab/drivers/client.ts';
import { DriverWriter, stalled } from '../../../lab/drivers/writer.ts';
import { moveEtcdLeader } from '../../../lab/installed/etcd.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import type { NamespaceHost } from '../../../lab/network/namespaces.ts';
import { BUYER } from '../../../lab/shop/buyers.ts';
import { until } from '../../../src/local/wait.ts';
import { missingRows } from '../../../src/local/writer/missing-rows.ts';

export type Node = Pick<
  InstalledNode,
  'name' | 'address' | 'host' | 'isOn' | 'try' | 'run' | 'cut' | 'boot' | 'stop' | 'start'
>;

/** The roles at the start of a cell. Commands run on `standby`, which no trouble affects. In quorum mode, a healthy `spare` is synchronous too. */
export interface Roles {
  readonly primary: Node;
  readonly standby: Node;
  readonly spare: Node;
}

export interface RigParts {
  readonly nodes: readonly Node[];
  /** The application's machine. */
  readonly app: NamespaceHost;
  /** That of the user `shop`. */
  readonly password: string;
  /** For the clients' log. */
  readonly dir: string;
  remove(): Promise<void>;
}

interface ListedMember {
  readonly name: string;
  readonly role: string;
  readonly state: string;
}

export const VOLUME_MB = 4_000;
/** A shell pattern. */
export const DATA_DIR = '/var/lib/postgresql/*/shop';
const SETTLE_MS = 60_000;
const PORTS = [5000, 6432];
const SCHEMA = `CREATE TABLE writes (id uuid PRIMARY KEY);
GRANT ALL ON writes TO PUBLIC;
CREATE TABLE cold WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 10000)`;

/** Runs SQL as the superuser, on the node's own server. */
export function sql(node: Node, query: string): Promise<string> {
  const psql = '$(ls -v /usr/lib/postgresql/*/bin/psql | tail -n 1) -XAtq -v ON_ERROR_STOP=1 shop';
  return node.run(`cd /; timeout 30 setpriv --reuid=postgres --regid=postgres --init-groups ${psql}`, query);
}

export async function api<Body>(node: Node, path: string): Promise<Body> {
  const curl = 'curl -sSf --max-time 10 --cacert tls/ca.crt --config - <<<"user = kornak:$(<secrets/restapi.password)"';
  return JSON.parse(await node.run(`cd /etc/kornak; ${curl} https://${node.address}:8008${path}`)) as Body;
}

/** Polls on the node itself, so that a state which lasts for a tenth of a second is seen. */
export async function untilShell(node: Node, condition: string): Promise<void> {
  await node.run(`until ${condition}; do [ $SECONDS -lt 90 ]; sleep 0.04; done`);
}

export class Rig {
  readonly nodes: readonly Node[];
  readonly #parts: RigParts;
  readonly #writers: DriverWriter[] = [];

  constructor(parts: RigParts) {
    this.nodes = parts.nodes;
    this.#parts = parts;
  }

  async createTables(): Promise<void> {
    await sql((await this.settle()).primary, SCHEMA);
  }

  /**
   * Waits until a synchronous standby streams, and the spare too unless it is `troubled`. A healthy spare then gets etcd's leadership,
   * which the agents would give it only after a minute.
   */
  async settle(troubled?: Node): Promise<Roles> {
    const healthy = this.nodes.filter((node) => node !== troubled);
    const look = async (): Promise<Roles> => {
      const primary = await Promise.any(healthy.map((node) => api(node, '/primary').then(() => node)));
      const { members } = await api<{ members: ListedMember[] }>(primary, '/cluster');
      const senders = await sql(primary, "SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'");
      const streaming = members.filter(({ name, state }) => state === 'streaming' && senders.includes(name));
      const voters = healthy.filter(({ name }) =>
        streaming.some((member) => member.name === name && member.role === 'quorum_standby'),
      );
      // The first by name takes the backups, so it is the one that gets the troubles.
      const [spare, standby] = troubled === undefined ? voters : [troubled, ...voters];
      if (standby === undefined || spare === undefined) throw new Error(JSON.stringify(members));
      return { primary, standby, spare };
    };
    const roles = await until('the healthy members are the primary and its standbys', look, SETTLE_MS);
    if (troubled === undefined) await moveEtcdLeader(this.nodes, roles.spare);
    return roles;
  }

  /** Runs `work` while clients write through both ports of each node in `through`. Returns their longest wait for a commit. */
  async longestWaitMs(through: readonly Node[], work: () => Promise<unknown>): Promise<number> {
    const clients = await Promise.all(through.flatMap((node) => PORTS.map((port) => this.#startClient(node, port))));
    const writers = clients.map((client) => new DriverWriter(client, (id) => id));
    this.#writers.push(...writers);
    const allWrite = async (): Promise<void> => {
      const errors = await stalled(writers, 30_000);
      if (errors.length > 0) throw new Error(`these clients cannot write: ${errors.join('; ')}`);
    };
    try {
      await allWrite();
      const startMs = performance.now();
      await work();
      await allWrite();
      return Math.round(Math.max(...writers.map((writer) => writer.longestGapMs(startMs))));
    } finally {
      for (const each of [...writers, ...clients]) each.stop();
    }
  }

  /** The commits of all cells so far that `primary` lacks. */
  async lost(primary: Node): Promise<readonly string[]> {
    const ids = this.#writers.flatMap(({ acknowledged }) => acknowledged.map(({ id }) => id));
    return missingRows(ids, (await sql(primary, 'TABLE writes')).split('\n'));
  }

  remove(): Promise<void> {
    return this.#parts.remove();
  }

  /** It reconnects after an error, and has no timeout that could hide a hanging session. */
  async #startClient({ name, address }: Node, port: number): Promise<DriverClient> {
    const { app, password } = this.#parts;
    const dir = join(this.#parts.dir, `client-${name}-${port}`);
    await mkdir(dir, { recursive: true });
    const command = [...app.enter, ...BUYER, `postgresql://shop@${address}:${port}/shop`, 'inserts', 'kept', 'table'];
    return DriverClient.start({ name: `${name}:${port}`, dir, command, env: { PGPASSWORD: password } });
  }
}
