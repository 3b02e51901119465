// Invariant A8: planned work never empties /sync while a spare replica streams, and does not wait for one that is frozen.
import { LIMITS } from '../../src/core/decide/context/limits.ts';
import { Convergence } from '../check/convergence.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import type { Options, PlannedWork } from '../options.ts';
import { withOnlySiteLosses } from '../sites.ts';
import type { Chance } from '../time/chance.ts';
import { Recurring } from './recurring.ts';
import { loseInHandover, when } from './lost-in-handover.ts';

const POLL_MS = 1_000;
const SETTLE_MS = 10_000;
const WATCH_MS = 20_000;
const FROZEN_MS = 8_000;
const TAKEOVER_MS = 4_500;
const FIRST_COMMITS_MS = 800;

function restartAfter(cluster: Cluster, first: SimMember, second: SimMember): void {
  const before = first.host.server;
  const look = (): void => {
    const { server } = first.host;
    if (server !== undefined && server !== before) second.agent?.askForRestart(undefined, undefined);
    else cluster.agenda.after(10, look);
  };
  first.agent?.askForRestart(undefined, undefined);
  look();
}

/** `next` must be the leader, and the old primary must have stopped, before the spare thaws. */
function freezeSpare(cluster: Cluster, spare: SimMember, next: SimMember | undefined, extraMs = 0): void {
  const before = cluster.leader()?.host.server;
  spare.host.machine.freeze();
  cluster.agenda.after(FROZEN_MS + extraMs, () => {
    const server = next?.host.server;
    if (cluster.leader() !== next || server?.role !== 'primary' || server === before)
      cluster.checker.fail('A8', 'the cluster waited for the frozen spare');
    spare.host.machine.thaw();
  });
}

/** In maintenance mode, a second request names the spare once the primary has stopped without it. */
function replaceRequest(cluster: Cluster, voter: SimMember, spare: SimMember): void {
  const { agenda, operator } = cluster;
  const leader = cluster.leader();
  operator.pause(true);
  agenda.after(POLL_MS, () => {
    WORK['switchover-with-frozen-spare'](cluster, voter, spare);
    when(
      cluster,
      () => leader?.host.server === undefined,
      () => operator.switchoverTo(spare.name),
    );
  });
  agenda.after(WATCH_MS, () => operator.resume());
}

/** The leader's machine stops in the middle of its shutdown. */
function freezeLeader(cluster: Cluster, voter: SimMember): void {
  const host = cluster.leader()?.host;
  const freeze = (): void => {
    host?.machine.freeze();
    cluster.agenda.after(TAKEOVER_MS, () => {
      if (cluster.leader() !== voter) cluster.checker.fail('A8', 'the candidate kept waiting for a frozen leader');
      host?.machine.thaw();
    });
  };
  cluster.operator.switchoverTo(voter.name);
  when(cluster, () => host?.server?.phase !== 'up', freeze);
}

function switchOver(cluster: Cluster, voter: SimMember): void {
  const { host, agent } = cluster.leader() ?? {};
  let stoppedMs = Infinity;
  when(
    cluster,
    () => host?.server === undefined,
    () => (stoppedMs = host?.machine.bootMs() ?? Infinity),
  );
  const expectDown = (): void => {
    const answer = agent?.snapshot()?.observation.peers.get(voter.name);
    if (answer?.kind === 'seen' && answer.atMs >= stoppedMs - 1 && answer.atMs < stoppedMs + LIMITS.paceMs / 2)
      cluster.checker.fail('A8', 'the old leader asked for a position that the candidate was about to publish');
    if (host?.server !== undefined) cluster.checker.fail('A8', 'the old primary started before the first commits');
  };
  cluster.operator.switchoverTo(voter.name);
  when(
    cluster,
    () => cluster.leader() === voter,
    () => void cluster.agenda.after(FIRST_COMMITS_MS, expectDown),
  );
}

const WORK: Readonly<Record<PlannedWork, (cluster: Cluster, voter: SimMember, spare: SimMember) => void>> = {
  restart: (_, voter) => voter.agent?.askForRestart(undefined, undefined),
  'restart-both': (cluster, voter, spare) => restartAfter(cluster, spare, voter),
  reinitialize: (_, voter) => voter.agent?.askToReinitialize({ force: false, fromLeader: false }),
  shutdown: (_, voter) => voter.agent?.shutdown(),
  switchover: switchOver,
  'switchover-with-frozen-leader': freezeLeader,
  'switchover-to-spare': ({ operator }, _, spare) => operator.switchoverTo(spare.name, { allowsAsync: true }),
  'switchover-with-frozen-spare': (cluster, voter, spare) => {
    freezeSpare(cluster, spare, voter);
    cluster.operator.switchoverTo(voter.name);
  },
  'switchover-replaced': replaceRequest,
  'switchover-losing-leader': (cluster, voter) => loseInHandover(cluster, voter, 'leader'),
  'switchover-losing-candidate': (cluster, voter) => loseInHandover(cluster, voter, 'candidate'),
  'restart-with-frozen-spare': (cluster, _, spare) => {
    // In quorum mode the spare is in /sync, and a restart gives it time.
    freezeSpare(cluster, spare, cluster.leader(), cluster.options.isQuorum ? LIMITS.handOverMs : 0);
    cluster.leader()?.agent?.askForRestart(undefined, undefined);
  },
};

const WITH_FROZEN_MEMBER = new Set<PlannedWork>([
  'switchover-with-frozen-leader',
  'switchover-with-frozen-spare',
  'switchover-replaced',
  'switchover-losing-leader',
  'switchover-losing-candidate',
  'restart-with-frozen-spare',
]);

/** A synchronous cluster of three, with this work and no fault. */
export function withOnlyPlannedWork(options: Options, work: PlannedWork): Options {
  const { sites: _, ...calm } = withOnlySiteLosses(options);
  const behavior = { ...calm.behavior, cloneMsMax: 1_000, replicationTimeoutMs: 60_000 };
  return {
    ...calm,
    behavior,
    plannedWork: work,
    isQuorum: false,
    loopWaitMs: 10_000,
    permanentSlots: {},
    faultyMs: 70_000,
  };
}

function check(cluster: Cluster, work: PlannedWork): void {
  const { agenda, checker, ledger, members } = cluster;
  const voter = members.find(({ name }) => name === ledger.sync.voters[0]);
  const spare = members.find((member) => member !== voter && member !== cluster.leader());
  if (voter === undefined || spare === undefined) return checker.fail('A8', 'there is no synchronous standby');
  const { syncWrites, emptySyncWrites } = ledger;
  cluster.trace.note('OPERAT', () => work);
  WORK[work](cluster, voter, spare);
  agenda.after(WATCH_MS, () => {
    checker.tally.disturbances += 1;
    if (WITH_FROZEN_MEMBER.has(work)) return;
    if (ledger.emptySyncWrites > emptySyncWrites) checker.fail('A8', `/sync was empty during the ${work}`);
    if (ledger.syncWrites === syncWrites || (work === 'switchover-to-spare' && cluster.leader() !== spare))
      checker.fail('A8', `the ${work} did not take place`);
  });
}

export function plannedWork(cluster: Cluster, chance: Chance): Recurring {
  const work = cluster.options.plannedWork;
  const convergence = new Convergence(cluster);
  const recurring = new Recurring(cluster, chance, POLL_MS, (next) => {
    if (work === undefined || convergence.problem() !== undefined) next();
    else cluster.agenda.after(SETTLE_MS, () => recurring.isOver || check(cluster, work));
  });
  if (work !== undefined) recurring.begin();
  return recurring;
}
