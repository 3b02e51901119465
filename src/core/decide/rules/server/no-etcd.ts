// Decides what a member does while etcd is unreachable. A primary continues while its lease or its failsafe grants
// last, and no election is held. U30 always matches then, so no later rule is asked.
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { settingsWith } from '../../actions/settings.ts';
import { type Context, controlOf, type HeldLease, isTagged } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asDebug, type Ruling, startJob } from '../../context/ruling.ts';
import { isStandbyClusterTerm } from '../../context/standby-cluster.ts';
import { watchdogLacks } from '../../questions/lease/watchdog.ts';
import { storageBarsStart } from '../../questions/server/unfit.ts';
import { announcedSlotTask } from '../../tasks/slot-tasks.ts';

/** An agent that has just started has had no response from etcd yet. That is not an outage. */
function isOutage({ mem, nowMs }: Context): boolean {
  return nowMs - (mem.silentSinceMs ?? nowMs) >= LIMITS.silentMs;
}

function basisOf({ failsafeSinceMs, unconfirmed = [] }: HeldLease): string {
  if (failsafeSinceMs === undefined) return 'while the leader lease is valid';
  return unconfirmed.length === 0
    ? 'in failsafe mode (all members confirmed)'
    : `in failsafe mode while the last grants are valid (waiting for ${unconfirmed.join(', ')})`;
}

/** Rule U10. */
export function stayPrimary(ctx: Context): Ruling | undefined {
  if (ctx.view !== undefined || ctx.held === undefined || ctx.primary === undefined) return undefined;
  const why = `etcd is unreachable; continuing as primary ${basisOf(ctx.held)}`;
  const { steps = [], memory = {} } = announcedSlotTask(ctx) ?? {};
  return { why, level: isOutage(ctx) ? 'WARNING' : undefined, steps, memory, wakeInMs: LIMITS.primaryQuietMs };
}

/**
 * It was a standby when it stopped, so the upstream in its configuration is safe to keep. No upstream is configured
 * while a vote may exist: it is removed before each vote, and written again only after the vote is withdrawn
 * (docs/adr/0014).
 */
function wasStandby(ctx: Context): boolean {
  const { data } = ctx.obs.postgres;
  if (data.kind !== 'cluster' || !data.standbySignal || isTagged(ctx, ctx.me, 'nostream')) return false;
  const { state } = data.control;
  return state === 'shut down in recovery' || state === 'in archive recovery';
}

/**
 * The `synchronous_standby_names` to use when /sync cannot be read: the last value seen, which is consistent with /sync
 * and with any write in flight. null if unknown, as after a switchover, which may have added successors to /sync that
 * are not in it.
 */
function namesWithoutEtcd({ config, mem }: Context): string | undefined | null {
  const { syncNamesSeen: seen, switchover } = mem;
  if (seen === undefined || (switchover !== undefined && (seen !== '' || config.synchronousMode !== 'off')))
    return null;
  return seen === '' ? undefined : seen;
}

/** The switchover candidate has the lock, may have it, or is still within its time to receive all WAL. */
function mayBeHandedOver({ mem: { switchover }, nowMs }: Context): boolean {
  if (switchover === undefined) return false;
  const { releasedMs, stoppedMs } = switchover;
  return releasedMs !== undefined || nowMs - (stoppedMs ?? nowMs) <= LIMITS.handOverMs;
}

/**
 * Rule U15. In failsafe mode an outage can last hours. Only a revocation can take the lock while the lease or the grants are valid,
 * and commits then wait for standbys that have stopped streaming.
 */
export function restartPrimary(ctx: Context): Ruling | undefined {
  const { held, mem, nowMs } = ctx;
  if (ctx.view !== undefined || held === undefined || mem.servingTerm !== held.term) return undefined;
  if (isStandbyClusterTerm(ctx) || ctx.obs.unsettled.has('release')) return undefined;
  if (watchdogLacks(ctx) !== undefined || storageBarsStart(ctx) !== undefined) return undefined;
  if (controlOf(ctx) === undefined || nowMs < mem.holdOffMs || mayBeHandedOver(ctx)) return undefined;
  const syncNames = namesWithoutEtcd(ctx);
  if (syncNames === null) return undefined;
  const job = { kind: 'startPrimary', settings: settingsWith(ctx, syncNames) } as const;
  const problem = REPLICATION_ERRORS.primaryDownWithoutEtcd();
  return {
    ...asDebug(problem),
    steps: [startJob(ctx, job, Math.max(ctx.config.primaryStartTimeoutMs, LIMITS.takeUpMs))],
    memory: { switchover: undefined },
    events: [
      { kind: 'postgres.crashed', text: problem.message, level: 'ERROR', problem, evidence: { reign: held.term } },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule U20. Starts a standby, which serves reads and is ready when etcd returns. */
export function startReadOnly(ctx: Context): Ruling | undefined {
  const { postgres } = ctx.obs;
  if (ctx.view !== undefined || postgres.postmaster !== undefined || postgres.data.kind !== 'cluster') return undefined;
  if (ctx.nowMs < ctx.mem.holdOffMs || ctx.held !== undefined) return undefined;
  if (!isOutage(ctx)) return undefined;
  const keeps = wasStandby(ctx);
  const remoteName = ctx.config.standbyCluster?.applicationName;
  const how = keeps ? 'with its previous upstream' : 'without an upstream';
  const job = { kind: 'startStandby', follow: undefined, settings: settingsWith(ctx, undefined) } as const;
  return {
    why: `etcd is unreachable; starting PostgreSQL read-only ${how}`,
    level: 'WARNING',
    steps: [
      startJob(
        ctx,
        keeps ? { ...job, keepUpstream: true, ...(remoteName && { remoteName }) } : job,
        LIMITS.startStandbyMs,
      ),
    ],
    memory: { role: 'replica', startedFollowing: undefined },
  };
}

/** Rule U25. */
export function advanceSlots(ctx: Context): Ruling | undefined {
  const task = ctx.view === undefined ? announcedSlotTask(ctx) : undefined;
  if (task === undefined) return undefined;
  return { why: task.why, level: task.level, steps: task.steps, memory: task.memory, wakeInMs: LIMITS.primaryQuietMs };
}

/** Rule U30. */
export function waitForEtcd(ctx: Context): Ruling | undefined {
  if (ctx.view !== undefined) return undefined;
  if (!isOutage(ctx)) return { why: 'waiting for etcd to respond', wakeInMs: LIMITS.primaryQuietMs };
  return { why: 'etcd is unreachable', level: 'WARNING', wakeInMs: LIMITS.primaryQuietMs };
}
