import type { Job, JobFacts } from '../../../core/model/job.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import type { JobContext } from '../context/job-context.ts';
import { runJob } from './run-job.ts';
import type { WorkWatch } from '../../observe/status/work-watch.ts';

/** Runs a job, reports its programs and its progress to `watch`, and fails it if it stalls. */
export async function runWatched(watch: WorkWatch, context: JobContext, job: Job): Promise<JobFacts> {
  const stalled = new AbortController();
  const signal = AbortSignal.any([context.deadline.signal, stalled.signal]);
  const deadline = { ...context.deadline, signal, onProgram: (pid: number) => watch.noteProgram(pid) };
  const progress = (text: string, percent?: number): void => {
    watch.noteProgress(percent === undefined ? { text } : { text, percent });
    context.progress(text, percent);
  };
  watch.beginJob(job, (problem) => stalled.abort(new JobFailure(problem)));
  try {
    const facts = await runJob({ ...context, deadline, progress }, job);
    if (facts.readable !== undefined) {
      const file = await context.directory.control(context.binaries.dir, Infinity, deadline);
      if (file.kind === 'succeeded')
        watch.expectReplay({ ...file.value, redoLsn: file.value.control.redoLsn, endLsn: facts.readable.lsn });
    }
    watch.endJob(true);
    return facts;
  } catch (error) {
    watch.endJob(false);
    stalled.signal.throwIfAborted();
    throw error;
  }
}
