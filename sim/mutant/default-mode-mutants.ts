// What keeps one failure from stopping commits in quorum mode.
import { NO_FAILING_VOTERS } from '../../src/core/model/memory/sync.ts';
import type { Observation } from '../../src/core/model/observation.ts';
import { withOnlyGrayFault } from '../fault/gray-links.ts';
import { withOneFault } from '../fault/one-fault.ts';
import type { GrayFault, Options } from '../options.ts';
import type { Mutant } from './mutant.ts';

function inPriorityMode(seen: Observation): Observation {
  const { cluster } = seen;
  if (cluster.kind !== 'seen' || cluster.value.config.value === undefined) return seen;
  const config = { ...cluster.value.config, value: { ...cluster.value.config.value, synchronousMode: 'on' as const } };
  return { ...seen, cluster: { ...cluster, value: { ...cluster.value, config } } };
}

function requiringStandby(fault: GrayFault, isQuorum: boolean): (options: Options) => Options {
  return (options) => ({ ...withOnlyGrayFault(options, fault), isQuorum, requiresStandby: true });
}

export const DEFAULT_MODE_MUTANTS: readonly Mutant[] = [
  {
    name: 'one-named-standby',
    without: 'the choice between both replicas: only one confirms commits, and only that one may be promoted',
    options: (options) => withOneFault(options, { role: 'primary', faults: ['postgres-kill'], trailsByMs: 200 }),
    decide: (decide) => (seen, memory) => decide(inPriorityMode(seen), memory),
  },
  {
    name: 'stalled-voter-kept',
    without: 'the removal of a voter that confirms no WAL while a quorum commits without it',
    options: requiringStandby('standby-loses-wal', true),
    decide: (decide) => (seen, memory) => decide(seen, { ...memory, voterWatch: NO_FAILING_VOTERS }),
  },
  {
    name: 'silent-voter-kept',
    without: "the leader's checks of the voters' agents",
    options: requiringStandby('standby-agent-hangs', true),
    decide: (decide) => (seen, memory) => decide({ ...seen, silentAgents: new Map() }, memory),
  },
  {
    name: 'stalled-voter-dropped-first',
    without: 'the wait of a stalled standby in /sync until its replacement has joined',
    options: requiringStandby('standby-loses-wal', false),
    decide: (decide) => (seen, memory) => decide(seen, { ...memory, lagWatch: { ...memory.lagWatch, replacedMs: [] } }),
  },
];
