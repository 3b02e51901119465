import { basename, join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { isServerProgram } from '../../../core/model/server-program.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { isLoginRefusal, loginRefusal } from '../../access/sql/login-refusal.ts';
import { saveBackupCopies } from '../../access/conf/backup-copies.ts';
import type { WrittenConfiguration } from '../../access/conf/configuration-files.ts';
import { rememberLinkedDirectories } from '../directories/stale-directories.ts';
import { prepareFilledDirectory } from '../../access/data/prepare-directory.ts';
import { atMost, isOver, pause, poll, remainingMs } from '../../../system/deadline.ts';
import { sessionFaultOf } from '../../access/sql/session-fault.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { killServer, serverProcesses } from '../../access/processes/kill-server.ts';
import { executable, isAlive } from '../../../system/process-table.ts';
import type { StartedServer } from '../../access/programs/postmaster.ts';
import { assertServedBy } from '../../access/sql/served-by.ts';
import { makeServerDirectories } from '../../access/programs/server-directories.ts';
import { startupLog } from '../../access/logs/server-log.ts';
import { isReady } from '../../access/processes/server-phase.ts';
import { SqlConnection } from '../../access/sql/sql-connection.ts';
import { SqlFailure } from '../../access/base/sql-failure.ts';
import { localPlace } from '../../access/sql/sql-places.ts';
import { readIfPresent } from '../../../system/write-file.ts';
import { assertNotCancelled, type JobContext, tool } from '../context/job-context.ts';

const POLL_MS = 5;
/** Interval between connection attempts while the server is not ready. Each refused attempt adds a line to its log. */
const ASK_EVERY_MS = 200;
/** The same interval once the server reports that it is ready. */
const ASK_AGAIN_MS = 25;
/** Backends exit when they notice that the postmaster has died. A busy one may take a while. */
const ORPHANS_END_MS = 1_000;
const CONNECT_MS = 2_000;

/** Starts the server and waits until it accepts the agent's login. At the deadline it is left running. */
export async function startServer(context: JobContext, written: WrittenConfiguration): Promise<void> {
  await endOrphans(context);
  await prepareFilledDirectory(context.options);
  await makeServerDirectories(context.options, written.directories, context.deadline);
  assertNotCancelled(context);
  context.progress('starting PostgreSQL');
  const args = ['-D', context.options.dataDir, `--config-file=${written.confPath}`, ...written.commandLine];
  const started = await context.postmaster.start(tool(context, 'postgres'), args, context.deadline.signal);
  for (;;) {
    const refusal = await connectionRefusal(context, started);
    if (refusal === undefined) break;
    if (!isAlive(started.postmaster)) throw await startFailure(context, started);
    if (refusal.isFinal) throw new JobFailure(loginRefusal(context.options, refusal.why));
    if (isOver(context.deadline)) throw new JobFailure(POSTGRES_ERRORS.stillStarting({ detail: refusal.why }));
    if (refusal.isRecovering) context.progress('recovering');
    await untilOpen(context, started);
  }
  await finishStart(context, started);
}

/** Checks a server that has started, and saves what a later repair of its data directory needs. */
export async function finishStart(context: JobContext, started: StartedServer): Promise<void> {
  await assertGuardable(context, started);
  await saveBackupCopies(context.options);
  await rememberLinkedDirectories(context.options).catch((error: unknown) =>
    context.options.note?.(`could not record the WAL and tablespace directories: ${reasonOf(error)}`, 'WARNING'),
  );
}

/** The guard recognizes a server by its program name, which a link or a wrapper script can hide. */
async function assertGuardable({ options, deadline }: JobContext, { postmaster }: StartedServer): Promise<void> {
  const program = executable(postmaster.pid);
  if (program === undefined || isServerProgram(basename(program))) return;
  await killServer(options.dataDir, postmaster, deadline);
  throw new JobFailure(POSTGRES_ERRORS.unguardableProgram({ program }));
}

/** Polls postmaster.pid, which is faster than repeated connection attempts and adds nothing to the log. */
async function untilOpen({ options, deadline }: JobContext, { postmaster }: StartedServer): Promise<void> {
  const pidFile = join(options.dataDir, 'postmaster.pid');
  const isOpen = async (): Promise<boolean> => isReady(await readIfPresent(pidFile));
  // The server is ready but refuses the login, or the status is still that of the previous postmaster.
  if (await isOpen()) return pause(ASK_AGAIN_MS, deadline);
  const isWorthAsking = async (): Promise<true | undefined> =>
    !isAlive(postmaster) || (await isOpen()) ? true : undefined;
  await poll(isWorthAsking, POLL_MS, atMost(deadline, ASK_EVERY_MS));
}

interface Refusal {
  readonly why: string;
  /** Waiting does not help. */
  readonly isFinal: boolean;
  readonly isRecovering: boolean;
}

async function connectionRefusal(context: JobContext, started: StartedServer): Promise<Refusal | undefined> {
  const { served, dataDir } = context.options;
  try {
    served?.note(await readIfPresent(join(dataDir, 'postmaster.pid')), started.postmaster);
    const connection = await SqlConnection.open(
      localPlace(context.options),
      'start',
      atMost(context.deadline, CONNECT_MS),
    );
    assertServedBy(connection, started.postmaster);
    connection.destroy();
    return undefined;
  } catch (error) {
    // The server is up, and its locks may never be released. The decision rules handle that.
    if (sessionFaultOf(error) === 'lockTable') return undefined;
    const code = error instanceof SqlFailure ? error.code : undefined;
    return { why: reasonOf(error), isFinal: isLoginRefusal(error), isRecovering: code === '57P03' };
  }
}

async function startFailure(context: JobContext, started: StartedServer): Promise<JobFailure> {
  const log = await startupLog(context.options.dataDir, started);
  if (/could not map anonymous shared memory/.test(log))
    return new JobFailure(POSTGRES_ERRORS.notEnoughMemory({ log }));
  const { listenAddresses, port } = context.options;
  const isInUse = /could not bind|already in use/i.test(log);
  return new JobFailure(
    isInUse
      ? POSTGRES_ERRORS.addressInUse({ address: `${listenAddresses}:${port}`, log })
      : POSTGRES_ERRORS.exitedAtStart({ log }),
  );
}

/** Orphans of a killed postmaster hold its shared memory and would block a new one. */
async function endOrphans(context: JobContext): Promise<void> {
  const { options, deadline } = context;
  const areGone = (): true | undefined => (serverProcesses(options.dataDir, undefined).length === 0 ? true : undefined);
  if ((await poll(areGone, POLL_MS, atMost(deadline, ORPHANS_END_MS))) === true) return;
  options.note?.(`killing processes that an exited postmaster left in ${options.dataDir}`, 'WARNING');
  if (await killServer(options.dataDir, undefined, atMost(deadline, remainingMs(deadline) / 2))) return;
  throw new JobFailure(POSTGRES_ERRORS.survivesKill({ dataDir: options.dataDir }));
}
