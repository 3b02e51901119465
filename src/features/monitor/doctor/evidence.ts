// Everything that doctor has measured. The checks derive their findings from it, without I/O.
import type { ClusterView, MemberData } from '../../../core/model/cluster.ts';
import type { JsonRecord } from '../../../core/model/json-record.ts';
import type { OperationRecord } from '../../../core/operations/record.ts';
import { sharedSettings } from '../../alerts/shared-settings.ts';
import type { BackupStatus } from '../../backup/status.ts';
import type { RoutingStatus } from '../../routing/status.ts';
import type { EtcdHealth } from '../etcd/etcd-health.ts';
import type { Expiry } from '../facts/certificates.ts';
import type { MemberFacts } from '../facts/member-facts.ts';
import type { Thresholds } from '../thresholds.ts';
import type { Inspection } from './inspection.ts';
import type { Skipped } from './report.ts';

export interface Evidence {
  readonly cluster: string;
  readonly nowMs: number;
  /** Undefined if etcd did not answer. `etcdError` then has the reason. */
  readonly view: ClusterView | undefined;
  readonly etcdError: string | undefined;
  readonly operations?: readonly OperationRecord[] | undefined;
  readonly etcd: EtcdHealth | undefined;
  /** The systemd unit that runs etcd. */
  readonly etcdUnit: string;
  /** Without etcd, the last leader that a member saw. */
  readonly leader: string | undefined;
  /** False if the cluster may have more members. */
  readonly hasAllMembers: boolean;
  readonly members: readonly MemberEvidence[];
  readonly certificates: readonly ServedCertificate[];
  readonly routing: RoutingStatus | undefined;
  readonly backup: BackupStatus | undefined;
  readonly skipped: readonly Skipped[];
}

export interface MemberEvidence {
  readonly name: string;
  /** Its key in etcd. Without etcd, only `apiUrl` is known. */
  readonly key: MemberData;
  /** `GET /patroni`. Undefined if the member did not answer, and `error` then has the reason. */
  readonly status: StatusDocument | undefined;
  readonly error: string | undefined;
  /** The request timed out, so the member may only be slow. */
  readonly isLate?: boolean;
  /** `GET /kornak/explain`. Patroni has none. */
  readonly explanation: Explanation | undefined;
  /** Patroni and Kornak 0.1 have none. */
  readonly inspection: Inspection | undefined;
  /** It answered that it has no inspection to offer. */
  readonly isOlder: boolean;
  /** The member's clock minus this machine's lies between these bounds. */
  readonly clock: { readonly minMs: number; readonly maxMs: number } | undefined;
}

/** The fields that Patroni and all versions of Kornak share. */
export interface StatusDocument {
  readonly state: string;
  /** Patroni's `master` is read as `primary`. */
  readonly role: string;
  readonly agentVersion: string | undefined;
  readonly serverVersion: number | undefined;
  readonly timeline: number | undefined;
  /** A primary's end of WAL, or what a standby has replayed. */
  readonly lsn: number | undefined;
  readonly receivedLsn: number | undefined;
  readonly isReplayPaused: boolean;
  readonly replicationState: string | undefined;
  readonly senders: readonly { readonly name: string; readonly state: string; readonly syncState: string }[];
  /** Undefined if no restart is pending. Older versions of Patroni do not name the parameters. */
  readonly pendingRestart: readonly string[] | undefined;
  readonly isPaused: boolean;
  readonly tags: JsonRecord;
}

export interface Explanation {
  readonly why: string;
  readonly code: string | undefined;
  readonly hint: string | undefined;
  readonly repair: { readonly method: string; readonly why: string } | undefined;
  readonly etcdError: string | undefined;
}

/** The certificate that a TLS server presents. */
export interface ServedCertificate extends Expiry {
  readonly url: string;
  /** Null for etcd. */
  readonly member: string | null;
}

export function memberIn({ members }: Evidence, name: string): MemberEvidence | undefined {
  return members.find((member) => member.name === name);
}

export function allFacts({ members }: Evidence): readonly MemberFacts[] {
  return members.flatMap(({ name, inspection }) =>
    inspection === undefined ? [] : [{ ...inspection.facts, member: name }],
  );
}

export function isPrimary({ status }: MemberEvidence): boolean {
  return status?.state === 'running' && status.role === 'primary';
}

/** The leader if it is running, as a primary or as a standby leader. */
export function runningLeader({ members, leader }: Evidence): MemberEvidence | undefined {
  const leaders = members.filter(
    (member) => isPrimary(member) || (member.status?.state === 'running' && member.status.role === 'standby_leader'),
  );
  return leaders.find(({ name }) => name === leader) ?? (leaders.length === 1 ? leaders[0] : undefined);
}

/** The alert thresholds of a member, by default those of the leader, which evaluates the alerts about etcd and backups. */
export function thresholdsOf({ members, leader, view }: Evidence, member?: string | null): Thresholds {
  // An older member does not report the newer thresholds.
  return {
    ...sharedSettings(view),
    ...members.find(({ name }) => name === (member ?? leader))?.inspection?.thresholds,
  };
}
