import { rm } from 'node:fs/promises';
import { findMemberBinaries } from '../../access/programs/binaries.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { ensureDirectory, exists } from '../../../system/write-file.ts';
import { endScratch } from './scratch-cluster.ts';
import type { TrialPlace } from './trial-place.ts';

const TRIAL_MS = 120_000;

/** Creates `dir` for one trial and removes it afterwards. Rejects if no trial is possible. */
export async function withTrialPlace<T>(
  options: PostgresOptions,
  dir: string,
  work: (place: TrialPlace) => Promise<T>,
): Promise<T> {
  const deadline = deadlineIn(options.clock, TRIAL_MS);
  const found = await findMemberBinaries(options, deadline);
  if (found.kind === 'missing') throw new JobFailure(found.problem);
  const place = { dir, options, binaries: found.binaries, deadline };
  const remove = (): Promise<void> => rm(dir, { recursive: true, force: true, maxRetries: 3 });
  // Left by an agent that died during a trial.
  if (await exists(dir)) await endScratch(place).then(remove);
  await ensureDirectory(dir, options.runAs);
  try {
    return await work(place);
  } finally {
    await remove();
  }
}
