// Creates and connects the components of the runtime. Nothing here decides or waits.
import { decodeCluster, syncStateOf } from '../core/layout/decode-cluster.ts';
import type { Keys } from '../core/layout/keys.ts';
import type { PostmasterId } from '../core/model/local-postgres.ts';
import type { Self } from '../core/model/observation.ts';
import { known } from '../core/model/seen.ts';
import { withPreviousPolicy } from '../core/settings/cross-site-policy.ts';
import { type DynamicConfig, decodeDynamicConfig } from '../core/settings/dynamic-config.ts';
import type { Callbacks } from '../ports/callbacks.ts';
import type { Clock } from '../ports/clock.ts';
import type { Guard } from '../ports/guard.ts';
import type { Log } from '../ports/log.ts';
import type { Peers } from '../ports/peers.ts';
import type { Postgres } from '../ports/postgres.ts';
import type { GrantFile } from '../ports/grants.ts';
import type { Random } from '../ports/random.ts';
import type { Store } from '../ports/store.ts';
import { EventHistory } from './cluster/event-history.ts';
import { Fence } from './lease/fence.ts';
import { Suspension } from './lease/suspension.ts';
import { JobRunner } from './jobs.ts';
import type { KeyChange } from './cluster/key-map.ts';
import { LeaderWatch } from './peers/leader-watch.ts';
import { LeaseKeeper } from './lease/lease-keeper.ts';
import { Mirror } from './cluster/mirror.ts';
import { AgentChecks } from './peers/agent-checks.ts';
import { Inspector } from './peers/inspector.ts';
import { Probes } from './peers/probes.ts';
import { FailsafeGrants } from './lease/failsafe-grants.ts';
import { Publisher } from './cluster/publish.ts';
import { HeartbeatSender } from './peers/heartbeat-sender.ts';
import { Requests } from './operator/requests.ts';
import { noteContact, type StoreContact } from './cluster/store-contact.ts';
import { Transactor } from './cluster/transactor.ts';
import { Unsettled } from './cluster/unsettled.ts';
import type { Watchdog } from '../ports/watchdog.ts';
import { VacancyWatch } from './cluster/vacancy.ts';
import { WatchdogFeeder } from './lease/watchdog-feeder.ts';
import { reasonToWake } from './cluster/wake-reasons.ts';
import { MinimumLease } from './lease/minimum-lease.ts';
import { shortLeaseMs } from '../core/settings/leader-lease.ts';
import { type Problem, problemFields } from '../errors/problem.ts';
import { StandBack } from './stand-back.ts';

export interface RuntimePorts {
  readonly store: Store;
  readonly postgres: Postgres;
  readonly guard: Guard;
  readonly grantFile: GrantFile;
  readonly peers: Peers;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly callbacks: Callbacks;
  readonly watchdog: Watchdog;
}

/** Callbacks from the components to the runtime. */
export interface Hooks {
  readonly wake: (reason: string) => void;
  readonly broken: (problem: Problem) => void;
  /** As last seen. */
  readonly postmaster: () => PostmasterId | undefined;
  /** The disk was unresponsive in the last observation. */
  readonly isStalled: () => boolean;
}

export interface Parts extends RuntimePorts {
  readonly self: Self;
  readonly keys: Keys;
  readonly contact: StoreContact;
  readonly mirror: Mirror;
  readonly vacancy: VacancyWatch;
  readonly leaderWatch: LeaderWatch;
  readonly heartbeat: HeartbeatSender;
  readonly transactor: Transactor;
  readonly keeper: LeaseKeeper;
  readonly minimumLease: MinimumLease;
  readonly feeder: WatchdogFeeder;
  readonly jobs: JobRunner;
  readonly fence: Fence;
  readonly suspension: Suspension;
  readonly publisher: Publisher;
  readonly probes: Probes;
  readonly agentChecks: AgentChecks;
  readonly inspector: Inspector;
  readonly requests: Requests;
  readonly unsettled: Unsettled;
  readonly grants: FailsafeGrants;
  readonly history: EventHistory;
  readonly standBack: StandBack;
  /** The dynamic configuration in effect, or the initial one. */
  readonly config: () => DynamicConfig;
}

export function wire(ports: RuntimePorts, options: { readonly self: Self; readonly keys: Keys }, hooks: Hooks): Parts {
  const { self, keys } = options;
  const { clock, postgres, peers } = ports;
  const contact = noteContact(ports.store, clock);
  const { store } = contact;
  const trouble = (problem: Problem): void => {
    ports.log.log('WARNING', problem.message, problemFields(problem));
  };
  const mirror = new Mirror({
    store,
    clock,
    prefix: keys.prefix,
    journals: [keys.events, keys.audit, keys.features],
    decode: (keyValues, revision) => decodeCluster(keyValues, revision, keys),
    onChanges: (changes) => {
      takeChanges(changes, parts, hooks.wake);
    },
    onContact: hooks.wake,
    onTrouble: trouble,
  });
  const config = configInEffect(mirror, self);
  const transactor = new Transactor(store, mirror);
  const feeder = new WatchdogFeeder({ watchdog: ports.watchdog, clock, onTrouble: trouble });
  const keeper = makeKeeper({ ports, store, options, hooks, trouble, feeder, transactor }, () => parts.fence);
  const jobs = makeJobs(ports, hooks, keeper);
  const parts: Parts = {
    ...ports,
    store,
    ...options,
    contact,
    mirror,
    vacancy: makeVacancy({ store, clock, mirror, config, wake: hooks.wake }, options),
    leaderWatch: new LeaderWatch({ peers, store, clock, wake: hooks.wake }),
    heartbeat: new HeartbeatSender(clock, () => keeper.leading()),
    transactor,
    keeper,
    minimumLease: new MinimumLease(store, clock),
    feeder,
    jobs,
    fence: new Fence(postgres, jobs, () => feeder.disarm()),
    suspension: new Suspension(ports),
    publisher: new Publisher({ store, transactor, mirror, clock, ...ownMember(options, config), onTrouble: trouble }),
    ...makeAskers(ports, hooks),
    requests: new Requests(),
    unsettled: new Unsettled(),
    grants: new FailsafeGrants({
      file: ports.grantFile,
      clock,
      name: self.name,
      scope: self.scope,
      onTrouble: trouble,
      onChange: hooks.wake,
    }),
    history: new EventHistory({ clock, mirror, transactor, key: keys.events, standBack: () => parts.standBack.wait() }),
    standBack: new StandBack(clock),
    config,
  };
  return parts;
}

/** The last valid configuration stays in effect while the key is absent or invalid. */
function configInEffect(mirror: Mirror, self: Self): () => DynamicConfig {
  let last = decodeDynamicConfig(self.initialConfig).config;
  let hasAccepted = self.hasKeptConfig === true;
  return () => {
    const stated = known(mirror.view())?.config.value;
    if (stated === undefined) return last;
    last = withPreviousPolicy(stated, hasAccepted ? last : undefined);
    hasAccepted = true;
    return last;
  };
}

function ownMember(
  { self, keys }: { readonly self: Self; readonly keys: Keys },
  config: () => DynamicConfig,
): { readonly memberKey: string; readonly ttlMs: () => number } {
  return { memberKey: keys.member(self.name), ttlMs: () => config().ttlMs };
}

interface KeeperParts {
  readonly ports: RuntimePorts;
  readonly store: Store;
  readonly options: { readonly self: Self; readonly keys: Keys };
  readonly hooks: Hooks;
  readonly feeder: WatchdogFeeder;
  readonly transactor: Transactor;
  readonly trouble: (problem: Problem) => void;
}

function makeKeeper(parts: KeeperParts, fence: () => Fence): LeaseKeeper {
  const { ports, store, options, hooks, trouble, feeder, transactor } = parts;
  return new LeaseKeeper({
    store,
    guard: ports.guard,
    clock: ports.clock,
    leaderKey: options.keys.leader,
    name: options.self.name,
    scope: options.self.scope,
    peers: ports.peers,
    onChange: hooks.wake,
    onFailing: () => {
      transactor.interrupt();
      hooks.wake('a lease renewal failed');
    },
    postmaster: hooks.postmaster,
    onLost: (problem) => {
      ports.log.log('ERROR', `lost the leader lease: ${problem.message}`, problemFields(problem));
      fence().onLeaseLost();
      hooks.wake('the leader lease was lost');
    },
    onTrouble: trouble,
    watchdog: feeder,
  });
}

function makeAskers(
  { peers, postgres, clock }: RuntimePorts,
  { wake }: Hooks,
): Pick<Parts, 'probes' | 'agentChecks' | 'inspector'> {
  return {
    probes: new Probes({ peers, clock, wake }),
    agentChecks: new AgentChecks({ peers, clock, wake }),
    inspector: new Inspector({ postgres, clock, wake }),
  };
}

function makeJobs({ postgres, clock }: RuntimePorts, hooks: Hooks, keeper: LeaseKeeper): JobRunner {
  return new JobRunner({
    postgres,
    clock,
    confirm: (term) => keeper.confirm(term),
    onChange: hooks.wake,
    onOverrun: hooks.broken,
    isStalled: hooks.isStalled,
  });
}

interface VacancyParts {
  readonly store: Store;
  readonly clock: Clock;
  readonly mirror: Mirror;
  readonly config: () => DynamicConfig;
  readonly wake: (reason: string) => void;
}

function makeVacancy(
  { store, clock, mirror, config, wake }: VacancyParts,
  { self, keys }: { readonly self: Self; readonly keys: Keys },
): VacancyWatch {
  return new VacancyWatch({
    store,
    clock,
    name: self.name,
    leaderKey: keys.leader,
    memberKey: (name) => keys.member(name),
    get: (key) => mirror.get(key),
    ttls: () => ({ leaderTtlMs: shortLeaseMs(config()), ttlMs: config().ttlMs }),
    isSynchronous: () => mirror.isKnown() && syncStateOf(mirror.get(keys.sync)).leader !== undefined,
    onChange: wake,
  });
}

/** Handles changed keys: tracks the leader key, checks the lease, and wakes the loop if necessary. */
function takeChanges(changes: readonly KeyChange[], parts: Parts, wake: (reason: string) => void): void {
  const { keys, self } = parts;
  parts.vacancy.noteChanges(changes);
  if (changes.some(({ key }) => key === keys.leader)) parts.keeper.checkNow();
  const reason = reasonToWake(changes, {
    exact: new Set([
      keys.leader,
      keys.config,
      keys.initialize,
      keys.history,
      keys.bootstrap,
      keys.restore,
      keys.sync,
      keys.alone,
      keys.failover,
      keys.failsafe,
      keys.term,
    ]),
    memberPrefix: keys.members,
    ownPrefixes: [keys.votes, keys.unguardedMarks],
    ownMember: keys.member(self.name),
  });
  if (reason !== undefined) wake(reason);
}
