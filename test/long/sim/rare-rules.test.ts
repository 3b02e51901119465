// Stages the situations of rules that random faults seldom reach, although an invariant or a deletion depends on them.
// mishaps.test.ts has those of V22 and V25.
import { expect, test } from 'vitest';
import { Convergence } from '../../../sim/check/convergence.ts';
import { Cluster } from '../../../sim/cluster/cluster.ts';
import type { SimMember } from '../../../sim/cluster/member.ts';
import { bothWays, cutLinks } from '../../../sim/fault/strike.ts';
import type { Options } from '../../../sim/options.ts';
import { advance } from '../../../sim/run.ts';
import { decodeCluster } from '../../../src/core/layout/decode-cluster.ts';
import { requestOverwrite } from '../../../src/core/stop/overwrite.ts';
import { announce, release, type StopState, type StopWrite } from '../../../src/core/stop/writes.ts';
import type { Txn } from '../../../src/ports/store.ts';
import { calmOptions } from '../../sim/trace-script.ts';

const SEEDS = [1, 2, 3];
const STEP_S = 0.1;
const PATIENCE_S = 180;
/** Longer than any lease, and than the wait for a last leader. */
const OUTAGE_S = 60;
const LATE_WRITE_MS = 40_000;

interface Stage {
  readonly cluster: Cluster;
  readonly primary: SimMember;
  /** The synchronous standby, if there is one. */
  readonly voter: SimMember;
  readonly spare: SimMember;
}

interface Scenario {
  readonly rules: readonly string[];
  readonly outcome: string;
  readonly options?: Partial<Options>;
  readonly play: (stage: Stage) => Promise<void>;
}

async function run(cluster: Cluster, seconds: number): Promise<void> {
  await advance(cluster, cluster.agenda.nowMs + seconds * 1000, { count: 0, atRest: setImmediate });
  if (cluster.checker.violation !== undefined) throw new Error(cluster.checker.violation.message);
}

async function until(cluster: Cluster, what: string, holds: () => boolean): Promise<void> {
  for (let seconds = 0; !holds(); seconds += STEP_S) {
    if (seconds > PATIENCE_S) throw new Error(`expected that ${what}`);
    await run(cluster, STEP_S);
  }
}

function untilHealthy(cluster: Cluster): Promise<void> {
  const health = new Convergence(cluster);
  return until(cluster, 'the cluster is healthy', () => health.problem() === undefined);
}

async function stageOf(options: Options): Promise<Stage> {
  const cluster = new Cluster(options, { isTraced: false, mutant: undefined });
  await run(cluster, 30);
  await untilHealthy(cluster);
  const rank = (member: SimMember): number =>
    member === cluster.leader() ? 2 : Number(cluster.ledger.sync.voters.includes(member.name));
  const [primary, voter, spare] = cluster.members.toSorted((a, b) => rank(b) - rank(a));
  if (primary === undefined || voter === undefined || spare === undefined) throw new Error('a member is missing');
  cluster.rules.clear();
  return { cluster, primary, voter, spare };
}

function puts(key: string): (txn: Txn) => boolean {
  return ({ success }) => success.some((operation) => operation.kind === 'put' && operation.key === key);
}

function sendForRestore({ keys, store }: Cluster, { name }: SimMember, write: (state: StopState) => StopWrite): void {
  const view = decodeCluster(store.state.range(keys.prefix), store.state.revision, keys);
  const planned = write({ view, keys, request: { id: '1', member: name } });
  if (planned.kind !== 'write') throw new Error(`the restore's write is ${planned.kind}`);
  store.state.txn(planned.txn);
}

/** Returns at the moment at which the restore would delete the member's data. */
async function overwrite(cluster: Cluster, member: SimMember): Promise<void> {
  sendForRestore(cluster, member, (state) => announce(state, undefined));
  sendForRestore(cluster, member, requestOverwrite);
  await until(cluster, 'the member leaves its data to the restore', () => member.agent?.snapshot()?.rule === 'Q08');
  expect(member.host.server).toBeUndefined();
  expect(member.agent?.snapshot()?.observation.job).toBeUndefined();
  expect(cluster.ledger.sync.voters).not.toContain(member.name);
}

/** Leaves the primary running in maintenance mode, without an agent or a leader lock. */
async function abandonPrimary({ cluster, primary }: Stage): Promise<void> {
  cluster.operator.pause(true);
  await run(cluster, 5);
  cluster.killAgent(primary);
  await until(cluster, 'the leader lock expires', () => cluster.leader() === undefined);
}

async function expectNoLeader(cluster: Cluster): Promise<void> {
  const terms = cluster.ledger.terms.length;
  await run(cluster, OUTAGE_S);
  expect([cluster.leader()?.name, cluster.ledger.terms.length]).toEqual([undefined, terms]);
}

const SCENARIOS: readonly Scenario[] = [
  {
    rules: ['V45'],
    outcome: 'only the last leader leads while /sync is unreadable',
    async play({ cluster, primary }) {
      cluster.crash(primary);
      cluster.operator.writeInvalid(cluster.keys.sync, '{');
      await expectNoLeader(cluster);
      cluster.boot(primary);
      await untilHealthy(cluster);
      expect(cluster.leader()?.name).toBe(primary.name);
    },
  },
  {
    rules: ['V46'],
    outcome: 'in maintenance mode, the replicas wait for the requested candidate',
    options: { isSynchronous: false },
    async play(stage) {
      const { cluster, primary, spare } = stage;
      await abandonPrimary(stage);
      cluster.crash(primary);
      cluster.freeze(spare);
      cluster.operator.failoverTo(spare.name);
      await run(cluster, 8);
      cluster.thaw(spare);
      await until(cluster, 'a member leads', () => cluster.leader() !== undefined);
      expect(cluster.leader()?.name).toBe(spare.name);
    },
  },
  {
    rules: ['V47'],
    outcome: 'a member outside /failsafe does not replace a primary that runs on grants',
    options: { isSynchronous: false, isFailsafe: true },
    async play({ cluster, primary, voter, spare }) {
      const isListed = () => cluster.store.state.keys.get(cluster.keys.failsafe)?.value.includes(`"${spare.name}"`);
      cluster.crash(spare);
      await until(cluster, 'the spare leaves /failsafe', () => isListed() === false);
      await run(cluster, 5);
      cutLinks({ cluster }, [...bothWays(primary.name, 'store'), ...bothWays(voter.name, 'store')]);
      cutLinks({ cluster }, [...bothWays(primary.name, spare.name), ...bothWays(voter.name, spare.name)]);
      cluster.boot(spare);
      await expectNoLeader(cluster);
      expect(primary.host.server?.role).toBe('primary');
    },
  },
  {
    rules: ['V48', 'Y88'],
    outcome: 'no replica is promoted beside an unguarded primary',
    options: { isSynchronous: false },
    async play(stage) {
      await abandonPrimary(stage);
      stage.cluster.operator.resume();
      await expectNoLeader(stage.cluster);
    },
  },
  {
    rules: ['Y30'],
    outcome: "in maintenance mode, the previous agent's guard does not stop the primary",
    options: { isLeaseDefault: false, leaderTtlMs: 10_000 },
    async play({ cluster, primary }) {
      const { server } = primary.host;
      cluster.killAgent(primary);
      cluster.operator.pause(true);
      cluster.operator.deleteLeaderKey();
      cluster.startAgent(primary);
      await run(cluster, OUTAGE_S);
      expect(primary.host.server === server).toBe(true);
    },
  },
  {
    rules: ['Y89'],
    outcome: 'an unguarded primary keeps running if it loses etcd as maintenance mode ends',
    options: { isSynchronous: false },
    async play(stage) {
      const { cluster, primary } = stage;
      const { server } = primary.host;
      await abandonPrimary(stage);
      cluster.operator.resume();
      cluster.startAgent(primary);
      const cutEtcd = (): void => void cutLinks({ cluster }, bothWays(primary.name, 'store'));
      primary.agent?.store.holdNextWrite(LATE_WRITE_MS, cutEtcd, puts(cluster.keys.leader));
      await expectNoLeader(cluster);
      expect(primary.host.server === server).toBe(true);
    },
  },
  {
    rules: ['S18'],
    outcome: 'a late write of an aborted switchover does not change /sync',
    async play({ cluster, primary, voter, spare }) {
      const { keys, operator } = cluster;
      const isListing = (txn: Txn): boolean => primary.host.server === undefined && puts(keys.sync)(txn);
      // The standbys fail as they are being listed. Each repetition of that write is late too, until the switchover is given up.
      const holdListing = (): void => primary.agent?.store.holdNextWrite(LATE_WRITE_MS, loseStandbys, isListing);
      const loseStandbys = (): void => {
        for (const member of [voter, spare]) cluster.crash(member);
        if (!cluster.rules.has('S18')) holdListing();
      };
      holdListing();
      operator.switchoverTo(spare.name, { allowsAsync: true });
      await run(cluster, 2 * OUTAGE_S);
      expect([cluster.leader()?.name, primary.host.server?.role]).toEqual([primary.name, 'primary']);
      expect(cluster.ledger.sync.voters).not.toContain(spare.name);
    },
  },
  {
    rules: ['Q04', 'Q06', 'Q08'],
    outcome: 'no commit is lost with the data of a synchronous standby that a restore overwrites',
    async play({ cluster, primary, voter, spare }) {
      await overwrite(cluster, voter);
      cluster.emptyDisk(voter);
      await until(cluster, 'the spare is synchronous', () => cluster.ledger.sync.voters.includes(spare.name));
      cluster.crash(primary);
      await run(cluster, OUTAGE_S);
      expect([cluster.leader()?.name, voter.host.disk.files]).toEqual([spare.name, undefined]);
      sendForRestore(cluster, voter, release);
    },
  },
  {
    rules: ['Q02', 'Q08'],
    outcome: 'a clone ends before a restore overwrites its directory',
    async play({ cluster, spare }) {
      spare.host.disk.slowCloneMs = 2 * PATIENCE_S * 1000;
      cluster.emptyDisk(spare);
      await until(cluster, 'the spare clones', () => spare.agent?.snapshot()?.observation.job?.job.kind === 'clone');
      await run(cluster, 5);
      await overwrite(cluster, spare);
      spare.host.disk.slowCloneMs = undefined;
      sendForRestore(cluster, spare, release);
    },
  },
];

test.for(SCENARIOS)('$outcome ($rules)', async ({ rules, options, play }) => {
  for (const seed of SEEDS) {
    const stage = await stageOf({ ...calmOptions(true, false), seed, ...options });
    const { cluster } = stage;
    await play(stage);
    cluster.heal();
    await untilHealthy(cluster);
    expect([seed, ...rules.filter((id) => !cluster.rules.has(id)), ...cluster.undecided]).toEqual([seed]);
  }
});
