import type { Member } from '../../src/core/model/cluster.ts';
import type { Step } from '../../src/core/model/plan.ts';
import { isNeverSync } from '../../src/core/model/sync-tags.ts';
import { withOnlyPlannedWork } from '../fault/planned-work.ts';
import type { Mutant } from './mutant.ts';
import { LIMITS } from '../../src/core/decide/context/limits.ts';

function stoppedIfLeaving(member: Member): Member {
  return isNeverSync(member.data.tags) ? { ...member, data: { ...member.data, state: 'stopped' } } : member;
}

function awaitingAll(step: Step): Step {
  return step.kind === 'startJob' && step.job.kind === 'stop'
    ? { ...step, job: { ...step.job, awaits: undefined } }
    : step;
}

export const PLANNED_WORK_MUTANTS: readonly Mutant[] = [
  {
    name: 'standby-removed-first',
    without: 'keeping a standby that is about to stop in /sync until its replacement is there',
    options: (options) => withOnlyPlannedWork(options, 'restart'),
    decide: (decide) => (observation, memory) => {
      const { cluster } = observation;
      if (cluster.kind !== 'seen') return decide(observation, memory);
      const value = { ...cluster.value, members: cluster.value.members.map(stoppedIfLeaving) };
      return decide({ ...observation, cluster: { ...cluster, value } }, memory);
    },
  },
  {
    name: 'reinitialized-at-once',
    without: 'the wait of a synchronous standby for its replacement before it is reinitialized',
    options: (options) => withOnlyPlannedWork(options, 'reinitialize'),
    decide: (decide) => (observation, memory) => {
      const self = { ...observation.self, tags: { nosync: true } };
      return decide(memory.reclone === undefined ? observation : { ...observation, self }, memory);
    },
  },
  {
    name: 'starting-spare-ignored',
    without: 'the wait of a synchronous standby for a replica that is about to stream',
    options: (options) => withOnlyPlannedWork(options, 'restart-both'),
    decide: (decide) => (observation, memory) =>
      decide(observation, { ...memory, syncWatch: { ...memory.syncWatch, spareAwaitedMs: -Infinity } }),
  },
  {
    name: 'successor-left-alone',
    without: 'adding the spare replica to /sync before a switchover releases the lock',
    options: (options) => withOnlyPlannedWork(options, 'switchover'),
    decide: (decide) => (observation, memory) =>
      decide(observation, { ...memory, switchover: memory.switchover && { ...memory.switchover, standbys: [] } }),
  },
  {
    name: 'shutdown-awaits-spare',
    without: 'disconnecting the standbys that delay the shutdown for a switchover',
    options: (options) => withOnlyPlannedWork(options, 'switchover-with-frozen-spare'),
    decide: (decide) => (observation, memory) => {
      const decision = decide(observation, memory);
      return { ...decision, plan: { ...decision.plan, steps: decision.plan.steps.map(awaitingAll) } };
    },
  },
  {
    name: 'replaced-request-kept',
    without: 'restoring a switchover request that was replaced after the primary stopped',
    options: (options) => withOnlyPlannedWork(options, 'switchover-replaced'),
    decide: (decide) => (observation, memory) =>
      decide(observation, { ...memory, switchover: memory.switchover && { ...memory.switchover, revision: 0 } }),
  },
  {
    name: 'positions-requested-at-once',
    without: "the stopped leader's short wait for the positions that its standbys publish",
    options: (options) => withOnlyPlannedWork(options, 'switchover'),
    decide: (decide) => (observation, memory) => {
      const decision = decide(observation, memory);
      if (decision.rule !== 'S15') return decision;
      const { probe } = decide(
        { ...observation, ended: undefined, nowMs: observation.nowMs + LIMITS.paceMs },
        decision.memory,
      ).plan;
      return { ...decision, plan: { ...decision.plan, probe } };
    },
  },
  {
    name: 'old-primary-starts-at-once',
    without: "the old primary's wait for its successor's first commits",
    options: (options) => withOnlyPlannedWork(options, 'switchover'),
    decide: (decide) => (observation, memory) =>
      decide(observation, { ...memory, termSeen: memory.termSeen && { ...memory.termSeen, sinceMs: 0 } }),
  },
];
