// Stops the cluster for an operation, such as a restore, and starts it on the new data. core/stop has the writes that ask for this.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import {
  formerSystemIds,
  lastRestore,
  predatesRestore,
  type RestoreRun,
  stoppedProblem,
  stoppingFor,
  unfinishedRestore,
  UPGRADE,
} from '../../../model/restore.ts';
import { plannedStop } from '../../actions/planned-stop.ts';
import { releaseStep } from '../../actions/release.ts';
import { takeOverOf } from '../../actions/take-over.ts';
import { setAsideStep } from '../../actions/unrewindable.ts';
import { type Context, controlOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asWarning, type Ruling } from '../../context/ruling.ts';
import { boundMs } from '../../questions/election/grants.ts';
import { vacant } from '../../questions/election/vacant.ts';
import { localSystemId } from '../../questions/server/system-id.ts';
import { surelyWritesNothing } from '../../questions/server/writes-nothing.ts';

function causeOf({ member, kind }: RestoreRun): string {
  return kind === undefined
    ? `${member} is restoring the cluster`
    : `${member} is stopping the cluster for its ${kind}`;
}

/** Rule Q10. Replicas stop after the leader, so that they receive all of its WAL in case the restore is undone. */
export function stopServer(ctx: Context): Ruling | undefined {
  const run = stoppingFor(ctx);
  // I10: a primary that kept running would accept writes that the operation then discards.
  if (run === undefined || ctx.obs.postgres.postmaster === undefined) return undefined;
  if (ctx.leader !== undefined && ctx.leader.name !== ctx.me) return undefined;
  // A replica can only be upgraded if it has replayed all WAL, so the upgrade says when it stops.
  if (run.kind === UPGRADE && run.phase === 'stopping' && ctx.standby !== undefined && ctx.leader === undefined)
    return undefined;
  const why = causeOf(run);
  const steps = [
    ctx.obs.job === undefined
      ? plannedStop(ctx, { kind: 'stop', mode: 'fast', checkpointFirst: false, why })
      : ({ kind: 'cancelJob', why } as const),
  ];
  return { why: `${why}; stopping PostgreSQL`, steps, wakeInMs: LIMITS.paceMs };
}

/** Rule Q20. */
export function releaseLock(ctx: Context): Ruling | undefined {
  const run = stoppingFor(ctx);
  const term = ctx.held?.term ?? (ctx.leader?.name === ctx.me ? ctx.leader.term : undefined);
  if (run === undefined || term === undefined || !surelyWritesNothing(ctx)) return undefined;
  const control = controlOf(ctx);
  const text = `${ctx.me} is releasing the leader lock: ${causeOf(run)}`;
  return {
    why: text,
    level: 'DEBUG',
    steps: [releaseStep(ctx, term, control?.state === 'shut down' ? control.checkpointLsn : undefined)],
    events: [{ kind: 'leader.released', text, evidence: { reign: term } }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule Q25. A leader that cannot reach etcd does not see the request. It stops when this member's last grant expires. */
export function outlastGrant(ctx: Context): Ruling | undefined {
  const run = stoppingFor(ctx);
  if (run?.phase !== 'stopping' || boundMs(ctx) === 0) return undefined;
  // Clients are waiting, and no other leader can have outlasted this member's own term.
  if (run.kind === UPGRADE && ctx.view?.term.value?.name === ctx.me) return undefined;
  return {
    why: `${causeOf(run)}; waiting for a failsafe grant to expire`,
    wakeInMs: Math.min(boundMs(ctx), LIMITS.primaryQuietMs),
  };
}

/** Rule Q30. */
export function stayDown(ctx: Context): Ruling | undefined {
  const run = stoppingFor(ctx);
  // I10: without this rule, later ones would elect a leader that accepts writes while the operation replaces the data.
  if (run === undefined) return undefined;
  const problem = stoppedProblem(run);
  return { why: problem.message, problem, wakeInMs: LIMITS.primaryQuietMs };
}

/** Rule Q35. The hold is on the member's disk, so it also applies while the outcome of the upgrade is unknown. */
export function obeyHold({ obs, view }: Context): Ruling | undefined {
  const { data } = obs.postgres;
  if (data.kind !== 'unreadable' || data.hold === undefined) return undefined;
  const problem = data.hold === 'kept' ? HA_ERRORS.keptForUndo() : HA_ERRORS.heldForUpgrade();
  const isEndingSoon = view?.restore?.value?.run !== undefined;
  return { why: problem.message, problem, wakeInMs: isEndingSoon ? LIMITS.paceMs : LIMITS.primaryQuietMs };
}

/** An upgrade that was rolled back commits nothing, and starts the data that the cluster had. */
function isDataToStart(ctx: Context, view: ClusterView, timeline: number): boolean {
  const { data } = ctx.obs.postgres;
  if (timeline !== view.term.value?.timeline) return false;
  if (unfinishedRestore(view)?.kind !== UPGRADE) return timeline === lastRestore(view)?.timeline;
  return data.kind === 'cluster' && !data.standbySignal && data.control.systemId === view.initialize.value;
}

function runToStart({ view, obs, leader, paused }: Context): RestoreRun | undefined {
  const run = view && unfinishedRestore(view);
  return run?.phase === 'starting' && !paused && leader === undefined && obs.lease.kind === 'none' ? run : undefined;
}

/** Rule Q40. Only this member has the restored data, so no election is needed. Rule D10 then starts it on its own timeline. */
export function acquireLock(ctx: Context): Ruling | undefined {
  const { view } = ctx;
  const control = controlOf(ctx);
  const run = runToStart(ctx);
  if (view === undefined || run === undefined || control?.state !== 'shut down') return undefined;
  const timeline = control.checkpointTimeline;
  if (!isDataToStart(ctx, view, timeline)) return undefined;
  const isUpgrade = run.kind === UPGRADE;
  const text = `${ctx.me} has ${isUpgrade ? 'ended the stop for its upgrade' : 'the restored data'} and is acquiring the leader lock`;
  return {
    why: text,
    level: 'DEBUG',
    steps: [{ kind: 'takeKey', takeOver: { ...takeOverOf(ctx, view), timeline } }],
    // Failures of the replaced data must not delay the start.
    memory: {
      holdOffMs: 0,
      startTries: 0,
      reclone: undefined,
      recorded: undefined,
      ...(isUpgrade && { syncNamesSet: undefined }),
    },
    events: [{ kind: 'leader.acquired', text }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule Q50. The cluster was restored from another cluster's backup, so this member's data cannot be rewound. */
export function replaceData(ctx: Context): Ruling | undefined {
  const replaced = formerSystemIds(ctx.view && lastRestore(ctx.view));
  if (!replaced.some((id) => id === localSystemId(ctx)) || ctx.paused) return undefined;
  const why = 'the cluster has changed its major version, or was restored from the backup of another cluster';
  if (ctx.obs.postgres.postmaster !== undefined) {
    const steps = [plannedStop(ctx, { kind: 'stop', mode: 'fast', checkpointFirst: false, why })];
    return { why: `${why}; stopping PostgreSQL`, steps, wakeInMs: LIMITS.paceMs };
  }
  const isStandbyCluster = ctx.config.standbyCluster !== undefined;
  if (isStandbyCluster && ctx.held !== undefined) {
    const steps = [releaseStep(ctx, ctx.held.term, undefined)];
    return { why: `${why}; releasing the leader lock`, steps, wakeInMs: LIMITS.paceMs };
  }
  if ((ctx.leader === undefined && !isStandbyCluster) || ctx.nowMs < ctx.mem.holdOffMs)
    return { why: `${why}; waiting to clone it`, wakeInMs: LIMITS.primaryQuietMs };
  return {
    why: `${why}; moving aside the data directory to clone it`,
    steps: [setAsideStep(ctx, { work: 'diverged' }, 'moveAside')],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule V37. Even a manual failover is refused, because it would bring back the discarded transactions and lose all later ones. */
export function stayReplica(ctx: Context): Ruling | undefined {
  const it = vacant(ctx);
  // I10: without this rule, this member could win an election, and accept writes on the data that the restore replaced.
  if (it === undefined || !predatesRestore(it.view, it.standby.timeline)) return undefined;
  const values = { timeline: it.standby.timeline, restored: lastRestore(it.view)?.timeline ?? 0 };
  return { ...asWarning(HA_ERRORS.dataPredatesRestore(values)), wakeInMs: LIMITS.primaryQuietMs };
}
