import type { DivergenceRecord } from '../../core/model/divergence-record.ts';
import type { Job, JobFacts } from '../../core/model/job.ts';
import { removeAside } from '../data/linked-directories.ts';
import type { JobContext } from '../jobs/job-context.ts';
import { readRecords, writeRecord } from '../rewind/divergence-archive.ts';
import { setAside } from './set-aside.ts';

/**
 * Frees the data directory for a clone. With `remove`, the old one is then deleted, if its diverged WAL has been saved.
 * It is moved aside first, so that an interrupted deletion never leaves a partial cluster in place.
 */
export async function setAsideOrRemove(
  context: JobContext,
  job: Extract<Job, { kind: 'setAside' }>,
): Promise<JobFacts> {
  if (job.remove !== true) return setAside(context, job);
  const { options } = context;
  const earlier = new Set((await readRecords(options)).map((record) => record.setAside));
  const facts = await setAside(context, job);
  for (const record of await readRecords(options)) {
    const path = record.setAside;
    if (path === null || earlier.has(path)) continue;
    if (isWalSaved(record)) {
      context.progress(`removing ${path}`);
      await removeAside(path);
      await writeRecord(options, { ...record, setAside: null });
      options.note?.(`removed the old data directory ${path}; divergence ${record.id} has its diverged WAL`);
    } else options.note?.(`not removing ${path}: it has the only complete copy of the WAL of divergence ${record.id}`);
  }
  return facts;
}

function isWalSaved({ verdict, state, kept, cause }: DivergenceRecord): boolean {
  // Before a "reclone", the WAL may extend beyond the end that pg_control shows, and so beyond what was saved.
  return verdict === 'none' || state === 'discarded' || (kept !== null && cause !== 'reclone');
}
