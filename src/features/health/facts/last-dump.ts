// The outcome of the last dump of all databases, which the dump feature keeps in etcd.
import { z } from 'zod';
import { PROBLEM, type Shape } from '../../../client/endpoint.ts';
import { featureSettingsOf } from '../../../config/features/feature-settings.ts';
import type { FeatureContext, FeatureKeys } from '../../feature.ts';

export const LAST_DUMP_KEY = 'last';

export const LAST_DUMP = z.object({
  /** From etcd, so every member gives the same answer. */
  last_success_at: z.string().nullable(),
  /** Why the last attempt failed. Null if it succeeded. */
  problem: PROBLEM.nullable(),
});
export type LastDump = Shape<typeof LAST_DUMP>;

const NONE: LastDump = { last_success_at: null, problem: null };

export function lastDumpIn(keys: Pick<FeatureKeys, 'get'>): LastDump {
  return LAST_DUMP.safeParse({ ...NONE, ...keys.get(LAST_DUMP_KEY)?.value }).data ?? NONE;
}

/** Only the leader answers, because its own file may turn the schedule on or off. */
export function lastScheduledDump(
  context: Pick<FeatureContext, 'sources' | 'keysOf' | 'cluster' | 'member'>,
): LastDump | undefined {
  if (context.member?.status()?.isLeader !== true || !context.cluster().isCurrent) return undefined;
  const decoded = featureSettingsOf(context.sources(), 'dump');
  const isOff = 'settings' in decoded && (decoded.settings.path === undefined || decoded.settings.cron === undefined);
  return isOff ? NONE : lastDumpIn(context.keysOf('dump'));
}
