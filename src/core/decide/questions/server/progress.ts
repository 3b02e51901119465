import { isWorkAdvancing } from '../../../model/long-work.ts';
import type { Context } from '../../context/context.ts';

/** Whether the local recovery or job is making progress. A recovery that is stopped starts again from its beginning. */
export function isAdvancing({ obs, nowMs }: Context): boolean {
  return isWorkAdvancing(obs.postgres.work, nowMs);
}
