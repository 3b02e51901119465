import type { ClusterView, SyncState } from '../../src/core/model/cluster.ts';
import type { LeaderSigns } from '../../src/core/model/leader-signs.ts';
import type { Memory } from '../../src/core/model/memory.ts';
import type { Observation } from '../../src/core/model/observation.ts';
import { withElectionRace } from '../fault/election-races.ts';
import type { FaultKind } from '../fault/kinds.ts';
import type { Options } from '../options.ts';
import { withFaults } from './bias.ts';
import type { Mutant } from './mutant.ts';
import { withTxn } from './renewal-txn.ts';
import { LateReceiverStop } from './takeover-mutants.ts';

/** A synchronous cluster on a lossless network, whose leaders repeatedly go silent. */
function silenced(options: Options, faults: Partial<Record<FaultKind, number>>): Options {
  return {
    ...withFaults(options, faults),
    isSynchronous: true,
    isQuorum: true,
    isStrict: false,
    memberCount: 3,
    synchronousNodeCount: 1,
    leaderTtlMs: 6000,
    leaderBias: 0.9,
    lossRate: 0,
    slowRate: 0,
    primaryRaceBackoffMs: 0,
  };
}

type MutateView = (view: ClusterView, observation: Observation, memory: Memory) => ClusterView;

/** Alters a standby's view of the cluster while another member is the leader. */
function withView(mutate: MutateView): NonNullable<Mutant['decide']> {
  return (decide) => (observation, memory) => {
    const { cluster, self, lease } = observation;
    if (cluster.kind !== 'seen' || lease.kind === 'held') return decide(observation, memory);
    const leader = cluster.value.leader?.name;
    if (leader === undefined || leader === self.name) return decide(observation, memory);
    const value = mutate(cluster.value, observation, memory);
    return decide({ ...observation, cluster: { ...cluster, value } }, memory);
  };
}

function withSync(view: ClusterView, sync: SyncState): ClusterView {
  return { ...view, sync: { ...view.sync, value: sync } };
}

function withSigns(mutate: (signs: LeaderSigns, nowMs: number) => LeaderSigns): NonNullable<Mutant['decide']> {
  return (decide) => (observation, memory) => {
    const { leaderSigns, nowMs } = observation;
    if (leaderSigns === undefined) return decide(observation, memory);
    return decide({ ...observation, leaderSigns: mutate(leaderSigns, nowMs) }, memory);
  };
}

export const revokedUnasked: Mutant = {
  name: 'revoked-without-asking-postgres',
  without: 'probing the PostgreSQL of a silent leader',
  options: (options) => ({ ...silenced(options, { 'agent-freeze': 4, 'agent-kill': 3 }), thinkMs: 8000 }),
  decide: withSigns((signs, nowMs) => ({
    ...signs,
    postgres: { kind: 'silent', askedMs: nowMs },
    postgresAnsweredMs: undefined,
  })),
};

const withExpiredLease = withSigns((signs, nowMs) => ({ ...signs, lease: { askedMs: nowMs, minAgeMs: 3_600_000 } }));

/** A candidate waits for its rivals so long that a healthy leader removes it from /sync first, which would hide the mutation. */
const withoutRivals = withView((view, { self }) => ({
  ...view,
  members: view.members.map((each) =>
    each.name === self.name || each.name === view.leader?.name
      ? each
      : { ...each, data: { ...each.data, tags: { ...each.data.tags, nofailover: true } } },
  ),
}));

export const revokedByOneCutOff: Mutant = {
  name: 'revoked-by-one-that-is-cut-off',
  without: 'the check of the lease age: an unreachable leader is assumed to be dead',
  options: (options) => ({
    ...silenced(options, { 'link-cut': 6, 'link-cut-one-way': 3 }),
    synchronousNodeCount: 2,
  }),
  decide: (decide) => withExpiredLease(withoutRivals(decide)),
};

export const revokedByTooFew: Mutant = {
  name: 'revoked-by-too-few',
  without: 'the quorum in /sync: the number of votes needed comes from the configuration instead',
  options: (options) => ({
    ...silenced(options, { 'machine-freeze': 6, 'machine-crash': 2, 'sync-count': 5 }),
    memberCount: 5,
    synchronousNodeCount: 2,
    thinkMs: 60,
    faultEveryMs: 3500,
    faultLengthMs: 8000,
    leaderBias: 0.4,
  }),
  decide: withView((view) => {
    const { value } = view.sync;
    const count = view.config.value?.synchronousNodeCount ?? 1;
    return withSync(view, { ...value, quorum: Math.max(0, value.voters.length - count) });
  }),
};

export const revokedBlindly: Mutant = {
  name: 'revoked-without-comparing',
  without: 'the comparisons of a takeover from a leader whose key still exists',
  options: (options) => withElectionRace(options, 'late-takeover'),
  store: (store) =>
    withTxn(store, (txn, budgetMs) => {
      const isRevoking =
        txn.success.some((op) => op.kind === 'put' && op.key.endsWith('/leader')) &&
        txn.compares.some((each) => each.target === 'mod' && each.key.endsWith('/leader'));
      return store.txn(isRevoking ? { ...txn, compares: [] } : txn, { budgetMs });
    }),
};

export const revokedAsynchronous: Mutant = {
  name: 'revoked-although-asynchronous',
  without: 'the requirement of synchronous mode: an asynchronous leader is revoked as well',
  options: (options) => ({
    ...silenced(options, { isolation: 6, 'link-cut': 1 }),
    isSynchronous: false,
    divergence: 'keep',
    thinkMs: 60,
  }),
  decide: withView((view, { postgres }) => {
    const leader = view.leader?.name;
    const isStandby = postgres.sql.kind === 'seen' && postgres.sql.value.kind === 'standby';
    if (leader === undefined || view.sync.value.leader !== undefined || !isStandby) return view;
    const voters = view.members.map(({ name }) => name).filter((name) => name !== leader);
    return withSync(view, { leader, voters, quorum: 0 });
  }),
};

export const revokedWhileReceiving: Mutant = {
  name: 'revoked-while-receiving',
  without: 'stopping the WAL receiver before voting against a silent leader',
  options: (options) => ({
    ...silenced(options, { 'machine-freeze': 6, isolation: 2 }),
    thinkMs: 60,
    faultLengthMs: 3000,
  }),
  postgres: (postgres, process) => new LateReceiverStop(postgres, process).port(),
};

export const revokedInPause: Mutant = {
  name: 'revoked-in-pause',
  without: 'the check for maintenance mode before revoking a leader',
  options: (options) => ({ ...withElectionRace(options, 'maintenance-after-silence'), pauseToleranceMs: 3000 }),
  decide: withView((view, { leaderSigns, nowMs }) => {
    const { value } = view.config;
    const isSilent = leaderSigns?.beat !== undefined && nowMs - leaderSigns.beat.atMs > 1_500;
    if (value === undefined || !isSilent) return view;
    const members = view.members.map((each) => {
      const { pause: _, ...data } = each.data;
      return { ...each, data };
    });
    return { ...view, members, unguarded: [], config: { ...view.config, value: { ...value, paused: false } } };
  }),
};

/** etcd gets a new leader while the synchronous standby is cut off from a healthy primary. */
function transferring(options: Options): Options {
  return {
    ...silenced(options, {}),
    faults: new Map(),
    disturbance: 'standby-cut-and-etcd-transfer',
    isQuorum: false,
    isLeaseDefault: true,
    lostAnswerRate: 0,
    // Without writes, the standby stays in /sync.
    thinkMs: 60_000,
    faultyMs: 130_000,
  };
}

export const revokedAfterTransfer: Mutant = {
  name: 'revoked-after-etcd-transfer',
  without: "the distinction between an etcd election and an orderly transfer of etcd's leadership",
  options: transferring,
  decide: withSigns(({ lease, ...signs }) => ({
    ...signs,
    lease: lease && { ...lease, rearm: lease.rearm && { ...lease.rearm, outageSinceMs: -Infinity } },
  })),
};

export const revokedEarly: Mutant = {
  name: 'revoked-before-renewal-is-due',
  without: "the wait for a suspected leader's renewal after etcd's election",
  options: transferring,
  decide: (decide) => (observation, memory) =>
    decide(observation, { ...memory, suspicion: memory.suspicion && { ...memory.suspicion, isEarly: false } }),
};
