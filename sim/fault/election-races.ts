// Elections whose danger needs several faults within a second, which random faults rarely produce. A scenario only injects faults
// and checks nothing, so a violation always comes from the safety invariants.
import type { Txn } from '../../src/ports/store.ts';
import { Convergence } from '../check/convergence.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import type { ElectionRace, Options } from '../options.ts';
import { withOnlySiteLosses } from '../sites.ts';
import { bothWays, cutLinks } from './strike.ts';

const POLL_MS = 1_000;
const SETTLE_MS = 5_000;
/** A takeover that is delayed this long still gets its answer in time, and arrives before the next candidate's turn. */
const HELD_MS = 1_200;
const TAKEOVER_MS = 20;
const SILENT_MS = 1_700;
/** Two cycles of the HA loop, in which the leader publishes its position. */
const PUBLISH_MS = 10_000;
const REBOOT_MS = 500;
/** Longer than the leader's lease and the voters' attempts to fetch WAL from each other together. */
const REPLAY_MS = 50_000;

interface Roles {
  readonly leader: SimMember;
  /** A replica in the leader's site, if there are sites. */
  readonly near: SimMember;
  readonly far: SimMember;
}

/** `done` is called once all faults of the scenario have happened. */
type Race = (cluster: Cluster, roles: Roles, done: () => void) => void;

/** A cluster of three with this scenario and no other fault. Synchronous commits wait for one of two voters. */
export function withElectionRace(options: Options, electionRace: ElectionRace): Options {
  const { sites, ...calm } = withOnlySiteLosses(options);
  return {
    ...calm,
    ...(electionRace === 'remote-voter-ahead' && sites && { sites: { ...sites, policy: 'any', faults: 'none' } }),
    electionRace,
    isSynchronous: electionRace !== 'replicas-lag',
    isQuorum: true,
    loopWaitMs: 5_000,
    permanentSlots: {},
    thinkMs: 120,
    behavior: { ...calm.behavior, cloneMsMax: 1_000, replicationTimeoutMs: 60_000 },
    faultyMs: electionRace === 'voter-replays' ? 100_000 : 60_000,
  };
}

function isTakeover({ keys }: Cluster, { success }: Txn): boolean {
  return success.some((op) => op.kind === 'put' && op.key === keys.leader);
}

/** The leader's machine crashes just after a commit that `far` has acknowledged and `near` lacks. */
function crashWithFarAhead(cluster: Cluster, { leader, near }: Roles, then: () => void): void {
  const { agenda, checker } = cluster;
  cutLinks({ cluster }, bothWays(leader.name, near.name));
  const look = (): void => {
    const log = near.host.server?.log();
    if (log === undefined || checker.hasAllCommits(log)) return void agenda.after(1, look);
    cluster.crash(leader);
    then();
  };
  look();
}

/** `sent` is called when the first voter sends its takeover, which arrives `heldMs` later. */
function freezeUntilTakeover(cluster: Cluster, { leader, near, far }: Roles, heldMs: number, sent: () => void): void {
  const onSend = (): void => {
    if (leader.machine.frozen) sent();
  };
  cluster.freeze(leader);
  for (const { agent } of [near, far]) agent?.store.holdNextWrite(heldMs, onSend, (txn) => isTakeover(cluster, txn));
}

const RACES: Readonly<Record<ElectionRace, Race>> = {
  /** The voter with the last commit reboots, and shows an earlier position until its long replay ends. */
  'voter-replays': (cluster, roles, done) =>
    crashWithFarAhead(cluster, roles, () => {
      const { far } = roles;
      cluster.crash(far);
      far.host.disk.replayMs = REPLAY_MS;
      cluster.agenda.after(REBOOT_MS, () => {
        cluster.boot(far);
        done();
      });
    }),
  /** The voter with the last commit is in another site, and its takeover is slow. */
  'remote-voter-ahead': (cluster, roles, done) =>
    crashWithFarAhead(cluster, roles, () =>
      roles.far.agent?.store.holdNextWrite(HELD_MS, done, (txn) => isTakeover(cluster, txn)),
    ),
  /** The voter with the last commit gets the `nofailover` tag. A running leader would remove it from /sync. */
  'barred-voter-ahead': (cluster, roles, done) =>
    crashWithFarAhead(cluster, roles, () => {
      roles.far.tags = { nofailover: true };
      done();
    }),
  /** A frozen leader resumes while the takeover is in transit. The other voter withdraws its vote and acknowledges commits again. */
  'late-takeover': (cluster, roles, done) =>
    freezeUntilTakeover(cluster, roles, HELD_MS, () => {
      cluster.thaw(roles.leader);
      done();
    }),
  /** A frozen leader resumes without etcd just after the takeover, and the other voter's watch is late. */
  'unseen-takeover': (cluster, roles, done) => {
    const { agenda, network } = cluster;
    const { leader } = roles;
    cutLinks({ cluster }, bothWays(leader.name, 'store'));
    freezeUntilTakeover(cluster, roles, 0, () => {
      network.lateWatchRate = 1;
      agenda.after(TAKEOVER_MS, () => {
        network.lateWatchRate = 0;
        cluster.thaw(leader);
        done();
      });
    });
  },
  /** Maintenance mode begins between the leader's silence and its revocation, which `pauseToleranceMs` must delay. */
  'maintenance-after-silence': (cluster, { leader }, done) => {
    cluster.freeze(leader);
    cluster.agenda.after(SILENT_MS, () => {
      cluster.operator.pause(true);
      done();
    });
  },
  /** An asynchronous leader publishes a position that no replica has reached, and crashes. */
  'replicas-lag': (cluster, { leader, near, far }, done) => {
    for (const { name } of [near, far]) cutLinks({ cluster }, bothWays(leader.name, name));
    cluster.agenda.after(PUBLISH_MS, () => {
      cluster.crash(leader);
      done();
    });
  },
};

/** Moves the leader if it is alone in its site. */
function rolesOf(cluster: Cluster): Roles | undefined {
  const { ledger, members, operator, options } = cluster;
  const leader = cluster.leader();
  const replicas = members.filter((each) => each !== leader);
  if (leader === undefined || (options.isSynchronous && ledger.sync.voters.length < replicas.length)) return undefined;
  const siteOf = ({ name }: SimMember): string | undefined => options.sites?.members[name];
  const near = replicas.find((each) => siteOf(each) === siteOf(leader));
  const far = replicas.find((each) => each !== near);
  if (far === undefined) return undefined;
  if (near === undefined) operator.switchoverTo(far.name);
  return near && { leader, near, far };
}

/** Happens once, when the cluster is healthy. */
export function raceElection(cluster: Cluster, convergence = new Convergence(cluster)): void {
  const { agenda, checker, options, trace } = cluster;
  const race = options.electionRace;
  if (race === undefined) return;
  agenda.after(POLL_MS, () => {
    if (convergence.problem() !== undefined) return raceElection(cluster, convergence);
    agenda.after(SETTLE_MS, () => {
      const roles = rolesOf(cluster);
      if (roles === undefined) return raceElection(cluster, convergence);
      trace.note('FAULT', () => `${race} (${roles.leader.name} is the leader)`);
      RACES[race](cluster, roles, () => (checker.tally.disturbances += 1));
    });
  });
}
