// What is known about a cluster at one moment. Doctor fills in nearly every part. The alerts, check and the dashboard leave out what
// costs too much, and a condition that lacks its part is undecided.
import { z } from 'zod';
import type { Shape } from '../../client/endpoint.ts';
import type { MemberProbe } from '../../client/members/probe.ts';
import { isLeaderRole, isRunningPrimary } from '../../client/members/roles.ts';
import type { StoredEvent } from '../../core/explain/failover-chain.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import type { ClusterView, MemberData } from '../../core/model/cluster.ts';
import type { OperationRecord } from '../../core/operations/record.ts';
import type { BackupStatus } from '../repository/status.ts';
import type { ChecksumRecord } from '../checksums/record.ts';
import type { ProbeStatus } from '../probe/status.ts';
import type { RoutingStatus } from '../routing/status.ts';
import type { EtcdHealth } from './etcd/etcd-health.ts';
import type { FailingChannel } from './facts/failing-channel.ts';
import type { Inspection, Roster, UnmanagedPrimary, VirtualIpFacts } from './facts/inspection.ts';
import type { LastDump } from './facts/last-dump.ts';
import type { MemberFacts } from './facts/member-facts.ts';
import type { ServedCertificate } from './facts/served-certificate.ts';
import type { Thresholds } from './thresholds.ts';
import { type LookupFailure } from '../../system/remembered-names.ts';
import { type StartupFacts } from './facts/startup.ts';

export interface Snapshot {
  readonly cluster: string;
  readonly nowMs: number;
  /** The thresholds for the cluster, and for each member that has not reported its own. */
  readonly limits: Thresholds;
  readonly members: readonly MemberSnapshot[];
  /** Undefined while etcd is unreachable. */
  readonly view?: ClusterView | undefined;
  /** The last one that the observer has read, however old. */
  readonly lastView?: ClusterView | undefined;
  /** Why the observer could not read etcd, if that counts as an outage. */
  readonly etcdError?: string | undefined;
  /** Without etcd, the last leader that a member saw. */
  readonly lastLeader?: string | undefined;
  /** Without etcd, the cluster may have members that the observer does not know. */
  readonly mayLackMembers?: boolean | undefined;
  /** The members that the cluster is expected to have. */
  readonly roster?: Roster | undefined;
  /** The addresses of the members, as the agents last read them from etcd. */
  readonly apiUrls?: Readonly<Record<string, string>> | undefined;
  /** Further names of recent members, by which the owner of a retained slot is recognized. */
  readonly recentMembers?: readonly string[] | undefined;
  readonly operations?: readonly OperationRecord[] | undefined;
  /** The events that the members have recorded in etcd. Decoding them is costly, so the alerts use `history`. */
  readonly events?: readonly StoredEvent[] | undefined;
  readonly etcd?: EtcdHealth | undefined;
  readonly certificates?: readonly ServedCertificate[] | undefined;
  readonly failingChannels?: readonly FailingChannel[] | undefined;
  readonly routing?: RoutingStatus | undefined;
  readonly clientProbe?: ProbeStatus | 'off' | undefined;
  readonly backup?: BackupStatus | 'off' | undefined;
  /** How long the observer has known that backups are turned on. */
  readonly backupsOnForMs?: number | undefined;
  /** As `last_dump` in the leader's inspection. */
  readonly lastDump?: LastDump | undefined;
  readonly unmanagedPrimaries?: readonly UnmanagedPrimary[] | undefined;
  /** `kornakctl setup` manages the cluster, and overwrites the files on its hosts. */
  readonly isFromSetup?: boolean | undefined;
  readonly hasSetupEtcd?: boolean | undefined;
  readonly skipped?: readonly Skipped[] | undefined;
  /** Only the alerts observe continuously. */
  readonly history?: History | undefined;
  /** The members whose agents answered the last exchange of alerts. */
  readonly runningAgents?: readonly string[];
  /** The members whose agents gave no answer at all in that exchange. */
  readonly silentAgents?: readonly string[];
}

export interface History {
  /** The member or router that observes. */
  readonly observer?: string;
  /** The members whose host name the observer cannot resolve. */
  readonly unresolved?: readonly (LookupFailure & { readonly member: string })[];
  /** The leader's agent is down or starting, but a login has just found its PostgreSQL running as a primary. */
  readonly isLeaderWritable?: boolean;
  /** How long the holder of the leader lock has not answered, while etcd was reachable. */
  readonly leaderSilentMs: number;
  readonly pausedMs: number;
  /** The cluster is being installed, and has not had a primary yet. */
  readonly isNewCluster: boolean;
  /** An event counts for `windowMs`. Decoding the events is costly. */
  readonly events: () => readonly StoredEvent[];
  readonly windowMs: number;
}

/** A member that was not asked has neither `status` nor `why`. While the primary answers, the alerts ask no other member. */
export interface MemberSnapshot extends Partial<MemberProbe> {
  readonly name: string;
  /** Its key in etcd. Without etcd, at most `apiUrl` is known. */
  readonly key?: MemberData | undefined;
  /** Whether the PostgreSQL of a late agent answers. */
  readonly doesServerAnswer?: boolean;
  /** Why its agent cannot reach etcd. Null if it can. */
  readonly etcdError?: string | null | undefined;
  readonly facts?: MemberFacts | undefined;
  /** Null if the cluster has none. */
  readonly virtualIp?: VirtualIpFacts | null | undefined;
  /** Patroni has none. */
  readonly explanation?: Explanation | undefined;
  readonly inspection?: Inspection | undefined;
  /** The part of an inspection that the alerts read. */
  readonly startup?: StartupFacts | undefined;
  /** As in an inspection. `unknown` until the alerts have read etcd once. */
  readonly checksums?: readonly ChecksumRecord[] | 'unknown' | undefined;
  /** It answered without an inspection that this release can read, as Patroni does. */
  readonly isOlder?: boolean;
  /** The member's clock minus the observer's lies between these bounds. */
  readonly clock?: { readonly minMs: number; readonly maxMs: number } | undefined;
}

/** From `GET /kornak/explain`. */
export interface Explanation {
  readonly why: string;
  readonly code: string | undefined;
  readonly hint: string | undefined;
  readonly repair: { readonly method: string; readonly why: string } | undefined;
}

/** Checks that could not run. */
export const SKIPPED = z.object({ subject: z.string(), reason: z.string() });
export type Skipped = Shape<typeof SKIPPED>;

/** The reason for skipping checks that a member does not offer. */
export const RUNS_PATRONI = 'it runs Patroni';

/** The reason for leaving out databases. That is normal in a large cluster, so it is no warning. */
export const PARTLY_READ = 'they could not be read in time; another run starts with them';

/** Joins the members' keys and further parts by name. */
export function membersFrom(
  view: ClusterView | undefined,
  parts: readonly MemberSnapshot[],
): readonly MemberSnapshot[] {
  const members = new Map<string, MemberSnapshot>(view?.members.map(({ name, data }) => [name, { name, key: data }]));
  for (const part of parts) members.set(part.name, { ...members.get(part.name), ...part });
  return [...members.values()];
}

export function memberIn({ members }: Snapshot, name: string | undefined): MemberSnapshot | undefined {
  return members.find((member) => member.name === name);
}

/** It was asked, and did not answer. */
export function isSilent({ status, why }: MemberSnapshot): boolean {
  return status === undefined && why !== undefined;
}

/** A server that is too busy to answer its agent has the state "unknown". */
export function isUp(state: string | undefined): boolean {
  return state === 'running' || state === 'unknown';
}

/** It has answered as the primary or standby leader, and is not known to lack the leader lock. */
export function isServing({ name, status, isLeader }: MemberSnapshot, view?: ClusterView): boolean {
  return (
    isLeaderRole(status?.role) &&
    isUp(status?.state) &&
    (isLeader ?? (view === undefined || view.leader?.name === name))
  );
}

/** The leader, and every other member that accepts writes. */
export function primariesOf({ members, view }: Snapshot): readonly string[] {
  return members.filter((each) => isServing(each, view) || isRunningPrimary(each.status)).map(({ name }) => name);
}

/** The holder of the leader lock. Without etcd, the member that serves as the leader, or else the last one known. */
export function leaderOf({ view, members, lastLeader }: Snapshot): string | undefined {
  if (view !== undefined) return view.leader?.name;
  const serving = members.filter((member) => isServing(member)).map(({ name }) => name);
  return serving.find((name) => name === lastLeader) ?? serving[0] ?? lastLeader;
}

export function isPaused({ view, members }: Snapshot): boolean {
  return view?.config.value?.paused ?? members.some(({ status }) => status?.isPaused);
}

export function inspected({ members }: Snapshot): readonly (Inspection & { readonly name: string })[] {
  return members.flatMap(({ name, inspection }) => (inspection === undefined ? [] : [{ ...inspection, name }]));
}

export function startupOf({ inspection, startup }: MemberSnapshot): StartupFacts | undefined {
  return inspection ?? startup;
}

/** A member with the previous release may not report every threshold. */
export function limitsOf(snapshot: Snapshot, member: string): Thresholds {
  const own = memberIn(snapshot, member)?.inspection?.thresholds;
  return own ? { ...snapshot.limits, ...own } : snapshot.limits;
}

/** Why the leader cannot commit. Its agent reports this only after it has checked that the server is not merely slow. */
export function frozenLeader(view: ClusterView | undefined): string | undefined {
  const leader = view && leaderMember(view);
  const unfit = leader?.data.kornak?.unfit;
  if (unfit !== 'hung' && unfit !== 'stalled') return undefined;
  return `${leader?.name} holds the leader lock, but its ${unfit === 'hung' ? 'PostgreSQL hangs' : 'disk is stalled'}`;
}
