import type { Job, JobFacts } from '../../../core/model/job.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { runHook } from '../context/hook.ts';
import type { JobContext } from '../context/job-context.ts';

/** Fails if the user's program fails or times out. */
export async function prePromote(context: JobContext, _job: Extract<Job, { kind: 'prePromote' }>): Promise<JobFacts> {
  const { options, deadline } = context;
  if (options.prePromote === undefined) return {};
  context.progress('pre_promote');
  const why = await runHook('pre_promote', options.prePromote, deadline);
  if (why !== undefined) throw new JobFailure(POSTGRES_ERRORS.prePromoteFailed({ detail: why }));
  return {};
}
