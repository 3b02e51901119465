// Invariant A10: a primary is not stopped for a fault that its standbys share, and members that all have it still elect one.
import { Convergence } from '../check/convergence.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { beginFault, endFault } from '../database/disk-fault.ts';
import type { Rejection } from '../database/session-faults.ts';
import type { PgServer } from '../database/world.ts';
import { type Options, SHARED_FAULTS, type SharedFault } from '../options.ts';
import { withOnlySiteLosses } from '../sites.ts';
import type { SimMember } from '../cluster/member.ts';

const POLL_MS = 50;
const SETTLE_MS = 20_000;
const LASTS_MS = 60_000;
const FAULT_BYTES = 100_000;
/** Longer than the primary takes to judge its own fault. */
const LATE_REPLAY_MS = 20_000;
const POWER_LOSS_MS = 2_000;

interface Scenario {
  readonly fault: Rejection['kind'] | 'full';
  readonly isTotal?: true;
  /** What the fault's WAL does to a standby. same: the same fault. crowds: it nearly fills the lock table. exits: it overflows it. */
  readonly standbys?: 'same' | 'crowds' | 'exits';
  readonly replaysLate?: true;
  /** Who loses power during the fault. The primary stays down until the fault's time is over. */
  readonly losesPower?: 'primary' | 'all';
  readonly promotions: 0 | 1;
}

const SCENARIOS: Readonly<Record<SharedFault, Scenario>> = {
  migration: { fault: 'lockTable', standbys: 'same', replaysLate: true, promotions: 0 },
  'migration-fails-agent': { fault: 'lockTable', isTotal: true, standbys: 'same', promotions: 0 },
  'migration-crowds': { fault: 'lockTable', standbys: 'crowds', promotions: 0 },
  'damaged-catalog': { fault: 'sharedCatalog', standbys: 'same', replaysLate: true, promotions: 0 },
  'refused-login': { fault: undefined, isTotal: true, standbys: 'same', promotions: 0 },
  'full-disks': { fault: 'full', standbys: 'same', replaysLate: true, promotions: 0 },
  'own-locks': { fault: 'lockTable', promotions: 1 },
  'own-locks-fail-agent': { fault: 'lockTable', isTotal: true, promotions: 1 },
  'own-refused-login': { fault: undefined, isTotal: true, promotions: 1 },
  'own-full-disk': { fault: 'full', promotions: 1 },
  'own-machine': { fault: 'machine', promotions: 0 },
  'all-machines': { fault: 'machine', isTotal: true, standbys: 'same', promotions: 0 },
  'locked-out': { fault: 'lockTable', isTotal: true, standbys: 'same', losesPower: 'primary', promotions: 1 },
  'lost-memory': { fault: 'sharedMemory', isTotal: true, standbys: 'same', losesPower: 'primary', promotions: 1 },
  'overflow-and-outage': { fault: 'lockTable', standbys: 'exits', losesPower: 'all', promotions: 1 },
};

/** A cluster of three with this fault and no other. One seed of three is asynchronous. */
export function withOnlySharedFault(options: Options, sharedFault: SharedFault): Options {
  const { sites: _, ...calm } = withOnlySiteLosses(options);
  return {
    ...calm,
    behavior: { ...calm.behavior, recoveryMsMax: 300, checkpointMsMax: 100, spreadCheckpoints: undefined },
    sharedFault,
    isSynchronous: options.seed % 3 !== 0,
    isQuorum: options.seed % 3 === 2,
    primaryStartTimeoutMs: 20_000,
    permanentSlots: {},
    divergence: 'keep',
    thinkMs: 500,
    faultyMs: 110_000,
  };
}

/** The faults for which the primary keeps its lease. */
export const KEPT_PRIMARY_FAULTS = SHARED_FAULTS.filter((name) => SCENARIOS[name].promotions === 0);

/** The same in a synchronous cluster that also loses a standby. */
export function withLostStandby(
  options: Options,
  fault: SharedFault,
  lostStandby: NonNullable<Options['lostStandby']>,
): Options {
  const pair = lostStandby === 'returns' && { memberCount: 2, isStrict: true };
  return { ...withOnlySharedFault(options, fault), isSynchronous: true, lostStandby, ...pair };
}

function loseStandby(cluster: Cluster, primary: PgServer): void {
  const { agenda, checker, ledger, members, options } = cluster;
  const standby = members.find(({ name }) => ledger.sync.voters.includes(name));
  if (standby === undefined) return checker.fail('A10', 'there is no synchronous standby to lose');
  cluster.crash(standby);
  if (options.lostStandby === 'returns') agenda.after(POWER_LOSS_MS, () => cluster.boot(standby));
  agenda.after(LASTS_MS - 3 * POWER_LOSS_MS, () => {
    // A full disk refuses commits. They must not wait for that standby once there is room.
    endFault(primary.host.disk);
    const before = checker.tally.acknowledged;
    primary.commit(
      FAULT_BYTES,
      () => undefined,
      () => undefined,
    );
    agenda.after(POWER_LOSS_MS, () => {
      if (checker.tally.acknowledged === before) checker.fail('A10', `commits still wait for ${standby.name}`);
    });
  });
}

function afflict(server: PgServer, { fault, isTotal }: Scenario): void {
  const { disk, machine } = server.host;
  if (fault !== 'full') server.rejection ??= { kind: fault, isTotal: isTotal === true, sinceMs: machine.bootMs() };
  else if (disk.fault === undefined) beginFault(disk, { kind: 'full', sinceMs: machine.agenda.nowMs });
}

function cure({ host }: Pick<PgServer, 'host'>): void {
  endFault(host.disk);
  if (host.server === undefined) return;
  host.server.rejection = undefined;
  host.server.holdsManyLocks = false;
}

/** A restart replaces the shared memory. Replayed locks come back with it, and fit only into a larger table. */
function replay(server: PgServer, scenario: Scenario, beganMs: number): void {
  const { fault, standbys } = scenario;
  if (standbys === undefined || (fault === 'sharedMemory' && server.startedAtMs > beganMs)) return;
  if (fault === 'lockTable') server.holdsManyLocks = true;
  if (standbys === 'crowds' || server.hasLockRoom) return;
  if (standbys === 'same') return afflict(server, scenario);
  server.files.exitedForLocks = true;
  server.kill();
}

function cutPower(cluster: Cluster, primary: PgServer, who: Scenario['losesPower']): void {
  for (const member of cluster.members) {
    const isPrimary = member.host === primary.host;
    if (isPrimary || who === 'all') cluster.crash(member);
    cluster.agenda.after(isPrimary ? LASTS_MS : POWER_LOSS_MS, () => cluster.boot(member));
  }
}

function finish(
  { checker, members }: Cluster,
  name: SharedFault,
  changes: number,
  successor: PgServer | undefined,
): void {
  if (changes !== SCENARIOS[name].promotions || (changes > 0 && successor === undefined))
    checker.fail('A10', `${changes} leader changes and ${successor?.host.name ?? 'no'} successor in ${name}`);
  checker.tally.disturbances += 1;
  for (const member of members) cure(member);
}

function strike(cluster: Cluster, primary: PgServer, name: SharedFault): void {
  const { agenda, checker, ledger, members } = cluster;
  const scenario = SCENARIOS[name];
  const terms = ledger.terms.length;
  const beganMs = agenda.nowMs;
  cluster.trace.note('FAULT', () => `${name} on ${primary.host.name}`);
  if (scenario.replaysLate)
    for (const { host } of members) if (host !== primary.host) host.server?.stallReplay(LATE_REPLAY_MS);
  primary.files.log = primary.world.forest.append(primary.files.log, FAULT_BYTES);
  for (const sender of primary.senders) sender.pump();
  const faultLsn = primary.log().lsn;
  afflict(primary, scenario);
  // The fault must arrive as the stall ends, or a standby could pass a check between two polls.
  const hasReplayed = (server: PgServer): boolean =>
    (scenario.replaysLate && agenda.nowMs - beganMs >= LATE_REPLAY_MS ? server.log() : server.replayed()).lsn >=
    faultLsn;
  const spread = (): void => {
    const servers = members.flatMap(({ host }) => (host.server?.phase === 'up' ? [host.server] : []));
    const successor = servers.find((server) => server.role === 'primary' && server !== primary);
    if (scenario.promotions === 0 && !servers.includes(primary))
      checker.fail('A10', `the primary was stopped in ${name}`);
    if (successor === undefined && agenda.nowMs - beganMs < LASTS_MS) {
      for (const server of servers)
        if (server.role === 'standby' && hasReplayed(server)) replay(server, scenario, beganMs);
      agenda.after(POLL_MS, spread);
      return;
    }
    finish(cluster, name, ledger.terms.length - terms, successor);
  };
  spread();
  if (cluster.options.lostStandby) agenda.after(POWER_LOSS_MS, () => loseStandby(cluster, primary));
  if (scenario.losesPower) agenda.after(POWER_LOSS_MS, () => cutPower(cluster, primary, scenario.losesPower));
}

export function onceHealthy(cluster: Cluster, act: (primary: PgServer, leader: SimMember) => void): void {
  const convergence = new Convergence(cluster);
  const begin = (): void => {
    const leader = cluster.leader();
    if (leader?.host.server !== undefined && convergence.problem() === undefined) act(leader.host.server, leader);
    else cluster.agenda.after(1_000, begin);
  };
  cluster.agenda.after(SETTLE_MS, begin);
}

export function shareFault(cluster: Cluster): void {
  const { sharedFault } = cluster.options;
  if (sharedFault !== undefined) onceHealthy(cluster, (primary) => strike(cluster, primary, sharedFault));
}
