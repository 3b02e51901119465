import { join } from 'node:path';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { ErrorDefinition } from '../../../errors/problem.ts';
import { atMost, deadlineIn, poll } from '../../../system/deadline.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { killServer, signal } from '../../access/processes/kill-server.ts';
import { isAlive } from '../../../system/process-table.ts';
import type { StartedServer } from '../../access/programs/postmaster.ts';
import { startupLog } from '../../access/logs/server-log.ts';
import { isReady } from '../../access/processes/server-phase.ts';
import { isOnlyArchiving } from '../archiving/last-archiving.ts';
import { readIfPresent } from '../../../system/write-file.ts';
import { type JobContext, tool } from '../context/job-context.ts';

const POLL_MS = 50;
const STOP_MS = 60_000;
const KILL_MS = 10_000;

export interface BootstrapServer {
  /** Arguments after the data directory. */
  readonly args: readonly string[];
  /** The error to report if the server exits or does not become ready. */
  readonly notReady: ErrorDefinition<'log'>;
}

export type ServerOutcome = 'running' | 'stopped';

/** Starts a server for a bootstrap and runs `work` once it is ready. Shuts it down cleanly, unless `work` returns `running`. */
export async function withBootstrapServer(
  context: JobContext,
  { args, notReady }: BootstrapServer,
  work: (started: StartedServer) => Promise<ServerOutcome> = () => Promise.resolve('stopped'),
): Promise<ServerOutcome> {
  const { options, deadline } = context;
  const all = ['-D', options.dataDir, ...args];
  const started = await context.postmaster.start(tool(context, 'postgres'), all, deadline.signal);
  const look = async (): Promise<'ready' | 'ended' | undefined> => {
    if (!isAlive(started.postmaster)) return 'ended';
    return isReady(await readIfPresent(join(options.dataDir, 'postmaster.pid'))) ? 'ready' : undefined;
  };
  let outcome: ServerOutcome = 'stopped';
  try {
    if ((await poll(look, POLL_MS, deadline)) !== 'ready')
      throw new JobFailure(notReady({ log: await startupLog(options.dataDir, started) }));
    outcome = await work(started);
    return outcome;
  } finally {
    if (outcome === 'stopped') await shutDown(context, started);
  }
}

/** Uses its own deadline, because a cancelled or timed-out job must not leave a server running. */
async function shutDown(context: JobContext, { postmaster }: StartedServer): Promise<void> {
  const { options, deadline } = context;
  const isDown = (): true | undefined => (isAlive(postmaster) ? undefined : true);
  if (isDown() === true) return;
  signal(postmaster.pid, 'SIGINT');
  const own = deadlineIn(deadline.clock, STOP_MS + KILL_MS);
  if ((await poll(isDown, POLL_MS, atMost(own, STOP_MS))) === true) return;
  // A slow archive does not fail the bootstrap: the next start archives the rest.
  const isClean = await isOnlyArchiving(context, postmaster);
  if ((await killServer(options.dataDir, postmaster, own)) && isClean) return;
  throw new JobFailure(POSTGRES_ERRORS.bootstrapShutdownTimedOut({ seconds: STOP_MS / 1000 }));
}
