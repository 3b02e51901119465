// An application that writes orders, and the consumers of its changes. All connect through HAProxy's primary port.
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { InstalledCluster } from '../../../lab/installed/cluster.ts';
import { launch } from '../../../src/local/process/launch.ts';
import { AS_POSTGRES, findServerOwner, giveTo } from '../../../src/local/process/postgres-account.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { until } from '../../../src/local/wait.ts';

const WRITE_EVERY_MS = 250;

export class FeedConsumers {
  readonly acknowledged: number[] = [];
  readonly #cluster: InstalledCluster;
  readonly #binDir: string;
  readonly #dir: string;
  readonly #source: string;
  readonly #readers = new Map<string, () => Promise<readonly string[]>>();
  readonly #end = new AbortController();
  #writer: Promise<void> | undefined;

  constructor(cluster: InstalledCluster, binDir: string) {
    this.#cluster = cluster;
    this.#binDir = binDir;
    this.#dir = join(cluster.dir, 'consumers');
    const hosts = cluster.nodes.map(({ address }) => address).join();
    this.#source =
      `host=${hosts} port=5000 user=shop dbname=shop password=${cluster.password} sslmode=require ` +
      'connect_timeout=2 keepalives_idle=2 keepalives_interval=1 tcp_user_timeout=5000';
  }

  async subscribe(slot: string, isFailover: boolean): Promise<void> {
    const data = join(this.#dir, 'data');
    await mkdir(this.#dir);
    giveTo(findServerOwner(), this.#dir);
    await runChecked([...this.#program('initdb'), '--no-sync', '--auth=trust', data]);
    this.#start(slot, 'postgres', [
      '-D',
      data,
      '-k',
      this.#dir,
      '-F',
      '--listen_addresses=',
      '--dynamic_shared_memory_type=mmap',
      '--wal_retrieve_retry_interval=1s',
    ]);
    const sql = (query: string) => this.#cluster.sql(`host=${this.#dir} user=postgres`, query);
    await until('the subscriber has started', () => sql('SELECT 1'));
    await sql(`CREATE TABLE orders (id int PRIMARY KEY);
      CREATE SUBSCRIPTION ${slot} CONNECTION '${this.#source}' PUBLICATION orders ${isFailover ? 'WITH (failover)' : ''}`);
    this.#readers.set(slot, async () => (await sql('TABLE orders')).split('\n'));
  }

  async receive(slot: string, isFailover: boolean): Promise<void> {
    const file = join(this.#dir, `${slot}.changes`);
    const flags = ['--create-slot', '--start', '-s1', '-F1', ...(isFailover ? ['--enable-failover'] : [])];
    this.#start(slot, 'pg_recvlogical', ['-d', this.#source, '-S', slot, '-f', file, ...flags]);
    const created = `SELECT 1 FROM pg_replication_slots WHERE slot_name = '${slot}' AND confirmed_flush_lsn IS NOT NULL`;
    await until(`slot ${slot} exists`, async () => (await this.#cluster.sql(this.#source, created)) === '1');
    this.#readers.set(
      slot,
      async () => (await readFile(file, 'utf8')).match(/(?<=orders: INSERT: id\[integer\]:)\d+/g) ?? [],
    );
  }

  startWriting(): void {
    this.#writer = this.#write();
  }

  /** Waits until the consumer has a row that was written after this call. Returns the acknowledged rows before it that it lacks. */
  async missedBy(slot: string): Promise<readonly number[]> {
    const count = this.acknowledged.length + 2;
    await until('more rows are acknowledged', () => this.acknowledged.length >= count, 60_000);
    const expected = this.acknowledged.slice(0, count);
    const read = async (): Promise<ReadonlySet<number> | undefined> => {
      const ids = ((await this.#readers.get(slot)?.()) ?? []).map(Number);
      return ids.some((id) => id >= Math.max(...expected)) ? new Set(ids) : undefined;
    };
    const received = await until(`the consumer of ${slot} has caught up`, read, 60_000);
    return expected.filter((id) => !received.has(id));
  }

  async stop(): Promise<void> {
    this.#end.abort();
    await this.#writer;
    await this.#cluster.app.group.kill();
  }

  async #write(): Promise<void> {
    for (let id = 1; !this.#end.signal.aborted; id += 1) {
      const { code } = await this.#cluster.onApp([
        join(this.#binDir, 'psql'),
        '-X',
        this.#source,
        '-c',
        `INSERT INTO orders VALUES (${id})`,
      ]);
      if (code === 0) this.acknowledged.push(id);
      await sleep(WRITE_EVERY_MS);
    }
  }

  #program(name: string): readonly string[] {
    return [...AS_POSTGRES, 'env', `HOME=${this.#dir}`, join(this.#binDir, name)];
  }

  #start(slot: string, program: string, args: readonly string[]): void {
    const command = [...this.#cluster.app.launchPrefix, ...this.#program(program), ...args];
    launch({ command, logFile: join(this.#dir, `${slot}.log`), orphanSignal: 'KILL' });
  }
}
