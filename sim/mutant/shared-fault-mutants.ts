import type { ServerHealth } from '../../src/core/model/health.ts';
import type { StandbyStatus } from '../../src/core/model/local-postgres.ts';
import type { Memory } from '../../src/core/model/memory.ts';
import type { Observation } from '../../src/core/model/observation.ts';
import { known } from '../../src/core/model/seen.ts';
import { withLostStandby, withOnlySharedFault } from '../fault/shared-faults.ts';
import type { SharedFault } from '../options.ts';
import { withChangedKeys } from './changed-keys.ts';
import type { Mutant } from './mutant.ts';

function mutant(
  name: string,
  without: string,
  fault: SharedFault,
  alter: (seen: Observation, memory: Memory) => Observation,
): Mutant {
  return {
    name,
    without,
    options: (options) => withOnlySharedFault(options, fault),
    decide: (decide) => (observation, memory) => decide(alter(observation, memory), memory),
  };
}

/** The leader takes its check for passed by every member. */
function withoutChecks(observation: Observation, { askedCheck }: Memory): Observation {
  // A new check gets the current revision as its id.
  const passedCheck = askedCheck?.id ?? known(observation.cluster)?.revision;
  return passedCheck === undefined ? observation : withChangedKeys(observation, () => ({ passedCheck }));
}

function withoutVoters(observation: Observation): Observation {
  const { cluster } = observation;
  if (cluster.kind !== 'seen') return observation;
  const sync = { ...cluster.value.sync, value: { ...cluster.value.sync.value, voters: [] } };
  return { ...observation, cluster: { ...cluster, value: { ...cluster.value, sync } } };
}

function withServer(observation: Observation, change: Partial<ServerHealth>): Observation {
  const { postgres } = observation;
  const server = { ...postgres.health.server, ...change };
  return { ...observation, postgres: { ...postgres, health: { ...postgres.health, server } } };
}

function standbyOf({ postgres }: Observation): StandbyStatus | undefined {
  const sql = known(postgres.sql);
  return sql?.kind === 'standby' ? sql : undefined;
}

function withoutFaultWhileLeaderless(observation: Observation): Observation {
  return known(observation.cluster)?.leader === undefined ? withServer(observation, { fault: undefined }) : observation;
}

export const SHARED_FAULT_MUTANTS: readonly Mutant[] = [
  {
    name: 'rejected-agent-keeps-standby',
    without: 'the removal of a lost standby while the primary cannot be queried',
    options: (options) => withLostStandby(options, 'refused-login', 'stays-down'),
    decide: (decide) => (seen, memory) => decide(seen, { ...memory, votersMissedMs: undefined }),
  },
  {
    name: 'rejected-agent-keeps-sync-key',
    without: 'the write of /sync before that removal',
    options: (options) => withLostStandby(options, 'refused-login', 'stays-down'),
    decide: (decide) => (seen, memory) =>
      decide(memory.votersMissedMs === undefined ? seen : withoutVoters(seen), memory),
  },
  {
    name: 'rejected-spare-unseen',
    without: "a standby's report of its stream while it rejects its agent",
    options: (options) => ({ ...withLostStandby(options, 'refused-login', 'stays-down'), isStrict: true }),
    decide: (decide) => (seen, memory) => decide(withServer(seen, { receivesWal: undefined }), memory),
  },
  mutant(
    'successor-unchecked',
    'the check of a successor before a handover for failing sessions',
    'migration',
    withoutChecks,
  ),
  mutant('successor-space-unchecked', 'the same check for a full disk', 'full-disks', withoutChecks),
  mutant(
    'check-passed-before-replay',
    "the wait for replay before a standby passes the leader's check",
    'migration',
    (seen) => withServer(seen, { freeAtLsn: seen.postgres.health.server.freeAtLsn && standbyOf(seen)?.receivedLsn }),
  ),
  mutant('replayed-locks-uncounted', 'the count of replayed locks in that check', 'migration-crowds', (seen) =>
    withServer(seen, { freeAtLsn: standbyOf(seen)?.replayedLsn }),
  ),
  mutant(
    'rejection-taken-for-silence',
    'the lease of a primary that answers with errors',
    'migration-fails-agent',
    (seen) => withServer(seen, { rejects: false }),
  ),
  mutant(
    'failing-machine-replaced',
    'the exception for a primary whose machine fails every new session',
    'own-machine',
    (seen) => {
      const { fault } = seen.postgres.health.server;
      return withServer(seen, { fault: fault && { ...fault, kind: 'sharedCatalog' } });
    },
  ),
  mutant('check-never-passed', "the standby's answer to a check", 'own-locks', (seen) =>
    withServer(seen, { freeAtLsn: undefined }),
  ),
  mutant(
    'locked-out-standby-kept',
    'the restart of a standby whose lock table blocks the election',
    'locked-out',
    withoutFaultWhileLeaderless,
  ),
  mutant(
    'standby-without-memory-kept',
    'the same restart for lost shared memory',
    'lost-memory',
    withoutFaultWhileLeaderless,
  ),
  mutant(
    'lock-overflow-unseen',
    'the larger lock table for a standby whose replay has overflowed',
    'overflow-and-outage',
    (seen) => ({
      ...seen,
      postgres: { ...seen.postgres, trouble: undefined },
    }),
  ),
];
