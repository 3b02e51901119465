import { decodeStatus } from '../../src/core/layout/status-key.ts';
import { type Keys, keysBelow } from '../../src/core/layout/keys.ts';
import { Checker } from '../check/checker.ts';
import { isLossy } from '../check/promotion-check.ts';
import { Ledger, type Term } from '../check/ledger.ts';
import { RevocationCheck } from '../check/revocation-check.ts';
import { Client } from '../client.ts';
import { GuardProgram } from '../guard.ts';
import { WatchdogDevice } from '../watchdog.ts';
import type { Mutant } from '../mutant/mutant.ts';
import { Network } from '../network.ts';
import type { Options } from '../options.ts';
import { MEMBER_NAMES } from '../swarm-slots.ts';
import { type ClusterFiles, emptyDisk, FOREIGN_SYSTEM_ID, newFiles } from '../database/disk.ts';
import { Forest } from '../database/wal.ts';
import type { PgHost, PgWorld } from '../database/world.ts';
import type { WatchEvent } from '../../src/ports/store.ts';
import { type Change, keyOf } from '../keystore/state.ts';
import { StoreServer } from '../keystore/server.ts';
import { Agenda } from '../time/agenda.ts';
import { Chance } from '../time/chance.ts';
import { Machine } from '../time/machine.ts';
import { Settler } from '../time/settler.ts';
import { Trace } from '../time/trace.ts';
import { Agent } from './agent.ts';
import type { ClusterContext } from './context.ts';
import type { SimMember } from './member.ts';
import { GrantDisk } from './grant-disk.ts';
import { Operator } from './operator.ts';

const CLIENTS = ['client1', 'client2', 'client3', 'client4'] as const;
const FOREIGN_LSN = 0x3000000;
export const NO_SETTINGS = {
  parameters: {},
  pgHba: undefined,
  pgIdent: undefined,
  syncNames: undefined,
  managesSync: false,
};
/** The guard's startup time. */
const GUARD_START_MS = 100;
/** Minimum time for a machine to reboot after a reset. */
const BOOT_MS = 2000;
const VALUE_SHOWN = 240;
/** All members start within this time. */
const START_MS = 3000;

/** Everything in one run: etcd, the network, the members, the clients and the checkers. */
export class Cluster implements ClusterContext {
  readonly options: Options;
  readonly agenda = new Agenda();
  readonly settler = new Settler();
  readonly trace: Trace;
  readonly network: Network;
  readonly store: StoreServer;
  readonly keys: Keys = keysBelow('/service/sim/');
  readonly ledger: Ledger;
  readonly checker: Checker;
  readonly revocations: RevocationCheck;
  readonly members: readonly SimMember[];
  readonly clients: readonly Client[];
  readonly clientNames: readonly string[];
  readonly operator: Operator;
  readonly world: PgWorld;
  /** Called once, when a member next acquires the leader lock. */
  nextTerm: ((name: string) => void) | undefined;
  readonly mutant: Mutant | undefined;
  /** How often each rule decided. */
  readonly rules = new Map<string, number>();
  /** How often each rule decided in each situation. */
  readonly situations = new Map<string, number>();
  readonly undecided = new Set<string>();
  /** Writes to etcd that got no response and may have been applied. */
  unknownOutcomes = 0;
  private readonly chance: Chance;
  private systemCount = 0;
  /** The faults have ended, and no more responses are lost. */
  private isHealed = false;

  constructor(options: Options, how: { readonly isTraced: boolean; readonly mutant: Mutant | undefined }) {
    this.options = options;
    this.mutant = how.mutant;
    this.chance = new Chance(options.seed);
    this.trace = new Trace(how.isTraced, () => this.agenda.nowMs);
    this.network = new Network(this.agenda, this.chance.fork());
    this.network.delayMs = options.networkDelayMs;
    this.network.sites = options.sites;
    this.network.lossRate = options.lossRate;
    this.network.slowRate = options.slowRate;
    this.network.lateWatchRate = options.lateWatchRate ?? 0;
    this.store = new StoreServer(this.agenda, this.chance.fork(), this.trace, (change) => {
      const before = this.ledger.current;
      const wasSynchronous = this.ledger.isSynchronous;
      this.checker.pause.checkTerm(change);
      this.ledger.note(change, this.agenda.nowMs);
      this.checker.alone.note(change, this.ledger);
      if (wasSynchronous && !this.ledger.isSynchronous) this.checker.release();
      this.noteStop(change);
      this.noteTerm(before);
      this.revocations.noteTerm(before, this.ledger.current);
      this.noteReported(change, before);
      this.checker.checkElectable('/sync or a key changed');
      for (const event of change.events) this.trace.note('store', () => `${change.revision} ${storedText(event)}`);
    });
    this.store.state.electionTimeoutMs = options.etcdElectionTimeoutMs ?? this.store.state.electionTimeoutMs;
    const hosts = new Map<string, PgHost>();
    this.ledger = new Ledger(this.keys, this.store.state.leases, (name) =>
      Math.min(hosts.get(name)?.machine.clockRate ?? 1, options.fenceClockRateMax ?? Number.POSITIVE_INFINITY),
    );
    this.checker = new Checker(this, hosts, (name) => this.members.find((each) => each.name === name));
    this.world = {
      agenda: this.agenda,
      network: this.network,
      chance: this.chance.fork(),
      trace: this.trace,
      forest: new Forest(),
      witness: this.checker,
      behavior: { ...options.behavior, marksWork: how.mutant?.marksNoWork !== true },
      hosts,
    };
    this.members = MEMBER_NAMES.slice(0, options.memberCount).map((name) => this.makeMember(name, hosts));
    this.clientNames = CLIENTS.slice(0, options.clientCount);
    this.clients = this.clientNames.map(
      (name, at) =>
        new Client(
          this.world,
          { name, thinkMs: options.thinkMs, readsTopology: at % 2 === 0, cancelsWaits: options.cancelsWaits === true },
          () => this.leader()?.name,
        ),
    );
    this.operator = new Operator(this);
    this.revocations = new RevocationCheck(this);
    if (options.isBootstrapAsked) this.operator.bootstrap(this.chance.fork());
    for (const member of this.members)
      this.agenda.after(this.chance.between(0, START_MS), () => this.startAgent(member));
  }

  /** The member that actually holds the leader lock in etcd. */
  leader(): SimMember | undefined {
    return this.members.find((each) => each.name === this.ledger.current?.name);
  }

  isWatchdogBroken(member: SimMember): boolean {
    if (this.isHealed) return false;
    return member.lacksWatchdog === true || this.members.indexOf(member) < this.options.brokenWatchdogs;
  }

  lostAnswerRate(): number {
    return this.isHealed ? 0 : this.options.lostAnswerRate;
  }

  newSystemId(): string {
    this.systemCount += 1;
    return `74000000000000000${this.systemCount}`;
  }

  startAgent(member: SimMember): void {
    if (!member.machine.up || member.agent?.process.alive === true) return;
    this.trace.note(member.name, () => 'agent starts');
    this.checker.promotions.agentStarts.set(member.name, this.agenda.nowMs);
    this.checker.noteUp(member.name, 'agent');
    const agent = new Agent(this, member);
    agent.process.onUp = () => this.checker.noteUp(member.name, 'agent');
    member.agent = agent;
    const isLate = member.machine.frozen;
    agent.process.run(() => {
      if (isLate) this.checker.noteUp(member.name, 'agent');
      agent.start();
    });
  }

  killAgent(member: SimMember): void {
    member.agent?.process.kill();
  }

  crash(member: SimMember): void {
    if (!member.machine.up) return;
    member.machine.up = false;
    member.watchdog.set(undefined);
    member.host.server?.kill();
    member.host.orphans?.kill();
    // No process outlives its machine, even if it is blocked on a stalled disk.
    member.host.server = undefined;
    member.host.orphans = undefined;
    member.machine.crash();
  }

  boot(member: SimMember): void {
    if (member.machine.up) return;
    member.machine.boot();
    member.guard = this.newGuard(member.host);
    this.startAgent(member);
  }

  killGuard(member: SimMember): void {
    member.guard.process.kill();
  }

  /** The guard that an agent connects to. If it is dead, a new one is started. */
  guardOf(member: SimMember): GuardProgram {
    const { guard } = member;
    if (!guard.process.alive) {
      this.agenda.after(GUARD_START_MS, () => {
        if (member.guard !== guard || !member.machine.up) return;
        this.checker.noteUp(member.name, 'new guard');
        member.guard = this.newGuard(member.host, guard.dutyUntilMs);
      });
    }
    return guard;
  }

  private newGuard(host: PgHost, dutyUntilMs?: number): GuardProgram {
    const guard = new GuardProgram(host, this.world, { dutyUntilMs, awakeMs: this.mutant?.guardAwakeMs });
    guard.process.onUp = () => this.checker.noteUp(host.name, 'guard');
    return guard;
  }

  /** The watchdog resets the machine, whatever state it is in. */
  private reset(name: string): void {
    const member = this.members.find((each) => each.name === name);
    if (member === undefined || !member.machine.up) return;
    this.trace.note(name, () => 'the watchdog resets the machine');
    this.crash(member);
    this.agenda.after(this.chance.between(BOOT_MS, 4 * BOOT_MS), () => this.boot(member));
  }

  freeze(member: SimMember): void {
    if (member.machine.up) member.machine.freeze();
  }

  thaw(member: SimMember): void {
    if (!member.machine.frozen) return;
    this.checker.refusals.forget(member.name);
    member.machine.thaw();
    member.guard.awake();
  }

  resumeGuard({ guard }: SimMember): void {
    guard.process.continue();
    guard.awake();
  }

  /** Simulates copying another cluster's data directory onto this machine. */
  giveForeignData(member: SimMember): void {
    this.swapDisk(member, newFiles(FOREIGN_SYSTEM_ID, this.world.forest.root(1, FOREIGN_LSN), NO_SETTINGS));
  }

  emptyDisk(member: SimMember): void {
    this.swapDisk(member, undefined);
  }

  /** Repairs every injected fault. */
  heal(): void {
    this.isHealed = true;
    this.trace.note('FAULT', () => 'all faults end');
    this.network.repairAll();
    this.world.behavior.jobFailureRate = 0;
    this.world.behavior.hookFailureRate = 0;
    this.store.heal();
    this.operator.resume();
    for (const member of this.members) {
      this.thaw(member);
      this.boot(member);
      member.tags = {};
      member.host.server?.process.continue();
      this.resumeGuard(member);
      member.agent?.process.continue();
      this.startAgent(member);
    }
  }

  private swapDisk(member: SimMember, files: ClusterFiles | undefined): void {
    this.crash(member);
    member.host.disk.files = files;
    member.host.disk.unfinished = undefined;
    member.host.disk.isTorn = false;
    member.host.disk.lostFiles = undefined;
    this.checker.replaced(member.host);
    this.boot(member);
  }

  private noteStop({ events }: Change): void {
    const event = events.find((each) => keyOf(each) === this.keys.restore);
    if (event !== undefined) this.checker.noteStop(event.kind === 'put' ? event.keyValue.value : '');
  }

  private noteTerm(before: Term | undefined): void {
    const { current } = this.ledger;
    const { nextTerm } = this;
    if (current === undefined || current === before || nextTerm === undefined) return;
    this.nextTerm = undefined;
    nextTerm(current.name);
  }

  /** A manual failover may lose acknowledged commits. After it, only the commits on the new leader are protected. */
  private noteReported({ events }: Change, before: Term | undefined): void {
    const { current } = this.ledger;
    if (current !== before && current !== undefined && isLossy(current)) this.checker.release();
    const reported = events.find((event) => event.kind === 'put' && event.keyValue.key === this.keys.status);
    const lsn = reported?.kind === 'put' ? decodeStatus(reported.keyValue.value).value.optime : undefined;
    const reporter = this.world.hosts.get((current ?? before)?.name ?? '');
    if (lsn !== undefined) this.checker.losses.reported(reporter, Number(lsn));
  }

  private makeMember(name: string, hosts: Map<string, PgHost>): SimMember {
    const { clockError } = this.options;
    const machine = new Machine(
      name,
      this.agenda,
      this.chance.fork(),
      1 + this.chance.between(-clockError, clockError),
    );
    machine.stopsAsleep = this.mutant?.clock === 'stops-asleep';
    const host: PgHost = { name, machine, disk: emptyDisk(), server: undefined, orphans: undefined };
    hosts.set(name, host);
    return {
      name,
      machine,
      host,
      grants: new GrantDisk(this.options.grantWriteMs),
      guard: this.newGuard(host),
      watchdog: new WatchdogDevice(this.agenda, () => this.reset(name)),
      agent: undefined,
      tags: {},
      upstream: this.options.upstreams.get(name),
    };
  }
}

/** Formats a trace line, truncating long values. */
function storedText(event: WatchEvent): string {
  if (event.kind === 'delete') return `${event.key} deleted`;
  const { key, value, leaseId } = event.keyValue;
  return `${key} = ${value.slice(0, VALUE_SHOWN)}${value.length > VALUE_SHOWN ? '…' : ''}${leaseId === undefined ? '' : ` on lease ${leaseId}`}`;
}
