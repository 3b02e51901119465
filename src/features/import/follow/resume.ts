// Takes up a following import for another command, and gets its subscription running.
import { atMost } from '../../../system/deadline.ts';
import type { Query } from '../../feature.ts';
import { selectRow } from '../../query.ts';
import type { StepRequest } from '../api.ts';
import { forceRowSecurity } from '../copy/last-steps.ts';
import type { Copy } from '../copy/tables.ts';
import { type ImportRecord, wrongPhase } from '../record.ts';
import { atSource } from '../source/session.ts';
import { changedObjects, readPartitionChange } from '../source/signature.ts';
import { surveySource } from '../source/survey.ts';
import { asOwner, openLoader } from '../staging/staging.ts';
import { asSuperuser, type Target } from '../target.ts';
import { blockingKeys, type ForeignKey, restoreKeys, suspendKeys } from './foreign-keys.ts';
import { catchUp } from './marker.ts';
import { detachPartitions, followPartitions } from './partitions.ts';
import { replicatedTables } from './publication.ts';
import { isDetached } from './subscribe.ts';

export interface Following {
  readonly copy: Copy;
  readonly record: ImportRecord;
}

export const SURVEY_MS = 300_000;

/** Checks that the import can go on, undoes the local steps of an interrupted finish, catches up, and follows the source's partitions. */
export async function resume(target: Target, found: ImportRecord, step: StepRequest): Promise<Following> {
  const accepted = [found.request, step].flatMap((asked) => asked.accept_missing ?? []);
  const request = { ...found.request, accept_missing: accepted };
  target.progress({ phase: 'checking the source' });
  if (await asSuperuser(target, (query) => isDetached(query, found)))
    throw wrongPhase(found.database, 'belongs to the cluster that this one was restored from');
  const loader = await openLoader(target, found);
  return atSource({ deadline: atMost(target.deadline, SURVEY_MS) }, request, async (source) => {
    const change = await readPartitionChange(source, found.signature);
    const copy = { ...target, request, survey: await surveySource(source, request), loader };
    const largeKeys = await followAgain(copy, source);
    await detachPartitions(copy, change.dropped);
    try {
      await catchUpPast(largeKeys, copy, source);
    } finally {
      await restoreKeys(copy, 'large');
    }
    if (changedObjects(change).length === 0) return { copy, record: found };
    const record = await followPartitions(copy, found, change);
    // A new partition can bring a foreign key or forced row security.
    await followAgain(copy, source);
    return { copy, record };
  });
}

/** Returns the foreign keys that can still stop a TRUNCATE. */
export async function followAgain(copy: Copy, source: Query): Promise<readonly ForeignKey[]> {
  const { name } = copy.loader;
  const keys = await blockingKeys(copy, (await replicatedTables(copy, source)).keys());
  await suspendKeys(
    copy,
    keys.filter(({ isLarge }) => !isLarge),
  );
  await asOwner(copy, copy.loader, (here) => forceRowSecurity(here, copy.survey, false));
  await asSuperuser(copy, (query) => query(`ALTER SUBSCRIPTION ${name} ENABLE`), name);
  return keys.filter(({ isLarge }) => isLarge);
}

/** Large keys take long to check again, so they are suspended only if the subscription keeps failing. */
async function catchUpPast(largeKeys: readonly ForeignKey[], copy: Copy, source: Query): Promise<void> {
  const select = 'select apply_error_count as count from pg_stat_subscription_stats where subname = $1';
  const failures = async (): Promise<number> =>
    (await asSuperuser(copy, (query) => selectRow<{ count: number }>(query, select, [copy.loader.name]))).count;
  const before = await failures();
  try {
    await catchUp(copy, source);
  } catch (error) {
    if (largeKeys.length === 0 || (await failures()) === before) throw error;
    await suspendKeys(copy, largeKeys);
    await catchUp(copy, source);
  }
}
