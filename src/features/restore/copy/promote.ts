// Ends the recovery of a copy on a new timeline, and leaves it cleanly shut down.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { killWritersOf } from '../../../postgres/jobs/context/copy-programs.ts';
import { historyTimelines } from '../../../postgres/access/formats/history-file.ts';
import { putPlaceholders } from '../../../postgres/access/wal/placeholders.ts';
import { poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import { removeFile } from '../../../system/write-file.ts';
import { configuredParameter, deadlineFor } from '../../copies/instance.ts';
import type { CopyServer } from '../../copies/copy-server.ts';
import { unlinkDroppedTablespaces, unlockTablespaces } from './late-tablespaces.ts';
import { spoolIn } from '../../copies/places.ts';
import { stateOf } from './recover.ts';
import { failureIn } from './recovery-log.ts';
import { resetRoles } from './roles.ts';
import { librariesFor, memberSetting, originLimitName, type Parameters } from '../../copies/server-settings.ts';

const POLL_MS = 25;
const OPEN_MS = 3_600_000;
const IN_USE = `SELECT (SELECT count(*) FROM pg_replication_origin_status) AS origins,
  (SELECT count(*) FROM pg_ls_dir('pg_twophase')) AS prepared`;

/** Checks, while the cluster is still running, what would otherwise fail after the promotion or the exchange. */
export async function assertCanServe(server: CopyServer): Promise<void> {
  const { local } = server;
  if ((await server.sql('SHOW is_superuser'))['is_superuser'] !== 'on')
    throw server.failure('the configured superuser is not a superuser in the restored data');
  const used = await server.sql(IN_USE);
  for (const [setting, needed, byDefault] of [
    [originLimitName(local), Number(used['origins']), 10],
    ['max_prepared_transactions', Number(used['prepared']), 0],
  ] as const) {
    const limit = needed === 0 ? 0 : Number((await memberSetting(local, setting)) || byDefault);
    // The member's files lag behind /config while its PostgreSQL is down.
    if (needed > Math.max(limit, Number(configuredParameter(local, setting))))
      throw new Refusal(RESTORE_ERRORS.limitTooLow({ setting, needed, limit, member: local.context.name }));
  }
}

/** Promotes a server that `recover` holds, to a timeline after `above`. `changes` are statements to run on it. */
export async function promote(server: CopyServer, above: number, changes: readonly string[] = []): Promise<void> {
  const { dir: dataDir, local } = server;
  const { checkpointTimeline } = (await server.control()).control;
  const highest = Math.max(above, ...(await historyTimelines(dataDir)));
  await putPlaceholders({ dataDir, runAs: local.member.runAs }, checkpointTimeline, highest);
  await server.sql(
    'SELECT CASE WHEN pg_is_wal_replay_paused() THEN pg_wal_replay_resume()::text ELSE pg_promote(false)::text END',
  );
  await finish(server, changes);
}

/** Whether an interrupted promotion got far enough that the copy can only continue on its new timeline. */
export async function isPromoted(server: CopyServer, above: number): Promise<boolean> {
  const { checkpointTimeline, minRecoveryEndTimeline } = (await server.control()).control;
  return Math.max(checkpointTimeline, minRecoveryEndTimeline) > above;
}

export async function finishInterruptedPromotion(server: CopyServer, changes: readonly string[]): Promise<void> {
  for (const name of ['postmaster.pid', 'standby.signal', 'recovery.signal']) await removeFile(join(server.dir, name));
  await openWithLibraries(server);
  await finish(server, changes);
}

async function finish(server: CopyServer, changes: readonly string[]): Promise<void> {
  await awaitOpen(server, false);
  await resetRoles(server);
  const { oids } = await server.sql(...changes, "SELECT string_agg(oid::text, ',') AS oids FROM pg_tablespace");
  await server.stop();
  await unlockTablespaces(server.dir);
  await unlinkDroppedTablespaces(server.dir, String(oids).split(','));
  // WAL after the target may still be arriving.
  await killWritersOf(server.dir, server.local.context.clock);
  await rm(spoolIn(server.dir), { recursive: true, force: true });
}

/** Starts a promoted copy with the libraries that its extensions need, and no worker for their jobs. Returns those settings. */
export async function openWithLibraries(server: CopyServer): Promise<Parameters> {
  const { local, dir } = server;
  const open = async (libraries: readonly string[]): Promise<Parameters> => {
    const settings =
      libraries.length === 0 ? {} : { shared_preload_libraries: libraries.join(), max_worker_processes: '0' };
    await server.start(settings);
    await awaitOpen(server, false);
    return settings;
  };
  const { member, all } = await librariesFor(local, dir);
  return open(all).catch((error: unknown) => {
    // A library may have been uninstalled since the backup.
    if (all.length === member.length || server.isRunning()) throw error;
    local.context.log.log('WARNING', `starting the copy with the member's libraries only: ${reasonOf(error)}`);
    return open(member);
  });
}

export async function awaitOpen(server: CopyServer, asStandby: boolean): Promise<void> {
  const look = async (): Promise<boolean | undefined> =>
    server.isRunning() ? (await stateOf(server))?.isRecovering === asStandby || undefined : false;
  if ((await poll(look, POLL_MS, deadlineFor(server.local, OPEN_MS))) === true) return;
  server.local.signal.throwIfAborted();
  throw server.failure(server.isRunning() ? 'it did not start in time' : failureIn(await server.log()));
}
