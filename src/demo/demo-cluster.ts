// Everything that runs: etcd, the members, the writer and who watches them.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { EtcdCluster } from '../lab/etcd/etcd-cluster.ts';
import type { Program } from '../lab/process/launch.ts';
import { ClusterWatch } from './cluster-watch.ts';
import { configFileOf, type DemoHome, logFileOf } from './demo-home.ts';
import { lastLinesOf } from './file-tail.ts';
import { DemoMember } from './member.ts';
import type { ProcessId } from '../lab/process/processes.ts';
import { type Standing, StandingWatch } from './standing.ts';
import { StartError } from '../lab/start-error.ts';
import { writeRecord } from './state-directory.ts';
import { isRecovered, type Outcome } from './verdict.ts';
import { DemoWriter } from './writer.ts';

export interface DemoClusterOptions {
  readonly home: DemoHome;
  /** Without a time: now. */
  readonly onEvent: (who: string, text: string, wallAt?: string) => void;
  readonly onActivity: (text: string) => void;
}

const STANDS_WITHIN_MS = 120_000;
const LOOK_EVERY_MS = 200;
/** An acknowledgement younger than this says that the primary serves now. */
const FRESH_ACK_MS = 500;
const LOG_LINES = 12;

export class DemoCluster {
  readonly members: readonly DemoMember[];
  readonly writer: DemoWriter;
  readonly watch: ClusterWatch;
  readonly #options: DemoClusterOptions;
  readonly #etcd: EtcdCluster;
  readonly #standingWatch: StandingWatch;
  readonly #running = new Set<ProcessId>();
  #endedEarly: string | undefined;

  constructor(options: DemoClusterOptions) {
    this.#options = options;
    const { path, record, members } = options.home;
    const onStart = (program: Program): void => this.#record(program);
    const flags = { 'initial-cluster-token': 'kornak-demo' };
    this.#etcd = new EtcdCluster(path, record.ports.etcd, { flags, onStart });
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
    this.writer = new DemoWriter(targets);
    this.#standingWatch = new StandingWatch(targets);
    this.watch = new ClusterWatch(this.members, ({ member, text, rule, wallAt }) =>
      options.onEvent(member, rule === '' ? text : `${text} [${rule}]`, wallAt),
    );
  }

  /** Resolves when it stands or when it is called off. */
  async start(signal: AbortSignal): Promise<void> {
    this.#options.onActivity('starting etcd');
    await this.#etcd.heal();
    this.#options.onActivity(this.#options.home.resumed ? 'resuming the cluster' : 'creating the cluster');
    for (const member of this.members) member.start();
    this.watch.start();
    this.writer.start();
    const deadlineMs = performance.now() + STANDS_WITHIN_MS;
    while (!signal.aborted && !(await this.stands())) {
      if (this.#endedEarly !== undefined) throw this.#notStarted(this.#endedEarly);
      if (performance.now() > deadlineMs)
        throw this.#notStarted(`The cluster does not stand after ${STANDS_WITHIN_MS / 1_000} s.`);
      await sleep(LOOK_EVERY_MS);
    }
  }

  /** Whole, and so far that the first fault can lose nothing: a new cluster has no synchronous standby at first. */
  async stands(): Promise<boolean> {
    const outcome = await this.outcome();
    return isRecovered(outcome) && (this.members.length === 1 || outcome.standing.isSynchronous);
  }

  async outcome(): Promise<Outcome> {
    const standing = await this.standing();
    const silenceMs = this.writer.ledger.silenceMs(performance.now());
    const isServed = silenceMs !== undefined && silenceMs < FRESH_ACK_MS;
    return {
      standing,
      expected: this.members.filter(({ harm }) => harm === 'none').map(({ name }) => name),
      acknowledgedBy: isServed ? this.writer.writesTo : undefined,
    };
  }

  standing(): Promise<Standing> {
    return this.#standingWatch.look();
  }

  /** Ends all that was started, however far the start came. */
  async stop(): Promise<void> {
    await Promise.all([this.writer.stop(), this.watch.stop()]);
    this.#standingWatch.close();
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
    this.#endedEarly ??= `The agent of ${name} ended (${how}).`;
    this.#options.onEvent(name, `the agent ended by itself (${how})`);
  }

  #notStarted(why: string): StartError {
    const { path } = this.#options.home;
    const logs = this.members.flatMap(({ name, node }) => {
      const lines = lastLinesOf(node.logFile, LOG_LINES).map((line) => `  ${line}`);
      return [`Last lines of ${join(path, `${name}.log`)}:`, ...lines];
    });
    return new StartError([why, ...logs].join('\n'));
  }
}
