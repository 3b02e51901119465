// Ends the recovery of a copy on a new timeline, and leaves it cleanly shut down.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { killWritersOf } from '../../../postgres/clone/copy-programs.ts';
import { historyTimelines } from '../../../postgres/wal/history-file.ts';
import { putPlaceholders } from '../../../postgres/wal/placeholders.ts';
import { poll } from '../../../system/deadline.ts';
import { removeFile } from '../../../system/write-file.ts';
import { within } from '../host.ts';
import type { CopyServer } from './copy-server.ts';
import { spoolIn } from './places.ts';
import { stateOf } from './recover.ts';
import { failureIn } from './recovery-log.ts';
import { resetRoles } from './roles.ts';

const POLL_MS = 25;
const OPEN_MS = 3_600_000;

/** Promotes a server that `recover` holds, to a timeline after `above`. */
export async function promote(server: CopyServer, above: number): Promise<void> {
  const { dir: dataDir, host } = server;
  const { checkpointTimeline } = (await server.control()).control;
  const highest = Math.max(above, ...(await historyTimelines(dataDir)));
  await putPlaceholders({ dataDir, runAs: host.member.runAs }, checkpointTimeline, highest);
  await server.sql(
    'SELECT CASE WHEN pg_is_wal_replay_paused() THEN pg_wal_replay_resume()::text ELSE pg_promote(false)::text END',
  );
  await finish(server);
}

/** Whether an interrupted promotion got far enough that the copy can only continue on its new timeline. */
export async function isPromoted(server: CopyServer, above: number): Promise<boolean> {
  const { checkpointTimeline, minRecoveryEndTimeline } = (await server.control()).control;
  return Math.max(checkpointTimeline, minRecoveryEndTimeline) > above;
}

export async function finishInterruptedPromotion(server: CopyServer): Promise<void> {
  for (const name of ['postmaster.pid', 'standby.signal', 'recovery.signal']) await removeFile(join(server.dir, name));
  await server.start({});
  await finish(server);
}

async function finish(server: CopyServer): Promise<void> {
  await awaitOpen(server, false);
  await resetRoles(server);
  await server.stop();
  // WAL after the target may still be arriving.
  await killWritersOf(server.dir, server.host.context.clock);
  await rm(spoolIn(server.dir), { recursive: true, force: true });
}

export async function awaitOpen(server: CopyServer, asStandby: boolean): Promise<void> {
  const look = async (): Promise<boolean | undefined> =>
    server.isRunning() ? (await stateOf(server))?.isRecovering === asStandby || undefined : false;
  if ((await poll(look, POLL_MS, within(server.host, OPEN_MS))) === true) return;
  server.host.signal.throwIfAborted();
  throw server.failure(server.isRunning() ? 'it did not start in time' : failureIn(await server.log()));
}
