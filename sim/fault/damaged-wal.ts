// One member comes back with less readable WAL than it had flushed. I11 assumes what this file arranges:
// - The cluster is healthy and synchronous, and has three or more members. Nothing else fails until it is healthy again.
// - No operator forces a failover.
// - The damage can be noticed. Either a complete record is missing below the position that etcd records as confirmed, or a member
//   with that record answers within the bounded wait and can be streamed from.
import type { Cluster } from '../cluster/cluster.ts';
import type { Chance } from '../time/chance.ts';
import type { SimMember } from '../cluster/member.ts';
import { Recurring } from './recurring.ts';
import { Convergence } from '../check/convergence.ts';
import type { DamageKind, Options } from '../options.ts';
import { isRecordEnd } from '../../src/core/election/wal-evidence.ts';
import { lsn } from '../../src/core/model/lsn.ts';

const DAMAGE_KINDS: readonly DamageKind[] = ['backend', 'postmaster', 'outage', 'standby', 'promotion', 'unchecked'];

const LOST_BYTES_MAX = 20_000;
/** Without a check, the records that crash recovery writes can hide a smaller loss. */
const RECOVERY_BYTES_MAX = 1_000;
const POLL_MS = 2_000;
/** Within the wait for absent members, and far beyond it. */
const SOON_MS = 2_000;
const LATE_MS = 45_000;

/** Replaces the other faults of a run with damaged WAL. */
export function withDamagedWal(options: Options, walDamage: readonly DamageKind[] = DAMAGE_KINDS): Options {
  return {
    ...options,
    walDamage,
    faults: new Map(),
    isSynchronous: true,
    memberCount: Math.max(3, options.memberCount),
    upstreams: new Map(),
    brokenWatchdogs: 0,
    lossRate: 0,
    slowRate: 0,
    lostAnswerRate: 0,
    behavior: { ...options.behavior, jobFailureRate: 0, hookFailureRate: 0 },
  };
}

interface Scene {
  readonly cluster: Cluster;
  readonly chance: Chance;
  readonly leader: SimMember;
  readonly voter: SimMember;
}

/** Shortens a member's WAL, within its last timeline. Returns the new end. */
export function damage(
  { cluster, chance, leader }: Omit<Scene, 'voter'>,
  { host }: SimMember,
  isUnnoticed = false,
): number {
  const { files } = host.disk;
  if (files === undefined) return Infinity;
  const flushed = files.log;
  const others = cluster.members.filter((each) => each.host !== host).map((each) => each.host.disk.files?.log.lsn ?? 0);
  const shared = Math.min(flushed.lsn, ...others);
  const end = Math.max(
    flushed.branch.forkLsn + 1,
    files.checkpoint.lsn + 1,
    shared - chance.integer(100, LOST_BYTES_MAX),
  );
  // A position at a page boundary can lie inside a record, and then proves nothing.
  if (end >= shared || ![flushed.lsn, ...others].every((each) => isRecordEnd(lsn(each)))) return Infinity;
  if (files.failsWalCheck === true && shared - end < RECOVERY_BYTES_MAX) return Infinity;
  files.log = { branch: flushed.branch, lsn: end };
  files.minRecoveryEnd = files.log;
  cluster.trace.note('FAULT', () => `the WAL of ${host.name} ends ${flushed.lsn - end} bytes early`);
  const atRisk = isUnnoticed ? { branch: flushed.branch, lsn: shared } : undefined;
  cluster.checker.damage.note({ host, files, flushed, wentBackwards: host === leader.host }, atRisk);
  if (isUnnoticed) cluster.checker.release();
  return end;
}

function bootWithin({ cluster, chance }: Scene, member: SimMember, withinMs: number): void {
  cluster.agenda.after(chance.between(100, withinMs), () => cluster.boot(member));
}

function crashPrimary(scene: Scene, exitedAfterCrash: boolean): void {
  const { server } = scene.leader.host;
  if (server === undefined) return;
  server.kill();
  server.files.exitedAfterCrash = exitedAfterCrash;
  if (scene.chance.happens(0.8)) damage(scene, scene.leader);
}

const STRIKES: Readonly<Record<DamageKind, (scene: Scene) => void>> = {
  backend: (scene) => crashPrimary(scene, true),
  postmaster: (scene) => crashPrimary(scene, false),
  /** A backend crashes, and pg_waldump cannot run. */
  unchecked: (scene) => crashPrimary(scene, true),
  /** All machines lose power, and the damaged member returns first. */
  outage: (scene) => {
    const { cluster, chance, leader, voter } = scene;
    for (const member of cluster.members) cluster.crash(member);
    const victim = chance.oneOf(leader, voter);
    const isRecorded = damage(scene, victim) < (cluster.ledger.confirmedLsn ?? 0);
    for (const member of cluster.members)
      bootWithin(scene, member, isRecorded && member !== victim ? LATE_MS : SOON_MS);
  },
  /** A synchronous standby reboots as the leader dies. The leader stays away if a third member has every commit. */
  standby: (scene) => {
    const { cluster, leader, voter } = scene;
    cluster.crash(leader);
    cluster.crash(voter);
    damage(scene, voter);
    const hasCopy = cluster.members.some(
      ({ host: { server } }) => server !== undefined && cluster.checker.hasAllCommits(server.log()),
    );
    bootWithin(scene, voter, SOON_MS);
    bootWithin(scene, leader, hasCopy ? LATE_MS : SOON_MS);
  },
  /** The leader dies, and the winner's WAL is damaged after its last check. */
  promotion: (scene) => {
    const { cluster, leader } = scene;
    const disks = cluster.members.flatMap((member) =>
      member.host.disk.files === undefined ? [] : [{ member, files: member.host.disk.files }],
    );
    for (const { member, files } of disks)
      files.damageAtPromotion = () => {
        for (const each of disks) each.files.damageAtPromotion = undefined;
        if (member !== leader) damage(scene, member, true);
        // A standby beyond the fork cannot follow the new timeline.
        for (const sender of member.host.server?.senders.slice() ?? []) sender.closeSender();
      };
    cluster.crash(leader);
    bootWithin(scene, leader, LATE_MS);
  },
};

export function damagedWal(cluster: Cluster, chance: Chance): Recurring {
  const { walDamage = [], faultEveryMs } = cluster.options;
  const strikeWhenHealthy = (health: Convergence, next: () => void): void => {
    if (recurring.isOver) return;
    const leader = cluster.leader();
    const voter = chance.pick(cluster.members.filter(({ name }) => cluster.ledger.sync.voters.includes(name)));
    const kind = chance.pick(walDamage);
    if (health.problem() !== undefined || leader === undefined || voter === undefined || kind === undefined) {
      cluster.agenda.after(POLL_MS, () => strikeWhenHealthy(health, next));
      return;
    }
    cluster.trace.note('FAULT', () => `damaged-wal: ${kind}`);
    for (const { files } of cluster.members.map(({ host }) => host.disk))
      if (files !== undefined) files.failsWalCheck = kind === 'unchecked';
    STRIKES[kind]({ cluster, chance, leader, voter });
    next();
  };
  const recurring = new Recurring(cluster, chance, faultEveryMs, (next) =>
    strikeWhenHealthy(new Convergence(cluster), next),
  );
  if (walDamage.length > 0) recurring.begin();
  return recurring;
}
