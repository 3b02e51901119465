// A member's disks, slots, archiver and certificates.
import { durationText, sizeText } from '../../../core/model/units.ts';
import { certificateFinding } from '../../monitor/doctor/checks/security.ts';
import { archiverAdvice, diskAdvice, slotAdvice } from '../../monitor/doctor/checks/storage.ts';
import type { MemberFacts } from '../../monitor/facts/member-facts.ts';
import { isArchiverStalled, type Thresholds, usedPercent } from '../../monitor/thresholds.ts';
import { type Conditions, eachMember, type Symptom, type Symptoms } from './condition.ts';

export const RESOURCE_CONDITIONS = {
  disk_filling: {
    title: 'disk filling',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl stats wal" and free space, but never delete files in pg_wal',
    isNeverHeld: true,
    detect: eachMember(fullDisks),
  },
  slot_retention: {
    title: 'slot retaining too much WAL',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl stats slots", then start the consumer or drop the slot',
    detect: eachMember(retainingSlots),
  },
  archiving_failing: {
    title: 'archiving failing',
    severity: 'critical',
    about: 'member',
    hint: 'run "kornakctl logs" to see the error of archive_command',
    detect: eachMember(failingArchiver),
  },
  certificate_expiring: {
    title: 'certificate expiring',
    severity: 'warning',
    about: 'member',
    hint: 'renew the certificate, then run "kornakctl reload CLUSTER"',
    detect: eachMember(expiringCertificates),
  },
} satisfies Conditions;

function fullDisks(own: MemberFacts, limits: Thresholds): Symptoms {
  const full = own.disks.filter((disk) => usedPercent(disk) >= limits.diskUsedPercent);
  const isComplete = own.disks.length > 0 && (own.unreadable?.disks ?? []).length === 0;
  if (full.length === 0 && !isComplete) return undefined;
  return full.map((disk) => ({
    summary: `the file system of ${disk.path} is ${usedPercent(disk)}% full, with ${sizeText(disk.free_bytes)} free`,
    advice: (evidence) => diskAdvice(disk, own, evidence),
  }));
}

function retainingSlots(own: MemberFacts, limits: Thresholds): Symptoms {
  return own.postgres?.slots
    .filter((slot) => (slot.retained_bytes ?? 0) > limits.slotRetentionBytes)
    .map((slot) => ({
      summary: `${slot.is_active ? 'active' : 'inactive'} slot ${slot.name} retains ${sizeText(slot.retained_bytes ?? 0)} of WAL`,
      advice: (evidence) => slotAdvice(slot, own, evidence),
    }));
}

function failingArchiver({ member, postgres }: MemberFacts): Symptoms {
  if (postgres === null) return undefined;
  const { archiver } = postgres;
  if (!archiver.is_failing && !isArchiverStalled(archiver)) return [];
  const problem = archiver.is_failing
    ? `archiving of ${archiver.last_failed_wal ?? 'WAL'} failed`
    : `WAL has been waiting for the archiver for ${durationText((archiver.oldest_waiting_seconds ?? 0) * 1000)}`;
  return [
    {
      summary: `${problem}; WAL files waiting: ${archiver.waiting_files}`,
      advice: ({ cluster }) => archiverAdvice(archiver, member, cluster),
    },
  ];
}

function expiringCertificates(own: MemberFacts, limits: Thresholds): Symptoms {
  const expiring = own.certificates.flatMap((certificate): readonly Symptom[] => {
    const { setting, path, expires_at: at } = certificate;
    const leftMs = Date.parse(at) - own.clock_ms;
    if (!(leftMs < limits.certificateExpiryMs)) return [];
    const place = `${path} (${setting})`;
    return [
      {
        summary: `${place} ${leftMs > 0 ? `expires in ${durationText(leftMs)}, at ${at}` : `expired at ${at}`}`,
        advice: (evidence) => certificateFinding(certificate, own.member, place, evidence),
      },
    ];
  });
  // Only a running server names its own certificate.
  const isComplete = own.postgres !== null && (own.unreadable?.certificates ?? []).length === 0;
  return isComplete || expiring.length > 0 ? expiring : undefined;
}
