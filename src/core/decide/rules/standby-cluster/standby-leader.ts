// Decides what the leader of a standby cluster does, and converts a cluster to or from one. That leader replicates from
// a remote cluster and accepts no writes. The other members follow it.
import { isDemotedForSwitch } from '../../../model/cluster-switch.ts';
import type { StandbyStatus } from '../../../model/local-postgres.ts';
import type { Memory } from '../../../model/memory.ts';
import { sameUpstream } from '../../../topology/upstream.ts';
import { resumePausedReplay } from '../../actions/paused-replay.ts';
import { plannedStop } from '../../actions/planned-stop.ts';
import { releaseStep } from '../../actions/release.ts';
import { hasNewSettings, settingsGiven, settingsWith } from '../../actions/settings.ts';
import type { Context, HeldLease } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { type Ruling, startJob } from '../../context/ruling.ts';
import { leadsStandby, remoteText, remoteToFollow } from '../../context/standby-cluster.ts';
import { surelyWritesNothing } from '../../questions/server/writes-nothing.ts';
import { dueOf } from '../../questions/switchover/due.ts';
import { chooseSuccessor } from '../../questions/switchover/successor.ts';
import { failsafeTask } from '../../tasks/failsafe-task.ts';
import { slotTask, statusTask } from '../../tasks/slot-tasks.ts';
import { levelOfTasks, type Task } from '../../tasks/task.ts';

interface StandbyLeader {
  readonly held: HeldLease;
  readonly standby: StandbyStatus;
}

/** Rule C10. Stops the primary, after which no commit is acknowledged here. It keeps the leader lock. */
export function demote(ctx: Context): Ruling | undefined {
  if (ctx.config.standbyCluster === undefined || ctx.paused || ctx.held === undefined || ctx.primary === undefined)
    return undefined;
  if (ctx.mem.switchover !== undefined) return undefined;
  const why = 'standby_cluster is configured; stopping PostgreSQL to follow the remote cluster';
  if (ctx.obs.job !== undefined)
    return { why, steps: [{ kind: 'cancelJob', why: 'the cluster is being demoted' }], wakeInMs: LIMITS.paceMs };
  const job = { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'demote-cluster', asStandby: true } as const;
  return {
    why,
    steps: [plannedStop(ctx, job)],
    events: [
      {
        kind: 'cluster.demoted',
        text: `demoting ${ctx.me}: ${ctx.obs.self.scope} is now a standby cluster`,
        evidence: { timeline: ctx.primary.timeline },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule C15. A standby need not be killed when the lease is lost, so the guard is disarmed. */
export function standDown(ctx: Context): Ruling | undefined {
  const { held, mem } = ctx;
  if (!leadsStandby(ctx) || held?.unguarded !== false || ctx.paused || ctx.obs.job !== undefined) return undefined;
  // The lock may already be released. Nothing changes until that is known.
  if (!surelyWritesNothing(ctx) || mem.switchover?.releasedMs !== undefined) return undefined;
  return {
    why: 'the standby leader is read-only; disarming the guard',
    steps: [{ kind: 'standDown' }],
    memory: { servingTerm: undefined, switchover: undefined },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Cancelling a switchover between clusters relies on this: a term that is older than the permission to promote never promotes. */
function isTermOver({ config, mem, view, held }: Context): boolean {
  if (config.standbyCluster !== undefined || held === undefined) return false;
  const record = view?.clusterSwitch;
  return mem.standbyLedMs !== undefined || (record?.value?.phase === 'promoting' && held.term < record.revision);
}

/**
 * Rule C20. Roles do not change automatically in maintenance mode, so the standby leader keeps its term until the cluster is
 * resumed.
 */
export function awaitResume(ctx: Context): Ruling | undefined {
  if (!ctx.paused || !isTermOver(ctx) || ctx.standby === undefined) return undefined;
  return {
    why: 'PAUSE: standby_cluster was removed from the configuration; promotion waits until the cluster is resumed',
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/**
 * Rule C25. The cluster is no longer a standby cluster. The promotion needs a new term, with a guard, an unused timeline and the
 * current /sync.
 */
export function endTerm(ctx: Context): Ruling | undefined {
  const { held } = ctx;
  if (!isTermOver(ctx) || held === undefined || ctx.standby === undefined) return undefined;
  return {
    why: 'standby_cluster was removed from the configuration; releasing the leader lock to elect a primary',
    level: 'DEBUG',
    steps: [releaseStep(ctx, held.term, undefined)],
    events: [
      {
        kind: 'leader.released',
        text: `standby_cluster was removed from the configuration; ${ctx.me} is releasing the leader lock to elect a primary`,
        evidence: { reign: held.term },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

function standbyLeader(ctx: Context): StandbyLeader | undefined {
  if (!leadsStandby(ctx) || ctx.held === undefined || ctx.standby === undefined) return undefined;
  return { held: ctx.held, standby: ctx.standby };
}

/**
 * Rule C30. A standby leader accepts no writes, so releasing the lock loses nothing. The candidate continues from the same
 * source.
 */
export function handOver(ctx: Context): Ruling | undefined {
  const it = standbyLeader(ctx);
  const request = ctx.view?.failover.value;
  if (it === undefined || request === undefined || ctx.view === undefined || dueOf(ctx, request) !== 'now')
    return undefined;
  const successor = chooseSuccessor(ctx, request);
  if (successor.kind !== 'found') return undefined;
  const { name: candidate } = successor;
  // An election without a named candidate could be won in any site.
  if (request.site !== undefined && request.candidate === undefined)
    return {
      why: `switchover to ${candidate}: recording the candidate before releasing the standby leader lock`,
      steps: [{ kind: 'writeFailover', value: { ...request, candidate }, revision: ctx.view.failover.revision }],
      wakeInMs: LIMITS.paceMs,
    };
  const { term } = it.held;
  const times = { shutdownLsn: undefined, stoppedMs: undefined, releasedMs: ctx.nowMs };
  return {
    why: `switchover to ${candidate}: releasing the standby leader lock`,
    level: 'DEBUG',
    steps: [releaseStep(ctx, term, undefined)],
    memory: { switchover: { term, revision: ctx.view.failover.revision, candidate, ...times } },
    events: [
      { kind: 'switchover.started', text: `switchover from ${ctx.me} to ${candidate}`, evidence: { candidate } },
      {
        kind: 'leader.released',
        text: `${ctx.me} is releasing the leader lock for a switchover to ${candidate}`,
        evidence: { reign: term },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule C40. */
export function followRemote(ctx: Context): Ruling | undefined {
  const it = standbyLeader(ctx);
  if (it === undefined) return undefined;
  const target = remoteToFollow(ctx);
  const { receiver } = it.standby;
  // The slot setting may not have taken effect, and without the slot the remote cluster retains no WAL for this member.
  const usesSlot = receiver === undefined || receiver.slot === target?.slot;
  const isGiven = ctx.mem.remoteGiven === remoteText(target) && usesSlot;
  if (isGiven && sameUpstream(it.standby.upstream, target?.upstream)) return undefined;
  if (ctx.nowMs < ctx.mem.holdOffMs)
    return { why: 'could not change the upstream; waiting to retry', wakeInMs: ctx.mem.holdOffMs - ctx.nowMs };
  const where = target?.member ?? (isDemotedForSwitch(ctx.view) ? 'no upstream' : 'the archive');
  return {
    why: `following ${where} as the standby leader`,
    level: 'DEBUG',
    steps: [startJob(ctx, { kind: 'follow', follow: target, settings: settingsWith(ctx, undefined) }, LIMITS.followMs)],
    memory: { ...settingsGiven(ctx), role: 'replica', remoteGiven: remoteText(target) },
    events: [{ kind: 'member.following', text: `${ctx.me} is the standby leader and is now following ${where}` }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule C45. */
export function resumeReplay(ctx: Context): Ruling | undefined {
  const it = standbyLeader(ctx);
  return it && resumePausedReplay(ctx, it.standby);
}

/** Rule C50. */
export function applyConfig(ctx: Context): Ruling | undefined {
  if (standbyLeader(ctx) === undefined || !hasNewSettings(ctx)) return undefined;
  const callback = { action: 'on_reload', role: 'standby_leader' } as const;
  return {
    why: 'applying the changed configuration',
    steps: [{ kind: 'applySettings', settings: settingsWith(ctx, undefined), callback }],
    memory: settingsGiven(ctx),
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/** Rule C60. After a failed connection, a standby waits several seconds before it retries. A reload ends that wait. */
export function retryConnection(ctx: Context): Ruling | undefined {
  const it = standbyLeader(ctx);
  if (it === undefined || it.standby.receiverRuns || it.standby.upstream === undefined) return undefined;
  if (ctx.nowMs - ctx.mem.nudgedMs < LIMITS.nudgeRemoteMs) return undefined;
  return {
    why: `not connected to ${remoteToFollow(ctx)?.member}; reloading PostgreSQL to retry now`,
    level: 'DEBUG',
    steps: [{ kind: 'applySettings', settings: settingsWith(ctx, undefined) }],
    memory: { nudgedMs: ctx.nowMs },
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/** WAL now comes from the remote cluster, so this cluster's former synchronous standbys no longer matter. */
function isFollowing(ctx: Context, { receiver, replayedAll }: StandbyStatus): boolean {
  if (isDemotedForSwitch(ctx.view)) return false;
  return receiver?.status === 'streaming' || (remoteToFollow(ctx) === undefined && replayedAll);
}

/**
 * A standby cluster has no synchronous commits. Until it follows the remote cluster, /sync still says which members may
 * take over.
 */
function forgetSync(ctx: Context, { held, standby }: StandbyLeader): Task | undefined {
  const sync = ctx.view?.sync;
  if (sync?.value.leader === undefined || !isFollowing(ctx, standby)) return undefined;
  return {
    why: 'deleting /sync, because a standby cluster has no synchronous standbys',
    level: 'DEBUG',
    steps: [{ kind: 'deleteSync', term: held.term, revision: sync.revision }],
    events: [
      { kind: 'sync.changed', text: 'a standby cluster has no synchronous standbys', evidence: { voters: null } },
    ],
  };
}

const TASKS: readonly ((ctx: Context, it: StandbyLeader) => Task | undefined)[] = [
  forgetSync,
  (ctx) => statusTask(ctx),
  (ctx, { held }) => failsafeTask({ ctx, held }),
  // Last, so that a slot that cannot be dropped blocks nothing else.
  (ctx) => slotTask(ctx, false),
];

/** Rule C70. */
export function upkeep(ctx: Context): Ruling | undefined {
  const it = standbyLeader(ctx);
  if (it === undefined || ctx.view === undefined || ctx.view.revision < it.held.term) return undefined;
  const tasks = TASKS.map((task) => task(ctx, it)).filter((task) => task !== undefined);
  if (tasks.length === 0) return undefined;
  return {
    why: tasks.map((task) => task.why).join('; '),
    level: levelOfTasks(tasks),
    steps: tasks.flatMap((task) => task.steps),
    memory: tasks.reduce<Partial<Memory>>((all, task) => ({ ...all, ...task.memory }), {}),
    events: tasks.flatMap((task) => task.events ?? []),
    wakeInMs: tasks.some((task) => task.soon === true) ? LIMITS.paceMs : LIMITS.primaryQuietMs,
  };
}

/** Rule C90. */
export function stayLeader(ctx: Context): Ruling | undefined {
  if (!leadsStandby(ctx) || ctx.obs.postgres.postmaster === undefined) return undefined;
  if (ctx.standby === undefined)
    return {
      why: 'this member is the standby leader; waiting for PostgreSQL to accept connections',
      wakeInMs: LIMITS.primaryQuietMs,
    };
  if (isDemotedForSwitch(ctx.view))
    return {
      why: 'demoted for a switchover to another cluster; waiting for "kornakctl switchover --to-cluster" to finish',
      wakeInMs: LIMITS.primaryQuietMs,
    };
  return { why: `no action. I am (${ctx.me}), the standby leader with the lock`, wakeInMs: LIMITS.primaryQuietMs };
}
