// Decides what members do in a switchover between two clusters. kornakctl advances its record; see core/cluster-switch.
import { CLUSTER_SWITCH_ERRORS } from '../../../../errors/cluster-switch.ts';
import type { Problem } from '../../../../errors/problem.ts';
import { refusalDuringSwitch, switchOf } from '../../../model/cluster-switch.ts';
import { comparePositions, positionToText } from '../../../model/lsn.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asError, type Ruling, startJob } from '../../context/ruling.ts';
import { vacant, type Vacant } from '../../questions/election/vacant.ts';

/** Rule C05. A checkpoint now shortens the shutdown checkpoint, during which no client is served. */
export function checkpointFirst(ctx: Context): Ruling | undefined {
  const { view, mem } = ctx;
  if (view?.clusterSwitch?.value?.phase !== 'prepared' || view.failover.value !== undefined) return undefined;
  const { revision } = view.clusterSwitch;
  if (ctx.held === undefined || ctx.primary === undefined || ctx.paused) return undefined;
  if (ctx.obs.job !== undefined || mem.checkpointedFor?.revision === revision) return undefined;
  return {
    why: 'switchover to another cluster: running a checkpoint before stopping PostgreSQL',
    steps: [startJob(ctx, { kind: 'checkpoint', beforeStop: true }, LIMITS.checkpointFirstMs)],
    memory: { checkpointedFor: { revision, sinceMs: ctx.nowMs } },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Without a valid /config, an agent that has just started takes the role of its cluster from its own file. */
function mustStayStandby({ view }: Vacant): Problem | undefined {
  const { role, phase } = switchOf(view) ?? {};
  const isStandby = phase === (role === 'source' ? 'demoted' : 'prepared');
  return isStandby ? refusalDuringSwitch(view, 'become the primary') : undefined;
}

function isManualFailover({ me }: Context, { view: { failover } }: Vacant): boolean {
  return failover.value?.candidate === me && failover.value.leader === undefined;
}

/** Still applies when the switchover is done, because the new primary can fail before its replicas have caught up. */
function lacksWal(ctx: Context, it: Vacant): Problem | undefined {
  const record = switchOf(it.view);
  if (record?.role !== 'target' || record.final === undefined) return undefined;
  // A major upgrade starts again at timeline 1.
  if (record.systemId !== it.view.initialize.value) return undefined;
  if (record.phase !== 'promoting' && (record.phase !== 'done' || isManualFailover(ctx, it))) return undefined;
  const { timeline, receivedLsn, replayedLsn, hasUnreadableWal } = it.standby;
  const position = { timeline, lsn: hasUnreadableWal === true ? replayedLsn : receivedLsn };
  if (comparePositions(position, record.final) >= 0) return undefined;
  const { source, final } = record;
  return CLUSTER_SWITCH_ERRORS.lacksWal({ source, position: positionToText(position), final: positionToText(final) });
}

/** Rule V38. */
export function stayReplica(ctx: Context): Ruling | undefined {
  if (switchOf(ctx.view) === undefined || ctx.config.standbyCluster !== undefined) return undefined;
  const it = vacant(ctx);
  const problem = it && (mustStayStandby(it) ?? lacksWal(ctx, it));
  return problem && { ...asError(problem), wakeInMs: LIMITS.primaryQuietMs };
}
