// Restores a backup to a scratch directory on this member, with the code of `kornakctl restore`, and checks the result.
import { dirname, join } from 'node:path';
import type { DrillCheck } from '../../../config/features/backup.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { lsnFromText } from '../../../core/model/lsn.ts';
import { sizeText } from '../../../core/model/units.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { realPath } from '../../../postgres/access/processes/find-postmaster.ts';
import { directoryVersion } from '../../../postgres/access/data/data-directory.ts';
import { NO_TEMP_FILE_LIMIT, sessionOptions } from '../../../postgres/access/sql/session-settings.ts';
import { type SqlPlace, withConnection } from '../../../postgres/access/sql/sql-connection.ts';
import { type Deadline, isOver, remainingMs } from '../../../system/deadline.ts';
import { removeTree } from '../../../system/file-tree.ts';
import { lastLines } from '../../../system/run-program.ts';
import { ensureDirectory, exists } from '../../../system/write-file.ts';
import { CopyServer } from '../../copies/copy-server.ts';
import { TablespaceAtRisk, unlockTablespaces } from '../../restore/copy/late-tablespaces.ts';
import { parked } from '../../copies/places.ts';
import { invalidDatabaseNotes } from '../../restore/copy/invalid-databases.ts';
import { prepareCopy, serverOn } from '../../restore/copy/prepare.ts';
import { assertCanServe, openWithLibraries, promote } from '../../restore/copy/promote.ts';
import { ServerExited } from '../../restore/copy/recover.ts';
import { failureIn, showsDamage, wasStopped } from '../../restore/copy/recovery-log.ts';
import { type Instance, localInstance, postgresProgram } from '../../copies/instance.ts';
import type { CopyState } from '../../restore/records.ts';
import { ownWalOf, segmentBytesOf, WalPath } from '../../repository/coverage.ts';
import { freeBytes, RESERVE_BYTES } from '../../copies/disk-watch.ts';
import type { RepositorySetup } from '../member/repository-setup.ts';
import { runAttached, runPgBackRest } from '../../repository/pgbackrest/run.ts';
import type { DrillFacts } from '../../repository/status.ts';
import type { Operation } from './start.ts';
import type { RestoreRequest } from '../../restore/request.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { withHint } from '../../../postgres/access/base/problems.ts';
import { readBackup } from '../../repository/pgbackrest/catalog.ts';

export interface DrillPlan {
  readonly label: string;
  readonly timeline: number;
  /** Replay ends with this segment. */
  readonly last_segment: string;
  /** Set for a kept backup, which is recovered only to its end. */
  readonly to_end?: boolean | undefined;
}

const AMCHECK_SINCE = 14;
const LABEL = 'drill';
const REPLAYED = `SELECT pg_last_wal_replay_lsn()::text AS lsn, pg_last_xact_replay_timestamp() AS at,
  (SELECT setting FROM pg_settings WHERE name = 'wal_segment_size') AS segment_bytes`;

function scratchDirOf({ context }: RepositorySetup): string {
  const name = `kornak-drill-${encodeURIComponent(context.scope)}-${encodeURIComponent(context.name)}`;
  return join(context.settings().drill.directory ?? context.dir, name);
}

export async function removeScratch(setup: RepositorySetup): Promise<void> {
  const dir = scratchDirOf(setup);
  await unlockTablespaces(parked(join(dir, 'data'), LABEL));
  await removeTree(dir);
}

export async function runDrill(operation: Operation, plan: DrillPlan): Promise<DrillFacts> {
  const { setup, deadline } = operation;
  const late = new AbortController();
  const local = await scratchInstance(setup, plan, AbortSignal.any([deadline.signal, late.signal]));
  const copy = new CopyServer(local, parked(local.dataDir, LABEL));
  const cancelTimer = deadline.clock.after(remainingMs(deadline), () => late.abort());
  try {
    return await (plan.to_end === true ? restoreToEnd : restoreAndCheck)(operation, local, plan);
  } catch (error) {
    if (late.signal.aborted || isOver(deadline))
      throw new KornakError(
        BACKUP_ERRORS[deadline.signal.aborted ? 'cancelled' : 'timedOut']({ operation: 'the drill' }),
      );
    throw error instanceof KornakError
      ? new KornakError(await drillProblem(copy, plan, error), { cause: error })
      : error;
  } finally {
    cancelTimer();
    await copy.kill();
    await removeScratch(setup);
  }
}

/** The member as if it had no data, and its data directory were in the scratch directory. The server's log outlasts the drill. */
async function scratchInstance(setup: RepositorySetup, plan: DrillPlan, signal: AbortSignal): Promise<Instance> {
  const scratch = scratchDirOf(setup);
  const stateDir = join(setup.context.dir, LABEL);
  const local = await localInstance({ ...setup.context, dir: stateDir }, signal);
  try {
    await removeScratch(setup);
    for (const path of [stateDir, scratch]) await ensureDirectory(path, local.member.runAs);
  } catch (error) {
    throw new KornakError(BACKUP_ERRORS.scratchUnusable({ dir: scratch, detail: reasonOf(error) }));
  }
  const dir = realPath(scratch);
  return { ...local, dataDir: join(dir, 'data'), drill: { dir, lastSegment: plan.last_segment } };
}

async function restoredCopy({ setup, task }: Operation, local: Instance, wanted: RestoreRequest): Promise<CopyServer> {
  const request = { ...wanted, repo: setup.name, inspect: true };
  let state: CopyState = { label: LABEL, request, tablespaces: [], missed: [] };
  const update = (change: Partial<CopyState>): Promise<void> => {
    state = { ...state, ...change };
    return Promise.resolve();
  };
  return (await prepareCopy(local, { state: () => state, update, progress: task.progress })).server;
}

/** Today's queries and collations say nothing about old data, so it only has to match its checksums and become consistent. */
async function restoreToEnd(operation: Operation, local: Instance, plan: DrillPlan): Promise<DrillFacts> {
  const { clock } = operation.deadline;
  const startedAtMs = clock.bootMs();
  const outcome = await restoredCopy(operation, local, { target: { kind: 'backup', value: plan.label } }).then(
    (server) => replayedUpTo(server, plan),
    async (error: unknown) => {
      // A drill looks for the programs only after it has extracted the files.
      if (!(error instanceof KornakError) || error.problem.code !== POSTGRES_ERRORS.programsMissing.code) throw error;
      await readOwnWal(operation, plan.label, parked(local.dataDir, LABEL));
      return { replayed_lsn: '0/0', last_commit_at: null, not_started: withHint(error.problem) };
    },
  );
  return { restore_ms: Math.round(clock.bootMs() - startedAtMs), ...outcome, amcheck: 'skipped', queries: 0 };
}

/** Fetches the WAL that makes the backup consistent. pgBackRest finds the archive by the control file in `dataDir`. */
async function readOwnWal({ setup, deadline }: Operation, label: string, dataDir: string): Promise<void> {
  const repository = await setup.repository();
  const backup = await readBackup(repository, label, deadline);
  const [path, { first, last }] = ownWalOf(backup, segmentBytesOf([backup]));
  for (let number = first; number <= last; number += 1) {
    const args = ['--no-archive-async', `--pg1-path=${dataDir}`, path.nameOf(number), join(dataDir, 'segment')];
    await runPgBackRest(repository, { command: 'archive-get', args, deadline });
  }
}

async function restoreAndCheck(operation: Operation, local: Instance, plan: DrillPlan): Promise<DrillFacts> {
  const { setup, task, deadline } = operation;
  const startedAtMs = deadline.clock.bootMs();
  const target = { kind: 'latest', value: '' } as const;
  const server = await restoredCopy(operation, local, { target, backup: plan.label, timeline: plan.timeline });
  const replayed = await replayedUpTo(server, plan);
  await assertCanServe(server);
  await promote(server, plan.timeline);
  await openWithLibraries(server);
  const restoreMs = Math.round(deadline.clock.bootMs() - startedAtMs);
  const { amcheck, checks } = setup.context.settings().drill;
  const isChecked = amcheck && local.binaries.majorVersion >= AMCHECK_SINCE;
  if (isChecked) await runAmcheck(operation, postgresProgram(local, 'pg_amcheck'), server.place);
  task.progress({ phase: 'running queries' });
  for (const check of checks) await runCheck(server.place, check, deadline);
  return { restore_ms: restoreMs, ...replayed, amcheck: isChecked ? 'passed' : 'skipped', queries: checks.length };
}

/** A restore's errors, with the codes and hints of a drill. */
async function drillProblem(copy: CopyServer, { label }: DrillPlan, error: KornakError): Promise<Problem> {
  const { dir } = copy;
  const { code, message } = error.problem;
  if (error instanceof ServerExited) {
    const server = await serverOn(copy.local, LABEL);
    const isConsistent = !(await exists(join(dir, 'backup_label'))) && !(await server.control()).isInBackup;
    return exitProblem(error.log, isConsistent) ?? error.problem;
  }
  if (code === RESTORE_ERRORS.targetNotReached.code) return BACKUP_ERRORS.replayFailed({ detail: message });
  if (error instanceof TablespaceAtRisk) return BACKUP_ERRORS.newTablespace({ name: error.path, label });
  if (code !== RESTORE_ERRORS.diskFilling.code) return error.problem;
  const needed = `more than ${sizeText(RESERVE_BYTES)}`;
  const free = sizeText(await freeBytes(dirname(dir)));
  return BACKUP_ERRORS.noSpace({ dir: dirname(dir), needed, free });
}

/** `recoveryFailed` marks the backup as damaged, so it needs evidence. Undefined if the failure says nothing about the backup. */
export function exitProblem(log: string, isConsistent: boolean): Problem | undefined {
  if (wasStopped(log)) return BACKUP_ERRORS.scratchKilled();
  const detail = failureIn(log);
  if (isConsistent) return BACKUP_ERRORS.replayFailed({ detail });
  return showsDamage(log) ? BACKUP_ERRORS.recoveryFailed({ detail }) : undefined;
}

/** The archive may have lost its last segments since the drill was planned. */
async function replayedUpTo(
  server: CopyServer,
  plan: DrillPlan,
): Promise<Pick<DrillFacts, 'replayed_lsn' | 'last_commit_at' | 'notes'>> {
  const row = await server.sql(REPLAYED);
  const path = new WalPath({ timeline: plan.timeline, history: [] }, BigInt(String(row['segment_bytes'])));
  const replayed = String(row['lsn']);
  const at = row['at'];
  if ((lsnFromText(replayed) ?? 0n) < path.startOf(path.numberOf(plan.last_segment))) {
    const detail = `replay ended at ${replayed}, before segment ${plan.last_segment}`;
    throw new KornakError(BACKUP_ERRORS.replayFailed({ detail }));
  }
  const notes = await invalidDatabaseNotes(server);
  const lastCommit = at instanceof Date ? at.toISOString() : null;
  return { replayed_lsn: replayed, last_commit_at: lastCommit, ...(notes.length > 0 && { notes }) };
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
      PGOPTIONS: `${sessionOptions(0, await directoryVersion(setup.member.dataDir))} -c session_replication_role=replica -c ${NO_TEMP_FILE_LIMIT}`,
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
    await connection.query(`SET statement_timeout = 0; SET ${NO_TEMP_FILE_LIMIT}`, deadline);
    await connection.query('SET search_path = "$user", public', deadline);
    // A prepared statement cannot hold several commands, whose results would go unchecked.
    return connection.query({ name: 'drill', text: sql }, deadline);
  }).catch((error: unknown) => {
    throw failed(`failed: ${reasonOf(error)}`);
  });
  const bad = rows.map((row) => Object.values(row)[0]).find((value) => value === false || value === null);
  if (bad !== undefined) throw failed(`returned ${bad === false ? 'false' : 'NULL'}`);
}
