import type { Observation } from '../../src/core/model/observation.ts';
import type { RestoreRecord } from '../../src/core/model/restore.ts';
import { withFaults } from './bias.ts';
import type { Mutant } from './mutant.ts';

/** Changes what the core sees of `kornak/restore`. */
function seeing(change: (record: RestoreRecord, me: string) => RestoreRecord): NonNullable<Mutant['decide']> {
  const altered = (observation: Observation): Observation => {
    const { cluster, self } = observation;
    if (cluster.kind !== 'seen' || cluster.value.restore?.value === undefined) return observation;
    const restore = { ...cluster.value.restore, value: change(cluster.value.restore.value, self.name) };
    return { ...observation, cluster: { ...cluster, value: { ...cluster.value, restore } } };
  };
  return (decide) => (observation, memory) => decide(altered(observation), memory);
}

export const startedWhileStopped: Mutant = {
  name: 'started-while-stopped',
  without: 'keeping the other members stopped while one exchanges its data',
  options: (options) => ({
    ...options,
    restoresEveryMs: 30_000,
    restoreStepMs: 8_000,
    isSynchronous: false,
    isFailsafe: false,
    memberCount: 3,
  }),
  decide: seeing(({ run, restored }, me) => ({
    run: run?.phase === 'switching' && run.member !== me ? undefined : run,
    restored,
  })),
};

export const replacedDataLeads: Mutant = {
  name: 'replaced-data-leads',
  without: 'the ban on leading with data from before a restore',
  options: (options) => ({
    ...withFaults(options, { 'agent-kill': 3, failover: 3 }),
    restoresEveryMs: 5_000,
    leaderBias: 0.9,
    isSynchronous: false,
  }),
  decide: seeing(({ run, restored }, me) => ({
    run,
    restored: restored && restored.member !== me ? { ...restored, timeline: 0 } : restored,
  })),
};
