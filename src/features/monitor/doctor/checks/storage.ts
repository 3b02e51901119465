// Disk space, and what makes WAL accumulate.
import { slotNameOf } from '../../../../core/layout/slot-name.ts';
import { isRecord } from '../../../../core/model/json-record.ts';
import { durationText, sizeText } from '../../../../core/model/units.ts';
import type { ArchiverFacts, DiskFacts, MemberFacts, SlotRow } from '../../facts/member-facts.ts';
import { usedPercent } from '../../thresholds.ts';
import { allFacts, type Evidence, runningLeader, thresholdsOf } from '../evidence.ts';
import type { Finding, Severity } from '../report.ts';
import { type Advice, type Check, ctl, editCommand, logsCommand, sqlFix } from './check.ts';
import { missingMembers } from './leadership.ts';

const DISK_CRITICAL_PERCENT = 95;
/** A slot that retains less is not worth naming as the cause of a full disk. */
const RETAINED_BYTES_MIN = 16 * 1024 * 1024;
const XMIN_AGE_MAX = 10_000_000;

export function diskAdvice(disk: DiskFacts, { member, postgres }: MemberFacts, { cluster }: Evidence): Advice {
  const percent = usedPercent(disk);
  const retained = disk.uses.includes('wal') ? (postgres?.slots[0]?.retained_bytes ?? 0) : 0;
  const holdsData = disk.uses.some((use) => use !== 'log' && use !== 'state');
  return {
    id: 'disk-space',
    severity: percent >= DISK_CRITICAL_PERCENT && holdsData ? 'critical' : 'warning',
    summary: `a disk of ${member} is ${percent}% full`,
    evidence: [
      `${disk.path} (${disk.uses.join(', ')}) has ${sizeText(disk.free_bytes)} free of ${sizeText(disk.total_bytes)}`,
      ...(retained < RETAINED_BYTES_MIN
        ? []
        : [`slot ${postgres?.slots[0]?.name} retains ${sizeText(retained)} of WAL`]),
    ],
    fix: 'Enlarge the disk or free space. Look at WAL, tables and old data directories. Never delete files in pg_wal.',
    commands: [
      ctl('stats', 'wal', cluster, '--member', member),
      ctl('stats', 'tables', cluster, '--member', member, '--sort', 'size'),
      ctl('divergence', 'list', cluster),
    ],
  };
}

/** Replicas keep inactive copies of the leader's slots, and the slots of members are judged with those members. */
function expectedSlots(facts: MemberFacts, evidence: Evidence): ReadonlySet<string> | undefined {
  const names = [...evidence.members.map(({ name }) => name), ...missingMembers(evidence)].map(slotNameOf);
  const leader = runningLeader(evidence);
  if (!evidence.hasAllMembers) return undefined;
  if (leader?.name === facts.member) return new Set(names);
  const permanent = Object.keys(evidence.view?.config.value?.permanentSlots ?? {});
  const ofLeader = leader?.inspection?.facts.postgres?.slots.map(({ name }) => name);
  return ofLeader && new Set([...names, ...permanent, ...ofLeader]);
}

/** An inactive slot that retains little may belong to a consumer that is only reconnecting. */
function slotSeverity(
  { retained_bytes: retained, wal_status: status, xmin_age: age }: SlotRow,
  { disks }: MemberFacts,
  bytesMax: number,
): Severity {
  const free = disks.find(({ uses }) => uses.includes('wal'))?.free_bytes ?? Infinity;
  if ((retained ?? 0) > free) return 'critical';
  return (retained ?? 0) > bytesMax || status === 'lost' || (age ?? 0) > XMIN_AGE_MAX ? 'warning' : 'notice';
}

function abandonedSlot(slot: SlotRow, facts: MemberFacts, evidence: Evidence): Finding {
  const { cluster, view } = evidence;
  const { member } = facts;
  const section = ['permanent_replication_slots', 'permanent_slots', 'slots'].find((key) => {
    const configured = view?.config.raw?.[key];
    return isRecord(configured) && Object.hasOwn(configured, slot.name);
  });
  const isLost = slot.wal_status === 'lost';
  const fix = `${isLost ? 'Its consumer must be resynchronized' : 'Start its consumer'}. If the slot is no longer needed, remove it; the consumer cannot continue after that.`;
  return {
    id: 'slot-abandoned',
    severity: slotSeverity(slot, facts, thresholdsOf(evidence, member).slotRetentionBytes),
    member,
    summary: `replication slot ${slot.name} on ${member} has no consumer and ${isLost ? 'has lost its WAL' : `retains ${sizeText(slot.retained_bytes ?? 0)} of WAL`}`,
    evidence: [
      `it is an inactive ${slot.type} slot${slot.database === null ? '' : ` in database ${slot.database}`}`,
      ...(slot.xmin_age === null ? [] : [`it holds back vacuum by ${slot.xmin_age} transactions`]),
      ...(section === undefined ? [] : [`it is listed under ${section} in the cluster configuration`]),
    ],
    ...(section === undefined
      ? sqlFix(evidence, member, { fix, sql: `select pg_drop_replication_slot('${slot.name}')` })
      : { fix, commands: [editCommand(cluster, `${section}.${slot.name}=null`)] }),
  };
}

function isAbandoned(slot: SlotRow, facts: MemberFacts, evidence: Evidence): boolean {
  return !slot.is_active && expectedSlots(facts, evidence)?.has(slot.name) === false;
}

export function slotAdvice(slot: SlotRow, facts: MemberFacts, evidence: Evidence): Advice {
  if (isAbandoned(slot, facts, evidence)) return abandonedSlot(slot, facts, evidence);
  const { member } = facts;
  const { name, type, is_active: isActive, retained_bytes: bytes } = slot;
  const bytesMax = thresholdsOf(evidence, member).slotRetentionBytes;
  return {
    severity: slotSeverity(slot, facts, bytesMax),
    summary: `replication slot ${name} on ${member} retains ${sizeText(bytes ?? 0)} of WAL`,
    evidence: [
      `it is an ${isActive ? 'active' : 'inactive'} ${type} slot`,
      `kornak.alerts.slot_retention is ${sizeText(bytesMax)}`,
    ],
    fix: "Find out why the slot's consumer does not keep up. A copy on a replica follows the slot on the leader.",
    commands: [ctl('stats', 'slots', evidence.cluster, '--member', member)],
  };
}

/** Also those that retain too little for an alert. */
const abandonedSlots: Check = (evidence) =>
  allFacts(evidence).flatMap((facts) =>
    (facts.postgres?.slots ?? [])
      .filter(
        (slot) => (slot.retained_bytes !== null || slot.wal_status === 'lost') && isAbandoned(slot, facts, evidence),
      )
      .map((slot) => abandonedSlot(slot, facts, evidence)),
  );

export function archiverAdvice(archiver: ArchiverFacts, member: string, cluster: string): Advice {
  const waitedSeconds = archiver.oldest_waiting_seconds ?? 0;
  return {
    summary: `WAL archiving is ${archiver.is_failing ? 'failing' : 'not keeping up'} on ${member}`,
    evidence: [
      `${archiver.waiting_files} files are waiting, the oldest for ${durationText(waitedSeconds * 1000)}`,
      ...(archiver.is_failing ? [`archiving ${archiver.last_failed_wal} failed at ${archiver.last_failed_at}`] : []),
    ],
    fix: "Correct archive_command or its destination; PostgreSQL's log has the command's error. Until then, WAL fills the disk and recent commits are in no backup.",
    commands: [`${logsCommand(cluster, member)} --source postgres`],
  };
}

const inspectionCopies: Check = ({ cluster, members }) =>
  members.flatMap(({ name, inspection }): readonly Finding[] => {
    const dir = inspection?.inspection_copy;
    if (typeof dir !== 'string') return [];
    return [
      {
        id: 'inspection-copy',
        severity: 'notice',
        member: name,
        summary: `${name} has a copy of the database from "restore --inspect"`,
        evidence: [`it is in ${dir}, and can take as much disk space as the database`],
        fix: 'Delete the copy once it is no longer needed. The command also cancels an inspection that is still being restored. If it finds no copy, check the directory and delete it yourself.',
        commands: [ctl('restore', cluster, '--end-inspection', '--member', name)],
      },
    ];
  });

/** `collation_mismatch` covers the default collations. Whether a column uses another one is not known, so this is a notice. */
const collationLibraries: Check = ({ members }) => {
  const known = members.flatMap(({ name, inspection }) => {
    const found = inspection?.facts.collations;
    return found
      ? [{ name, versions: `C library ${found.libc ?? 'unused'}, ICU collator ${found.icu ?? 'unused'}` }]
      : [];
  });
  if (new Set(known.map(({ versions }) => versions)).size < 2) return [];
  return [
    {
      id: 'version-mismatch',
      severity: 'notice',
      member: null,
      summary: 'the members have different collation libraries',
      evidence: known.map(({ name, versions }) => `${name}: ${versions}`),
      fix: 'Install the same release of the operating system on all members. Rebuild the indexes whose collation has changed.',
      commands: [ctl('alerts', 'runbook', 'collation_mismatch')],
    },
  ];
};

const failedQueries: Check = ({ members }) =>
  members.flatMap(({ name, inspection }) => {
    const errors = inspection?.facts.query_errors ?? [];
    if (errors.length === 0) return [];
    return {
      id: 'checks-incomplete',
      severity: 'notice',
      member: name,
      summary: `some queries on ${name} failed, so problems may have been missed`,
      evidence: errors,
      fix: 'Run doctor again.',
      commands: [],
    };
  });

export const STORAGE_CHECKS: readonly Check[] = [inspectionCopies, abandonedSlots, collationLibraries, failedQueries];
