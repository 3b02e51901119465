// A lab cluster of one product, set up for measurements: on a real disk, and created by the real initdb.
import { BusyLoad, busyOptions } from '../lab/busy/busy-load.ts';
import { Cluster } from '../lab/cluster/cluster.ts';
import type { Member } from '../src/local/cluster/member.ts';
import { type Settings, type SyncMode, syncModeSettings } from '../lab/cluster/member-config.ts';
import { type ClusterOptions, type ClusterParts, prepareParts } from '../lab/cluster/prepare.ts';
import { type ProductName, PRODUCTS } from '../src/local/cluster/product.ts';
import { LOOPBACK } from '../src/local/network/host.ts';
import { LAB_SUBNET } from '../lab/network/namespaces.ts';
import { proxiesFor } from '../lab/proxy/cluster-proxies.ts';
import type { Proxies } from '../src/local/proxy/proxies.ts';
import type { SqlTarget } from '../src/local/writer/session.ts';
import { until } from '../src/local/wait.ts';

/** The measuring clients log in without a password, because checking it would load a small machine noticeably. */
export const BENCH_USER = 'bench';
const READY_WITHIN_MS = 60_000;

export interface ClusterOrder {
  readonly product: ProductName;
  readonly mode: SyncMode;
  readonly members?: number;
  readonly etcdMembers?: number;
  /** Gives each member a network namespace, so that it can be cut off. */
  readonly hasHosts?: boolean;
  readonly etcdFlags?: Readonly<Record<string, string>>;
  readonly dcs?: Settings;
  /** Prepares the cluster for `BusyLoad`. */
  readonly isBusy?: boolean;
  /** `startClients` puts PgBouncer and HAProxy in front of the cluster. */
  readonly isPooled?: boolean;
}

export class BenchCluster extends Cluster {
  readonly order: ClusterOrder;
  readonly busy: BusyLoad | undefined;
  #proxies: Proxies | undefined;

  private constructor(parts: ClusterParts, order: ClusterOrder) {
    super(parts);
    this.order = order;
    this.busy = order.isBusy === true ? new BusyLoad(this) : undefined;
  }

  /** When this resolves, etcd is running and no agent has been started. */
  static async prepare(order: ClusterOrder): Promise<BenchCluster> {
    const { product, mode, members = 3, etcdMembers = 3 } = order;
    if (mode === 'quorum' && product === 'patroni' && / [1-3]\./.test(PRODUCTS.patroni.version()))
      throw new Error('quorum mode needs Patroni 4 or newer: set KORNAK_TEST_PATRONI, or use --mode on');
    const options: ClusterOptions = {
      scope: 'bench',
      members: Array.from({ length: members }, (_, index) => `n${index + 1}`),
      etcdMembers,
      etcdFlags: order.etcdFlags ?? {},
      namespaces: order.hasHosts === true,
      product: () => PRODUCTS[product],
      dcs: { ...syncModeSettings(mode), ...order.dcs },
      firstHbaLines: [`${LOOPBACK}/32`, LAB_SUBNET].map((network) => `host all ${BENCH_USER} ${network} trust`),
      parameters: { log_line_prefix: '%m [%p] ', log_timezone: 'UTC' },
    };
    return new BenchCluster(await prepareParts(order.isBusy === true ? busyOptions(options) : options), order);
  }

  /** The login through PgBouncer, if the cluster has one. */
  get pool(): SqlTarget | undefined {
    return this.#proxies?.target('pgbouncer');
  }

  /** Starts the proxies and the load that the order asks for. Patroni has no router, so HAProxy's checks find its primary. */
  async startClients(): Promise<void> {
    if (this.order.isPooled === true) {
      await this.whole();
      this.#proxies = await proxiesFor(this);
      await (this.order.product === 'kornak' ? this.#proxies.start() : this.#proxies.startWithoutRouter());
    }
    await this.busy?.start(this.pool?.port);
  }

  override async stop(): Promise<void> {
    await this.busy?.stop();
    await this.#proxies?.stop();
    await super.stop();
  }

  /** Undefined while there are two. A replaced primary that still runs lacks the new rows, and still lists its former standbys. */
  override async findPrimary(except?: Member): Promise<Member | undefined> {
    const members = this.members.filter((member) => member !== except);
    const areStandbys = await Promise.all(members.map((member) => member.isStandby()));
    const primaries = members.filter((_, at) => areStandbys[at] === false);
    return primaries.length === 1 ? primaries[0] : undefined;
  }

  /** Waits until every standby streams and, in a synchronous mode, commits wait for one of them. */
  whole(): Promise<Member> {
    const ask = async (): Promise<Member | undefined> => {
      const primary = await this.findPrimary();
      const standbys = await primary?.sql(
        "select sync_state from pg_stat_replication where state = 'streaming' and application_name = any($1)",
        [this.members.map(({ name }) => name)],
      );
      if (standbys === undefined || standbys.length < this.members.length - 1) return undefined;
      return this.order.mode === 'off' || standbys.some((row) => row['sync_state'] !== 'async') ? primary : undefined;
    };
    return until('every standby streams', ask, READY_WITHIN_MS);
  }

  /** Like `whole`, and also waits until /sync names a standby that may take over. */
  async ready(): Promise<Member> {
    await this.whole();
    await this.busy?.ready();
    if (this.order.mode !== 'off') await this.synchronous(1, READY_WITHIN_MS);
    return await this.whole();
  }
}
