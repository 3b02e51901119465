import type { Observation } from '../../src/core/model/observation.ts';
import { withBadMachine } from '../fault/bad-machine.ts';
import type { BadMachine, Options } from '../options.ts';
import { withMembers, withoutReports, withPostgres } from './altered-observation.ts';
import type { Decide, Mutant } from './mutant.ts';

/** The default settings, on which nothing else would rescue the cluster in time. */
function scenario(badMachine: BadMachine): (options: Options) => Options {
  const defaults = { isFailsafe: true, isStrict: false, synchronousNodeCount: 1, primaryStartTimeoutMs: 300_000 };
  return (options) => withBadMachine({ ...options, ...defaults }, { role: 'primary', ...badMachine });
}

function mutant(
  name: string,
  without: string,
  badMachine: BadMachine,
  alter: (...given: Parameters<Decide>) => Parameters<Decide>,
): Mutant {
  return {
    name,
    without,
    options: scenario(badMachine),
    decide: (decide) => (seen, memory) => decide(...alter(seen, memory)),
  };
}

function withoutVoters(seen: Observation): Observation {
  const { cluster } = seen;
  if (cluster.kind !== 'seen') return seen;
  const sync = { ...cluster.value.sync, value: { ...cluster.value.sync.value, voters: [] } };
  return { ...seen, cluster: { ...cluster, value: { ...cluster.value, sync } } };
}

/** Every member seems to be at a clone that makes progress. */
function withEndlessClones(seen: Observation): Observation {
  const peers = new Map([...seen.peers].map(([name, answer]) => [name, { ...answer, isAdvancing: true }]));
  return withMembers({ ...seen, peers }, (member) =>
    member.data.state === 'start failed' ? { ...member, data: { ...member.data, state: 'starting' } } : member,
  );
}

export const BAD_MACHINE_MUTANTS: readonly Mutant[] = [
  mutant(
    'lost-files-unnoticed',
    'the kill of a server that has lost files',
    { faults: ['files-replaced'] },
    (seen, memory) => [withPostgres(seen, { lostFiles: undefined }), memory],
  ),
  mutant(
    'lost-files-started',
    'the hold on a directory that has lost files',
    { faults: ['database-deleted'] },
    (seen, memory) => [
      seen.postgres.postmaster === undefined ? withPostgres(seen, { lostFiles: undefined }) : seen,
      memory,
    ],
  ),
  mutant(
    'garbage-bars-successor',
    'the promotion of a standby that is stuck at the WAL of such a primary',
    { faults: ['files-replaced'] },
    (seen, memory) => [withoutReports(seen, 'concerns'), memory],
  ),
  mutant('clones-at-once', 'the turns of standbys that must be cloned', { faults: ['wal-deleted'] }, (seen, memory) => [
    withoutReports(seen, 'healing'),
    memory,
  ]),
  mutant(
    'failed-clone-keeps-turn',
    'the end of the turn of a clone that does not work',
    { role: 'voter', faults: ['start-fails'], lacksWal: true },
    (seen, memory) => [withEndlessClones(seen), memory],
  ),
  mutant(
    'replaying-successor-dropped',
    "a rejected primary's wait for a standby that is replaying",
    { faults: ['refuses-all', 'backend-crash'], backlogMs: 40_000 },
    (seen, memory) => [memory.votersMissedMs === undefined ? seen : { ...seen, peers: new Map() }, memory],
  ),
  mutant(
    'lockout-unnoticed',
    'the resignation of a primary that refuses all its standbys',
    { faults: ['refuses-remote', 'backend-crash'] },
    (seen, memory) => [withoutReports(seen, 'refusedLogins'), memory],
  ),
  mutant(
    'unreadable-leader-keeps-lock',
    'the release by a leader that is down and cannot read its data',
    { faults: ['unreadable', 'postgres-kill'] },
    (seen, memory) => [seen, { ...memory, dataUnreadableMs: undefined }],
  ),
  mutant(
    'successor-stopped-for-reinit',
    'the wait of a synchronous standby that is to be reinitialized while the primary is down',
    { faults: ['start-fails', 'backend-crash'], backlogMs: 20_000, reinitializesVoter: true },
    (seen, memory) => [memory.reclone === undefined ? seen : withoutVoters(seen), memory],
  ),
  mutant(
    'hung-shutdown-keeps-lock',
    'the resignation of a leader whose PostgreSQL hangs while it is being stopped',
    { faults: ['postgres-hang', 'agent-stop'] },
    (seen, memory) => [withPostgres(seen, { work: { activity: 'stopping', advancedMs: seen.nowMs } }), memory],
  ),
  mutant(
    'leader-address-forgotten',
    "the memory of a leader's member key that has expired",
    { faults: ['store-cut'], keepsPrimary: true },
    (seen, memory) => [seen, { ...memory, leaderSeen: undefined }],
  ),
  {
    name: 'unfit-leader-granted',
    without: 'the refusal of failsafe grants for an unfit leader that only lacks etcd',
    options: scenario({ faults: ['store-cut', 'disk-stall'] }),
    decide: (decide) => (seen, memory) => {
      const decision = decide(seen, memory);
      const { grant } = decision.plan;
      return grant.kind === 'give'
        ? { ...decision, plan: { ...decision.plan, grant: { kind: 'give', grantMs: grant.grantMs } } }
        : decision;
    },
  },
  {
    name: 'idle-standby-grants',
    without: 'the same refusal by a synchronous standby that does not stream',
    options: scenario({ faults: ['store-cut', 'refuses-remote', 'backend-crash'] }),
    decide: (decide) => (seen, memory) => {
      const decision = decide(seen, memory);
      const { grant } = decision.plan;
      const isRefused = grant.kind === 'refuse' && grant.why.includes('not streaming');
      return isRefused
        ? { ...decision, plan: { ...decision.plan, grant: { kind: 'give', grantMs: 20_000 } } }
        : decision;
    },
  },
];
