// What makes WAL accumulate.
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { slotNameOf } from '../../../core/basics/slot-name.ts';
import { isRecord } from '../../../core/basics/json-record.ts';
import { durationText, sizeText } from '../../../core/model/units.ts';
import {
  type Condition,
  type Conditions,
  eachMember,
  eachServer,
  lostMachine,
  type Symptom,
  type Symptoms,
} from '../condition.ts';
import type { DiskFacts, MemberFacts, SlotRow } from '../facts/member-facts.ts';
import { bySetup, ctl, editCommand, logsCommand, sqlFix } from '../fixes.ts';
import { memberIn, type Snapshot } from '../snapshot.ts';
import { isArchiverStalled, type Thresholds } from '../thresholds.ts';
import { topologyOf } from '../topology.ts';
import { isSlotStalled, QUIET_FEED_FIX } from './feeds.ts';
import { walFilesText } from '../../../postgres/access/wal/backlog-record.ts';

const BACKLOG_FILES_MIN = 8;
const XMIN_AGE_MAX = 10_000_000;
const SLOW_CONSUMER_FIX =
  "Find out why the slot's consumer does not keep up. A copy on a replica follows the slot on the leader.";
const SLOT = {
  about: 'member',
  hint: 'run "kornakctl stats slots", then start the consumer, give it a heartbeat if its tables are quiet, or drop the slot',
} as const;

export const STORAGE_CONDITIONS = {
  wal_exceeds_disk: {
    title: 'max_wal_size exceeds the disk',
    severity: 'warning',
    about: 'member',
    hint: 'lower max_wal_size, or enlarge the disk',
    isNeverHeld: true,
    detect: eachServer(walExceedsDisk),
  },
  slot_filling_disk: {
    ...SLOT,
    title: 'slot filling the disk',
    severity: 'critical',
    ids: ['slot-retention', 'slot-abandoned'],
    detect: slots(
      ({ bytes, isOverLimit, isAbandoned, isStalled }, own) =>
        (isOverLimit || isAbandoned || isStalled) && bytes > walRoom(own),
    ),
  },
  slot_retention: {
    ...SLOT,
    title: 'slot retaining too much WAL',
    severity: 'warning',
    ids: ['slot-retention', 'slot-abandoned'],
    detect: slots(({ isOverLimit }) => isOverLimit),
  },
  // `slot_gap` reports a logical slot.
  slot_lost: {
    ...SLOT,
    title: 'physical slot lost',
    severity: 'warning',
    ids: ['slot-abandoned'],
    hint: 'resynchronize the standby or the tool that used the slot, or drop the slot',
    detect: slots((slot) => slot.isAbandoned && slot.wal_status === 'lost' && slot.type === 'physical'),
  },
  slot_abandoned: {
    ...SLOT,
    title: 'slot abandoned',
    severity: 'warning',
    quiet: 'covered',
    coveredBy: ['vacuum_held_back', 'slot_lost', 'slot_gap'],
    detect: slots((slot) => slot.isAbandoned && (slot.wal_status === 'lost' || (slot.xmin_age ?? 0) > XMIN_AGE_MAX)),
  },
  // Its consumer may only be reconnecting.
  slot_inactive: {
    ...SLOT,
    title: 'slot inactive',
    severity: 'info',
    ids: ['slot-abandoned'],
    quiet: 'covered',
    coveredBy: ['slot_retention'],
    detect: slots((slot) => slot.isAbandoned && slot.retained_bytes !== null),
  },
  archiving_failing: {
    title: 'archiving failing',
    severity: 'critical',
    about: 'member',
    hint: 'run "kornakctl logs" to see the error of archive_command',
    detect: eachServer(failingArchiver),
  },
  wal_not_archived: {
    title: 'WAL of a former primary not archived',
    severity: 'critical',
    about: 'member',
    hint: 'start PostgreSQL or repair archive_command on this member; if the files are lost, take a new base backup',
    detect: eachServer(({ member, archive_backlog: backlog }) => {
      if (backlog === undefined) return undefined;
      const { failing, lost } = backlog;
      return [
        ...(failing ? [{ summary: `${member} cannot archive ${walFilesText(failing)}: ${failing.reason}` }] : []),
        ...(lost
          ? [{ summary: `${member} has lost the unarchived ${walFilesText(lost)}, so the archive may have a gap` }]
          : []),
      ];
    }),
  },
  unreadable_file: {
    title: 'unreadable file in the data directory',
    severity: 'warning',
    about: 'member',
    quiet: 'advice',
    hint: "move it out of the data directory, or give it to PostgreSQL's account with chown",
    detect: eachMember(({ name, inspection }) =>
      (inspection?.unreadable_files ?? []).map((path) => ({
        summary: `PostgreSQL on ${name} cannot read ${path}, which can stop a backup, a clone or a rewind`,
      })),
    ),
  },
  unwritable_directory: {
    title: 'unwritable directory in the data directory',
    severity: 'warning',
    about: 'member',
    quiet: 'advice',
    hint: "move it out of the data directory, or make it writable for PostgreSQL's account with chown or chmod",
    detect: eachMember(({ name, inspection }) =>
      (inspection?.unwritable_directories ?? []).map((path) => ({
        summary: `PostgreSQL on ${name} cannot write to ${path}, which can turn a rewind into a full clone`,
      })),
    ),
  },
  inspection_copy: {
    title: 'inspection copy on disk',
    severity: 'info',
    about: 'member',
    quiet: 'advice',
    hint: 'delete the copy once it is no longer needed. The command also cancels an inspection that is still being restored. If it finds no copy, check the directory and delete it yourself',
    detect: eachMember(({ name, inspection }, { cluster }) =>
      [inspection?.inspection_copy ?? []].flat().map((dir) => ({
        summary: `${name} has a copy of the database from "restore --inspect"`,
        evidence: [`it is in ${dir}, and can take as much disk space as the database`],
        commands: [ctl('restore', cluster, '--end-inspection', '--member', name)],
      })),
    ),
  },
} satisfies Conditions;

function walDisk({ disks }: MemberFacts): DiskFacts | undefined {
  return disks.find(({ uses }) => uses.includes('wal'));
}

/** Temporary files count as free space, so that nothing else is blamed for them. Infinity if it is unknown. */
function walRoom(own: MemberFacts): number {
  const disk = walDisk(own);
  return (disk?.free_bytes ?? Infinity) + (disk?.usage?.find(({ kind }) => kind === 'temporary')?.bytes ?? 0);
}

function walExceedsDisk(own: MemberFacts, _: Thresholds, snapshot: Snapshot): Symptoms {
  const { member } = own;
  const disk = walDisk(own);
  const wal = own.postgres?.wal;
  if (disk === undefined || wal === undefined) return undefined;
  const roomBytes = walRoom(own) + wal.size_bytes;
  if (wal.max_bytes <= roomBytes) return [];
  // PostgreSQL does not start with less than two segments in either setting.
  const megabytes = (bytes: number): number => Math.floor(Math.max(bytes, 2 * wal.segment_bytes) / 2 ** 20);
  const sizes = [
    ['max_wal_size', `${megabytes(roomBytes / 2)}MB`],
    ...(wal.min_bytes > roomBytes / 2 ? [['min_wal_size', `${megabytes(roomBytes / 8)}MB`]] : []),
  ];
  const remedy = sizes.map((setting) => setting.join(' to ')).join(' and ');
  return [
    {
      summary: `max_wal_size is ${sizeText(wal.max_bytes)}, but ${member} has room for only ${sizeText(roomBytes)} of WAL`,
      causes: [`disk_full/${member}`, `disk_filling/${member}`],
      evidence: [`a burst of writes can fill ${disk.path} before a checkpoint frees any WAL, which stops PostgreSQL`],
      commands: [ctl('edit-config', snapshot.cluster, ...sizes.flatMap((setting) => ['--pg', setting.join('=')]))],
      ...bySetup(snapshot, `Enlarge the disk, or set ${remedy} under postgresql.parameters.`),
    },
  ];
}

interface Slot extends SlotRow {
  readonly bytes: number;
  readonly isOverLimit: boolean;
  readonly isAbandoned: boolean;
  readonly isStalled: boolean;
}

function slots(counts: (slot: Slot, own: MemberFacts) => boolean): Condition['detect'] {
  return eachServer((own, limits, snapshot) =>
    own.postgres?.slots.flatMap((row) => {
      const { member } = own;
      const bytes = row.retained_bytes ?? 0;
      const isAbandoned = !row.is_active && expectedSlots(member, snapshot)?.includes(row.name) === false;
      const isStalled = isSlotStalled(snapshot, row.name);
      if (!counts({ ...row, bytes, isAbandoned, isStalled, isOverLimit: bytes > limits.slotRetentionBytes }, own))
        return [];
      const owners = topologyOf(snapshot).missing.filter((name) => slotNameOf(name) === row.name);
      return {
        topic: `slot ${member} ${row.name}`,
        causes: lostMachine(owners, snapshot),
        summary: slotSummary(row, member, isStalled),
        evidence: [`kornak.alerts.slot_retention is ${sizeText(limits.slotRetentionBytes)}`],
        fix: row.type === 'logical' ? `${SLOW_CONSUMER_FIX} ${QUIET_FEED_FIX}` : SLOW_CONSUMER_FIX,
        commands: [ctl('stats', 'slots', snapshot.cluster, '--member', member)],
        ...(isAbandoned && abandonedSlot(row, member, snapshot)),
      };
    }),
  );
}

function slotSummary(slot: SlotRow, member: string, isStalled: boolean): string {
  const verb = slot.wal_status === 'lost' ? 'has lost its' : `retains ${sizeText(slot.retained_bytes ?? 0)} of`;
  const cause = isStalled ? `: its consumer ${slot.is_active ? 'is connected, but ' : ''}confirms nothing` : '';
  return `${slot.is_active ? 'active' : 'inactive'} slot ${slot.name} ${verb} WAL on ${member}${cause}`;
}

/** Replicas keep inactive copies of the leader's slots, and the slots of members are judged with those members. */
function expectedSlots(member: string, snapshot: Snapshot): readonly string[] | undefined {
  const { leader, missing } = topologyOf(snapshot);
  if (snapshot.view === undefined) return undefined;
  const names = [...snapshot.members.map(({ name }) => name), ...missing].map(slotNameOf);
  if (leader === member) return names;
  const permanent = Object.keys(snapshot.view.config.value?.permanentSlots ?? {});
  const ofLeader = memberIn(snapshot, leader)?.facts?.postgres?.slots.map(({ name }) => name);
  return ofLeader && [...names, ...permanent, ...ofLeader];
}

function abandonedSlot(slot: SlotRow, member: string, snapshot: Snapshot): Partial<Symptom> {
  const { cluster, view } = snapshot;
  const section = ['permanent_replication_slots', 'permanent_slots', 'slots'].find((key) => {
    const configured = view?.config.raw?.[key];
    return isRecord(configured) && Object.hasOwn(configured, slot.name);
  });
  const isLost = slot.wal_status === 'lost';
  const fix = `${isLost ? 'Its consumer must be resynchronized' : 'Start its consumer'}. If the slot is no longer needed, remove it; the consumer cannot continue after that.`;
  return {
    id: 'slot-abandoned',
    evidence: [
      `no consumer uses this ${slot.type} slot${slot.database === null ? '' : ` in database ${slot.database}`}`,
      ...(slot.xmin_age === null ? [] : [`it holds back vacuum by ${slot.xmin_age} transactions`]),
      ...(section === undefined ? [] : [`it is listed under ${section} in the cluster configuration`]),
    ],
    ...(section === undefined
      ? sqlFix(snapshot, member, { fix, sql: `select pg_drop_replication_slot('${slot.name}')` })
      : { fix, commands: [editCommand(cluster, `${section}.${slot.name}=null`)] }),
  };
}

function fullRepositoryText(backup: Snapshot['backup']): string {
  const full =
    backup === 'off' ? undefined : backup?.problems.find(({ code }) => code === BACKUP_ERRORS.repositoryFull.code);
  return full === undefined ? '' : `; ${full.message}`;
}

/** With Kornak's backups, archive_command is Kornak's own, so the user has nothing to correct in it. */
function archiverRemedy(backup: Snapshot['backup']): string {
  return backup === undefined || backup === 'off'
    ? "Correct archive_command or its destination; PostgreSQL's log has the command's error"
    : `Check the backup repository with "kornakctl backup status"; PostgreSQL's log has the error of archive_command`;
}

function failingArchiver(own: MemberFacts, _: Thresholds, { cluster, backup }: Snapshot): Symptoms {
  const { member, postgres } = own;
  if (postgres === null) return undefined;
  const { archiver } = postgres;
  const waitingBytes = archiver.waiting_files * postgres.wal.segment_bytes;
  // A slow repository must page well before WAL is dropped, or the disk is full.
  const isFilling = archiver.waiting_files > BACKLOG_FILES_MIN && waitingBytes > walRoom(own) / 2;
  if (!archiver.is_failing && !isArchiverStalled(archiver) && !isFilling) return [];
  const problem = archiver.is_failing
    ? `archiving of ${archiver.last_failed_wal ?? 'WAL'} failed`
    : 'archiving is not keeping up';
  return [
    {
      topic: `archiver ${member}`,
      causes: ['archive_held/'],
      summary: `${problem} on ${member}; WAL files waiting: ${archiver.waiting_files}${fullRepositoryText(backup)}`,
      evidence: [
        `the oldest has waited for ${durationText(1000 * (archiver.oldest_waiting_seconds ?? 0))}`,
        ...(archiver.is_failing ? [`the last attempt failed at ${archiver.last_failed_at}`] : []),
      ],
      fix: `${archiverRemedy(backup)}. Until then, WAL fills the disk and recent commits are in no backup.`,
      commands: [`${logsCommand(cluster, member)} --source postgres`],
    },
  ];
}
