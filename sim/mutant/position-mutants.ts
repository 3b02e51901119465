import type { ClusterView } from '../../src/core/model/cluster.ts';
import type { LocalPostgres, StandbyStatus } from '../../src/core/model/local-postgres.ts';
import { known } from '../../src/core/model/seen.ts';
import type { Postgres } from '../../src/ports/postgres.ts';
import { withElectionRace } from '../fault/election-races.ts';
import type { FaultKind } from '../fault/kinds.ts';
import type { Options } from '../options.ts';
import { withFaults } from './bias.ts';
import type { Mutant } from './mutant.ts';
import { delegate, withObserve } from './takeover-mutants.ts';

function synchronous(options: Options, faults: Partial<Record<FaultKind, number>>): Options {
  return {
    ...withFaults(options, faults),
    memberCount: Math.max(3, options.memberCount),
    isSynchronous: true,
    thinkMs: 120,
    faultEveryMs: 6000,
    faultLengthMs: 8000,
  };
}

/** Alters the status that a standby sees of itself while the cluster has no leader. */
function asStandby(
  mutate: (status: StandbyStatus, view: ClusterView, name: string) => StandbyStatus,
): NonNullable<Mutant['decide']> {
  return (decide) => (observation, memory) => {
    const { postgres } = observation;
    const view = known(observation.cluster);
    if (view === undefined || view.leader !== undefined || postgres.sql.kind !== 'seen')
      return decide(observation, memory);
    const status = postgres.sql.value;
    if (status.kind !== 'standby') return decide(observation, memory);
    const sql = { ...postgres.sql, value: mutate(status, view, observation.self.name) };
    return decide({ ...observation, postgres: { ...postgres, sql } }, memory);
  };
}

export const votedBeforeReplay: Mutant = {
  name: 'voted-before-replay-ends',
  without: 'the wait of a restarted standby until replay reaches the end of its WAL',
  options: (options) => withElectionRace(options, 'voter-replays'),
  decide: asStandby((status) => ({ ...status, replayedAll: true })),
};

/** The members that report the leader's timeline as their own. */
const MISLED = ['bob', 'dan'];

export const timelineOfUpstream: Mutant = {
  name: 'timeline-of-the-upstream',
  without: 'the timeline of the last WAL record: the timeline of the last leader is used instead',
  options: (options) => ({
    ...synchronous(options, { 'link-cut': 4, 'machine-crash': 3, 'lease-revoked': 3, 'new-leader-cut': 2 }),
    isQuorum: true,
    memberCount: 3,
    synchronousNodeCount: 1,
    thinkMs: 60,
    faultEveryMs: 4000,
  }),
  decide: asStandby((status, { term }, name) => ({
    ...status,
    timeline: MISLED.includes(name) ? Math.max(status.timeline, term.value?.timeline ?? 0) : status.timeline,
  })),
};

export const connectingUnseen: Mutant = {
  name: 'connecting-receiver-unseen',
  without: 'the check for a connecting WAL receiver, which pg_stat_wal_receiver does not show',
  options: (options) => {
    const { behavior, ...rest } = synchronous(options, { isolation: 6, 'link-cut': 2, 'machine-freeze': 2 });
    return {
      ...rest,
      memberCount: 3,
      isQuorum: true,
      isStrict: false,
      synchronousNodeCount: 1,
      leaderTtlMs: 6000,
      primaryRaceBackoffMs: 0,
      lossRate: 0,
      slowRate: 0,
      leaderBias: 0.9,
      thinkMs: 60,
      faultLengthMs: 3000,
      behavior: { ...behavior, replicationTimeoutMs: 600, receiverRetryMs: 100 },
    };
  },
  postgres: (postgres) => byTheView(postgres),
};

/** Treats a WAL receiver that pg_stat_wal_receiver does not show as absent, and does not stop it. */
function byTheView(postgres: Postgres): Postgres {
  let isPretending = false;
  return {
    ...withObserve(delegate(postgres), (seen) => (isPretending ? asShown(seen) : seen)),
    run: async (job, control, deadlineMs) => {
      isPretending = job.kind === 'cutOff' && (await isHidden(postgres, deadlineMs));
      return isPretending ? { kind: 'done', facts: {} } : postgres.run(job, control, deadlineMs);
    },
  };
}

async function isHidden(postgres: Postgres, budgetMs: number): Promise<boolean> {
  const status = known((await postgres.observe(budgetMs)).sql);
  return status?.kind === 'standby' && status.receiverRuns && status.receiver === undefined;
}

function asShown(seen: LocalPostgres): LocalPostgres {
  if (seen.sql.kind !== 'seen' || seen.sql.value.kind !== 'standby') return seen;
  const { value } = seen.sql;
  const isShown = value.receiver !== undefined;
  return { ...seen, sql: { ...seen.sql, value: { ...value, receiverRuns: isShown, upstream: undefined } } };
}
