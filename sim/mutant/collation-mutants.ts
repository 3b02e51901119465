import type { GateStep } from '../../src/core/model/collation-gate.ts';
import type { LocalFitness } from '../../src/core/model/fitness.ts';
import { withLibraryChange } from '../fault/library-change.ts';
import type { Decide, Mutant } from './mutant.ts';

function withFitness(change: (fitness: LocalFitness) => Partial<LocalFitness>): (decide: Decide) => Decide {
  return (decide) => (observation, memory) => {
    const { postgres } = observation;
    if (postgres.fitness === undefined) return decide(observation, memory);
    const fitness = { ...postgres.fitness, ...change(postgres.fitness) };
    return decide({ ...observation, postgres: { ...postgres, fitness } }, memory);
  };
}

function skipping(step: GateStep): (decide: Decide) => Decide {
  return withFitness(({ gate }) => (gate === step ? { gate: undefined } : {}));
}

export const COLLATION_MUTANTS: readonly Mutant[] = [
  {
    name: 'promoted-with-workers',
    without: 'the restart that stops subscriptions before a member with another collation library is promoted',
    options: (options) => withLibraryChange(options, 'switchover'),
    decide: skipping('stopWorkers'),
  },
  {
    name: 'workers-left-stopped',
    without: 'the restart that starts subscriptions after the indexes are rebuilt',
    options: (options) => withLibraryChange(options, 'switchover'),
    decide: skipping('startWorkers'),
  },
  {
    name: 'late-index-missed',
    without: 'looking for affected indexes again before the promotion',
    options: (options) => withLibraryChange(options, 'late-index'),
    decide: skipping('check'),
  },
  {
    name: 'barred-without-index',
    without: 'letting a member with another collation library lead if no index depends on it',
    options: (options) => withLibraryChange(options, 'no-index'),
    decide: withFitness(({ gate }) =>
      gate === 'check' ? { concerns: [{ kind: 'reindex', detail: 'no index' }] } : {},
    ),
  },
  {
    name: 'restarted-wal-trusted',
    without: 'comparing the WAL of an elected standby before and after its restart',
    options: (options) => withLibraryChange(options, 'lost-wal'),
    decide: (decide) => (observation, memory) => decide(observation, { ...memory, electedWith: undefined }),
  },
];
