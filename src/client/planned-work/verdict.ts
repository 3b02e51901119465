// Decides whether the cluster can spare a member now. Rolling restarts, updates, the maintenance window and the drill all ask here. It
// does no I/O. See docs/operate/operations.md.
import type { SyncState } from '../../core/model/cluster.ts';
import {
  isDamaged,
  isWorseThan,
  needsReindex,
  streamRefusal,
  whyLastResort,
  whyUnfit,
} from '../../core/model/fitness.ts';
import { isNeverSync } from '../../core/model/sync-tags.ts';
import { isNeverLeader } from '../../core/model/tags.ts';
import { followsLeader, isRunningPrimary, isSynchronousStandby, lagsByDesign } from '../members/roles.ts';
import { fitnessLabels } from '../members/trouble.ts';
import { type AskedMember, type ClusterFacts, configOf, isFollowing, lockHolder } from './facts.ts';
import { type Caution, hasFinding, isAtLeast, stops } from './findings.ts';
import { promotable } from './successors.ts';

export interface PlannedWork {
  readonly caution: Caution;
  /** The members that must be there, even if their key has expired. */
  readonly expected: readonly string[];
  /** The replicas that need not be healthy, because the work is about to stop them anyway. */
  readonly stopping?: readonly string[];
}

export interface Obstacle {
  readonly reason: string;
  readonly fix: string;
  /** An expected member that has no key. */
  readonly missing?: string;
}

export const ASK_DOCTOR = 'run "kornakctl doctor" for the cause and the repair';

/** What must change before the work takes its next step. Undefined if it may go ahead. */
export function obstacleTo(work: PlannedWork, facts: ClusterFacts): Obstacle | undefined {
  const { expected, stopping = [] } = work;
  const leader = lockHolder(facts);
  if (facts.config === undefined) return obstacle('the state of the cluster cannot be read from etcd');
  if (configOf(facts).paused) return { reason: 'the cluster is in maintenance mode', fix: 'run "kornakctl resume"' };
  if (leader === undefined) return obstacle('the cluster has no leader');
  const missing = expected.find((name) => !stopping.includes(name) && !facts.members.some((it) => it.name === name));
  if (missing !== undefined) return { reason: `${missing} is missing from the cluster`, fix: ASK_DOCTOR, missing };
  // A leader that does not answer would make every replica look as if it did not stream.
  const needed = [leader, ...facts.members.filter((it) => it !== leader && !stopping.includes(it.name))];
  return obstacle(
    [
      ...needed.map((member) => whyNotReady(member, facts)),
      whyTooFewStandbys(needed, leader, facts),
      ...facts.members.map((member) => whyNoReconnection(member, leader)),
      ...reportedProblems(work.caution, facts),
    ].find(Boolean),
  );
}

export function obstacle(reason: string | undefined): Obstacle | undefined {
  return reason === undefined ? undefined : { reason, fix: ASK_DOCTOR };
}

/** What an operator should know before attended work: the problems that would stop a maintenance window. */
export function toleratedProblems({ findings, whyUndiagnosed }: ClusterFacts): readonly string[] {
  const tolerated = findings.filter((finding) => stops(finding, 'unattended') && !stops(finding, 'attended'));
  return [...tolerated.map(({ summary }) => summary), ...(whyUndiagnosed === undefined ? [] : [whyUndiagnosed])];
}

/**
 * The replicas that only a restart lets follow the leader again, so that waiting for them is pointless: an update has broken the WAL
 * receiver's library, or PostgreSQL has paused replay until a parameter is raised.
 */
export function awaitingRestart(facts: ClusterFacts): readonly string[] {
  const isStuck = (member: AskedMember): boolean =>
    (member.status?.isReplayPaused === true && member.status.pendingRestart !== undefined) ||
    (hasFinding(facts, 'library_unloadable', member.name) && !isFollowing(member, facts));
  return facts.members
    .filter((member) => member !== lockHolder(facts) && member.status?.state === 'running' && isStuck(member))
    .map(({ name }) => name);
}

/** Undefined if the member leads, or follows the leader and has caught up. */
export function whyNotReady(member: AskedMember, facts: ClusterFacts): string | undefined {
  const symptom = symptomOf(member, facts);
  const causes = fitnessLabels(member.data);
  return symptom === undefined || causes.length === 0 ? symptom : `${symptom} (${causes.join(', ')})`;
}

function symptomOf(member: AskedMember, facts: ClusterFacts): string | undefined {
  const { name, data, status } = member;
  if (status === undefined) return `${name} is not answering`;
  if (status.state !== 'running') return `${name} is ${status.state}`;
  if (member === lockHolder(facts)) return status.role === 'replica' ? `${name} has not been promoted yet` : undefined;
  if (!isFollowing(member, facts)) return `${name} is not streaming`;
  const mayLag = lagsByDesign(data) || isNeverLeader(data.tags);
  if (!mayLag && facts.behind.includes(name)) return `${name} has not caught up`;
  return isStillLeavingSync(member) ? `${name} cannot become synchronous yet` : undefined;
}

/** Whether its key still has the `nosync` of a restart. For those few seconds, it would not count as a successor. */
function isStillLeavingSync({ data, status }: AskedMember): boolean {
  // A cascading replica also publishes `nosync` while it bypasses its upstream.
  if (status?.tags['replicatefrom'] !== undefined) return false;
  return data.kornak !== undefined && isNeverSync(data.tags) && !isNeverSync(status?.tags);
}

function whyTooFewStandbys(
  needed: readonly AskedMember[],
  leader: AskedMember,
  facts: ClusterFacts,
): string | undefined {
  const { synchronousMode, synchronousNodeCount } = configOf(facts);
  const possible = promotable(facts).filter((member) => needed.includes(member) && isDirect(member, leader));
  const wanted = synchronousMode === 'off' ? 0 : Math.min(possible.length, synchronousNodeCount);
  return facts.members.filter(isSynchronousStandby).length < wanted ? 'too few standbys are synchronous' : undefined;
}

function whyNoReconnection(member: AskedMember, leader: AskedMember): string | undefined {
  const isRefused = streamRefusal(member.data.kornak?.refusedLogins, leader.name) !== undefined;
  return isRefused && isDirect(member, leader)
    ? `${leader.name} refuses the replication login of ${member.name}`
    : undefined;
}

function isDirect({ data }: AskedMember, leader: AskedMember): boolean {
  return (data.tags?.['replicatefrom'] ?? leader.name) === leader.name;
}

/** The findings that stop the work, and the members' own concerns, which are known even without a report from doctor. */
function reportedProblems(caution: Caution, facts: ClusterFacts): readonly (string | undefined)[] {
  const concerns = facts.members.map(({ name, data }) => {
    // A switchover does not worsen a mismatch that the leader has too, such as an old collation version in the catalogs.
    const counts = isDamaged(data) || needsReindex(data) || isWorseThan(data, lockHolder(facts)?.data);
    const concern = whyUnfit(data) ?? (counts ? whyLastResort(data) : undefined);
    return concern && `${name} is not fit to be the primary: ${concern}`;
  });
  return [
    ...facts.findings.filter((finding) => stops(finding, caution)).map(({ summary }) => summary),
    ...(isAtLeast(caution, 'unattended') ? concerns : []),
    caution === 'drill' ? facts.whyUndiagnosed : undefined,
  ];
}

/** Why no standby could replace the primary right now. Unlike an obstacle, this ignores the members that a failover does not need. */
export function whyUnprotected(facts: ClusterFacts, sync: SyncState): string | undefined {
  const { paused, synchronousMode } = configOf(facts);
  const leader = lockHolder(facts);
  if (paused) return 'the cluster is in maintenance mode';
  if (leader === undefined || !isRunningPrimary(leader.status)) return 'the cluster has no primary';
  const streaming = facts.members.filter(
    (member) => member.status && followsLeader(member.status) && isFollowing(member, { ...facts, members: [leader] }),
  );
  const candidates = promotable(facts).filter((member) => streaming.includes(member));
  if (candidates.length === 0) return `no standby that could be promoted streams from ${leader.name}`;
  const hasQuorum = sync.leader === leader.name && streaming.filter(isSynchronousStandby).length > sync.quorum;
  return synchronousMode === 'off' || (hasQuorum && candidates.some(isSynchronousStandby))
    ? undefined
    : `${leader.name} has too few synchronous standbys for a failover`;
}
