// Makes a lab cluster resemble one in production: steady writes, a spread checkpoint, reports and a logical subscriber.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../../src/local/cluster/member.ts';
import { LOOPBACK } from '../../src/local/network/host.ts';
import { until } from '../../src/local/wait.ts';
import { openSession } from '../../src/local/writer/session.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { ClusterOptions } from '../cluster/prepare.ts';
import { LAB_SUBNET } from '../network/namespaces.ts';
import { fill, keepLoaded } from '../writer/pgbench.ts';
import { startSpreadCheckpoint } from './spread-checkpoint.ts';
import { slotIsEverywhere, startSubscriber, subscribe, SUBSCRIBER } from './subscriber.ts';

const SCALE = 2;
const STEADY = ['--client=4', '--rate=200'];
const AGAIN_MS = 500;
const SUBSCRIBER_MS = 60_000;
/** Holds a snapshot and a table lock for an hour. On a primary it returns at once. */
const REPORT = `select pg_sleep(3600), (select sum(abalance) from pgbench_accounts) where pg_is_in_recovery()`;
const REPORTS = `select from pg_stat_activity where query = $1 and wait_event = 'PgSleep'`;
/** A report that has survived a promotion would block changes of the schema. */
const END_REPORT = 'select pg_cancel_backend(pid) from pg_stat_activity where query = $1';

/** Adds what `BusyLoad` needs to the options of a cluster. It replaces `dcs.postgresql`. */
export function busyOptions(options: ClusterOptions = {}): ClusterOptions {
  const trusted = [`${LOOPBACK}/32`, LAB_SUBNET].map((network) => `host all ${SUBSCRIBER} ${network} trust`);
  return {
    ...options,
    dcs: { ...options.dcs, postgresql: { use_pg_rewind: true, parameters: { wal_level: 'logical' } } },
    parameters: { shared_buffers: '64MB', ...options.parameters },
    firstHbaLines: [...trusted, ...(options.firstHbaLines ?? [])],
  };
}

/** The load follows role changes by itself. Call `ready` before each fault, and `stop` before the cluster stops. */
export class BusyLoad {
  readonly #cluster: Cluster;
  readonly #stopping = new AbortController();
  #clients: readonly Promise<void>[] = [];
  #subscriber: Member | undefined;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The cluster's agents must have been started. With `proxyPort`, pgbench connects through that port. */
  async start(proxyPort?: number): Promise<void> {
    const cluster = this.#cluster;
    const primary = await cluster.streaming();
    await fill(cluster, SCALE);
    this.#subscriber = await startSubscriber(cluster, primary);
    await subscribe(this.#subscriber, cluster, primary);
    const { signal } = this.#stopping;
    const reports = cluster.members.map((member) => keepReporting(member, signal));
    const servers = proxyPort === undefined ? cluster : { members: [{ host: { address: LOOPBACK }, port: proxyPort }] };
    this.#clients = [keepLoaded(servers, signal, STEADY), ...reports];
  }

  /** Waits until the cluster is healthy, every part of the load runs, and the primary is in a spread checkpoint. */
  async ready(): Promise<Member> {
    const cluster = this.#cluster;
    await slotIsEverywhere(cluster);
    const primary = await cluster.healthy();
    await primary.sql(END_REPORT, [REPORT]);
    for (const replica of cluster.others(primary))
      await until(`a report runs on ${replica.name}`, async () => (await replica.sql(REPORTS, [REPORT])).length > 0);
    await startSpreadCheckpoint((text) => primary.sql(text));
    await this.subscriberReceives();
    return primary;
  }

  /** Waits until the subscriber has a pgbench transaction that began after this call. */
  async subscriberReceives(): Promise<void> {
    const subscriber = this.#subscriber;
    if (subscriber === undefined) throw new Error('the load has not been started');
    const [row] = await (await this.#cluster.primary()).sql('select localtimestamp::text as now');
    const hasNewRow = async (): Promise<boolean> =>
      (await subscriber.sql('select from pgbench_history where mtime > $1 limit 1', [row?.['now']])).length > 0;
    await until('the subscriber receives new rows', hasNewRow, SUBSCRIBER_MS).catch(async (error: unknown) => {
      throw new Error(`${String(error)}\n${(await subscriber.log()).slice(-2_000)}`, { cause: error });
    });
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all([...this.#clients, this.#subscriber?.abort()]);
  }
}

async function keepReporting({ target }: Member, signal: AbortSignal): Promise<void> {
  for (;;) {
    const session = await openSession(target);
    const close = (): void => session?.close();
    if (signal.aborted) return close();
    signal.addEventListener('abort', close);
    // Restarts and recovery conflicts end a report. `ready` checks that the next one runs.
    await session?.client.query(REPORT).catch(() => undefined);
    signal.removeEventListener('abort', close);
    close();
    await sleep(AGAIN_MS);
  }
}
