// Proxies for a lab cluster, and clients that write through them.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '../cluster/cluster.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { holdsWithin } from '../../src/local/wait.ts';
import { Ledger } from '../../src/local/writer/ledger.ts';
import { RowWriter, type RowWriterOptions } from '../../src/local/writer/row-writer.ts';
import { openSession, type Session, type SqlTarget } from '../../src/local/writer/session.ts';
import { Proxies, type ProxiesOptions } from '../../src/local/proxy/proxies.ts';

/** Nothing is started yet. */
export async function proxiesFor(
  cluster: Cluster,
  {
    name = 'proxy',
    ...options
  }: Pick<ProxiesOptions, 'isDirect' | 'authFile' | 'pgbouncerFlags' | 'product'> & { readonly name?: string } = {},
): Promise<Proxies> {
  const [write = 0, read = 0, stats = 0, pgbouncer = 0] = await freePorts(4);
  const { dir, scope, etcd } = cluster;
  const place = { dir: join(dir, name), scope, etcdEndpoints: etcd.endpoints, member: await cluster.primary() };
  return new Proxies({ ...place, ...options, ports: { write, read, stats, pgbouncer } });
}

const SERVED_WITHIN_MS = 60_000;
const RECONNECT_MAX_MS = 400;

/** Like an ordinary application, it trusts the proxy to lead to the primary, and waits a random time before it connects. */
class ProxyWriter extends RowWriter {
  readonly #target: SqlTarget;

  constructor(target: SqlTarget, options: Omit<RowWriterOptions, 'targets'>) {
    super({ ...options, targets: [target] });
    this.#target = target;
  }

  protected override async connect(): Promise<Session | undefined> {
    await sleep(Math.random() * RECONNECT_MAX_MS);
    return openSession(this.#target);
  }
}

/** Writers that share a table and a ledger. They have no timeout, so a client that is held sees no error. */
export class ProxyClients {
  readonly ledger = new Ledger();
  readonly #writers: readonly RowWriter[];

  private constructor(target: SqlTarget, table: string, count: number, intervalMs: number) {
    const shared = { table: { name: table, column: 'n' }, ledger: this.ledger, intervalMs };
    this.#writers = Array.from(
      { length: count },
      (_, index) => new ProxyWriter(target, { ...shared, label: String(index) }),
    );
  }

  /** Re-creates their table, and resolves when each has written to it. */
  static async start(cluster: Cluster, target: SqlTarget, count = 3, intervalMs = 50): Promise<ProxyClients> {
    const table = `via_${target.port}`;
    const primary = await cluster.primary();
    await primary.sql(`drop table if exists ${table}; create table ${table} (n bigint primary key);
      grant all on ${table} to public`);
    const clients = new ProxyClients(target, table, count, intervalMs);
    for (const writer of clients.#writers) writer.start();
    await clients.served().catch(async (error: unknown) => {
      await clients.stop();
      throw error;
    });
    return clients;
  }

  get failures(): readonly string[] {
    return this.#writers.flatMap(({ failures }) => failures);
  }

  /** Waits until every client has had a row acknowledged that it sent after this call. */
  async served(): Promise<void> {
    const { entries, lastId } = this.ledger;
    const from = entries.length;
    const count = (): number => new Set(entries.slice(from).flatMap(({ id, by }) => (id > lastId ? [by] : []))).size;
    if (await holdsWithin(() => count() === this.#writers.length, SERVED_WITHIN_MS)) return;
    throw new Error(`${count()} of ${this.#writers.length} clients are served; last error: ${this.failures.at(-1)}`);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#writers.map((writer) => writer.stop()));
  }

  /** The acknowledged ids that the primary does not have. */
  async lost(): Promise<readonly number[]> {
    return (await this.#writers[0]?.lost()) ?? [];
  }
}
