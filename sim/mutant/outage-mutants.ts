import type { ClusterView } from '../../src/core/model/cluster.ts';
import { lsn } from '../../src/core/model/lsn.ts';
import type { Observation } from '../../src/core/model/observation.ts';
import { seen } from '../../src/core/model/seen.ts';
import { withElectionRace } from '../fault/election-races.ts';
import type { Options } from '../options.ts';
import { withFaults } from './bias.ts';
import type { Mutant } from './mutant.ts';

function asynchronous(options: Options): Options {
  return {
    ...withFaults(options, { 'total-outage': 4, 'machine-crash': 1, 'link-cut': 1 }),
    memberCount: Math.max(3, options.memberCount),
    isSynchronous: false,
    thinkMs: 120,
    faultLengthMs: 20_000,
  };
}

export const firstBackLeads: Mutant = {
  name: 'first-back-leads',
  without: 'the wait for the last leader after a total outage',
  options: (options) => ({ ...asynchronous(options), primaryStartTimeoutMs: 300_000 }),
  decide: (decide) => (observation, memory) => decide(asIfWatched(observation), { ...memory, hasStreamed: true }),
};

/** An agent that starts while the cluster has no leader believes that it saw the last leader fail. */
function asIfWatched(observation: Observation): Observation {
  const { cluster, vacancy } = observation;
  if (cluster.kind !== 'seen' || vacancy === undefined || vacancy.previous !== undefined) return observation;
  const previous = { name: '', term: cluster.value.term.revision, leaseTtlMs: 0 };
  return { ...observation, vacancy: { ...vacancy, previous } };
}

export const lagUnjudged: Mutant = {
  name: 'lag-unjudged',
  without: 'the last position of the leader, from which the lag of candidates is measured',
  options: (options) => ({ ...withElectionRace(options, 'replicas-lag'), maximumLagBytes: 2048 }),
  decide: (decide) => (observation, memory) => decide(changed(observation, withoutPosition), memory),
};

export const archiveUnasked: Mutant = {
  name: 'archive-unasked',
  without: 'the question to the archive before the promotion of a standby that may lack commits',
  options: asynchronous,
  decide: (decide) => (observation, memory) => decide(observation, { ...memory, holds: 'everyCommit' }),
};

function changed(observation: Observation, change: (view: ClusterView) => ClusterView): Observation {
  const { cluster } = observation;
  return cluster.kind === 'seen' ? { ...observation, cluster: seen(change(cluster.value), cluster.atMs) } : observation;
}

function withoutPosition(view: ClusterView): ClusterView {
  if (view.leader !== undefined) return view;
  return { ...view, last: { ...view.last, value: undefined }, status: { ...view.status, optime: undefined } };
}

export const handedOverUnchecked: Mutant = {
  name: 'handed-over-unchecked',
  without: 'the shutdown checkpoint on the candidate before the leader lock is released',
  options: (options) => ({
    ...options,
    faults: new Map([
      ['switchover', 3],
      ['link-cut', 1],
      ['link-cut-one-way', 1],
    ]),
    faultEveryMs: 2000,
    faultLengthMs: 5000,
    memberCount: 3,
    isSynchronous: false,
    thinkMs: 60,
  }),
  decide: (decide) => (observation, memory) => decide(withEverything(observation), memory),
};

/** Every peer reports more WAL than exists. */
function withEverything(observation: Observation): Observation {
  const { data, postmaster } = observation.postgres;
  if (postmaster !== undefined || data.kind !== 'cluster') return observation;
  const { checkpointLsn, checkpointTimeline: timeline } = data.control;
  const receivedLsn = lsn(checkpointLsn + 1_000_000n);
  const peers = [...observation.peers].map(
    ([name, answer]) =>
      [
        name,
        answer.kind === 'seen' ? { ...answer, value: { ...answer.value, receivedLsn, timeline } } : answer,
      ] as const,
  );
  return { ...observation, peers: new Map(peers) };
}
