// Whether any member could replace the leader. The rules are those of the election.
import { contenders } from '../../../core/explain/candidates.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { sizeText } from '../../../core/model/units.ts';
import type { DynamicConfig } from '../../../core/settings/dynamic-config.ts';
import { type Conditions, listText, type Symptoms, wholeCluster } from '../condition.ts';
import { ctl } from '../fixes.ts';
import { limitsOf, type Snapshot } from '../snapshot.ts';
import { isBeingCreated, type MemberState, topologyOf } from '../topology.ts';
import { oneNamedStandby } from './named-standby.ts';
import { replicaFailures } from './replication.ts';
import { concernText, needsReindex } from '../../../core/model/fitness.ts';

export const CANDIDATE_CONDITIONS = {
  no_candidate: {
    title: 'no failover candidate',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl explain --candidates", and repair one replica',
    detect: wholeCluster(noCandidate),
  },
  one_named_standby: {
    title: 'one named standby',
    severity: 'info',
    about: 'cluster',
    quiet: 'note',
    hint: 'set synchronous_mode to quorum, which needs no restart',
    detect: wholeCluster(oneNamedStandby),
  },
} satisfies Conditions;

function noCandidate(snapshot: Snapshot): Symptoms {
  const { view, cluster } = snapshot;
  const config = view?.config.value;
  const { leader, members, missing } = topologyOf(snapshot);
  if (view === undefined || config === undefined || config.paused || leader === undefined) return undefined;
  const reasons = missing.map((name) => `${name}: it is not registered in etcd`);
  const replicas = members.filter(({ name }) => name !== leader);
  for (const replica of replicas) {
    const reason = obstacleOf(replica, view, config, limitsOf(snapshot, replica.name).replicaLagBytes);
    if (reason === undefined) return [];
    reasons.push(`${replica.name}: ${reason}`);
  }
  if (view.members.some((member) => member.name !== leader && isUndecided(member))) return undefined;
  if (reasons.length === 0) return [];
  return [
    {
      summary: `no member could take over from ${leader} (${listText(reasons)})`,
      causes: [
        ...replicaFailures(snapshot),
        ...(view.members.some(({ data }) => needsReindex(data)) ? ['release_mismatch/'] : []),
      ],
      evidence: ['a failure of the leader would be an outage'],
      fix: 'Repair one replica. If a query blocks its replay, end that session.',
      commands: [ctl('explain', cluster, '--candidates')],
    },
  ];
}

/** It is still being cloned, or it was too slow to publish its position. */
function isUndecided({ data }: Member): boolean {
  if (data.state !== 'running') return isBeingCreated(data.state);
  return data.timeline === undefined || data.xlogLocation === undefined;
}

/**
 * Positions in etcd are several seconds apart, and a promotion ends the queries that block replay. So lag and stalled replay count
 * only above the threshold for lag.
 */
function obstacleOf(
  replica: MemberState,
  view: ClusterView,
  config: DynamicConfig,
  lagBytesMax: number,
): string | undefined {
  const { name, lagBytes = 0, isStreaming } = replica;
  const isLagging = lagBytes > lagBytesMax;
  const members = view.members.filter((member) => member.name === name);
  const watchdog = concernText(members[0]?.data, 'watchdog');
  if (watchdog !== undefined) return `its required watchdog cannot be used: ${watchdog}`;
  const stall = members[0]?.data.kornak?.replayStall;
  if (isLagging && stall !== undefined) return `replay is ${stall}, and it is ${sizeText(lagBytes)} behind`;
  return contenders({
    view: { ...view, members },
    peers: new Map(),
    maximumLagBytes: isLagging || isStreaming === false ? config.maximumLagOnFailoverBytes : Number.MAX_SAFE_INTEGER,
    checkTimeline: config.checkTimeline,
  }).find((contender) => contender.name === name)?.bars[0];
}
