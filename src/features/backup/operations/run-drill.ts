// Restores a backup to a scratch directory on this member, replays the archive, and checks the result.
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { DrillCheck } from '../../../config/features/backup.ts';
import { lsnFromText } from '../../../core/model/lsn.ts';
import { sizeText } from '../../../core/model/units.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { findBinaries } from '../../../postgres/control/binaries.ts';
import { reasonOf } from '../../../postgres/job-failure.ts';
import { programIn } from '../../../postgres/options.ts';
import { type SqlPlace, withConnection } from '../../../postgres/sql/sql-connection.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { lastLines } from '../../../system/run-program.ts';
import { ensureDirectory } from '../../../system/write-file.ts';
import { WalPath } from '../archive/coverage.ts';
import { freeBytes, RESERVE_BYTES } from '../disk-watch.ts';
import type { Setup } from '../member/setup.ts';
import { readBackup } from '../pgbackrest/catalog.ts';
import type { Backup } from '../pgbackrest/info.ts';
import { runAttached } from '../pgbackrest/run.ts';
import { assertRoomFor, restoreCommandFor, restoreFiles } from '../scratch/restore-files.ts';
import { type ScratchServer, startScratch } from '../scratch/scratch-server.ts';
import type { Operation } from './start.ts';

export interface DrillPlan {
  readonly label: string;
  readonly timeline: number;
  /** Replay ends with this segment. */
  readonly last_segment: string;
}

export interface DrillFacts {
  /** From the start of the restore until the copy accepted writes. */
  readonly restore_ms: number;
  readonly replayed_lsn: string;
  /** Null if no commit followed the backup. */
  readonly last_commit_at: string | null;
  readonly amcheck: 'passed' | 'skipped';
  readonly queries: number;
}

const AMCHECK_SINCE = 14;
const SQL_MS = 5_000;
const REPLAYED = `SELECT pg_last_wal_replay_lsn()::text AS lsn, pg_last_xact_replay_timestamp() AS at,
  (SELECT setting FROM pg_settings WHERE name = 'wal_segment_size') AS segment_bytes`;

function scratchDirOf({ context }: Setup): string {
  const name = `kornak-drill-${encodeURIComponent(context.scope)}-${encodeURIComponent(context.name)}`;
  return join(context.settings().drill.directory ?? context.dir, name);
}

export function removeScratch(setup: Setup): Promise<void> {
  return rm(scratchDirOf(setup), { recursive: true, force: true, maxRetries: 5 });
}

export async function runDrill(operation: Operation, plan: DrillPlan): Promise<DrillFacts> {
  const { setup, task, deadline } = operation;
  const [repository, dir] = [await setup.repository(), scratchDirOf(setup)];
  const backup = await readBackup(repository, plan.label, deadline);
  await assertNoNewTablespace(setup, backup);
  const dataDir = join(dir, 'data');
  try {
    await removeScratch(setup);
    await ensureDirectory(dir, repository.runAs);
  } catch (error) {
    throw new KornakError(BACKUP_ERRORS.scratchUnusable({ dir, detail: reasonOf(error) }));
  }
  try {
    await assertRoomFor(backup, dirname(dir));
    const startedAtMs = deadline.clock.bootMs();
    const places = { dataDir, tablespaceDir: join(dir, 'tablespaces'), spoolDir: join(dir, 'spool') };
    task.progress({ phase: 'restoring files', fraction: 0 });
    const onProgress = (fraction: number): void => task.progress({ phase: 'restoring files', fraction });
    await restoreFiles(repository, { label: plan.label, ...places, deadline, onProgress });
    return await recoverAndCheck(operation, plan, { dataDir, startedAtMs });
  } finally {
    await rm(dir, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Recovery creates a tablespace at the path that the WAL names, and only those in the backup can be mapped elsewhere. */
async function assertNoNewTablespace({ member }: Setup, { label, tablespaceOids }: Backup): Promise<void> {
  const text =
    "SELECT spcname FROM pg_tablespace WHERE pg_tablespace_location(oid) LIKE '/%' AND oid <> ALL ($1::oid[])";
  const [row] = await member.sql({ timeoutMs: SQL_MS }, (query) => query(text, [tablespaceOids]));
  if (row !== undefined) throw new KornakError(BACKUP_ERRORS.newTablespace({ name: String(row['spcname']), label }));
}

async function recoverAndCheck(
  operation: Operation,
  plan: DrillPlan,
  { dataDir, startedAtMs }: { readonly dataDir: string; readonly startedAtMs: number },
): Promise<DrillFacts> {
  const { setup, task, deadline } = operation;
  const { postgresql } = setup.member.config();
  const found = await findBinaries({ binDir: setup.member.binDir, binNames: postgresql.binNames }, deadline);
  if (found.kind === 'missing') throw new KornakError(found.problem);
  const programPath = (name: string): string => programIn(found.binaries.dir, name, postgresql);
  const settings = {
    restore_command: `[ %f \\> ${plan.last_segment} ] && exit 1; ${restoreCommandFor(await setup.repository(), dataDir)}`,
    recovery_target_timeline: String(plan.timeline),
    // A hot standby would stop where the primary raised max_connections.
    hot_standby: 'off',
    fsync: 'off',
    max_wal_size: '256MB',
  };
  task.progress({ phase: 'replaying WAL' });
  const server = await startScratch({ dataDir, programPath, runAs: setup.member.runAs, settings, deadline });
  try {
    await server.waitFor(() => isRecovered(server, dataDir));
    const restoreMs = Math.round(deadline.clock.bootMs() - startedAtMs);
    const login = { username: postgresql.superuser.username, options: {} };
    const place = { ...server.address, database: postgresql.database, login };
    const replayed = await replayedUpTo(place, plan, deadline);
    const { amcheck, checks } = setup.context.settings().drill;
    const isChecked = amcheck && found.binaries.majorVersion >= AMCHECK_SINCE;
    if (isChecked) await runAmcheck(operation, programPath('pg_amcheck'), place);
    task.progress({ phase: 'running queries' });
    for (const check of checks) await runCheck(place, check, deadline);
    return { restore_ms: restoreMs, ...replayed, amcheck: isChecked ? 'passed' : 'skipped', queries: checks.length };
  } finally {
    await server.stop();
  }
}

async function isRecovered(server: ScratchServer, dir: string): Promise<true | undefined> {
  const free = await freeBytes(dir);
  if (free >= RESERVE_BYTES) return server.isPromoted();
  throw new KornakError(
    BACKUP_ERRORS.noSpace({ dir, needed: `more than ${sizeText(RESERVE_BYTES)}`, free: sizeText(free) }),
  );
}

/** PostgreSQL takes an invalid record for the end of the WAL, and promotes. */
async function replayedUpTo(
  place: SqlPlace,
  plan: DrillPlan,
  deadline: Deadline,
): Promise<Pick<DrillFacts, 'replayed_lsn' | 'last_commit_at'>> {
  const [row = {}] = await withConnection(place, 'drill', deadline, (sql) => sql.query(REPLAYED, deadline));
  const path = new WalPath({ timeline: plan.timeline, history: [] }, BigInt(String(row['segment_bytes'])));
  const [replayed, at] = [String(row['lsn']), row['at']];
  if ((lsnFromText(replayed) ?? 0n) >= path.startOf(path.numberOf(plan.last_segment)))
    return { replayed_lsn: replayed, last_commit_at: at instanceof Date ? at.toISOString() : null };
  const detail = `replay ended at ${replayed}, before segment ${plan.last_segment}`;
  throw new KornakError(BACKUP_ERRORS.replayFailed({ detail }));
}

async function runAmcheck({ setup, task, deadline }: Operation, program: string, place: SqlPlace): Promise<void> {
  const { host, port, login } = place;
  task.progress({ phase: 'running pg_amcheck' });
  const result = await runAttached({
    program,
    args: ['--all', '--install-missing', '--progress', `--jobs=${setup.context.settings().processes}`],
    env: {
      PGHOST: host,
      PGPORT: String(port),
      PGUSER: login.username,
      PGDATABASE: undefined,
      PGOPTIONS: '-c statement_timeout=0 -c default_transaction_read_only=off',
    },
    runAs: setup.member.runAs,
    deadline,
    onStderr: (chunk) => {
      const percent = [...chunk.matchAll(/pages \((\d+)%\)/g)].at(-1)?.[1];
      if (percent !== undefined) task.progress({ phase: 'running pg_amcheck', fraction: Number(percent) / 100 });
    },
  });
  if (result.kind === 'timedOut') throw new KornakError(BACKUP_ERRORS.timedOut({ operation: 'pg_amcheck' }));
  if (result.code === 0) return;
  const detail = lastLines(`${result.stderr.replaceAll(/^.* relations \(.*$/gm, '')}\n${result.stdout}`, 3).replaceAll(
    /\s+/g,
    ' ',
  );
  throw new KornakError(BACKUP_ERRORS.amcheckFailed({ detail }));
}

async function runCheck(
  place: SqlPlace,
  { database = place.database, sql }: DrillCheck,
  deadline: Deadline,
): Promise<void> {
  const failed = (detail: string): KornakError =>
    new KornakError(BACKUP_ERRORS.checkFailed({ sql: sql.replaceAll(/\s+/g, ' ').slice(0, 200), detail }));
  const rows = await withConnection({ ...place, database }, 'drill', deadline, async (connection) => {
    await connection.query('SET statement_timeout = 0', deadline);
    await connection.query('SET search_path = "$user", public', deadline);
    // A prepared statement cannot hold several commands, whose results would go unchecked.
    return connection.query({ name: 'drill', text: sql }, deadline);
  }).catch((error: unknown) => {
    throw failed(`failed: ${reasonOf(error)}`);
  });
  const bad = rows.map((row) => Object.values(row)[0]).find((value) => value === false || value === null);
  if (bad !== undefined) throw failed(`returned ${bad === false ? 'false' : 'NULL'}`);
}
