// A cancel request on a cut-off primary, with the suspension and with each of its parts removed.
import { expect, test } from 'vitest';
import { Cluster } from '../../sim/cluster/cluster.ts';
import type { SimMember } from '../../sim/cluster/member.ts';
import { bothWays, cutLinks } from '../../sim/fault/strike.ts';
import type { Mutant } from '../../sim/mutant/mutant.ts';
import { advance } from '../../sim/run.ts';
import type { Op, Store } from '../../src/ports/store.ts';
import { calmOptions } from './trace-script.ts';

type Change = Pick<Mutant, 'decide' | 'store'>;

const NEVER_SUSPENDS: Change = {
  decide: (decide) => (observation, memory) => {
    const decision = decide(observation, memory);
    return decision.rule === 'F60' ? { ...decision, plan: { ...decision.plan, steps: [] } } : decision;
  },
};

const RESUMES_WITHOUT_RENEWAL: Change = {
  decide: (decide) => (observation, memory) => {
    const { lease, suspendedSinceMs = Infinity, nowMs } = observation;
    const isOverdue = lease.kind === 'held' && nowMs - suspendedSinceMs > 3_000;
    return decide(
      isOverdue ? { ...observation, lease: { ...lease, confirmedMs: nowMs, confirmedBy: 'grants' } } : observation,
      memory,
    );
  },
};

function isVote(op: Op): boolean {
  return 'key' in op && op.key.includes('/pledge/');
}

const TRUSTS_THE_WATCH: Change = {
  store(real) {
    const txn = real.txn.bind(real);
    const withoutRead: Store['txn'] = async (request, budget) =>
      request.success.some((op) => op.kind === 'read' && isVote(op))
        ? { kind: 'notDone', why: 'the votes are not read' }
        : await txn(request, budget);
    return Object.assign(real, { txn: withoutRead });
  },
  decide: (decide) => (observation, memory) => decide({ ...observation, hasRereadVotes: true }, memory),
};

class Scene {
  readonly cluster: Cluster;

  constructor(change: Change = {}, isQuorum = false) {
    const mutant = { name: 'suspension', without: 'at most one part of the suspension', ...change };
    this.cluster = new Cluster(
      { ...calmOptions(true, true), isQuorum, retryTimeoutMs: 10_000 },
      { isTraced: false, mutant },
    );
  }

  async run(seconds: number): Promise<void> {
    await advance(this.cluster, this.cluster.agenda.nowMs + seconds * 1000, { count: 0, atRest: setImmediate });
  }

  async leader(): Promise<SimMember> {
    await this.run(30);
    const leader = this.cluster.leader();
    if (leader === undefined) throw new Error('the cluster has no leader');
    return leader;
  }

  /** Cuts these members off from etcd and from all members. Returns the repair. */
  cut(members: readonly SimMember[]): () => void {
    const ends = ['store', ...this.cluster.members.map(({ name }) => name)];
    const links = members.flatMap(({ name }) => ends.flatMap((end) => (end === name ? [] : bothWays(name, end))));
    const repair = cutLinks(this, links);
    return () => repair?.();
  }
}

function waitingCommit({ host }: SimMember): { readonly cancel: () => void; readonly isAcknowledged: boolean } {
  const commit = { cancel: () => cancel?.(), isAcknowledged: false };
  const cancel = host.server?.commit(
    100,
    () => (commit.isAcknowledged = true),
    () => undefined,
  );
  return commit;
}

async function isCanceledCommitAcknowledged(change?: Change, delayS = 0): Promise<boolean> {
  const scene = new Scene(change);
  const leader = await scene.leader();
  await scene.run(delayS);
  const heal = scene.cut([leader]);
  const commit = waitingCommit(leader);
  await scene.run(2.5);
  commit.cancel();
  await scene.run(4);
  expect(scene.cluster.leader()).not.toBe(leader);
  heal();
  await scene.run(5);
  expect(scene.cluster.checker.violation).toBeUndefined();
  return commit.isAcknowledged;
}

test('a replaced primary acknowledges no commit that is canceled 2.5 s after the cut', async () => {
  expect(await isCanceledCommitAcknowledged()).toBe(false);
  expect(await isCanceledCommitAcknowledged(NEVER_SUSPENDS)).toBe(true);
  expect(await isCanceledCommitAcknowledged(RESUMES_WITHOUT_RENEWAL)).toBe(true);
});

test.each([0.3, 0.6, 0.9])('nor does it if the cut comes %d s later in the cycle of renewals', async (delayS) => {
  expect(await isCanceledCommitAcknowledged({}, delayS)).toBe(false);
});

test('a suspension that outlasts health_timeout is not taken for a hang', async () => {
  const scene = new Scene();
  const leader = await scene.leader();
  const { server } = leader.host;
  const heal = scene.cut(scene.cluster.members);
  await scene.run(8);
  expect(server?.suspension.sinceMs).toBeDefined();
  heal();
  await scene.run(6);
  expect(scene.cluster.leader()).toBe(leader);
  expect([server?.process.alive, server?.unresponsiveSinceMs]).toEqual([true, undefined]);
});

test('a replaced primary acknowledges no canceled commit after its agent has died', async () => {
  const scene = new Scene();
  const leader = await scene.leader();
  const { server } = leader.host;
  scene.cut([leader]);
  const commit = waitingCommit(leader);
  await scene.run(3);
  commit.cancel();
  await scene.run(3);
  expect(scene.cluster.leader()).not.toBe(leader);
  leader.agent?.process.kill();
  await scene.run(30);
  expect([commit.isAcknowledged, server?.process.alive]).toEqual([false, false]);
});

/** A standby's takeover is slow to reach etcd. Meanwhile the primary renews its lease, but its watch delivers nothing, and its writes fail. */
async function losesToLateTakeover(isQuorum: boolean, change?: Change): Promise<boolean> {
  let isSlow = false;
  const delayed: (() => void)[] = [];
  const store: Mutant['store'] = (plain, process) => {
    const real = change?.store?.(plain, process) ?? plain;
    const isBlind = (): boolean => isSlow && leader.agent?.process === process;
    const txn = real.txn.bind(real);
    const watch = real.watch.bind(real);
    const slowed: Pick<Store, 'txn' | 'watch'> = {
      async txn(request, budget) {
        // A takeover and a withdrawal both delete a vote.
        const endsVote = request.success.some((op) => op.kind === 'delete' && isVote(op));
        if (isBlind() && request.success.some(({ kind }) => kind === 'put')) return { kind: 'notDone', why: 'refused' };
        if (isSlow && endsVote) await new Promise<void>((resolve) => void delayed.push(resolve));
        return txn(request, budget);
      },
      watch: (prefix, revision, sink) =>
        watch(prefix, revision, {
          onEvents: (...args) => void (isBlind() || sink.onEvents(...args)),
          onEnd: (...args) => void (isBlind() || sink.onEnd(...args)),
        }),
    };
    return Object.assign(real, slowed);
  };
  const scene = new Scene({ ...change, store }, isQuorum);
  const leader = await scene.leader();
  isSlow = true;
  const reconnectEtcd = cutLinks(scene, bothWays(leader.name, 'store'));
  for (const { name } of scene.cluster.members) if (name !== leader.name) cutLinks(scene, bothWays(leader.name, name));
  const commit = waitingCommit(leader);
  await scene.run(3);
  commit.cancel();
  await scene.run(2);
  expect(delayed).not.toEqual([]);
  reconnectEtcd?.();
  await scene.run(3);
  isSlow = false;
  for (const send of delayed) send();
  await scene.run(5);
  expect(scene.cluster.leader()?.name).not.toBe(leader.name);
  return commit.isAcknowledged;
}

test.each([false, true])('a renewal resumes nothing beside a takeover (quorum mode: %s)', async (isQuorum) => {
  expect(await losesToLateTakeover(isQuorum)).toBe(false);
  expect(await losesToLateTakeover(isQuorum, TRUSTS_THE_WATCH)).toBe(true);
});
