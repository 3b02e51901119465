// Disks that are filling, what takes their space, and the limits that protect them.
import { sizeText } from '../../../core/model/units.ts';
import { unsetLimits } from '../../admin/tune/limits.ts';
import { temporaryFileLimit } from '../../admin/tune/propose.ts';
import {
  type Condition,
  type Conditions,
  eachServer,
  type Symptom,
  type Symptoms,
  wholeCluster,
} from '../condition.ts';
import type { DiskFacts, MemberFacts, SpaceUser } from '../facts/member-facts.ts';
import { ctl } from '../fixes.ts';
import { inspected, type Snapshot } from '../snapshot.ts';
import { usedPercent } from '../thresholds.ts';

const DISK_CRITICAL_PERCENT = 95;
const DROP_SHOWN_MS = 600_000;
const NAMED_MAX = 4;
/** Whatever takes less of the disk is not worth naming. */
const NAMED_SHARE = 1 / 100;
const DISK = { about: 'member', ids: ['disk-space'], isNeverHeld: true } as const;

export const DISK_SPACE_CONDITIONS = {
  disk_full: {
    ...DISK,
    title: 'disk nearly full',
    severity: 'critical',
    hint: 'stop what fills the disk, and free space; if writes already fail, run "kornakctl release-reserve" in between. Never delete files in pg_wal',
    detect: fullDisks(
      (disk) => usedPercent(disk) >= DISK_CRITICAL_PERCENT && disk.uses.some((use) => use !== 'log' && use !== 'state'),
    ),
  },
  disk_filling: {
    ...DISK,
    title: 'disk filling',
    severity: 'warning',
    hint: 'run "kornakctl doctor", and free space or enlarge the disk, but never delete files in pg_wal',
    detect: fullDisks(() => true),
  },
  wal_dropped: {
    title: 'unarchived WAL dropped',
    severity: 'critical',
    about: 'member',
    hint: 'repair the repository, as "kornakctl backup status" says; Kornak then takes a backup',
    isNeverHeld: true,
    detect: eachServer(droppedWal),
  },
  limits_unset: {
    title: 'no limits for runaway applications',
    severity: 'info',
    about: 'cluster',
    quiet: 'note',
    hint: 'set them, which needs no restart. "kornakctl tune" proposes them too',
    detect: wholeCluster(missingLimits),
  },
} satisfies Conditions;

function fullDisks(counts: (disk: DiskFacts) => boolean): Condition['detect'] {
  return eachServer((own, limits, { cluster }) => {
    const full = own.disks.filter((disk) => usedPercent(disk) >= limits.diskUsedPercent && counts(disk));
    const isComplete = own.disks.length > 0 && (own.unreadable?.disks ?? []).length === 0;
    return full.length === 0 && !isComplete ? undefined : full.map((disk) => fullDisk(disk, own, cluster));
  });
}

function fullDisk(disk: DiskFacts, own: MemberFacts, cluster: string): Symptom {
  const { member } = own;
  const { usage = [], total_bytes: total, free_bytes: free } = disk;
  const users = usage.filter(({ kind, bytes }) => kind !== 'reserve' && bytes >= NAMED_SHARE * total);
  // Temporary files are the likely news, even beside larger tables.
  const named = users.filter(({ kind }, index) => index < NAMED_MAX || kind === 'temporary');
  const reserve = usage.find(({ kind }) => kind === 'reserve')?.bytes;
  const rest = named.reduce((left, { bytes }) => left - bytes, total - free - (reserve ?? 0));
  const parts = [
    ...named.map(
      ({ kind, name, bytes }) => `${sizeText(bytes)} for ${name}${kind === 'wal' ? walCause(own, bytes) : ''}`,
    ),
    ...(named.length > 0 && rest >= NAMED_SHARE * total
      ? [`${sizeText(rest)} for smaller tables and other files`]
      : []),
  ];
  const release = reserve ? ` If writes already fail, run "${ctl('release-reserve', cluster)}" in between.` : '';
  return {
    topic: `disk ${member} ${disk.path}`,
    summary: `the file system of ${disk.path} on ${member} is ${usedPercent(disk)}% full, with ${sizeText(free)} free${parts.length > 0 ? `; it uses ${parts.join(', ')}` : ''}`,
    evidence: [`it has ${sizeText(total)}, and is used for: ${disk.uses.join(', ')}`, ...reserveLines(reserve)],
    fix: `Stop what fills the disk, and then free space or enlarge it.${release} Never delete files in pg_wal.`,
    commands: commandsFor(named, member, cluster),
  };
}

function reserveLines(bytes: number | undefined): readonly string[] {
  if (bytes === undefined) return [];
  return [bytes > 0 ? `a reserve holds ${sizeText(bytes)} of it` : 'its reserve has been released'];
}

/** Names the archiver or a slot if it holds most of the WAL. */
function walCause({ postgres }: MemberFacts, bytes: number): string {
  if (postgres === null) return '';
  const waiting = postgres.archiver.waiting_files * postgres.wal.segment_bytes;
  if (waiting > bytes / 2) return ` (${sizeText(waiting)} waits for the archive)`;
  const slot = postgres.slots.find((each) => (each.retained_bytes ?? 0) > bytes / 2);
  return slot === undefined ? '' : ` (slot ${slot.name} retains ${sizeText(slot.retained_bytes ?? 0)})`;
}

function commandsFor(users: readonly SpaceUser[], member: string, cluster: string): readonly string[] {
  const place = [cluster, '--member', member];
  const byKind = {
    wal: ctl('stats', 'wal', ...place),
    table: ctl('stats', 'tables', ...place, '--sort', 'size'),
    copy: ctl('divergence', 'list', cluster),
  };
  return [
    ...users.flatMap(({ pid }) => (pid === undefined ? [] : ctl('sessions', 'cancel', ...place, '--pid', String(pid)))),
    ...Object.entries(byKind).flatMap(([kind, command]) =>
      users.length === 0 || users.some((user) => user.kind === kind) ? command : [],
    ),
  ];
}

function droppedWal({ member, dropped_wal: dropped, clock_ms: nowMs }: MemberFacts): Symptoms {
  if (dropped === undefined) return undefined;
  if (dropped === null || nowMs - dropped.at_ms > DROP_SHOWN_MS) return [];
  const summary = `${member} has dropped unarchived WAL up to ${dropped.file}, because its disk was nearly full; later commits cannot be restored without a new backup`;
  return [{ summary }];
}

function missingLimits(snapshot: Snapshot): Symptoms {
  const config = snapshot.view?.config;
  const servers = inspected(snapshot)
    .map(({ facts }) => facts)
    .filter(({ postgres }) => postgres !== null);
  if (config?.raw === undefined || servers.length === 0) return [];
  const sizes = servers.flatMap(({ disks }) => disks.flatMap((it) => (it.uses.includes('data') ? it.total_bytes : [])));
  const isChosen =
    Object.keys(config.value?.parameters ?? {}).some((name) => name.toLowerCase() === 'temp_file_limit') ||
    servers.every(({ postgres }) => postgres?.has_temp_file_limit);
  const missing = [
    ...(isChosen || sizes.length === 0 ? [] : [{ ...temporaryFileLimit(Math.min(...sizes)), flag: '--pg' }]),
    ...unsetLimits(config.raw).map((limit) => ({ ...limit, flag: '--set' })),
  ];
  if (missing.length === 0) return [];
  const options = missing.flatMap(({ flag, name, value }) => [flag, `${name}=${value}`]);
  return [
    {
      summary: `one runaway query or job can stop the cluster, which lacks ${missing.map(({ name }) => name).join(', ')}`,
      commands: [ctl('edit-config', snapshot.cluster, ...options)],
    },
  ];
}
