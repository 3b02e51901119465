import type { Mutant } from './mutant.ts';
import { withDamagedWal } from '../fault/damaged-wal.ts';
import type { Observation } from '../../src/core/model/observation.ts';
import { seen } from '../../src/core/model/seen.ts';
import type { ClusterView } from '../../src/core/model/cluster.ts';

function withView(observation: Observation, change: (view: ClusterView) => Partial<ClusterView>): Observation {
  const { cluster } = observation;
  if (cluster.kind !== 'seen') return observation;
  return { ...observation, cluster: seen({ ...cluster.value, ...change(cluster.value) }, cluster.atMs) };
}

function withoutDoubt(observation: Observation): Observation {
  const { sql } = observation.postgres;
  if (sql.kind !== 'seen' || sql.value.kind !== 'standby') return observation;
  const { mayLackWal: _, ...standby } = sql.value;
  return { ...observation, postgres: { ...observation.postgres, sql: seen(standby, sql.atMs) } };
}

export const DAMAGE_MUTANTS: readonly Mutant[] = [
  {
    name: 'wal-unchecked',
    without: "the check of a crashed primary's WAL before recovery",
    options: (options) => withDamagedWal(options),
    decide: (decide) => (observation, memory) => decide(observation, { ...memory, isWalChecked: true }),
  },
  {
    name: 'failed-check-passes',
    without: 'the handover of a crashed primary whose WAL cannot be checked',
    options: (options) => withDamagedWal(options, ['unchecked']),
    decide: (decide) => (observation, memory) => {
      const { ended } = observation;
      const hasFailed =
        ended?.job.kind === 'checkWal' && ended.outcome.kind === 'failed' && ended.wasCancelled !== true;
      return decide(
        hasFailed ? { ...observation, ended: { ...ended, outcome: { kind: 'done', facts: {} } } } : observation,
        memory,
      );
    },
  },
  {
    name: 'unchecked-primary-rewound',
    without: 'comparing the end of crash recovery with the known positions after a failed check',
    options: (options) => withDamagedWal(options, ['unchecked']),
    decide: (decide) => (observation, memory) =>
      decide(
        observation,
        observation.ended?.job.kind === 'recoverCrash' ? { ...memory, walCheckFailedMs: undefined } : memory,
      ),
  },
  {
    name: 'damaged-primary-rewound',
    without: 'the new clone of a primary that went backwards',
    options: (options) => withDamagedWal(options, ['postmaster']),
    decide: (decide) => (observation, memory) =>
      decide(
        observation,
        observation.lease.kind === 'held'
          ? memory
          : { ...memory, isWalChecked: true, crashedWal: undefined, walLoss: undefined },
      ),
  },
  {
    name: 'restarted-voter-trusted',
    without: 'fetching WAL from the other members before a restarted standby votes',
    options: (options) => withDamagedWal(options, ['standby']),
    decide: (decide) => (observation, memory) => decide(withoutDoubt(observation), memory),
  },
  {
    name: 'positions-not-awaited',
    without: "the bounded wait for the other members' positions after an outage",
    options: (options) => withDamagedWal(options, ['outage']),
    decide: (decide) => (observation, memory) =>
      decide(observation, { ...memory, candidateSinceMs: observation.nowMs - 60_000 }),
  },
  {
    name: 'confirmed-position-ignored',
    without: 'the position that the synchronous standbys have confirmed',
    options: (options) => withDamagedWal(options, ['outage']),
    decide: (decide) => (observation, memory) =>
      decide(
        withView(observation, ({ last }) => ({
          last: { ...last, value: last.value && { ...last.value, confirmed: undefined } },
        })),
        memory,
      ),
  },
  {
    name: 'good-copy-rewound',
    without: 'holding diverged WAL that the winner should have had',
    options: (options) => withDamagedWal(options, ['promotion']),
    decide: (decide) => (observation, memory) =>
      decide(
        withView(observation, ({ term }) => ({
          term: { ...term, value: term.value && { ...term.value, wal: undefined } },
        })),
        memory,
      ),
  },
];
