import type { FollowTarget } from '../../../core/model/job.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { poll } from '../../../system/deadline.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { signal } from '../../access/processes/kill-server.ts';
import { postmasterHasCaughtUp } from '../../access/processes/postmaster-barrier.ts';
import { upstreamTexts } from '../../access/conf/recovery-settings.ts';
import { localPlace } from '../../access/sql/sql-places.ts';
import { type JobContext, runningPostmaster } from '../context/job-context.ts';

const POLL_MS = 3;

export function reload(postmaster: PostmasterId): void {
  if (!signal(postmaster.pid, 'SIGHUP')) throw new JobFailure(POSTGRES_ERRORS.exitedBeforeReload());
}

/** The names of the settings whose current value differs from the wanted one. */
export async function notInEffect(context: JobContext, wanted: Readonly<Record<string, string>>): Promise<string[]> {
  const names = Object.keys(wanted);
  const text = `SELECT ${names.map((name) => `current_setting('${name}') AS ${name}`).join(', ')}`;
  const [found] = await context.reader.sql(runningPostmaster(context)).query(text, context.deadline);
  return names.filter((name) => found?.[name] !== wanted[name]);
}

/** Waits until the server runs with these values and the postmaster has passed the reload on to all of its children. */
export async function waitInEffect(context: JobContext, wanted: Readonly<Record<string, string>>): Promise<void> {
  let wrong = Object.keys(wanted);
  const isInEffect = async (): Promise<true | undefined> => {
    wrong = await notInEffect(context, wanted);
    return wrong.length === 0 ? true : undefined;
  };
  if ((await poll(isInEffect, POLL_MS, context.deadline)) === true) return waitForPostmaster(context);
  const { stateDir, dataDir } = context.options;
  throw new JobFailure(POSTGRES_ERRORS.reloadIneffective({ names: wrong.join(', '), stateDir, dataDir }));
}

/** Waits until the postmaster has handled every signal sent to it so far. */
export async function waitForPostmaster(context: JobContext): Promise<void> {
  if (await postmasterHasCaughtUp(runningPostmaster(context), localPlace(context.options), context.deadline)) return;
  throw new JobFailure(POSTGRES_ERRORS.postmasterUnresponsive());
}

export function upstreamSettings(
  context: JobContext,
  follow: FollowTarget | undefined,
): Readonly<Record<string, string>> {
  const { conninfo, slot } = upstreamTexts(context.options, follow, context.binaries.majorVersion);
  return { primary_conninfo: conninfo, primary_slot_name: slot };
}
