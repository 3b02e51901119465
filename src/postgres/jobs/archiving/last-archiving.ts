import type { Job } from '../../../core/model/job.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { atMost, type Deadline, deadlineIn, poll, remainingMs } from '../../../system/deadline.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { isOwnCommand, serverSetting } from './archive-ready.ts';
import type { JobContext } from '../context/job-context.ts';
import { killServer } from '../../access/processes/kill-server.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { childPids, isAlive, title } from '../../../system/process-table.ts';

const POLL_MS = 50;
const CONTROL_MS = 1_000;
const KILL_MS = 1_000;
/** WAL that is not archived by then is left to backlog-archiver.ts, or to the backup feature. */
const ARCHIVING_MS = 120_000;
/** The wait when there is no other leader, so that this member must start soon. */
const ALONE_MS = 1_000;
/** The wait when the new leader's commits need this member. Only for Kornak's own command: another may leave half a file when it is killed. */
const AWAITED_MS = 5_000;

/** Matches with or without `cluster_name`. */
const ARCHIVER = /^postgres: (?:.*: )?archiver(?: (?:archiving|last was|failed on) \S+)?$/;
const WAL_WRITER = /^postgres: (?:.*: )?walwriter$/;
const LOGGER = /^postgres: (?:.*: )?logger$/;
/** Other processes that run until the end of a shutdown, and write no WAL then. */
const BYSTANDER = /^postgres: (?:.*: )?(?:logger|checkpointer|io worker \d+)$/;

/**
 * Whether the shutdown checkpoint is written and sent to the standbys, and only the archiver still has work. Such a
 * server never serves clients again. An archiver runs only after startup has finished, so a starting server cannot
 * match. One that `wasPrimary` before the request also matches once its archiver is gone, because it takes long to free large buffers.
 */
export async function isOnlyArchiving(
  context: JobContext,
  postmaster: PostmasterId,
  wasPrimary = false,
): Promise<boolean> {
  if (!hasOnlyArchiver(postmaster, wasPrimary)) return false;
  const { directory, binaries, deadline } = context;
  const file = await directory.control(binaries.dir, 0, deadlineIn(deadline.clock, CONTROL_MS));
  return file.kind === 'succeeded' && file.value.control.state === 'shut down';
}

/** A hint for `isOnlyArchiving` on a former primary, which is cheap enough to poll. */
export function seemsOnlyArchiving(postmaster: PostmasterId): boolean {
  return hasOnlyArchiver(postmaster, true);
}

/** The WAL writer runs only on a primary that has finished its startup. */
export function hasWalWriter(postmaster: PostmasterId): boolean {
  return childPids(postmaster).some((pid) => WAL_WRITER.test(title(pid)));
}

/**
 * Ignores the children that are exiting, which have no title. On a former primary it also ignores those that only reject a login,
 * which have the postmaster's title: the standbys reconnect at this very moment.
 */
function hasOnlyArchiver(postmaster: PostmasterId, wasPrimary: boolean): boolean {
  const ignored = wasPrimary ? ['', title(postmaster.pid)] : [''];
  const titles = childPids(postmaster)
    .map((pid) => title(pid))
    .filter((text) => !ignored.includes(text));
  if (wasPrimary && titles.every((text) => LOGGER.test(text))) return true;
  const others = titles.filter((text) => !BYSTANDER.test(text));
  return others.length > 0 && others.every((text) => ARCHIVER.test(text));
}

async function patienceMs(context: JobContext, job: Job): Promise<number> {
  const isAlone = job.kind === 'startPrimary' || (job.kind === 'startStandby' && job.follow === undefined);
  if (isAlone) return ALONE_MS;
  const isShort = 'isAwaited' in job && isOwnCommand(context, await serverSetting(context, 'archive_command'));
  return isShort ? AWAITED_MS : ARCHIVING_MS;
}

/** Before a job uses the directory, gives the archiver of the stopped server a limited time to finish. */
export async function endArchiving(context: JobContext, job: Job): Promise<void> {
  const left = context.postmaster.left();
  if (left === undefined) return;
  const { options, deadline } = context;
  context.progress('waiting until the stopped PostgreSQL has archived its WAL');
  context.archive.resumeArchiving();
  const limitMs = await patienceMs(context, job);
  await awaitOrKill(options, left, atMost(deadline, Math.min(limitMs, remainingMs(deadline) / 2)));
}

/** Runs before the agent exits, because nothing else would know that this server is only archiving, or kill it. */
export async function endArchivingAtExit(options: PostgresOptions, left: PostmasterId | undefined): Promise<void> {
  if (left === undefined) return;
  options.note?.('waiting until the stopped PostgreSQL has archived its WAL');
  await awaitOrKill(options, left, deadlineIn(options.clock, ARCHIVING_MS));
}

async function awaitOrKill(options: PostgresOptions, left: PostmasterId, patient: Deadline): Promise<void> {
  if ((await poll(() => (isAlive(left) ? undefined : true), POLL_MS, patient)) === true) return;
  if (patient.signal.aborted) throw new JobFailure(POSTGRES_ERRORS.cancelled());
  options.note?.(`PostgreSQL in ${options.dataDir} did not finish archiving in time; sending SIGKILL`, 'WARNING');
  if (await killServer(options.dataDir, left, deadlineIn(patient.clock, KILL_MS))) return;
  throw new JobFailure(POSTGRES_ERRORS.survivesKill({ dataDir: options.dataDir }));
}
