import { EXIT_UPGRADE } from '../../src/core/model/exit-upgrade.ts';
import { differs } from '../../src/core/basics/changed.ts';
import { situationToText } from '../../src/core/model/situation.ts';
import { decide } from '../../src/core/decide/decide.ts';
import { ANYWHERE, DECISION_TABLE } from '../check/decision-table.ts';
import type { Beat } from '../../src/core/model/leader-signs.ts';
import type { Decision } from '../../src/core/model/plan.ts';
import type { CallbackCall, CallbackRole } from '../../src/core/model/callback.ts';
import type { Self } from '../../src/core/model/observation.ts';
import type { WatchdogMode } from '../../src/core/model/watchdog.ts';
import type { Snapshot } from '../../src/core/model/snapshot.ts';
import { afterAttempt, dueSiteReturn, NO_SITE_RETURN, noteSiteReturn } from '../../src/core/topology/preferred-site.ts';
import type { Log } from '../../src/ports/log.ts';
import type { Guard } from '../../src/ports/guard.ts';
import type { ForgetRequest, GrantRequest } from '../../src/ports/peers.ts';
import type { Postgres } from '../../src/ports/postgres.ts';
import type { GrantFile, GrantGiven } from '../../src/ports/grants.ts';
import type { Store, Txn } from '../../src/ports/store.ts';
import { type Keys, keysBelow } from '../../src/core/layout/keys.ts';
import { awaitLeaderOfUpstream } from '../../src/runtime/cluster/await-leader.ts';
import { createRuntime, type Runtime } from '../../src/runtime/runtime.ts';
import { GuardLine } from '../guard.ts';
import type { Decide, Mutant } from '../mutant/mutant.ts';
import { keyOfRenewal } from '../mutant/renewal-txn.ts';
import { SimPostgres } from '../database/adapter.ts';
import { StoreClient } from '../keystore/client.ts';
import { clockOf, Process } from '../time/process.ts';
import type { ClusterContext } from './context.ts';
import { type MemberAgent, type SimMember, tagsOf } from './member.ts';
import { WatchdogHandle } from '../watchdog.ts';
import { SimPeers } from './peers.ts';
import type { PgServer } from '../database/world.ts';

/** Delay before the service manager restarts an agent that exited with an error. */
const RESTART_MS = 3000;
/** Mean time until the upgraded agent starts. One in twenty starts too late. */
const UPGRADE_MS = 8_000;
const WATCHDOG_TTL_MS_MIN = 3000;
const RESTART_PATIENCE_MS = 120_000;
const INVARIANT_BROKE = 70;

/** One agent process: the real runtime and the real core on simulated ports. */
export class Agent implements MemberAgent {
  readonly process: Process;
  readonly store: StoreClient;
  private readonly cluster: ClusterContext;
  private readonly member: SimMember;
  private readonly runtime: Runtime;
  private situation: Decision['situation'] | undefined;
  private lastRule = '';
  /** The role passed to the last callback. */
  lastReported: CallbackRole | undefined;
  private postgres: SimPostgres | undefined;

  constructor(cluster: ClusterContext, member: SimMember) {
    this.cluster = cluster;
    this.member = member;
    this.process = new Process(member.machine, () => cluster.settler.touch());
    this.store = new StoreClient(cluster.store, this.process, cluster.network, {
      lostAnswerRate: () => cluster.lostAnswerRate(),
      renewed: (leaseId, sentAtMs) => this.noteRenewal(leaseId, sentAtMs),
      refused: (txn, budgetMs) => this.noteRefusal(txn, budgetMs),
      unknown: () => (cluster.unknownOutcomes += 1),
      called: () => cluster.settler.touch(),
    });
    this.runtime = this.makeRuntime();
  }

  start(): void {
    if (this.cluster.options.sites?.preferred !== undefined) this.returnToPreferredSite();
    // Only this mishap empties the cluster's keys. The check's read would shift the timing of every other run.
    if (this.cluster.options.mishap === 'wrong-namespace') void this.awaitCluster().then(() => this.runtime.start());
    else this.runtime.start();
  }

  /** Simulates SIGTERM. */
  shutdown(): void {
    this.process.run(() => void this.runtime.requestShutdown());
  }

  /** Simulates SIGUSR2. */
  upgrade(): void {
    this.process.run(() => this.runtime.requestUpgrade());
  }

  /** Simulates POST /failsafe. */
  grant(request: GrantRequest): Promise<GrantGiven> {
    const give = (asked: GrantRequest): Promise<GrantGiven> => this.runtime.runtimeApi.grant(asked);
    return (this.cluster.mutant?.grant?.(give) ?? give)(request);
  }

  /** Simulates DELETE /failsafe. */
  forget(request: ForgetRequest): void {
    this.runtime.runtimeApi.forget(request);
  }

  /** Simulates GET /kornak/heartbeat. */
  heartbeat(listener: (beat: Beat | undefined) => void): (() => void) | undefined {
    return this.runtime.runtimeApi.heartbeat(listener);
  }

  /** Simulates `kornakctl bootstrap`. */
  askForBootstrap(): void {
    this.process.run(() => void this.runtime.runtimeApi.bootstrap());
  }

  /** Simulates `kornakctl reinit`. */
  askToReinitialize(how: { readonly force: boolean; readonly fromLeader: boolean }): void {
    this.process.run(() => void this.runtime.runtimeApi.reinitialize(how));
  }

  /** Simulates `kornakctl restart`, immediate or scheduled. */
  askForRestart(afterMs: number | undefined, timeoutMs: number | undefined): void {
    const wish = timeoutMs === undefined ? {} : { timeoutMs };
    const wallMs = this.snapshot()?.observation.wallMs ?? 0;
    this.process.run(() => {
      const { runtimeApi } = this.runtime;
      if (afterMs === undefined) void runtimeApi.operate({ kind: 'restart', wish }, RESTART_PATIENCE_MS);
      else void runtimeApi.operate({ kind: 'scheduleRestart', wish, at: 'later', atMs: wallMs + afterMs });
    });
  }

  cancelRestart(): void {
    this.process.run(() => void this.runtime.runtimeApi.operate({ kind: 'cancelRestart' }));
  }

  /** Subscribes to a server that this agent did not start. */
  startedByHand(server: PgServer): void {
    this.postgres?.listen(server);
  }

  snapshot(): Snapshot | undefined {
    return this.runtime.runtimeApi.snapshot();
  }

  private awaitCluster(): Promise<boolean> {
    const { cluster, member, process } = this;
    const { files } = member.host.disk;
    const name = files?.standbySignal === true ? files.follow?.upstream.host : undefined;
    return awaitLeaderOfUpstream({
      store: this.store,
      keys: keysOf(cluster, member),
      clock: clockOf(process),
      upstream: () => Promise.resolve(cluster.mutant?.ignoresUpstream === true ? undefined : name),
      takeRequest: () => Promise.resolve(false),
      onRequest: () => undefined,
      onWait: (upstream) => cluster.trace.note(member.name, () => `waits for a leader, as a standby of ${upstream}`),
      onUnanswered: (why) => cluster.trace.note(member.name, () => `waits for etcd: ${why}`),
      isOver: () => !process.alive,
    });
  }

  /** As the real agent does, but without an operation record. */
  private returnToPreferredSite(): void {
    const { runtimeApi } = this.runtime;
    let state = NO_SITE_RETURN;
    runtimeApi.onSnapshot(({ observation }) => {
      state = noteSiteReturn(state, observation);
      const request = dueSiteReturn(state, observation);
      if (request === undefined) return;
      state = afterAttempt(state);
      void runtimeApi.writeFailover(request);
    });
  }

  private makeRuntime(): Runtime {
    const { cluster, member, process } = this;
    const { mutant } = cluster;
    const postgres = new SimPostgres(member.host, cluster.world, process, () => cluster.newSystemId());
    this.postgres = postgres;
    const guard = new GuardLine(process, () => cluster.guardOf(member));
    const ports = {
      ...mutated({ store: this.store, postgres, guard }, process, mutant),
      peers: mutant?.peers?.(new SimPeers(cluster, process)) ?? new SimPeers(cluster, process),
      grantFile: grantFileOf(member, process, mutant),
      clock: clockOf(process),
      random: member.machine.chance.fork(),
      log: this.log(),
      watchdog: new WatchdogHandle(member.watchdog, () => cluster.isWatchdogBroken(member)),
      callbacks: { call: (call: CallbackCall) => this.noteCallback(call) },
    };
    return createRuntime(ports, {
      self: selfOf(cluster, member),
      keys: keysOf(cluster, member),
      decide: this.watched(mutant?.decide?.(decide) ?? decide),
      onExit: (code, why) => this.exited(code, why),
    });
  }

  /** Counts the rules that decide, and traces each change of rule. */
  private watched(decision: Decide): Decide {
    const { rules, trace } = this.cluster;
    return (observation, memory) => {
      const made = decision(observation, memory);
      rules.set(made.rule, (rules.get(made.rule) ?? 0) + 1);
      if (made.rule !== this.lastRule || this.situation === undefined || differs(this.situation, made.situation))
        this.noteSituation(made);
      if (made.rule !== this.lastRule || made.plan.steps.length > 0) {
        trace.note(
          this.member.name,
          () =>
            `${made.rule} ${made.why} [${made.plan.steps.map((step) => step.kind).join(' ')}] ${made.plan.verdict.kind}`,
        );
      }
      this.lastRule = made.rule;
      if (made.rule === 'S10') this.cluster.checker.losses.handedOver = this.cluster.ledger.current?.term;
      return made;
    };
  }

  private noteSituation({ situation, rule }: Decision): void {
    this.situation = situation;
    const { situations, undecided } = this.cluster;
    const cell = `${situationToText(situation)}: ${rule}`;
    situations.set(cell, (situations.get(cell) ?? 0) + 1);
    const listed = DECISION_TABLE[situation.mode][situation.server][situation.lead];
    if (!ANYWHERE.has(rule) && !listed.includes(rule)) undecided.add(cell);
  }

  private exited(code: number, why: string): void {
    const { cluster, member } = this;
    cluster.trace.note(member.name, () => `agent exits ${code}: ${why}`);
    if (code === INVARIANT_BROKE) cluster.checker.fail('exit 70', `${member.name}: ${why}`);
    this.process.kill();
    const awayMs = code === EXIT_UPGRADE ? member.machine.chance.wait(UPGRADE_MS) : RESTART_MS;
    if (code !== 0) cluster.agenda.after(awayMs, () => cluster.startAgent(member));
  }

  private noteRenewal(leaseId: string, sentAtMs: number): void {
    const { machine } = this.process;
    const ageMs = (machine.bootMs() - sentAtMs) / machine.clockRate;
    this.cluster.ledger.noteRenewal(leaseId, machine.agenda.nowMs - ageMs);
  }

  private noteRefusal(txn: Txn, budgetMs: number): void {
    const key = keyOfRenewal(txn, budgetMs);
    if (key !== undefined) this.cluster.checker.refusals.note(this.member.name, key.modRevision, this.process);
  }

  /** There are no virtual IP addresses to move, so the last reported role is compared with the actual one at the end. */
  private noteCallback({ action, role }: CallbackCall): void {
    if (action !== 'on_reload') this.lastReported = role;
    this.cluster.trace.note(this.member.name, () => `callback ${action} ${role}`);
  }

  private log(): Log {
    const { trace } = this.cluster;
    return {
      log: (level, text) => {
        if (level !== 'DEBUG') trace.note(this.member.name, () => `${level}: ${text}`);
      },
    };
  }
}

function keysOf({ keys }: ClusterContext, { wrongPrefix }: SimMember): Keys {
  return wrongPrefix === undefined ? keys : keysBelow(wrongPrefix);
}

function grantFileOf(member: SimMember, process: Process, mutant: Mutant | undefined): GrantFile {
  const file = member.grants.fileFor(process);
  return mutant?.grantFile?.(file, process) ?? file;
}

interface MutablePorts {
  readonly store: Store;
  readonly postgres: Postgres;
  readonly guard: Guard;
}

/** Applies the mutant to the ports. */
function mutated(ports: MutablePorts, process: Process, mutant: Mutant | undefined): MutablePorts {
  if (mutant === undefined) return ports;
  return {
    store: mutant.store?.(ports.store, process) ?? ports.store,
    postgres: mutant.postgres?.(ports.postgres, process) ?? ports.postgres,
    guard: mutant.guard?.(ports.guard) ?? ports.guard,
  };
}

/** No member could become the leader if a watchdog were required and the lease too short for it. */
function watchdogModeOf({ options }: ClusterContext): WatchdogMode {
  return options.watchdog === 'required' && options.leaderTtlMs < WATCHDOG_TTL_MS_MIN ? 'automatic' : options.watchdog;
}

function selfOf(cluster: ClusterContext, member: SimMember): Self {
  const { options } = cluster;
  return {
    name: member.name,
    scope: 'sim',
    site: options.sites?.members[member.name],
    connUrl: `postgres://${member.name}:5432/postgres`,
    apiUrl: `http://${member.name}:8008/patroni`,
    version: '4.1.4',
    get tags() {
      return tagsOf(member);
    },
    get watchdog() {
      return { mode: member.lacksWatchdog === true ? 'required' : watchdogModeOf(cluster), safetyMarginS: 5 };
    },
    hasPrePromote: options.behavior.hookRate > 0,
    mayBootstrap: !options.isBootstrapAsked && options.mishap !== 'running-servers',
    unmanagedPid: member.unmanagedPid,
    localRevision: 0,
    overrides: { usePgRewind: true },
    initialConfig: {
      ttl: 20,
      loop_wait: options.loopWaitMs / 1000,
      retry_timeout: options.retryTimeoutMs / 1000,
      maximum_lag_on_failover: options.maximumLagBytes,
      primary_start_timeout: options.primaryStartTimeoutMs / 1000,
      primary_race_backoff: options.primaryRaceBackoffMs / 1000,
      check_timeline: options.checksTimeline,
      synchronous_mode: options.isSynchronous ? (options.isQuorum ? 'quorum' : 'on') : 'off',
      synchronous_mode_strict: options.isStrict && options.requiresStandby !== true,
      maximum_lag_on_syncnode: options.maximumLagOnSyncnodeBytes,
      synchronous_node_count: options.synchronousNodeCount,
      ...(options.sites && { synchronous_cross_site: options.sites.policy }),
      failsafe_mode: options.isFailsafe,
      member_slots_ttl: options.memberSlotsTtlS,
      slots: options.permanentSlots,
      kornak: {
        ...(options.isLeaseDefault !== true && { leader_ttl: options.leaderTtlMs / 1000 }),
        ...(options.sites && { preferred_site: options.sites.preferred, preferred_site_delay: 10 }),
        pause_tolerance: (options.pauseToleranceMs ?? 0) / 1000,
        divergence: options.divergence,
        ...(options.requiresStandby === true && { require_standby: true }),
      },
      postgresql: { use_pg_rewind: true, use_slots: true },
    },
  };
}
