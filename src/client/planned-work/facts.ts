// What the verdict on planned work is based on. It is plain data without secrets, so setup can read it on a node and judge it elsewhere.
import { type ShownMember, shownMembers } from '../../api/status/cluster-document.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { decodeDynamicConfig, type DynamicConfig } from '../../core/settings/dynamic-config.ts';
import { withoutSecrets } from '../../core/settings/hidden-secrets.ts';
import type { Client } from '../client.ts';
import { probeMember } from '../members/probe.ts';
import { followsLeader } from '../members/roles.ts';
import type { MemberStatus } from '../members/status.ts';
import type { Diagnosis } from './findings.ts';

export interface AskedMember extends Pick<ShownMember, 'name' | 'role' | 'data'> {
  /** Undefined if it did not answer. A key in etcd outlives a fault, so the key alone proves nothing. */
  readonly status: MemberStatus | undefined;
}

export interface ClusterFacts extends Diagnosis {
  readonly members: readonly AskedMember[];
  /** Undefined if etcd cannot be read. */
  readonly config: JsonRecord | undefined;
  /** The replicas that have yet to catch up. How the caller measures that depends on its access to the primary. */
  readonly behind: readonly string[];
}

const ASK_MS = 3_000;

/** Asks the members of `view` for their status. The caller adds `behind` and the findings. */
export async function readFacts(view: ClusterView, client: Pick<Client, 'callApi'>): Promise<ClusterFacts> {
  const probes = await Promise.all(view.members.map((member) => probeMember(member, client, { budgetMs: ASK_MS })));
  return factsOf(view, new Map(probes.map(({ name, status }) => [name, status])));
}

export function factsOf(view: ClusterView, statuses?: ReadonlyMap<string, MemberStatus | undefined>): ClusterFacts {
  return {
    members: shownMembers(view).map(({ name, role, data }) => ({ name, role, data, status: statuses?.get(name) })),
    config: withoutSecrets(view.config.value?.raw ?? {}),
    behind: [],
    findings: [],
  };
}

export function configOf({ config }: ClusterFacts): DynamicConfig {
  return decodeDynamicConfig(config).config;
}

/** The holder of the leader lock, in whatever state it is. */
export function lockHolder({ members }: ClusterFacts): AskedMember | undefined {
  return members.find(({ role }) => role === 'leader' || role === 'standby_leader');
}

/** Whether a replica answers and replicates as configured. Its upstream's senders decide, because an older Patroni does not report it. */
export function isFollowing({ name, data, status }: AskedMember, { members }: ClusterFacts): boolean {
  const sender = members
    .flatMap((each) => each.status?.senders ?? [])
    .find((each) => each.name === name && each.state === 'streaming');
  return status !== undefined && followsLeader({ ...data, state: status.state, replicationState: sender?.state });
}
