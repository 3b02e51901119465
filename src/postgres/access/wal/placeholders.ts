import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { historyFileName, historyTimelines, PLACEHOLDER, readHistory } from '../formats/history-file.ts';
import { JobFailure } from '../base/job-failure.ts';
import type { PostgresOptions } from '../base/options.ts';
import { syncDirectory, writeFileIfChanged } from '../../../system/write-file.ts';

/** Far more than the promotions in a cluster between two of the same member. A larger gap indicates an error. */
const NUMBERS_MAX = 10_000;

/**
 * Makes the next promotion choose the timeline after `above`, by filling the numbers up to it with placeholders. Throws
 * if a higher timeline has already begun here, because PostgreSQL would then choose an unclaimed number.
 */
export async function putPlaceholders(
  options: Pick<PostgresOptions, 'dataDir' | 'runAs'>,
  current: number,
  above: number,
): Promise<void> {
  if (above - current > NUMBERS_MAX) {
    throw new JobFailure(POSTGRES_ERRORS.timelineTooFar({ above, current, limit: NUMBERS_MAX }));
  }
  const present = new Set(await historyTimelines(options.dataDir));
  const used = Math.max(...present);
  if (used > above) throw new JobFailure(POSTGRES_ERRORS.timelineInUse({ timeline: above + 1, used }));
  for (let timeline = current + 1; timeline <= above; timeline += 1) {
    if (present.has(timeline)) continue;
    const path = join(options.dataDir, 'pg_wal', historyFileName(timeline));
    await writeFileIfChanged({ path, mode: 0o600, owner: options.runAs }, PLACEHOLDER);
  }
}

/**
 * Removes placeholders above the highest real history file. They are left by a promotion that did not happen, or by a
 * WAL receiver that was stopped while fetching them. A starting standby targets the highest number in an unbroken run,
 * and refuses to start if that timeline does not descend from its own.
 */
export async function removeIdlePlaceholders(dataDir: string): Promise<void> {
  let hasRemoved = false;
  for (const timeline of (await historyTimelines(dataDir)).toReversed()) {
    if ((await readHistory(dataDir, timeline)) !== PLACEHOLDER) break;
    await rm(join(dataDir, 'pg_wal', historyFileName(timeline)), { force: true });
    hasRemoved = true;
  }
  if (hasRemoved) await syncDirectory(join(dataDir, 'pg_wal'));
}
