// The installed cluster with a shop's data on limited disks. Visitors read all products, and never the old orders.
import { join } from 'node:path';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { missingRows } from '../../src/local/writer/missing-rows.ts';
import { DriverLab, VIRTUAL_IP } from '../drivers/driver-lab.ts';
import { type InstalledCluster, installedMissing } from '../installed/cluster.ts';
import { type InstalledNode, OPERATOR_DIR } from '../installed/node.ts';
import { type Page, PAGER_CHANNEL, startPager } from '../shop/pager.ts';
import { type DiskLimit, LimitedDisk, limitedDisksMissing } from './limited-disk.ts';
import { type Traffic, type Visit, Visitors } from './visitors.ts';

export interface ShopSize {
  readonly totalMB: number;
  /** The products. */
  readonly hotMB: number;
  readonly buffersMB: number;
}

export const SHOP_SIZE: ShopSize = { totalMB: 1_400, hotMB: 800, buffersMB: 1_024 };
/** A third of a common volume's limits, so that the disk is the bottleneck on two cores. */
export const RENTED_DISK: DiskLimit = { bytesPerSecond: 42e6, iops: 1_000 };

const PAGES_PER_MB = 128;
/** Pages are nine tenths empty, so that loading them takes little WAL and processor time. */
const TABLES = {
  products: { rowsPerPage: 3, textBytes: 160 },
  old_orders: { rowsPerPage: 1, textBytes: 700 },
  stock: { rowsPerPage: 1, textBytes: 400 },
} as const;
/** A changed page of the stock, and its image in the WAL. */
const STOCK_UPDATE_BYTES = 8_192 + 1_000;
const SPARE_DISK_MB = 16_000;
const BULK_MS = 1_800_000;
const ARCHIVE = `backup: { repository: { path: ${OPERATOR_DIR}/backups }, schedule: { full: 'off', diff: 'off' } }`;

/** Returns why the shop cannot run here, or undefined if it can. */
export function busyShopMissing(): string | undefined {
  return installedMissing() ?? limitedDisksMissing();
}

export class BusyShop {
  readonly lab: DriverLab;
  readonly cluster: InstalledCluster;
  readonly size: ShopSize;
  readonly pages: () => readonly Page[];
  readonly #disks: ReadonlyMap<InstalledNode, LimitedDisk>;
  #stock: Traffic['stock'];
  #isFrozen = false;

  /** The rows are frozen, and the disks have no limit yet. `checkout` is another build of Kornak, and `more` is added to the cluster file. */
  static async create(size = SHOP_SIZE, checkout?: string, more = ''): Promise<BusyShop> {
    const disks = new Map<InstalledNode, LimitedDisk>();
    const beforeBoot = async ({ nodes, dir }: InstalledCluster): Promise<void> => {
      await runChecked(['install', '-d', '-o', 'postgres', '-g', 'postgres', join(dir, 'backups')]);
      for (const node of nodes) disks.set(node, new LimitedDisk(node));
      for (const disk of disks.values()) await disk.attach(size.totalMB + size.hotMB + SPARE_DISK_MB);
    };
    const parameters = {
      shared_buffers: `${size.buffersMB}MB`,
      max_wal_size: '8GB',
      checkpoint_timeout: '15min',
      // A forced WAL switch writes up to 16 MB on each disk. The commits that wait for it would decide the percentiles of whichever period it fell in.
      archive_timeout: '1h',
      // "setup apply" gives a new cluster this, and "setup render" does not. A baseline stands for an existing cluster.
      ...(checkout === undefined && { wal_compression: 'lz4' }),
    };
    let lab: DriverLab | undefined;
    try {
      lab = await DriverLab.create({ checkout, beforeBoot, more: `${PAGER_CHANNEL}\n${ARCHIVE}\n${more}` }, parameters);
      const shop = new BusyShop(lab, size, disks);
      await shop.#sql('CREATE EXTENSION pg_prewarm');
      await shop.#sql('CREATE EXTENSION IF NOT EXISTS pg_stat_statements', 'postgres');
      await shop.#load('old_orders', size.totalMB - size.hotMB);
      await shop.freezeProducts();
      return shop;
    } catch (error) {
      await lab?.remove();
      for (const disk of disks.values()) await disk.remove();
      throw error;
    }
  }

  private constructor(lab: DriverLab, size: ShopSize, disks: ReadonlyMap<InstalledNode, LimitedDisk>) {
    this.lab = lab;
    this.cluster = lab.cluster;
    this.size = size;
    this.pages = startPager(lab.cluster);
    this.#disks = disks;
  }

  diskOf(node: InstalledNode): LimitedDisk {
    const disk = this.#disks.get(node);
    if (disk === undefined) throw new Error(`${node.name} has no limited disk`);
    return disk;
  }

  /** undefined lifts the limit. */
  async limitDisks(limit: DiskLimit | undefined): Promise<void> {
    for (const disk of this.#disks.values()) await disk.limit(limit);
  }

  /** Loads the products again if they have changed. No visitors may be running. */
  async freezeProducts(): Promise<void> {
    if (!this.#isFrozen) await this.#load('products', this.size.hotMB);
    this.#isFrozen = true;
  }

  /** Loads the products again without hint bits, so that a row's first read dirties its page. No visitors may be running. */
  async unfreezeProducts(): Promise<void> {
    this.#isFrozen = false;
    await this.#load('products', this.size.hotMB, false);
  }

  /** Leaves three quarters of the products' pages dirty on every member. */
  async updateProducts(): Promise<void> {
    this.#isFrozen = false;
    await this.#sql('UPDATE products SET price = price + 1 WHERE mod(id, 4) = 0');
    await this.#sql('VACUUM ANALYZE products');
    await this.#awaitWal();
    await this.#syncDisks();
  }

  /** Later visitors come with a job that produces dirty pages and WAL at this rate, in a fifth of the buffers. 0 removes it. */
  async setSteadyWrites(bytesPerSecond: number): Promise<void> {
    if (bytesPerSecond === 0) {
      if (this.#stock !== undefined) await this.#sql('DROP TABLE stock');
      this.#stock = undefined;
      return;
    }
    const sizeMB = Math.ceil(this.size.buffersMB / 5);
    if (this.#stock === undefined) await this.#load('stock', sizeMB);
    this.#stock = { rows: rowsIn('stock', sizeMB), rowsPerSecond: bytesPerSecond / STOCK_UPDATE_BYTES };
  }

  /** Reads the tables in use into these members' buffers. */
  async warm(nodes = this.cluster.nodes): Promise<void> {
    const query = "SELECT pg_prewarm(oid) FROM pg_class WHERE relname ~ '^(products|stock)(_pkey)?$'";
    await Promise.all(nodes.map((node) => node.sql(query, 'shop', BULK_MS)));
  }

  /** Leaves no member with dirty pages, or with WAL to replay or archive. */
  async settle(): Promise<void> {
    await this.#sql('CHECKPOINT');
    await this.#awaitWal();
    await Promise.all(this.cluster.nodes.map((node) => node.sql('CHECKPOINT', 'shop', BULK_MS)));
    await this.#syncDisks();
  }

  /** Shuts the machine down if it is on, boots it with nothing cached and this limit, and waits until the cluster is healthy. */
  async reboot(node: InstalledNode, limit: DiskLimit | undefined): Promise<void> {
    if (node.isOn) {
      await Promise.all(['kornak', 'kornak-keepalived'].map((service) => node.stop(service)));
      await node.cut();
    }
    await this.diskOf(node).makeCold();
    await this.diskOf(node).limit(limit);
    await node.boot();
    await this.cluster.healthy();
  }

  async startVisitors(): Promise<Visitors> {
    await until('the virtual IP answers', () => this.cluster.sql(this.cluster.url(VIRTUAL_IP, 6432), 'SELECT 1'));
    return Visitors.start(this.lab, { products: rowsIn('products', this.size.hotMB), stock: this.#stock });
  }

  /** The acknowledged orders that the primary does not have. */
  async lost(visits: readonly Visit[]): Promise<readonly string[]> {
    const orders = visits.flatMap(({ order }) => order ?? []);
    return missingRows(orders, (await this.#sql('SELECT id FROM writes')).split('\n'));
  }

  async remove(): Promise<void> {
    await this.limitDisks(undefined);
    await this.lab.remove();
    for (const disk of this.#disks.values()) await disk.remove();
  }

  async #load(table: keyof typeof TABLES, sizeMB: number, isFrozen = true): Promise<void> {
    const columns = `id int PRIMARY KEY, price int DEFAULT 1, description text DEFAULT repeat('.', ${TABLES[table].textBytes})`;
    // Autovacuum would set the missing hint bits, or add to the steady writes, at a random moment.
    const options = `fillfactor = 10, autovacuum_enabled = ${isFrozen && table !== 'stock'}`;
    await this.#sql(`DROP TABLE IF EXISTS ${table};
      BEGIN;
      CREATE TABLE ${table} (${columns}) WITH (${options});
      ALTER TABLE ${table} OWNER TO shop;
      COPY ${table} (id) FROM PROGRAM 'seq ${rowsIn(table, sizeMB)}' (FREEZE ${isFrozen});
      COMMIT`);
    if (isFrozen) await this.#sql(`VACUUM ANALYZE ${table}`);
  }

  async #awaitWal(): Promise<void> {
    const primary = await this.cluster.primary();
    const lsn = await primary.sql('SELECT pg_current_wal_flush_lsn()');
    const isDone = `SELECT count(*) = ${this.cluster.nodes.length - 1}
      AND NOT EXISTS (SELECT FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready')
      FROM pg_stat_replication WHERE replay_lsn >= '${lsn}'`;
    await until('the WAL is replayed and archived', async () => (await primary.sql(isDone)) === 't', 600_000);
  }

  async #syncDisks(): Promise<void> {
    await Promise.all(this.cluster.nodes.map((node) => node.run('sync -f /var/lib/postgresql')));
    // This computer would otherwise write the disks' backing files during a measurement.
    await runChecked(['sync', '-f', '/var/tmp'], { timeoutMs: BULK_MS });
  }

  async #sql(query: string, database = 'shop'): Promise<string> {
    return (await this.cluster.primary()).sql(query, database, BULK_MS);
  }
}

function rowsIn(table: keyof typeof TABLES, sizeMB: number): number {
  return sizeMB * PAGES_PER_MB * TABLES[table].rowsPerPage;
}
