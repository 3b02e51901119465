// The running demo: etcd, the members, the writer and the watchers.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { EtcdCluster } from '../local/etcd/etcd-cluster.ts';
import type { Program } from '../local/process/launch.ts';
import { DemoBackups } from './backups.ts';
import { ClusterWatch } from './cluster-watch.ts';
import { DemoDashboard } from './demo-dashboard.ts';
import { configFileOf, type DemoHome, logFileOf } from './demo-home.ts';
import { DemoProxies, endpointsFileOf } from './demo-proxies.ts';
import { etcdPasswordOf } from './demo-record.ts';
import { peerSocketDir } from './peer-sockets.ts';
import { lastLinesOf } from './file-tail.ts';
import { DemoMember } from './member.ts';
import type { ProcessId } from '../local/process/processes.ts';
import { type Topology, TopologyWatch } from './topology.ts';
import { DEMO_ERRORS } from '../errors/demo.ts';
import type { Problem } from '../errors/problem.ts';
import { StartError } from '../local/start-error.ts';
import { SlowQuery } from './slow-query.ts';
import { writeRecord } from './state-directory.ts';
import { isRecovered, type Outcome } from './verdict.ts';
import { DemoWriter } from './writer.ts';

export interface DemoClusterOptions {
  readonly home: DemoHome;
  /** `wallAt` defaults to now. */
  readonly onEvent: (source: string, text: string, wallAt?: string) => void;
  readonly onActivity: (text: string) => void;
}

const TABLE = 'kornak_demo';
const READY_WITHIN_MS = 120_000;
const POLL_MS = 200;
const LOG_LINES = 12;

export class DemoCluster {
  readonly members: readonly DemoMember[];
  readonly writer: DemoWriter;
  readonly watch: ClusterWatch;
  readonly backups: DemoBackups;
  readonly dashboard: DemoDashboard;
  readonly slowQuery: SlowQuery;
  /** Undefined until the cluster is ready. */
  proxies: DemoProxies | undefined;
  readonly #options: DemoClusterOptions;
  readonly #etcd: EtcdCluster;
  readonly #topologyWatch: TopologyWatch;
  readonly #running = new Set<ProcessId>();
  #endedEarly: Problem | undefined;

  constructor(options: DemoClusterOptions) {
    this.#options = options;
    const { path, record, members } = options.home;
    const onStart = (program: Program): void => this.#record(program);
    const flags = { 'initial-cluster-token': 'kornak-demo' };
    this.#etcd = new EtcdCluster(path, record.ports.etcd, {
      flags,
      password: etcdPasswordOf(record.passwords),
      socketDir: peerSocketDir(path),
      onStart,
    });
    this.members = members.map(
      (place) =>
        new DemoMember({
          place,
          configFile: configFileOf(path, place.name),
          logFile: logFileOf(path, place.name),
          superuserPassword: record.passwords.superuser,
          onStart,
          onEnd: (how) => this.#agentEnded(place.name, how),
        }),
    );
    const targets = this.members.map(({ node }) => node.target);
    this.writer = new DemoWriter(targets, { table: TABLE, timeoutMs: 1_000 });
    const tables = (): string[] => [this.writer, this.proxies?.writer].flatMap((writer) => writer?.table ?? []);
    this.backups = new DemoBackups({ home: path, tables, report: options.onEvent });
    this.dashboard = new DemoDashboard({
      configFile: configFileOf(path, members[0]?.name ?? ''),
      endpointsFile: endpointsFileOf(path),
      logFile: logFileOf(path, 'dashboard'),
      onStart,
      report: (text) => options.onEvent('demo', text),
    });
    this.slowQuery = new SlowQuery({ report: options.onEvent, dashboardUrl: () => this.dashboard.login?.url });
    this.#topologyWatch = new TopologyWatch(targets);
    this.watch = new ClusterWatch(this.members, ({ member, text, rule, wallAt }) =>
      options.onEvent(member, rule === '' ? text : `${text} [${rule}]`, wallAt),
    );
  }

  /** Resolves when the cluster is ready or the signal is aborted. */
  async start(signal: AbortSignal): Promise<void> {
    this.#options.onActivity('starting etcd');
    await this.#etcd.heal();
    this.#options.onActivity(this.#options.home.resumed ? 'resuming the cluster' : 'creating the cluster');
    for (const member of this.members) member.start();
    this.watch.start();
    this.writer.start();
    const deadlineMs = performance.now() + READY_WITHIN_MS;
    while (!signal.aborted && !(await this.isReady())) {
      if (this.#endedEarly !== undefined) throw this.#notStarted(this.#endedEarly);
      if (performance.now() > deadlineMs)
        throw this.#notStarted(DEMO_ERRORS.clusterNotReady({ seconds: READY_WITHIN_MS / 1_000 }));
      await sleep(POLL_MS);
    }
    if (!signal.aborted)
      await Promise.all([this.#startProxies(signal), this.dashboard.start(signal), this.#countQueries()]);
  }

  async #countQueries(): Promise<void> {
    const primary = this.members.find(({ name }) => name === this.writer.writesTo);
    await primary?.node
      .sql('CREATE EXTENSION IF NOT EXISTS pg_stat_statements')
      .catch((error: unknown) => this.#options.onEvent('demo', `queries are not counted: ${String(error)}`));
  }

  async #startProxies(signal: AbortSignal): Promise<void> {
    const { home, onActivity, onEvent } = this.#options;
    const member = this.members[0]?.node;
    if (member === undefined) return;
    onActivity('setting up HAProxy and PgBouncer');
    this.proxies = new DemoProxies({
      home,
      member,
      etcdEndpoints: this.#etcd.endpoints,
      onStart: (program) => this.#record(program),
      report: (text) => onEvent('demo', text),
    });
    await this.proxies.start(signal);
  }

  /** The cluster is healthy and has a synchronous standby, so that the first fault cannot lose a commit. */
  async isReady(): Promise<boolean> {
    const outcome = await this.outcome();
    return isRecovered(outcome) && (this.members.length === 1 || outcome.topology.isSynchronous);
  }

  async outcome(): Promise<Outcome> {
    const topology = await this.topology();
    const isServed = this.writer.isServed && this.proxies?.writer?.isServed !== false;
    return {
      topology,
      expected: this.members.filter(({ harm }) => harm === 'none').map(({ name }) => name),
      acknowledgedBy: isServed ? this.writer.writesTo : undefined,
    };
  }

  topology(): Promise<Topology> {
    return this.#topologyWatch.query();
  }

  /** Stops everything that was started, even after a partial start. */
  async stop(): Promise<void> {
    this.slowQuery.stop();
    await Promise.all([this.writer.stop(), this.watch.stop(), this.proxies?.stop(), this.dashboard.stop()]);
    this.#topologyWatch.close();
    await Promise.all(this.members.map((member) => member.stop()));
    await this.#etcd.stop();
  }

  /** Keeps the running programs in the demo's record, so that the next demo can clean up if this one is killed. */
  #record({ id, ended }: Program): void {
    const { path, record } = this.#options.home;
    const save = (): void => writeRecord(path, { ...record, started: [...this.#running] });
    this.#running.add(id);
    save();
    void ended.then(() => {
      this.#running.delete(id);
      return save();
    });
  }

  #agentEnded(name: string, how: string): void {
    this.#endedEarly ??= DEMO_ERRORS.agentExited({ member: name, status: how });
    this.#options.onEvent(name, `the agent exited unexpectedly (${how})`);
  }

  #notStarted(problem: Problem): StartError {
    const { path } = this.#options.home;
    const logs = this.members.flatMap(({ name, node }) => {
      const lines = lastLinesOf(node.logFile, LOG_LINES).map((line) => `  ${line}`);
      return [`Last lines of ${join(path, `${name}.log`)}:`, ...lines];
    });
    return new StartError(problem, { logLines: logs });
  }
}
