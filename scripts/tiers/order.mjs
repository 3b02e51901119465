// Decides in which order the long jobs start. `history` has the results of earlier runs, oldest first.
import { nameWithoutSet } from './version-sets.mjs';

/** The assumed duration of a job that has no recorded pass. */
const DEFAULT_SECONDS = 120;

/** For a run of all its jobs: those that run alone first, and then the longest, so that the workers end together. */
export function longestFirst(jobs, history) {
  const passes = history.filter(({ outcome }) => outcome === 'passed');
  const seconds = new Map(passes.map((entry) => [nameWithoutSet(entry.job), entry.seconds]));
  const secondsOf = ({ name }) => seconds.get(nameWithoutSet(name)) ?? DEFAULT_SECONDS;
  return jobs.toSorted((a, b) => Number(b.runsAlone) - Number(a.runsAlone) || secondsOf(b) - secondsOf(a));
}

/**
 * For a run with a time limit: the job that has waited longest first.
 * A failed or stopped run is a turn too, or one job could take all the time of every run.
 */
export function oldestFirst(jobs, history) {
  const turns = history.filter(({ partial }) => !partial);
  const turnOf = ({ name }) => turns.findLastIndex(({ job }) => job === name);
  return jobs.toSorted((a, b) => turnOf(a) - turnOf(b) || Number(a.runsAlone) - Number(b.runsAlone));
}

/** Splits a queue, in order, into batches of jobs that may run at the same time. */
export function batchesOf(jobs, workers) {
  const batches = [];
  for (const job of jobs) {
    const last = batches.at(-1);
    if (workers > 1 && !job.runsAlone && last?.[0].runsAlone === false) last.push(job);
    else batches.push([job]);
  }
  return batches;
}
