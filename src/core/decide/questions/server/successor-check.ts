// A standby's answer to a successor check. The leader asks in its member key, and each standby answers in its own once
// it has replayed the WAL that may carry the fault. memory/note-leader-faults.ts keeps track of both sides.
import type { KornakCapabilities } from '../../../model/cluster.ts';
import type { Lsn } from '../../../model/lsn.ts';
import type { Memory } from '../../../model/memory.ts';
import type { Plan } from '../../../model/plan.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { missingVolume } from './own-fitness.ts';
import { essentialVolumes } from './unfit.ts';

/** A standby that is cut off may never get the rest of the WAL, because the leader's fault can also reject its login. */
function dueLsn({ standby }: Context, lsn: Lsn): Lsn {
  const isCutOff = standby !== undefined && standby.receiver?.status !== 'streaming';
  return isCutOff && standby.receivedLsn < lsn ? standby.receivedLsn : lsn;
}

function passes(ctx: Context, { kind, lsn }: NonNullable<Memory['openCheck']>): boolean {
  const { freeAtLsn, silentSinceMs } = ctx.obs.postgres.health.server;
  if (essentialVolumes(ctx).some(({ state }) => state !== 'ok') || missingVolume(ctx) !== undefined) return false;
  if (kind === 'sessions' && silentSinceMs !== undefined) return false;
  const checkedLsn = kind === 'sessions' ? freeAtLsn : ctx.standby?.replayedLsn;
  return checkedLsn !== undefined && dueLsn(ctx, lsn) - checkedLsn <= LIMITS.partialRecordBytes;
}

/** The fields for this member's key. A standby withdraws its answer as soon as it no longer passes. */
export function checkReport(ctx: Context): Pick<KornakCapabilities, 'successorCheck' | 'passedCheck'> {
  const { askedCheck, openCheck } = ctx.mem;
  if (askedCheck !== undefined) return { successorCheck: askedCheck };
  return openCheck !== undefined && passes(ctx, openCheck) ? { passedCheck: openCheck.id } : {};
}

/** The standby counts its locks only on request, because that briefly blocks every other use of the lock table. */
export function checkWork({ mem }: Context): Pick<Plan, 'countsLocks'> {
  return mem.openCheck?.kind === 'sessions' ? { countsLocks: true } : {};
}
