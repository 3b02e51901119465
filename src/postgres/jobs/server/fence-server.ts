import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { type Deadline, deadlineIn } from '../../../system/deadline.ts';
import type { OneAtATime } from '../../../system/one-at-a-time.ts';
import { exists } from '../../../system/write-file.ts';
import { putStandbySignal } from '../../access/conf/signal-files.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { killServer } from '../../access/processes/kill-server.ts';

const SIGNAL_MS = 500;

/**
 * Kills the server, and leaves standby.signal. That write goes through `writes`, because the disk may hang. Without `writes` there is
 * none, for a directory that someone else is emptying or filling.
 */
export async function fenceServer(
  options: PostgresOptions,
  postmaster: PostmasterId | undefined,
  writes: OneAtATime | undefined,
  deadline: Deadline,
): Promise<void> {
  const { dataDir, clock } = options;
  if (!(await killServer(dataDir, postmaster, deadline)))
    throw new JobFailure(POSTGRES_ERRORS.survivesKill({ dataDir }));
  if (writes === undefined) return;
  const leaveSignal = async (): Promise<void> => {
    if (await exists(`${dataDir}/global/pg_control`)) await putStandbySignal(options);
  };
  if ((await writes.run(leaveSignal, deadlineIn(clock, SIGNAL_MS))) !== undefined) return;
  const { message } = POSTGRES_ERRORS.fileSystemUnresponsive();
  options.note?.(`could not create standby.signal in ${dataDir} yet: ${message}`, 'WARNING');
}
