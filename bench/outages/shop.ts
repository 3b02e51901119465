// The README's cluster, with backups to a bucket, alerts, the dashboard and the load history, and a shop's clients behind a local proxy.
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { BUCKET_BACKUP, BUCKET_SECRETS, startDistantBucket } from '../../lab/backup/distant-bucket.ts';
import type { SyncMode } from '../../lab/cluster/member-config.ts';
import { DriverLab } from '../../lab/drivers/driver-lab.ts';
import type { DriverWriter } from '../../lab/drivers/writer.ts';
import type { InstalledNode } from '../../lab/installed/node.ts';
import { PATRONICTL, type PatroniTimings } from '../../lab/installed/patroni.ts';
import { BETWEEN_ZONES } from '../../lab/network/slow-switch.ts';
import { startHaproxy } from '../../lab/proxy/host-haproxy.ts';
import { type Buyers, type ShopWay, startBuyers, startFeed } from '../../lab/shop/buyers.ts';
import { PAGER_CHANNEL, startPager } from '../../lab/shop/pager.ts';
import { passwordHashText } from '../../src/config/values/password-hash.ts';
import { newPasswordHash } from '../../src/features/dashboard/server/passwords.ts';
import type { Program } from '../../src/local/process/launch.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { awaitSales } from '../shop/once.ts';

export const WAYS: readonly ShopWay[] = ['Local proxy', 'Local proxy, pooled'];
const DASHBOARD = 'dashboard: { users: { admin: { role: operator, password: { secret: admin.hash } } } }';
const FIRST_BACKUP_MS = 180_000;
const VOLUME_MB = 4_096;
/** As large as the packets that a kernel hands to a network card. With Ethernet's size, the lab's switch carries a third as much. */
const MTU = 60_000;

export interface Subject {
  readonly title: string;
  readonly hasBucket: boolean;
  /** Another build of Kornak. */
  readonly checkout?: string;
  /** Patroni replaces the agents. */
  readonly patroni?: PatroniTimings;
  /** Undefined: the build's own default. */
  readonly synchronousMode?: SyncMode | undefined;
}

export class OpenShop {
  readonly lab: DriverLab;
  /** The control command on the nodes. */
  readonly ctl: string;
  /** Of the local proxy's port 5000. */
  readonly url: string;
  /** The period of the agents' timers. */
  readonly cycleMs: number;
  /** In the order of `WAYS`. */
  buyers: readonly Buyers[] = [];
  #feed: readonly DriverWriter[] = [];
  #proxy: Program | undefined;
  #proxyConfig: string | undefined;

  /** With `hasVolumes`, each PostgreSQL has a file system of its own, which can stall. The caller removes `lab`. */
  static async create({ hasBucket, ...subject }: Subject, hasVolumes: boolean): Promise<OpenShop> {
    const lab = await DriverLab.create({
      ...subject,
      hasVirtualIp: false,
      links: BETWEEN_ZONES,
      mtu: MTU,
      more: [PAGER_CHANNEL, DASHBOARD, hasBucket ? BUCKET_BACKUP : ''].join('\n'),
      secrets: { ...BUCKET_SECRETS, 'admin.hash': passwordHashText(await newPasswordHash(randomUUID())) },
      ...(hasBucket && { beforeBoot: startDistantBucket }),
      ...(hasVolumes && { volumeMB: VOLUME_MB }),
    });
    try {
      startPager(lab.cluster);
      const primary = await lab.cluster.primary();
      if (hasBucket)
        await until('the first backup is complete', () => primary.run('kornakctl backup create'), FIRST_BACKUP_MS);
      const shop = new OpenShop(lab, await lab.printed({ driver: 'psql', flags: ['--local-proxy'] }), subject.patroni);
      await shop.#startProxy(primary);
      shop.#feed = [await startFeed(lab, shop.url)];
      shop.buyers = await startBuyers(lab, WAYS);
      return shop;
    } catch (error) {
      await lab.remove();
      throw error;
    }
  }

  private constructor(lab: DriverLab, url: string, patroni: PatroniTimings | undefined) {
    this.lab = lab;
    this.url = url;
    this.ctl = patroni === undefined ? 'kornakctl' : PATRONICTL;
    this.cycleMs = (patroni?.loop_wait ?? 1) * 1_000;
  }

  /** The buyers and the feed. */
  get writers(): readonly DriverWriter[] {
    return [...this.buyers.flatMap(({ writers }) => writers), ...this.#feed];
  }

  /** Pooled sessions stay on their machine when the primary moves, so this restarts the local proxy if any is elsewhere. */
  async gatherClientsOn(primary: InstalledNode): Promise<void> {
    const elsewhere = `not dst ${primary.address} and not dst 127.0.0.1 and ( dport 5000 or dport 6432 )`;
    const list = [...this.lab.cluster.app.enter, 'ss', '-Htn', 'state', 'established', elsewhere];
    const areGathered = async (): Promise<boolean> => {
      await awaitSales(this.writers);
      if ((await runChecked(list)) === '') return true;
      await this.#startProxy(primary);
      return false;
    };
    await until(`all clients use ${primary.name}`, areGathered);
  }

  /** Rejects unless the primary has every row that any client was ever told is committed. */
  async checkRows(): Promise<void> {
    const { lab } = this;
    const primary = await lab.cluster.primary();
    const buyers = this.buyers.flatMap(({ writers }) => writers);
    const lost = (
      await Promise.all([lab.lost(buyers, 'writes', primary), lab.lost(this.#feed, 'feed', primary)])
    ).flat();
    if (lost.length > 0) throw new Error(`LOST ${lost.length} acknowledged rows`);
  }

  /** It runs until the cluster is removed. */
  async #startProxy(node: InstalledNode): Promise<void> {
    const { cluster } = this.lab;
    this.#proxyConfig ??= await node.run('kornakctl connect --local-proxy');
    this.#proxy?.signal('SIGKILL');
    await this.#proxy?.ended;
    this.#proxy = await startHaproxy(cluster.app, this.#proxyConfig, join(cluster.dir, 'local-proxy'));
    await until('the local proxy answers', () => cluster.sql(this.url, 'SELECT 1'));
  }
}
