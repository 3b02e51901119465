// Doctor's evidence in the form that the catalog of conditions reads.
import type { Facts } from '../../alerts/conditions/facts.ts';
import type { Probe } from '../../alerts/probe.ts';
import { missingMembers } from './checks/leadership.ts';
import { memberStates, synchronousStandbys } from './checks/replication.ts';
import { allFacts, type Evidence, isPrimary, type MemberEvidence, runningLeader, thresholdsOf } from './evidence.ts';

export function factsOf(evidence: Evidence): Facts {
  const { nowMs, view, members, etcd, backup, routing, hasAllMembers } = evidence;
  const leader = runningLeader(evidence)?.name;
  return {
    nowMs,
    limits: (member) => thresholdsOf(evidence, member),
    view,
    topology: {
      leader,
      members: memberStates(evidence),
      missing: missingMembers(evidence),
      synchronousCount: synchronousStandbys(evidence)?.length,
    },
    probes: members.map((member) => probeOf(member, leader)),
    // A leader that does not answer may still be serving. It is reported as unreachable.
    mayMissPrimary:
      !hasAllMembers || members.some(({ name, status }) => name === evidence.leader && status === undefined),
    // If doctor cannot read etcd either, it reports one outage instead.
    withoutEtcd:
      view && members.filter(({ explanation }) => explanation?.etcdError !== undefined).map(({ name }) => name),
    members: allFacts(evidence),
    etcd,
    backup: backup?.configured === false ? 'off' : backup,
    routing,
    unmanagedPrimaries: members.flatMap(({ inspection }) => inspection?.unmanaged_primaries ?? []),
  };
}

function probeOf(member: MemberEvidence, leader: string | undefined): Probe {
  const { name, status, error = '' } = member;
  const isBusyPrimary = status?.state === 'unknown' && ['primary', 'standby_leader'].includes(status.role);
  return {
    name,
    isPrimary: leader === undefined ? isPrimary(member) || isBusyPrimary : name === leader,
    isWritable: isPrimary(member),
    isReachable: status !== undefined,
    isStreaming: status?.replicationState === 'streaming',
    detail: status === undefined ? error : `${status.role} ${status.state}`,
  };
}
