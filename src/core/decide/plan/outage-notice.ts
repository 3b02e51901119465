import { HA_ERRORS } from '../../../errors/ha.ts';
import { whyNoPrimary } from '../../explain/no-primary.ts';
import type { Context } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import type { Ruling } from '../context/ruling.ts';
import { isSystemId } from '../questions/server/system-id.ts';

function outageSinceMs({ leader, held, mem }: Context): number | undefined {
  if (leader === undefined) return mem.candidateSinceMs;
  return held === undefined ? undefined : mem.startingSinceMs;
}

/** Once an outage has lasted longer than any election, a member that only waits logs a warning with the cause and the fix. */
export function withOutageNotice(ctx: Context, ruling: Ruling): Ruling {
  const { view, nowMs } = ctx;
  if (view === undefined || ctx.primary !== undefined || !isSystemId(view.initialize.value)) return ruling;
  const isWaiting = (ruling.level ?? 'DEBUG') === 'DEBUG' && (ruling.steps ?? []).length === 0;
  if (!isWaiting || nowMs - (outageSinceMs(ctx) ?? nowMs) < LIMITS.outageNoticeMs) return ruling;
  const outage = whyNoPrimary(view);
  if (outage === undefined) return ruling;
  const problem = HA_ERRORS.clusterWithoutPrimary({ reason: outage.reason, action: outage.hint });
  return { ...ruling, why: `${ruling.why}; ${problem.message}`, level: 'WARNING', problem };
}
