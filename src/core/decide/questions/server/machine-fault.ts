// A primary whose machine fails every new session, as when it cannot fork, hands over in a clean switchover (rule H40). Its open
// sessions still work, so it is neither killed nor published as unfit. A storm of connections has the same effect and would follow
// the clients to each successor, so the members tell each other about such a handover, and none repeats it for a while.
import type { KornakCapabilities } from '../../../model/cluster.ts';
import type { Unfit } from '../../../model/memory/server.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';

/** The field for this member's key. Every member repeats it, so that it outlasts the restart of any agent. */
export function machineHandoverReport({ mem, nowMs }: Context): Pick<KornakCapabilities, 'handedOver'> {
  const known = mem.machineHandover;
  return known !== undefined && nowMs - known.sinceMs < LIMITS.machineHandoverMs ? { handedOver: known.term } : {};
}

/** Defined once the fault has lasted long enough, unless the cluster has recently had such a handover. */
export function machineFault(ctx: Context): Unfit | undefined {
  const { fault } = ctx.obs.postgres.health.server;
  if (fault?.kind !== 'machine' || ctx.primary === undefined) return undefined;
  if (fault.lastMs - fault.sinceMs < Math.max(ctx.config.healthTimeoutMs, LIMITS.machineFaultMs)) return undefined;
  if (machineHandoverReport(ctx).handedOver !== undefined) return undefined;
  const why = `every new session fails: ${fault.why}`;
  return { kind: 'failing', why, canShutDown: true, check: 'sessions', isMachineFault: true };
}
