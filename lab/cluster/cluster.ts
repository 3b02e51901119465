// A cluster of real programs: etcd, and an agent with its own PostgreSQL server for each member.
import type { EtcdCluster } from '../../src/local/etcd/etcd-cluster.ts';
import { readAllKeys, readKey } from '../etcd/queries.ts';
import type { Network } from '../network/namespaces.ts';
import { run, type RunResult } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { healthyPrimary, listedMembers } from './health.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { type ClusterOptions, type ClusterParts, prepareParts } from './prepare.ts';
import { KORNAK } from '../../src/local/cluster/product.ts';
import type { Workspace } from './workspace.ts';

const LOG_TAIL_LINES = 12;
const HEALTH_REQUEST_MS = 3_000;
const STREAMING = `select distinct application_name from pg_stat_replication
  where state = 'streaming' and application_name <> 'pg_basebackup'
    and not exists (select from pg_replication_slots where active_pid = pid and slot_type = 'logical')`;

/** When this resolves, etcd is running and no agent has been started. */
export async function prepareCluster(options: ClusterOptions = {}): Promise<Cluster> {
  return new Cluster(await prepareParts(options));
}

export class Cluster {
  readonly scope: string;
  readonly dir: string;
  readonly etcd: EtcdCluster;
  readonly members: readonly Member[];
  readonly #network: Network | undefined;
  readonly #workspace: Workspace;

  constructor({ scope, workspace, network, etcd, members }: ClusterParts) {
    this.scope = scope;
    this.dir = workspace.dir;
    this.etcd = etcd;
    this.members = members;
    this.#network = network;
    this.#workspace = workspace;
  }

  get network(): Network {
    if (this.#network === undefined) throw new Error('this cluster was prepared without network namespaces');
    return this.#network;
  }

  member(name: string): Member {
    const found = this.members.find((member) => member.name === name);
    if (found === undefined) throw new Error(`no member ${name}`);
    return found;
  }

  others(member: Member): readonly Member[] {
    return this.members.filter((other) => other !== member);
  }

  startAll(): void {
    for (const member of this.members) member.start();
  }

  /** Waits for a member that accepts writes. */
  primary(withinMs = 30_000, except?: Member): Promise<Member> {
    return until('one member accepts writes', () => this.findPrimary(except), withinMs);
  }

  /** Asks each member once. */
  async findPrimary(except?: Member): Promise<Member | undefined> {
    for (const member of this.members) if (member !== except && (await member.isStandby()) === false) return member;
    return undefined;
  }

  /** Waits until `count` standbys stream from the primary, and returns the primary. */
  streaming(count = this.members.length - 1, withinMs = 60_000): Promise<Member> {
    const ask = async (): Promise<Member | undefined> => {
      const primary = await this.findPrimary();
      return primary !== undefined && (await primary.sql(STREAMING)).length >= count ? primary : undefined;
    };
    return this.#withLogs(until(`${count} standbys stream`, ask, withinMs));
  }

  /** Waits until the /sync key names `count` standbys. */
  async synchronous(count = 1, withinMs = 30_000): Promise<void> {
    const ask = async (): Promise<boolean> => {
      const members = listedMembers((await (await this.findPrimary())?.api('/cluster'))?.json);
      return members.filter(({ role }) => role === 'sync_standby' || role === 'quorum_standby').length >= count;
    };
    await until(`/sync names ${count}`, ask, withinMs);
  }

  /** Waits until `findHealthyPrimary` succeeds. */
  healthy(withinMs = 60_000): Promise<Member> {
    return this.#withLogs(until('the cluster is healthy', () => this.findHealthyPrimary(), withinMs));
  }

  /** Returns the primary if there is exactly one, all other members stream from it, and every agent agrees. */
  async findHealthyPrimary(): Promise<Member | undefined> {
    const views = await Promise.all(
      this.members.map(async (member) => {
        const response = await member.api('/cluster', { timeoutMs: HEALTH_REQUEST_MS }).catch(() => undefined);
        return { name: member.name, standby: await member.isStandby(), cluster: response?.json };
      }),
    );
    const primary = this.members[views.findIndex(({ standby }) => standby === false)];
    if (primary === undefined) return undefined;
    return healthyPrimary(views, (await primary.sql(STREAMING)).length) === undefined ? undefined : primary;
  }

  /** Runs this checkout's kornakctl with the first member's configuration. */
  ctl(...args: string[]): Promise<RunResult> {
    return run(KORNAK.ctl(this.members[0]?.file ?? '', ...args));
  }

  /** The full etcd key for one of this cluster's keys, such as `leader`. */
  keyPath(key: string): string {
    return `/service/${this.scope}/${key}`;
  }

  async storeValue(key: string): Promise<string | undefined> {
    return (await readKey(this.etcd, this.keyPath(key)))?.value;
  }

  /** Every key in etcd with its value, one per line. */
  async storeDump(): Promise<string> {
    return (await readAllKeys(this.etcd)).map(({ key, value }) => `${key} ${value}`).join('\n');
  }

  /** The end of each agent's log, for failure messages. */
  async lastWords(): Promise<string> {
    const tails = this.members.map(async (member) => {
      const state = member.exitCode === undefined ? 'running' : `exited with ${member.exitCode}`;
      const lines = (await member.log()).trim().split('\n').slice(-LOG_TAIL_LINES);
      return [`--- ${member.name} (${state})`, ...lines].join('\n');
    });
    return (await Promise.all(tails)).join('\n');
  }

  /** Ends all processes and removes all files. */
  async stop(): Promise<void> {
    await this.halt();
    await this.#workspace.remove();
  }

  /** Ends all processes and keeps the files. */
  protected async halt(): Promise<void> {
    for (const { group } of this.#network?.hosts ?? []) await group.thaw();
    // Removing the workspace tries again, and reports any process that cannot be killed.
    await Promise.allSettled([...this.members.map((member) => member.abort()), this.etcd.stop()]);
  }

  async #withLogs<T>(wait: Promise<T>): Promise<T> {
    try {
      return await wait;
    } catch (error) {
      throw new Error(`${String(error)}\n${await this.lastWords()}`, { cause: error });
    }
  }
}
