// The simulated PostgreSQL must pass the same contract tests as the real one.
import { describe } from 'vitest';
import { NO_SETTINGS } from '../../sim/cluster/cluster.ts';
import { failsToStart } from '../../sim/database/defects.ts';
import { type ClusterFiles, emptyDisk, newFiles } from '../../sim/database/disk.ts';
import { Server } from '../../sim/database/server.ts';
import { contains, Forest, type WalEnd } from '../../sim/database/wal.ts';
import type { PgHost, PgWorld, Witness } from '../../sim/database/world.ts';
import { Network } from '../../sim/network.ts';
import { optionsOf } from '../../sim/swarm.ts';
import { Agenda } from '../../sim/time/agenda.ts';
import { Chance } from '../../sim/time/chance.ts';
import { Machine } from '../../sim/time/machine.ts';
import { Trace } from '../../sim/time/trace.ts';
import { postgresContract } from '../contract/postgres/contract.ts';
import {
  type Commit,
  type ContractServer,
  type Mistake,
  type PostgresHarness,
  SEGMENT_BYTES,
  type Settings,
} from '../contract/postgres/harness.ts';

/** Longer than the slowest reload, replay and reconnection of any seed together. */
const SETTLE_MS = 30_000;
const PATIENCE_MS = 60_000;
/** Longer than any sequence. A hold ends when this time is skipped. */
const HOLD_MS = 1_000_000;
/** Shorter than the connection of a receiver that has diverged. */
const STEP_MS = 0.2;
const COMMIT_BYTES = 100;

const ignore = (): void => undefined;

class VirtualPostgres implements PostgresHarness {
  readonly world: PgWorld;
  readonly commits: WalEnd[] = [];
  private readonly hosts = new Map<string, PgHost>();
  private readonly origin: WalEnd;

  constructor(seed: number) {
    const agenda = new Agenda();
    const chance = new Chance(seed);
    this.world = {
      agenda,
      chance,
      network: new Network(agenda, chance.fork()),
      trace: new Trace(false, () => 0),
      forest: new Forest(),
      witness: new Proxy({} as Witness, { get: () => ignore }),
      hosts: this.hosts,
      behavior: {
        ...optionsOf(seed).behavior,
        segmentBytes: SEGMENT_BYTES,
        controlLagBytes: SEGMENT_BYTES,
        replicationTimeoutMs: 10 * HOLD_MS,
      },
    };
    this.origin = this.world.forest.root(1, 16 * SEGMENT_BYTES + COMMIT_BYTES);
  }

  server(name: string): ContractServer {
    const { agenda, chance } = this.world;
    const files = newFiles('1', this.origin, NO_SETTINGS);
    const machine = new Machine(name, agenda, chance.fork(), 1);
    const host: PgHost = { name, machine, disk: { ...emptyDisk(), files }, server: undefined, orphans: undefined };
    this.hosts.set(name, host);
    return new VirtualServer(this, host, files);
  }

  elapse(lengthMs: number): void {
    const { agenda } = this.world;
    const untilMs = agenda.nowMs + lengthMs;
    // This event marks the end, so that time passes even if nothing else happens.
    agenda.after(lengthMs, ignore);
    while (agenda.step(untilMs));
  }

  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    for (let waitedMs = 0; !(await condition()); waitedMs += STEP_MS) {
      if (waitedMs > PATIENCE_MS) throw new Error(`not within ${PATIENCE_MS} ms: ${what}`);
      this.elapse(STEP_MS);
    }
  }

  async settle(): Promise<void> {
    this.elapse(SETTLE_MS);
  }

  async dispose(): Promise<void> {}
}

class VirtualServer implements ContractServer {
  private readonly db: VirtualPostgres;
  private readonly host: PgHost;
  private readonly files: ClusterFiles;

  constructor(db: VirtualPostgres, host: PgHost, files: ClusterFiles) {
    this.db = db;
    this.host = host;
    this.files = files;
  }

  async start(role: 'primary' | 'standby', settings: Settings & { holdsReplay?: true } = {}): Promise<void> {
    const { db, host, files } = this;
    if (failsToStart(host)) throw new Error(`${host.name} exited`);
    this.writeSettings({ standbys: '', upstream: '', ...settings });
    files.standbySignal = role === 'standby';
    if (settings.holdsReplay) host.disk.replayMs = HOLD_MS;
    host.server = new Server(host, db.world, files);
    await db.until('it accepts connections', () => this.server.phase === 'up');
  }

  stopFast(): Promise<void> {
    const stopped = new Promise<void>((resolve) => this.server.stopFast(() => resolve()));
    this.db.elapse(SETTLE_MS);
    return stopped;
  }

  async crash(): Promise<void> {
    this.server.kill();
  }

  async promote(): Promise<void> {
    this.server.promote(this.files.log.branch.timeline + 1, undefined);
  }

  async reload(settings: Settings = {}): Promise<void> {
    this.writeSettings(settings);
    this.server.reload();
  }

  setMistake(mistake: Mistake | undefined): void {
    this.host.disk.hasConfigMistake = mistake !== undefined && mistake !== 'a wrong value';
  }

  async shownStandbys(): Promise<string> {
    return this.server.shownSyncNames();
  }

  async commit(bytes = COMMIT_BYTES): Promise<Commit> {
    const { server, db } = this;
    const before = server.log().lsn;
    let outcome: ReturnType<Commit['outcome']> = 'waiting';
    const cancel = server.commit(
      bytes,
      () => (outcome = 'acknowledged'),
      () => (outcome = 'failed'),
    );
    await db.until('the commit is written', () => server.log().lsn > before);
    return {
      id: db.commits.push(server.log()) - 1,
      outcome: () => (outcome === 'waiting' && !server.process.alive ? 'failed' : outcome),
      cancel: async () => cancel(),
    };
  }

  async write(bytes: number): Promise<void> {
    await this.commit(bytes);
  }

  async has(commit: Commit): Promise<boolean> {
    const { server } = this;
    return this.covers(server.role === 'primary' ? server.log() : server.replayed(), commit);
  }

  async streamsFrom(): Promise<string | undefined> {
    const { receiver } = this.server;
    return receiver?.status === 'streaming' ? receiver.target.member : undefined;
  }

  async seesUnsentWal(): Promise<boolean> {
    return this.server.senders.some((each) => each.state === 'streaming' && each.flushedLsn > each.sentLsn);
  }

  controlFileCovers(commit: Commit): boolean {
    return this.covers(this.files.minRecoveryEnd, commit);
  }

  async holdReplay(): Promise<void> {
    this.server.stallReplay(HOLD_MS);
  }

  async holdRestore(): Promise<void> {
    this.server.slowReplay(HOLD_MS);
  }

  async resumeReplay(): Promise<void> {
    this.db.elapse(HOLD_MS);
  }

  async terminateReceiver(): Promise<void> {
    this.server.endReceiver('terminated');
  }

  async freeze(type: 'walreceiver' | 'checkpointer'): Promise<() => Promise<void>> {
    const { process, sync } = this.server;
    if (type === 'checkpointer') sync.checkpointer.force(HOLD_MS);
    else process.stop();
    return async () => (type === 'checkpointer' ? this.db.elapse(HOLD_MS) : process.continue());
  }

  private get server(): NonNullable<PgHost['server']> {
    if (this.host.server === undefined) throw new Error(`${this.host.name} is not running`);
    return this.host.server;
  }

  private covers(end: WalEnd, { id }: Commit): boolean {
    const at = this.db.commits[id];
    return at !== undefined && contains(end, at);
  }

  private writeSettings({ standbys, upstream }: Settings): void {
    const { files } = this;
    if (standbys !== undefined) files.settings = { ...files.settings, syncNames: standbys };
    if (upstream === '') files.follow = undefined;
    else if (upstream !== undefined)
      files.follow = { member: upstream, upstream: { host: upstream, port: 5432 }, slot: undefined };
  }
}

describe.each([1, 2, 3, 4, 5])('the contract on the simulated PostgreSQL, with the timing of seed %i', (seed) =>
  postgresContract('all', () => new VirtualPostgres(seed)),
);
