// A member with WAL beyond the fork returns while the new primary lists it as a synchronous standby, or looks for one. A scenario only
// injects faults, so a violation always comes from the safety invariants.
import { slotNameOf } from '../../src/core/basics/slot-name.ts';
import { Convergence } from '../check/convergence.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import type { DivergedMember, Options } from '../options.ts';
import { withOnlySiteLosses } from '../sites.ts';
import { bothWays, cutLinks, isolate } from './strike.ts';

const POLL_MS = 1_000;
const WATCH_MS = 20;
/** More than the clients write in the rest of the run, and within one segment. */
const BULK_BYTES = 2 ** 20;
const SLOW_WAL_MS = 1_000;
const REPLAY_MS = 15_000;

/** A cluster with this scenario and no other fault. Commits wait for every standby. */
export function withDivergedMember(options: Options, divergedMember: DivergedMember): Options {
  const { sites: _sites, ...calm } = withOnlySiteLosses(options);
  const memberCount = divergedMember === 'voter' ? 3 : 2;
  return {
    ...calm,
    divergedMember,
    memberCount,
    synchronousNodeCount: memberCount - 1,
    isSynchronous: true,
    isStrict: divergedMember !== 'unattended',
    isFailsafe: false,
    permanentSlots: {},
    behavior: {
      ...calm.behavior,
      recoveryMsMax: 300,
      receiverRetryMs: 200,
      cloneMsMax: 1_000,
      segmentBytes: 2 ** 24,
      controlLagBytes: 2 * BULK_BYTES,
    },
    faultyMs: 100_000,
  };
}

function when(cluster: Cluster, holds: () => boolean, then: () => void): void {
  if (holds()) then();
  else cluster.agenda.after(WATCH_MS, () => when(cluster, holds, then));
}

function writeBulk({ host }: SimMember): void {
  const ignore = (): void => undefined;
  host.server?.commit(BULK_BYTES, ignore, ignore);
}

function isPrimary({ host }: SimMember): boolean {
  return host.server?.role === 'primary';
}

interface Scene {
  readonly cluster: Cluster;
  readonly leader: SimMember;
  readonly successor: SimMember;
  /** In a pair, this is the successor. */
  readonly other: SimMember;
}

const SCENARIOS: Readonly<Record<DivergedMember, (scene: Scene, done: () => void) => void>> = {
  /** The primary is cut off with unsent WAL, and started read-only. The network returns while it replays that WAL. */
  'former-primary': ({ cluster, leader, successor }, done) => {
    const { host } = leader;
    const repair = isolate(cluster, leader);
    writeBulk(leader);
    host.disk.replayMs = REPLAY_MS;
    const isReplaying = (): boolean => host.server?.role === 'standby' && host.server.phase === 'up';
    when(
      cluster,
      () => isReplaying() && isPrimary(successor),
      () => {
        repair();
        done();
      },
    );
  },
  /** The same, but the primary is no longer listed. Its agent dies, and its server keeps connecting to the successor. */
  unattended: (scene, done) =>
    SCENARIOS['former-primary'](scene, () => {
      const { cluster, leader, successor } = scene;
      const { server } = leader.host;
      cluster.agenda.after(REPLAY_MS / 2, () => {
        cluster.killAgent(leader);
        if (server === undefined) return;
        const upstream = { host: successor.name, port: 5432 };
        server.files.follow = { member: successor.name, upstream, slot: slotNameOf(leader.name) };
        server.reload();
        // A diverged receiver stays connected for only one round trip.
        cluster.network.walDelaysMs.set(leader.name, SLOW_WAL_MS);
        done();
      });
    }),
  /** A voter loses power with the primary, just after it alone received some WAL. Its pg_control does not show that WAL. */
  voter: ({ cluster, leader, successor, other }, done) => {
    cutLinks({ cluster }, bothWays(leader.name, successor.name));
    const bulkLsn = (leader.host.server?.log().lsn ?? 0) + BULK_BYTES;
    writeBulk(leader);
    when(
      cluster,
      () => (other.host.server?.log().lsn ?? 0) >= bulkLsn,
      () => {
        for (const member of [leader, other]) cluster.crash(member);
        other.host.disk.replayMs = 0;
        when(
          cluster,
          () => isPrimary(successor) && cluster.ledger.sync.voters.length === 1,
          () => {
            cluster.boot(other);
            done();
          },
        );
      },
    );
  },
};

/** Happens once, when the cluster is healthy. */
export function divergeMember(cluster: Cluster, convergence = new Convergence(cluster)): void {
  const { agenda, checker, members, options, trace } = cluster;
  const scenario = options.divergedMember;
  if (scenario === undefined) return;
  agenda.after(POLL_MS, () => {
    const leader = cluster.leader();
    const replicas = members.filter((each) => each !== leader);
    const [successor, other = successor] = replicas;
    const isReady = convergence.problem() === undefined && cluster.ledger.sync.voters.length === replicas.length;
    if (!isReady || leader === undefined || successor === undefined || other === undefined)
      return divergeMember(cluster, convergence);
    trace.note('FAULT', () => `diverged ${scenario} (${leader.name} is the leader)`);
    SCENARIOS[scenario]({ cluster, leader, successor, other }, () => (checker.tally.disturbances += 1));
  });
}
