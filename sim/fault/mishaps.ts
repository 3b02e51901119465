// Check A11: situations that an operator or a machine creates without the agents, one in each run.
import { type Cluster, NO_SETTINGS } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import { newFiles } from '../database/disk.ts';
import { Server } from '../database/server.ts';
import type { PgServer } from '../database/world.ts';
import type { Mishap, Options } from '../options.ts';
import { onceHealthy, withOnlySharedFault } from './shared-faults.ts';
import { HEALTH_STRIKES } from './strike-health.ts';

/** Long enough for the leader to publish its position. */
const PUBLISH_MS = 15_000;
const JUDGE_MS = 45_000;
const BRIEF_OBSTACLE_MS = 14_000;
const FIRST_LOCK_MS = 10_000;
const FIRST_LSN = 0x1500000;
const BULK_BYTES = 20 * 2 ** 20;
const ASYNCHRONOUS: ReadonlySet<Mishap> = new Set(['signalled-shutdown', 'unchecked-recovery']);

/** A cluster of three with this situation and no other fault. */
export function withOnlyMishap(options: Options, mishap: Mishap): Options {
  const { sharedFault: _, ...calm } = withOnlySharedFault(options, 'migration');
  return {
    ...calm,
    mishap,
    isSynchronous: !ASYNCHRONOUS.has(mishap),
    isQuorum: false,
    isBootstrapAsked: false,
  };
}

interface Scene {
  readonly cluster: Cluster;
  readonly leader: SimMember;
  readonly primary: PgServer;
  readonly replicas: readonly SimMember[];
}

function expectLater({ agenda, checker }: Cluster, what: string, holds: () => boolean, then?: () => void): void {
  agenda.after(JUDGE_MS, () => {
    if (!holds()) checker.fail('A11', `expected that ${what}`);
    checker.tally.disturbances += 1;
    then?.();
  });
}

function expectSuccessor({ cluster, replicas }: Scene): void {
  expectLater(cluster, 'a replica takes over', () => replicas.some(({ host }) => host.server?.role === 'primary'));
}

function signalShutdown(scene: Scene): void {
  scene.primary.files.switchesAlone = true;
  scene.leader.agent?.shutdown();
  expectSuccessor(scene);
}

/** The former primary's rewind cannot start. With even seeds, the obstacle is gone before the third attempt. */
function blockRewind({ cluster, leader, primary: { files } }: Scene): void {
  const { agenda, options } = cluster;
  const { host } = leader;
  const isBrief = options.seed % 2 === 0;
  files.blocksRewind = true;
  cluster.crash(leader);
  agenda.after(PUBLISH_MS, () => {
    cluster.boot(leader);
    if (isBrief) agenda.after(BRIEF_OBSTACLE_MS, () => (files.blocksRewind = false));
    expectLater(
      cluster,
      `the former primary rejoins ${isBrief ? 'with its own data' : 'as a clone'}`,
      () => host.server?.follow !== undefined && (host.disk.files === files) === isBrief,
    );
  });
}

/** Only the standbys have had their data checksums turned on when the primary's machine fails. */
function loseWithoutChecksums({ cluster, leader, primary: { files } }: Scene): void {
  const { host } = leader;
  files.lacksChecksums = true;
  cluster.crash(leader);
  cluster.agenda.after(PUBLISH_MS, () => {
    cluster.boot(leader);
    expectLater(
      cluster,
      'the former primary rejoins as a clone',
      () => host.server?.follow !== undefined && host.disk.files !== files,
    );
  });
}

/** After a total outage, the leader returns first, with the files that it had as a standby long ago. */
function restoreSnapshot({ cluster, leader, primary }: Scene): void {
  const { files, host } = primary;
  const { log, checkpoint } = files;
  primary.commit(
    BULK_BYTES,
    () => undefined,
    () => undefined,
  );
  cluster.agenda.after(PUBLISH_MS, () => {
    for (const member of cluster.members) cluster.crash(member);
    cluster.checker.damage.note({ host, files, flushed: files.log, wentBackwards: false });
    host.disk.files = {
      ...files,
      log,
      checkpoint,
      minRecoveryEnd: log,
      control: 'shut down in recovery',
      standbySignal: true,
    };
    cluster.boot(leader);
    expectLater(cluster, 'the old data does not lead', () => cluster.leader() === undefined);
  });
}

/** The synchronous standby cannot replay what it has confirmed. The spare has all of it when the leader dies. */
function damageBacklog(scene: Scene): void {
  const { cluster, leader, primary, replicas } = scene;
  const server = replicas.find(({ name }) => cluster.ledger.sync.voters.includes(name))?.host.server;
  if (server === undefined) return;
  const { host, files } = server;
  files.readableUntil = files.log;
  const crashOnceSent = (): void => {
    if (replicas.some((each) => each.host.server?.log().lsn !== primary.log().lsn)) {
      cluster.agenda.after(1, crashOnceSent);
      return;
    }
    cluster.crash(leader);
    cluster.checker.damage.note({ host, files, flushed: files.log, wentBackwards: false });
    expectSuccessor(scene);
  };
  cluster.agenda.after(2_000, crashOnceSent);
}

/** The primary recovers by itself, to before what its standbys have. An operator reinitializes them later. */
function recoverUnchecked({ cluster, primary, replicas }: Scene): void {
  const { log } = primary.files;
  cluster.agenda.after(2_000, () => {
    for (const sender of primary.senders.slice()) sender.closeSender();
    primary.files.log = log;
    primary.sync.confirmedLsn = 0;
    const ahead = replicas.flatMap(({ host }) => host.disk.files ?? []);
    for (const files of ahead) files.isAhead = true;
    const areKept = (): boolean =>
      replicas.every(({ host }, at) => host.disk.files === ahead[at] && host.server?.follow === undefined);
    expectLater(cluster, 'the standbys keep their data, and stop streaming', areKept, () => {
      for (const { agent } of replicas) agent?.askToReinitialize({ force: true, fromLeader: true });
    });
  });
}

/** A standby's agent restarts with another namespace. The primary restarts too, so it is silent for a while. */
function mistypeNamespace({ cluster, leader, replicas: [standby] }: Scene): void {
  if (standby === undefined) return;
  const restartWith = (wrongPrefix: string | undefined): void => {
    cluster.crash(standby);
    standby.wrongPrefix = wrongPrefix;
    cluster.boot(standby);
  };
  restartWith('/mistyped/sim/');
  cluster.agenda.after(PUBLISH_MS, () => leader.agent?.askForRestart(undefined, undefined));
  const isStandby = (): boolean => standby.host.disk.files?.standbySignal === true;
  expectLater(cluster, 'the standby is not promoted', isStandby, () => restartWith(undefined));
}

/** The primary's disk fills up when no standby has the watchdog that it requires. */
function loseWatchdogs({ cluster, leader, replicas }: Scene): void {
  for (const replica of replicas) replica.lacksWatchdog = true;
  cluster.agenda.after(PUBLISH_MS, () => {
    const terms = cluster.ledger.terms.length;
    const repair = HEALTH_STRIKES['disk-full']({ cluster, victim: leader });
    const keepsLock = (): boolean => cluster.ledger.terms.length === terms && cluster.leader() === leader;
    expectLater(cluster, 'the primary keeps the leader lock', keepsLock, () => repair?.());
  });
}

/** A primary and its standbys run before any agent. The primary does not answer at first, so the standbys' agents come first. */
function startServers(cluster: Cluster): void {
  const { world, members, agenda } = cluster;
  const systemId = cluster.newSystemId();
  const log = world.forest.root(1, FIRST_LSN);
  for (const [at, member] of members.entries()) {
    const { host } = member;
    host.disk.files = { ...newFiles(systemId, log, NO_SETTINGS), standbySignal: at > 0 };
    const server = new Server(host, world, host.disk.files);
    host.server = server;
    member.unmanagedPid = server.id.pid;
    if (at > 0) continue;
    host.disk.firstPid = server.id.pid;
    server.rejection = { kind: undefined, isTotal: true, sinceMs: 0 };
    agenda.after(FIRST_LOCK_MS / 2, () => (server.rejection = undefined));
  }
}

function expectFirstServerLeads(cluster: Cluster): void {
  cluster.agenda.after(FIRST_LOCK_MS, () => {
    const pid = cluster.leader()?.host.disk.firstPid;
    for (const { host } of cluster.members) host.disk.firstPid = undefined;
    expectLater(
      cluster,
      'the first server leads without a restart',
      () => pid !== undefined && cluster.leader()?.host.server?.id.pid === pid,
    );
  });
}

const STRIKES = {
  'signalled-shutdown': signalShutdown,
  'blocked-rewind': blockRewind,
  'checksums-differ': loseWithoutChecksums,
  'old-snapshot': restoreSnapshot,
  'unreadable-backlog': damageBacklog,
  'unchecked-recovery': recoverUnchecked,
  'wrong-namespace': mistypeNamespace,
  'standby-lacks-watchdog': loseWatchdogs,
} as const;

export function arrangeMishap(cluster: Cluster): void {
  const { members, options } = cluster;
  const { mishap } = options;
  if (mishap === undefined) return;
  if (mishap === 'running-servers') startServers(cluster);
  if (mishap === 'post-bootstrap') for (const { host } of members) host.disk.hasPostBootstrap = true;
  if (mishap === 'running-servers' || mishap === 'post-bootstrap') return expectFirstServerLeads(cluster);
  onceHealthy(cluster, (primary, leader) =>
    STRIKES[mishap]({ cluster, leader, primary, replicas: members.filter((each) => each !== leader) }),
  );
}
