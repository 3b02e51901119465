import type { Job, JobFacts } from '../../../core/model/job.ts';
import { atMost } from '../../../system/deadline.ts';
import type { JobContext } from '../context/job-context.ts';
import { startPrimary, startStandby } from './start.ts';
import { stop } from './stop.ts';

type Restart = Extract<Job, { kind: 'restart' }>;

export async function restart(context: JobContext, job: Restart): Promise<JobFacts> {
  const { follow, settings, patience } = job;
  const asPrimary = job.role === 'primary' && { holdsClients: true, awaits: job.awaits };
  await stop(context, { kind: 'stop', mode: 'fast', checkpointFirst: true, ...asPrimary, patience, why: 'restart' });
  const starting = { ...context, deadline: atMost(context.deadline, job.startWithinMs) };
  if (job.role === 'primary') return startPrimary(starting, { kind: 'startPrimary', settings });
  return startStandby(starting, { kind: 'startStandby', follow, settings });
}
