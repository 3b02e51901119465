// Which conditions of the health catalog stop planned work. The members detect them, and the caller decides by this table, so it also
// applies while they run the previous release.
import { z } from 'zod';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Client } from '../client.ts';
import { endpointsOf, type Shape } from '../endpoint.ts';
import { callFeature, isUnsupported } from '../feature-client.ts';

/**
 * From the least careful to the most. Each is stopped by all that stops the one before it.
 * online: PostgreSQL keeps running. attended: an operator restarts it, perhaps as a repair. unattended: a turn of the maintenance window
 * begins. drill: a fault is caused on purpose.
 */
const CAUTIONS = ['online', 'attended', 'unattended', 'drill'] as const;

export type Caution = (typeof CAUTIONS)[number];

/**
 * The least careful work that each condition stops. Any other critical condition stops only a drill, and any other warning nothing. A
 * condition that a restart or an update repairs must not stop that work.
 */
export const STOPPED_WORK: Readonly<Record<string, Caution | 'none'>> = {
  // A stopped server might not come back, or commits could be lost.
  hba_invalid: 'attended',
  reloads_ignored: 'attended',
  wal_at_risk: 'attended',
  multiple_primaries: 'attended',
  etcd_corrupt: 'attended',
  etcd_full: 'attended',
  // A person should choose between the repair and the update.
  checksum_failure: 'unattended',
  disk_full: 'unattended',
  commits_blocked: 'unattended',
  competing_service: 'unattended',
  config_file_invalid: 'unattended',
  // The cluster has less to spare than the drill assumes. A pending restart would take effect on one member only.
  member_down: 'drill',
  member_starting: 'drill',
  no_candidate: 'drill',
  sync_degraded: 'drill',
  replica_lagging: 'drill',
  replay_paused: 'drill',
  pending_restart: 'drill',
  settings_rejected: 'drill',
  etcd_member_down: 'drill',
  proxy_offline: 'drill',
  virtual_ip_unreachable: 'drill',
  keepalived_stopped: 'drill',
  checks_incomplete: 'drill',
  // Who may log in has no bearing on a failover.
  hba_trust: 'none',
  // It is the same on every member.
  sequence_limit_imminent: 'none',
};

/** The fields of doctor's findings that the verdict reads. */
const FINDING = z.object({
  condition: z.string(),
  severity: z.string(),
  member: z.string().nullable(),
  summary: z.string(),
});
export type Finding = Shape<typeof FINDING>;

export interface Diagnosis {
  /** The most urgent first. */
  readonly findings: readonly Finding[];
  /** Why doctor gave no report. That stops only a drill, because an update or a restart may be what repairs it. */
  readonly whyUndiagnosed?: string | undefined;
}

const DOCTOR = endpointsOf('monitor').endpoint('GET', '/doctor', z.object({ findings: z.array(FINDING) }));

/** Has the leader run doctor, which takes up to 10 s. Patroni has no findings. */
export async function readDiagnosis(view: ClusterView, client: Pick<Client, 'callApi'>): Promise<Diagnosis> {
  const leader = leaderMember(view);
  if (leader?.data.kornak === undefined) return { findings: [] };
  try {
    return { findings: (await callFeature(client, leader, DOCTOR)).findings };
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    if (isUnsupported(error)) return { findings: [] };
    return { findings: [], whyUndiagnosed: `doctor gave no report on ${leader.name}: ${error.problem.message}` };
  }
}

export function isAtLeast(caution: Caution, least: Caution): boolean {
  return CAUTIONS.indexOf(caution) >= CAUTIONS.indexOf(least);
}

export function stops({ condition, severity }: Finding, caution: Caution): boolean {
  const least = STOPPED_WORK[condition] ?? (severity === 'critical' ? 'drill' : 'none');
  return least !== 'none' && isAtLeast(caution, least);
}

export function hasFinding({ findings }: Diagnosis, condition: string, member: string): boolean {
  return findings.some((finding) => finding.condition === condition && finding.member === member);
}
