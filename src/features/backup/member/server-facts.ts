// Reads how the local server archives.
import { constants, readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { archivingCommands } from '../../../config/features/backup-commands.ts';
import { LSN_ZERO, type Lsn, lsnFromText } from '../../../core/model/lsn.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { LocalMember } from '../../feature.ts';
import { PERIODIC_SQL } from '../../query.ts';
import { WalPath } from '../../repository/coverage.ts';
import type { ArchiveStatus } from '../../repository/status.ts';

export interface ServerFacts {
  readonly systemId: string;
  readonly segmentBytes: bigint;
  /** The flush position of a primary, or of a standby's WAL. */
  readonly position: Lsn;
  /** A standby that has not streamed since its start may have WAL beyond `position`. */
  readonly isReplayingOwnWal: boolean;
  /** Undefined on a standby. */
  readonly timeline: number | undefined;
  /** As configured. PostgreSQL shows archive_command as `(disabled)` while archive_mode is off. */
  readonly settings: Readonly<Record<string, { readonly value: string; readonly file: string }>>;
  readonly archiveMode: string;
  readonly archiver: Pick<ArchiveStatus, 'failing' | 'failed_count' | 'last_archived_at' | 'last_archived_wal'>;
}

export interface ArchiveProgress {
  readonly status: ArchiveStatus;
  /** No segment before this position waits to be archived. */
  readonly archivedLsn: Lsn;
  /** What pgBackRest said about the last failure. */
  readonly output: string | undefined;
}

const STALLED_SECONDS = 120;
const FACTS = `SELECT (SELECT system_identifier::text FROM pg_control_system()) AS system_id,
  (SELECT setting FROM pg_settings WHERE name = 'wal_segment_size') AS segment_bytes,
  CASE WHEN pg_is_in_recovery() THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
    ELSE pg_current_wal_flush_lsn() END::text AS position,
  CASE WHEN NOT pg_is_in_recovery() THEN pg_walfile_name(pg_current_wal_flush_lsn()) END AS segment,
  pg_is_in_recovery() AND pg_last_wal_receive_lsn() IS NULL AS is_replaying,
  current_setting('archive_mode') AS archive_mode,
  (SELECT json_object_agg(lower(name), json_build_object('value', setting, 'file', sourcefile) ORDER BY seqno) FROM pg_file_settings
    WHERE lower(name) IN ('archive_command', 'archive_library', 'archive_mode', 'restore_command')) AS settings,
  failed_count::text, last_archived_wal, last_archived_time,
  coalesce(last_failed_time > coalesce(last_archived_time, '-infinity'), false) AS failing
FROM pg_stat_archiver`;

interface Row {
  readonly system_id: string;
  readonly segment_bytes: string;
  readonly position: string | null;
  readonly segment: string | null;
  readonly is_replaying: boolean;
  readonly archive_mode: string;
  readonly settings: ServerFacts['settings'] | null;
  readonly failed_count: string;
  readonly last_archived_wal: string | null;
  readonly last_archived_time: Date | null;
  readonly failing: boolean;
}

export async function readServerFacts(member: LocalMember): Promise<ServerFacts> {
  const rows = await member.sql(PERIODIC_SQL, (query) => query(FACTS));
  const row = rows[0] as unknown as Row;
  return {
    systemId: row.system_id,
    segmentBytes: BigInt(row.segment_bytes),
    position: lsnFromText(row.position ?? '') ?? LSN_ZERO,
    timeline: row.segment === null ? undefined : Number.parseInt(row.segment.slice(0, 8), 16),
    isReplayingOwnWal: row.is_replaying,
    settings: row.settings ?? {},
    archiveMode: row.archive_mode,
    archiver: {
      failing: row.failing,
      failed_count: Number(row.failed_count),
      last_archived_wal: row.last_archived_wal,
      last_archived_at: row.last_archived_time?.toISOString() ?? null,
    },
  };
}

/** Why this server does not archive into Kornak's repository, or would not as a primary. */
export function archivingProblem(
  { settings, archiveMode }: Pick<ServerFacts, 'settings' | 'archiveMode'>,
  { dir, name, scope }: { readonly dir: string; readonly name: string; readonly scope: string },
): Problem | undefined {
  const ours = { archive_command: archivingCommands(dir).archive_command, archive_library: '', archive_mode: 'on' };
  const isOurs = settings['archive_command']?.value === ours.archive_command;
  for (const [setting, expected] of Object.entries(ours)) {
    const { value = '', file = '' } = settings[setting] ?? {};
    const isOwn =
      setting === 'archive_mode' ? isOurs && /^(off|false|no|0)$/i.test(value) : ![expected, ''].includes(value);
    if (isOwn) return BACKUP_ERRORS.ownArchiving({ setting, source: `${file} on ${name}` });
  }
  return isOurs && archiveMode !== 'off' ? undefined : BACKUP_ERRORS.restartPending({ member: name, scope });
}

export function hasOwnRestoreCommand({ settings }: ServerFacts, dir: string): boolean {
  return !['', archivingCommands(dir).restore_command].includes(settings['restore_command']?.value ?? '');
}

/** Call it after reading `facts`: PostgreSQL marks a segment as ready before its flush position passes the segment's end. */
export async function readArchiveProgress(
  dataDir: string,
  spoolDir: string,
  facts: ServerFacts,
  isPaired: boolean,
): Promise<ArchiveProgress> {
  const dir = join(dataDir, 'pg_wal/archive_status');
  const path = new WalPath({ timeline: 1, history: [] }, facts.segmentBytes);
  // With two repositories, PostgreSQL also waits for files that this one has.
  const spooled = new Set(isPaired ? await readdir(spoolDir).catch(() => []) : []);
  const waiting = (await readdir(dir)).filter((name) => name.endsWith('.ready')).toSorted();
  const lacking = waiting.filter((name) => !spooled.has(name.replace(/ready$/, 'ok')));
  const ready = lacking.filter((name) => /^[0-9A-F]{24}\.ready$/.test(name));
  const first = ready.reduce((least, name) => Math.min(least, path.numberOf(name)), path.numberAt(facts.position));
  const oldest = ready[0] === undefined ? undefined : await stat(join(dir, ready[0])).catch(() => undefined);
  const lagSeconds = oldest === undefined ? 0 : Math.max(0, Math.round((Date.now() - oldest.mtimeMs) / 1000));
  const output = facts.archiver.failing ? await lastError(spoolDir, ready[0]?.slice(0, 24)) : undefined;
  const isAtFault = lacking[0] === waiting[0] || output !== undefined || lagSeconds > STALLED_SECONDS;
  return {
    archivedLsn: path.startOf(first),
    output,
    status: {
      ...facts.archiver,
      failing: facts.archiver.failing && ready.length > 0 && isAtFault,
      lag_segments: ready.length,
      lag_bytes: ready.length * Number(facts.segmentBytes),
      lag_seconds: lagSeconds,
    },
  };
}

/** The asynchronous process leaves an exit code and a message in the spool. */
async function lastError(spoolDir: string, segment = 'global'): Promise<string | undefined> {
  for (const name of [segment, 'global']) {
    const flag = constants.O_RDONLY | constants.O_NOFOLLOW;
    const text = await readFile(join(spoolDir, `${name}.error`), { encoding: 'utf8', flag }).catch(() => undefined);
    if (text !== undefined) return text.replace(/^\d+\n/, '');
  }
  return undefined;
}
