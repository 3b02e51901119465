// Failures that need three real etcd members, and that a single member or the simulation cannot show.
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { moveRaftLeader, raftLeader } from '../../lab/etcd/queries.ts';
import { EtcdStore } from '../../src/store/etcd-store.ts';
import { startEtcd, type EtcdCluster } from '../../src/local/etcd/etcd-cluster.ts';
import type { EtcdMember } from '../../src/local/etcd/etcd-member.ts';
import { eventually, realClock, sleep } from '../support/real-clock.ts';
import { answered, expectKind, freshPrefix, putTxn, readTxn, recordingSink } from './store/harness.ts';

const budget = { budgetMs: 6_000 };
const shortBudget = { budgetMs: 1_500 };

describe('three members', () => {
  let cluster: EtcdCluster;
  let store: EtcdStore;
  let prefix = '';
  beforeAll(async () => {
    cluster = await startEtcd({ size: 3 });
  });
  afterAll(() => cluster.stop());
  beforeEach(async () => {
    prefix = freshPrefix();
    store = clientOf(cluster.endpoints);
    expectKind(await store.range(prefix, budget), 'ok');
  });
  afterEach(async () => {
    store.close();
    await cluster.heal();
  });
  const clientOf = (endpoints: readonly string[], probeEveryMs = 500) =>
    new EtcdStore({ endpoints, clock: realClock, probeEveryMs });
  /** The member that a new client tries first. */
  const preferred = (): EtcdMember => cluster.members[0] ?? missing();

  it.each(['freeze', 'kill'] as const)('%s of one: reads and leases are served', async (fault) => {
    const lease = expectKind(await store.grantLease(60_000, budget), 'alive');
    await preferred()[fault]();
    const calls: readonly (() => Promise<{ readonly kind: string }>)[] = [
      () => store.range(prefix, budget),
      () => store.txn(readTxn(`${prefix}k`), budget),
      () => store.grantLease(5_000, budget),
      () => store.keepAlive(lease.leaseId, budget),
      () => store.leaseRemaining(lease.leaseId, budget),
    ];
    const kinds: string[] = [];
    for (const call of calls) kinds.push((await call()).kind);
    expect(kinds).toEqual(['ok', 'done', 'alive', 'alive', 'alive']);
  });

  it('one frozen member: a write to it is unknown, and the next write uses another member', async () => {
    preferred().freeze();
    const answer = await store.txn(putTxn(`${prefix}k`, '1'), shortBudget);
    expect(expectKind(answer, 'unknown').why).toContain(preferred().endpoint);
    expect((await store.txn(putTxn(`${prefix}k`, '2'), budget)).kind).toBe('done');
  });

  it('a write that may be in flight is not sent again', async () => {
    preferred().freeze();
    expectKind(await store.txn(putTxn(`${prefix}k`, '1'), shortBudget), 'unknown');
    await cluster.heal();
    await sleep(500);
    const read = answered(await store.txn(readTxn(`${prefix}k`), budget)).reads[0];
    expect(read?.createRevision).toBe(read?.modRevision);
  });

  it('one killed member: a write that could not be sent uses another member', async () => {
    await preferred().kill();
    const outcome = await store.txn(putTxn(`${prefix}k`, '1'), budget);
    // The killed member may have been the raft leader. One write can then be lost in the election.
    if (outcome.kind === 'unknown') expect((await store.txn(putTxn(`${prefix}k`, '2'), budget)).kind).toBe('done');
    else expect(outcome.kind).toBe('done');
  });

  it('all frozen: calls end unanswered', async () => {
    for (const member of cluster.members) member.freeze();
    const calls = await Promise.all([
      store.range(prefix, shortBudget),
      store.txn(putTxn(prefix, ''), shortBudget),
      store.txn(readTxn(prefix), shortBudget),
    ]);
    expect(calls.map(({ kind }) => kind)).toEqual(['unanswered', 'unknown', 'unknown']);
  });

  it('all killed: a write ends as not done', async () => {
    await Promise.all(cluster.members.map((member) => member.kill()));
    const calls = await Promise.all([store.range(prefix, shortBudget), store.txn(putTxn(prefix, ''), shortBudget)]);
    expect(calls.map(({ kind }) => kind)).toEqual(['unanswered', 'notDone']);
  });

  it('a lease shows its full TTL after an election, and less after a renewal', async () => {
    const { leaseId } = expectKind(await store.grantLease(60_000, budget), 'alive');
    const remainingMs = async (): Promise<number> => {
      const answer = await store.leaseRemaining(leaseId, { budgetMs: 250 });
      return answer.kind === 'alive' ? answer.remainingMs : 0;
    };
    expect(await remainingMs()).toBeLessThan(60_000);
    await Promise.all(cluster.members.map((member) => member.kill()));
    for (const member of cluster.members) member.start();
    // The full TTL is visible for only a second, so the timeout is short.
    await eventually('the lease is given a new life', async () => (await remainingMs()) === 60_000);
    expectKind(await store.keepAlive(leaseId, budget), 'alive');
    expect(expectKind(await store.leaseRemaining(leaseId, budget), 'alive').remainingMs).toBeLessThan(60_000);
  });

  it('a member cut off from both others confirms no comparison (known failure 87)', async () => {
    const last = cluster.members[2] ?? missing();
    const lonely = clientOf([last.endpoint]);
    expectKind(await lonely.range(prefix, budget), 'ok');
    const others = cluster.members.filter((member) => member !== last);
    for (const member of others) member.freeze();
    // The signal takes a moment to arrive, during which a quorum still answers.
    for (const { endpoint } of others) {
      const client = clientOf([endpoint]);
      await eventually(
        'it is frozen',
        async () => (await client.range(prefix, { budgetMs: 200 })).kind === 'unanswered',
      );
      client.close();
    }
    const claim = { compares: [{ target: 'create', key: `${prefix}k`, revision: 0 }], success: [] } as const;
    expect((await lonely.txn(claim, shortBudget)).kind).toBe('unknown');
    lonely.close();
  });

  it('a watch on a member that freezes ends as silent', async () => {
    const sink = recordingSink();
    store.watch(prefix, 1, sink);
    expectKind(await store.txn(putTxn(`${prefix}k`, '1'), budget), 'done');
    await eventually('the watch lives', () => sink.changes.length === 1);
    preferred().freeze();
    await eventually('the watch ended', () => sink.ends.length > 0);
    expect(sink.ends).toEqual(['silent']);
    const found = expectKind(await store.range(prefix, budget), 'ok');
    store.watch(prefix, found.revision, sink);
    expectKind(await store.txn(putTxn(`${prefix}k`, '2'), budget), 'done');
    await eventually('the new watch lives', () => sink.changes.length === 2);
  });

  it.each([
    ['follows a call that left it', false],
    ['needs no call if it is paired', true],
  ])('a watch on a member that freezes %s', async (_, pairsWatches) => {
    // During an election, the probe that follows a failed call would end the watch first.
    await eventually(
      'another member leads',
      async () => (await raftLeader(cluster)) !== preferred() || moveRaftLeader(cluster),
    );
    const client = new EtcdStore({
      endpoints: cluster.endpoints,
      clock: realClock,
      probeEveryMs: 600_000,
      pairsWatches,
    });
    onTestFinished(() => client.close());
    const sink = recordingSink();
    client.watch(prefix, 1, sink);
    expectKind(await store.txn(putTxn(`${prefix}k`, '1'), budget), 'done');
    await eventually('the watch lives', () => sink.changes.length > 0);
    preferred().freeze();
    await eventually(
      'it is frozen',
      async () => (await store.memberIdAt(preferred().endpoint, { budgetMs: 200 })) === undefined,
    );
    const caller = pairsWatches ? store : client;
    await eventually('another member answers', async () => (await caller.range(prefix, shortBudget)).kind === 'ok');
    expectKind(await caller.txn(putTxn(`${prefix}k`, '2'), budget), 'done');
    await eventually('the change is seen', () => sink.changes.length > 1);
    expect([sink.changes, sink.ends]).toEqual([[`put ${prefix}k 1`, `put ${prefix}k 2`], []]);
  });

  it('a watch on a killed member resumes on another and misses nothing', async () => {
    const start = expectKind(await store.range(prefix, budget), 'ok').revision;
    const writer = clientOf(cluster.endpoints.toReversed());
    const sink = recordingSink();
    store.watch(prefix, start, sink);
    const values: string[] = [];
    for (let index = 0; index < 60; index += 1) {
      if (index === 20) await preferred().kill();
      // A write that was lost in an election may still be applied, so each write has its own key.
      const outcome = await writer.txn(putTxn(`${prefix}${index}`, ''), budget);
      if (outcome.kind === 'done') values.push(`put ${prefix}${index} `);
    }
    await eventually('all is seen', () => values.every((value) => sink.changes.includes(value)));
    writer.close();
    expect(new Set(sink.changes).size).toBe(sink.changes.length);
    expect(sink.ends).toEqual([]);
  });

  it('a watch on a member without a quorum ends by itself', async () => {
    const last = cluster.members[2] ?? missing();
    // etcd cancels the watch after about four seconds. A probe takes as long to end it as silent, so none may run here.
    const lonely = clientOf([last.endpoint], 60_000);
    const sink = recordingSink();
    lonely.watch(prefix, 1, sink);
    expectKind(await lonely.txn(putTxn(`${prefix}k`, '1'), budget), 'done');
    await eventually('the watch lives', () => sink.changes.length === 1);
    for (const member of cluster.members) if (member !== last) await member.kill();
    await eventually('the watch ended', () => sink.ends.length > 0);
    expect(sink.ends).toEqual(['broken']);
    lonely.close();
  });
});

function missing(): never {
  throw new Error('there is no such member');
}
