// The alerts about a member's disks, slots, archiver and certificates, and about etcd's quota.
import type { FeatureSettings } from '../../../config/features/index.ts';
import { durationText, sizeText } from '../../../core/model/units.ts';
import { type EtcdHealth, quotaUsed } from '../../monitor/etcd/etcd-health.ts';
import type {
  ArchiverFacts,
  CertificateFacts,
  DiskFacts,
  MemberFacts,
  SlotRow,
} from '../../monitor/facts/member-facts.ts';
import { isArchiverStalled, usedPercent } from '../../monitor/thresholds.ts';
import type { AlertName } from '../catalog.ts';
import { clusterVerdict, combined, UNKNOWN, type Verdict, verdictOn } from './finding.ts';
import { listText } from './wording.ts';

type Settings = FeatureSettings['alerts'];

export function resourcesVerdict(facts: MemberFacts, settings: Settings): Verdict {
  const { member, disks, certificates, postgres, clock_ms: nowMs } = facts;
  const on = (alert: AlertName, problems: readonly string[], isComplete: boolean): Verdict =>
    isComplete || problems.length > 0 ? verdictOn({ alert, member }, listText(problems)) : UNKNOWN;
  const isRead = (kind: 'disks' | 'certificates'): boolean => (facts.unreadable?.[kind] ?? []).length === 0;
  const isUp = postgres !== null;
  const full = disks.flatMap((disk) => diskProblem(disk, settings.diskUsedPercent));
  const expiring = certificates.flatMap((each) => certificateProblem(each, nowMs, settings.certificateExpiryMs));
  const retaining = (postgres?.slots ?? []).flatMap((slot) => slotProblem(slot, settings.slotRetentionBytes));
  return combined([
    on('disk_filling', full, disks.length > 0 && isRead('disks')),
    // Only a running server names its own certificate.
    on('certificate_expiring', expiring, isUp && isRead('certificates')),
    on('slot_retention', retaining, isUp),
    on('archiving_failing', isUp ? archiverProblem(postgres.archiver) : [], isUp),
  ]);
}

function diskProblem(disk: DiskFacts, percentMax: number): readonly string[] {
  const { path, free_bytes: free } = disk;
  const percent = usedPercent(disk);
  return percent >= percentMax ? [`the file system of ${path} is ${percent}% full, with ${sizeText(free)} free`] : [];
}

function certificateProblem(
  { setting, path, expires_at: at }: CertificateFacts,
  nowMs: number,
  minMs: number,
): string[] {
  const leftMs = Date.parse(at) - nowMs;
  const when = leftMs > 0 ? `expires in ${durationText(leftMs)}, at ${at}` : `expired at ${at}`;
  return leftMs < minMs ? [`${path} (${setting}) ${when}`] : [];
}

function slotProblem({ name, is_active: isActive, retained_bytes: bytes }: SlotRow, bytesMax: number): string[] {
  if (bytes === null || bytes <= bytesMax) return [];
  return [`${isActive ? 'active' : 'inactive'} slot ${name} retains ${sizeText(bytes)} of WAL`];
}

function archiverProblem(archiver: ArchiverFacts): readonly string[] {
  const waitedMs = (archiver.oldest_waiting_seconds ?? 0) * 1000;
  const waiting = `WAL files waiting: ${archiver.waiting_files}`;
  if (archiver.is_failing) return [`archiving of ${archiver.last_failed_wal ?? 'WAL'} failed; ${waiting}`];
  return isArchiverStalled(archiver)
    ? [`WAL has been waiting for the archiver for ${durationText(waitedMs)}; ${waiting}`]
    : [];
}

export function quotaVerdict(health: EtcdHealth, percentMax: number): Verdict {
  if (health.alarms.includes('NOSPACE'))
    return clusterVerdict('etcd_quota', 'etcd has exceeded its quota and refuses writes (alarm NOSPACE)');
  const used = quotaUsed(health);
  if (used === undefined) return UNKNOWN;
  const percent = Math.floor(100 * used);
  return clusterVerdict('etcd_quota', percent >= percentMax ? `etcd uses ${percent}% of its quota` : undefined);
}
