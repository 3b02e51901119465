// Decides what a member without usable data does: initialize the cluster, clone the leader, restore a backup, or wait.
import type { Problem } from '../../../../errors/problem.ts';
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { slotNameOf } from '../../../basics/slot-name.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import type { FollowTarget } from '../../../model/job.ts';
import { healing } from '../../actions/healing.ts';
import { leaveSyncForRepair } from '../../actions/leave-sync.ts';
import { releaseStep } from '../../actions/release.ts';
import { settingsGiven, settingsWith } from '../../actions/settings.ts';
import { aloneNote, firstTakeOver } from '../../actions/take-over.ts';
import { disposalOf, keepForOperator, setAsideStep } from '../../actions/unrewindable.ts';
import { missingConfigWrite } from '../../actions/write-config.ts';
import { type Context, isLeaderSource, isTagged } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asDebug, asError, asWarning, type Ruling, startJob, withHint } from '../../context/ruling.ts';
import { leadsStandby } from '../../context/standby-cluster.ts';
import { watchdogLacks } from '../../questions/lease/watchdog.ts';
import { isFailoverPossible } from '../../questions/members/could-lead.ts';
import { isVoter } from '../../questions/members/sync-standbys.ts';
import { cloneSource, copyMethods } from '../../questions/replica/clone-source.ts';
import { isSystemId } from '../../questions/server/system-id.ts';

function isMine(ctx: Context): boolean {
  return ctx.view?.initialize.value === '' && ctx.view.bootstrapper === ctx.me;
}

/** A cluster restored from a backup may be on a later timeline. No other member has that timeline. */
function firstLock(ctx: Context, view: ClusterView, timeline: number): Ruling {
  const takeOver = firstTakeOver(ctx, view, timeline);
  const text = `${ctx.me} initialized a new cluster and is acquiring the leader lock${aloneNote(ctx, takeOver)}`;
  return {
    why: 'initialized a new cluster; acquiring the leader lock',
    level: 'DEBUG',
    steps: [{ kind: 'takeKey', takeOver }],
    events: [{ kind: 'leader.acquired', text }],
    wakeInMs: LIMITS.paceMs,
  };
}

/**
 * Rule F07. Clients may have connected during post_bootstrap, so that server becomes the primary without a restart. No other member
 * can lead while this one holds /initialize, and the transaction for the lock compares that key.
 */
export function keepBootstrapServer(ctx: Context): Ruling | undefined {
  const { view, primary, obs } = ctx;
  const server = ctx.mem.bootstrapServer;
  if (server === undefined || server.pid !== obs.postgres.postmaster?.pid || obs.lease.kind !== 'none')
    return undefined;
  if (ctx.nowMs - server.sinceMs > LIMITS.firstLockMs || !isMine(ctx) || ctx.leader !== undefined) return undefined;
  if (view === undefined || primary === undefined)
    return { why: 'initialized a new cluster; waiting for PostgreSQL to respond', wakeInMs: LIMITS.paceMs };
  const lock = firstLock(ctx, view, primary.timeline);
  // The settings may have changed while the bootstrap was running.
  const apply = { kind: 'applySettings', settings: settingsWith(ctx, undefined) } as const;
  return missingConfigWrite(ctx) ?? { ...lock, steps: [apply, ...(lock.steps ?? [])], memory: settingsGiven(ctx) };
}

/** A read can fail for a moment, and waiting longer is still best if no other member could take over. */
function mayBecomeReadable(ctx: Context): boolean {
  const { mem, nowMs, config } = ctx;
  return nowMs - (mem.dataUnreadableMs ?? nowMs) < config.healthTimeoutMs || !isFailoverPossible(ctx);
}

/** Rule B05. A leader without data would otherwise block a failover for as long as a start may take. */
export function releaseLock(ctx: Context): Ruling | undefined {
  const { data, postmaster } = ctx.obs.postgres;
  if (ctx.held === undefined || postmaster !== undefined || ctx.view === undefined) return undefined;
  // A standby leader clones the remote cluster, as any other member in its place would have to.
  if (data.kind === 'empty' && leadsStandby(ctx)) return undefined;
  if (data.kind === 'unfinished' && leadsStandby(ctx)) return undefined;
  if (data.kind === 'cluster' || (data.kind === 'unreadable' && mayBecomeReadable(ctx))) return undefined;
  const problem = REPLICATION_ERRORS.leaderHasNoData({
    state: data.kind === 'foreign' ? 'not a PostgreSQL cluster' : data.kind,
  });
  return {
    ...asDebug(problem),
    steps: [releaseStep(ctx, ctx.held.term, undefined)],
    events: [
      {
        kind: 'leader.released',
        text: `${ctx.me} is releasing the leader lock: ${problem.message}`,
        level: 'ERROR',
        problem,
        evidence: { data: data.kind },
      },
    ],
    wakeInMs: LIMITS.paceMs,
  };
}

function refusal(ctx: Context): Problem | undefined {
  return ctx.view === undefined ? undefined : (refusalByEtcd(ctx, ctx.view) ?? refusalByData(ctx));
}

function refusalByEtcd(ctx: Context, { initialize, bootstrapper }: ClusterView): Problem | undefined {
  if (ctx.leader !== undefined) return REPLICATION_ERRORS.clusterHasLeader({ leader: ctx.leader.name });
  if (initialize.revision === 0) return undefined;
  if (initialize.value !== '')
    return REPLICATION_ERRORS.clusterExists({ systemId: initialize.value ?? 'unknown', scope: ctx.obs.self.scope });
  return bootstrapper === ctx.me
    ? undefined
    : REPLICATION_ERRORS.bootstrapInProgress({ member: bootstrapper ?? 'another member' });
}

function refusalByData(ctx: Context): Problem | undefined {
  const { data } = ctx.obs.postgres;
  if (data.kind === 'foreign') return REPLICATION_ERRORS.dataDirectoryNotEmpty({ detail: data.what });
  if (data.kind === 'cluster') return REPLICATION_ERRORS.dataDirectoryHasCluster();
  if (data.kind === 'unreadable') return REPLICATION_ERRORS.dataDirectoryUnreadable({ detail: data.why });
  return undefined;
}

/** Rule B10. Refuses `kornakctl bootstrap` when the cluster or local data already exists. */
export function refuseRequest(ctx: Context): Ruling | undefined {
  const request = ctx.obs.requests.find((item) => item.kind === 'bootstrap');
  if (request === undefined || ctx.view === undefined) return undefined;
  const isInProgress = isMine(ctx) || ctx.obs.postgres.data.kind === 'cluster';
  if (ctx.mem.bootstrapRequest === request.id && isInProgress) return undefined;
  const problem = refusal(ctx);
  if (problem === undefined) return undefined;
  return {
    why: `bootstrap refused: ${problem.message}`,
    problem,
    steps: [{ kind: 'answer', requestId: request.id, ok: false, text: withHint(problem) }],
    memory: { bootstrapRequest: undefined },
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule B20. */
export function reportRunning(ctx: Context): Ruling | undefined {
  const id = ctx.mem.bootstrapRequest;
  const serves = ctx.primary !== undefined || (leadsStandby(ctx) && ctx.standby !== undefined);
  if (id === undefined || !serves || ctx.held === undefined) return undefined;
  const text = `cluster ${ctx.obs.self.scope} is initialized; ${ctx.me} is the leader`;
  return {
    why: text,
    steps: [{ kind: 'answer', requestId: id, ok: true, text }],
    memory: { bootstrapRequest: undefined },
    wakeInMs: 0,
  };
}

/** An agent that exits during a bootstrap leaves its temporary server running. */
function endLeftServer(ctx: Context, work: string): Ruling {
  const why = `the previous agent left PostgreSQL running during an unfinished ${work}`;
  return {
    why: `${why}; stopping it`,
    steps: [startJob(ctx, { kind: 'stop', mode: 'immediate', checkpointFirst: false, why }, LIMITS.stopMs)],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule B30. Data from an interrupted bootstrap, clone or rewind is never started. By default it is moved aside, not deleted. */
export function setAsideUnfinished(ctx: Context): Ruling | undefined {
  const { data, postmaster } = ctx.obs.postgres;
  // I7: if it were started, such a directory could report a WAL position whose data it does not have.
  if (data.kind !== 'unfinished' || ctx.nowMs < ctx.mem.holdOffMs) return undefined;
  if (postmaster !== undefined) return endLeftServer(ctx, data.work);
  const disposal = data.work === 'rewind' ? disposalOf(ctx, 'failed') : 'moveAside';
  if (disposal === 'keep') return keepForOperator(ctx, 'failed', 'pg_rewind did not finish');
  return {
    why: `${disposal === 'remove' ? 'removing' : 'moving aside'} the data of an unfinished ${data.work}`,
    steps: [setAsideStep(ctx, { work: data.work }, disposal)],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule B40. */
export function abandonBootstrap(ctx: Context): Ruling | undefined {
  if (!isMine(ctx) || ctx.view === undefined || ctx.obs.postgres.data.kind !== 'empty' || !ctx.mem.bootstrapFailed)
    return undefined;
  const cancel = { kind: 'cancelInitialize', revision: ctx.view.initialize.revision } as const;
  const id = ctx.obs.requests.find((request) => request.kind === 'bootstrap')?.id;
  const problem = REPLICATION_ERRORS.bootstrapFailed();
  const text = withHint(problem);
  if (id === undefined) return { ...asError(problem), steps: [cancel, { kind: 'exit', code: 1, why: text }] };
  return {
    ...asError(problem),
    steps: [cancel, { kind: 'answer', requestId: id, ok: false, text }],
    memory: { bootstrapRequest: undefined },
  };
}

/** Rule B50. */
export function initializeCluster(ctx: Context): Ruling | undefined {
  if (!isMine(ctx) || ctx.obs.postgres.data.kind !== 'empty' || ctx.config.standbyCluster !== undefined)
    return undefined;
  return {
    why: 'initializing a new cluster',
    level: 'DEBUG',
    steps: [startJob(ctx, { kind: 'bootstrap', settings: settingsWith(ctx, undefined) }, LIMITS.cloneMs)],
    events: [{ kind: 'cluster.bootstrapped', text: `${ctx.me} is initializing the new cluster ${ctx.obs.self.scope}` }],
  };
}

/** Rule B55. Only this member has the new cluster's data, so it acquires the leader lock before it starts PostgreSQL. */
export function acquireFirstLock(ctx: Context): Ruling | undefined {
  const { data, postmaster } = ctx.obs.postgres;
  if (
    !isMine(ctx) ||
    ctx.view === undefined ||
    data.kind !== 'cluster' ||
    ctx.leader !== undefined ||
    ctx.held !== undefined
  )
    return undefined;
  if (postmaster !== undefined || data.control.state !== 'shut down') return undefined;
  return firstLock(ctx, ctx.view, data.control.checkpointTimeline);
}

function requestId(ctx: Context): number | undefined {
  return ctx.obs.requests.find((request) => request.kind === 'bootstrap')?.id ?? ctx.mem.bootstrapRequest;
}

/** The member that initializes a cluster becomes its leader, so it needs a working watchdog if one is required. */
function refuseFor(lack: string, asked: number | undefined): Ruling {
  const problem = REPLICATION_ERRORS.bootstrapNeedsWatchdog({ detail: lack });
  const steps =
    asked === undefined ? [] : [{ kind: 'answer', requestId: asked, ok: false, text: withHint(problem) } as const];
  return { ...asError(problem), steps, wakeInMs: LIMITS.primaryQuietMs };
}

/** Rule B60. */
export function raceToInitialize(ctx: Context): Ruling | undefined {
  const { view } = ctx;
  if (view === undefined || ctx.leader !== undefined || view.initialize.revision !== 0) return undefined;
  if (ctx.obs.postgres.data.kind !== 'empty') return undefined;
  const asked = requestId(ctx);
  if (asked === undefined && (!ctx.obs.self.mayBootstrap || isTagged(ctx, ctx.me, 'nofailover'))) return undefined;
  const lack = watchdogLacks(ctx);
  if (lack !== undefined) return refuseFor(lack, asked);
  return {
    why: 'the cluster does not exist yet; trying to acquire the /initialize key',
    steps: [{ kind: 'raceInitialize' }],
    memory: { bootstrapRequest: asked, bootstrapFailed: false },
    wakeInMs: LIMITS.paceMs,
  };
}

/** The data directory is empty, and another member is the leader. */
function isToClone({ obs, view, leader, me }: Context): boolean {
  return obs.postgres.data.kind === 'empty' && view !== undefined && leader !== undefined && leader.name !== me;
}

/**
 * Rule B65. An election assumes that a member in /sync still has the commits on its lost disk. A copy of another standby, or a
 * backup, may lack them.
 */
export function leaveSync(ctx: Context): Ruling | undefined {
  // I6: if it were cloned while /sync lists it, its vote could count although it lacks commits that it had confirmed.
  if (!isToClone(ctx) || !isVoter(ctx)) return undefined;
  return leaveSyncForRepair(ctx, 'the data directory is empty');
}

/** Whether /status lists this member's slot. It does not for a `nostream` member, or if another member keeps the slot. */
function isSlotReported(ctx: Context, view: ClusterView): boolean {
  return ctx.config.useSlots && Object.hasOwn(view.status.slots, slotNameOf(ctx.me));
}

/** Without a slot, the leader may remove WAL that is written during the copy. */
function awaitSlot(ctx: Context, leader: string, view: ClusterView): Ruling | undefined {
  const wantedMs = ctx.mem.cloneWantedMs ?? ctx.nowMs;
  const isThere = isSlotReported(ctx, view) || !ctx.config.useSlots || isTagged(ctx, ctx.me, 'nostream');
  if (isThere || ctx.nowMs - wantedMs >= LIMITS.slotWaitMs) return undefined;
  return {
    why: `waiting for ${leader} to create this member's replication slot`,
    memory: { cloneWantedMs: wantedMs },
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/** A replica method may succeed with a backup that is of no use: one from before a major upgrade, or one whose WAL is gone. */
function demands({ view, mem }: Context): { readonly systemId?: string; readonly skips?: number } {
  const systemId = view?.initialize.value;
  const skips = mem.reclone?.cause === 'reinitialize' ? 0 : mem.unprovenClones;
  return { ...(isSystemId(systemId) && { systemId }), ...(skips > 0 && { skips }) };
}

function startClone(ctx: Context, from: FollowTarget): Ruling {
  const how = ctx.mem.reclone?.fromLeader === true ? { byBasebackup: true } : {};
  return {
    why: `the data directory is empty; cloning from ${from.member}`,
    ...healing(
      ctx,
      'clone',
      ctx.mem.cloneTries + 1,
      ctx.mem.asideRefused ?? ctx.mem.reclone?.why ?? 'the data directory is empty',
    ),
    steps: [
      startJob(
        ctx,
        { kind: 'clone', from, settings: settingsWith(ctx, undefined), ...copyMethods(ctx), ...demands(ctx), ...how },
        LIMITS.cloneMs,
      ),
    ],
  };
}

/** Rule B70. */
export function clone(ctx: Context): Ruling | undefined {
  const { leader, view, mem } = ctx;
  if (!isToClone(ctx) || view === undefined || leader === undefined) return undefined;
  const from = cloneSource(ctx, leader.name);
  if (!isLeaderSource(ctx) || from === undefined)
    return {
      why: `waiting for leader ${leader.name} to accept connections before cloning`,
      wakeInMs: LIMITS.primaryQuietMs,
    };
  if (ctx.nowMs < mem.holdOffMs)
    return { why: 'the last clone failed; waiting to retry', wakeInMs: mem.holdOffMs - ctx.nowMs };
  return (
    awaitSlot(ctx, leader.name, view) ??
    startClone(ctx, isSlotReported(ctx, view) ? from : { ...from, slot: undefined })
  );
}

/**
 * Rule B75. The cluster has no leader, so a `no_leader` replica method fills the data directory. The member then starts as a standby,
 * and the usual election rules decide whether it may be promoted.
 */
export function restoreBackup(ctx: Context): Ruling | undefined {
  const { view, mem, obs } = ctx;
  if (view === undefined || ctx.leader !== undefined || obs.postgres.data.kind !== 'empty') return undefined;
  // If etcd has no system identifier, members that have data take precedence, however late they start.
  if (obs.self.restoresAlone !== true || !isSystemId(view.initialize.value)) return undefined;
  if (isVoter(ctx))
    return {
      ...asWarning(REPLICATION_ERRORS.restoreWouldLoseCommits()),
      wakeInMs: LIMITS.primaryQuietMs,
    };
  if (ctx.nowMs < mem.holdOffMs)
    return { why: 'the last restore failed; waiting to retry', wakeInMs: mem.holdOffMs - ctx.nowMs };
  return {
    why: 'the data directory is empty and the cluster has no leader; restoring from a backup',
    level: 'DEBUG',
    ...healing(
      ctx,
      'clone',
      mem.cloneTries + 1,
      'the data directory is empty and the cluster has no leader; restoring from a backup',
    ),
    steps: [
      startJob(
        ctx,
        {
          kind: 'clone',
          from: undefined,
          settings: settingsWith(ctx, undefined),
          ...copyMethods(ctx),
          ...demands(ctx),
        },
        LIMITS.cloneMs,
      ),
    ],
  };
}

/** A leader must promote or manage its running server, whatever it can read. */
function mayGoOn({ held, obs: { postgres } }: Context): boolean {
  const { data, postmaster } = postgres;
  return data.kind === 'cluster' || (data.kind === 'unreadable' && held !== undefined && postmaster !== undefined);
}

/** B30 acts when the delay after a failed job is over. */
function awaitSetAside({ mem, nowMs }: Context, work: string): Ruling {
  const wakeInMs = mem.holdOffMs - nowMs;
  if (mem.asideRefused !== undefined)
    return { ...asError(REPLICATION_ERRORS.cannotMoveAside({ work, detail: mem.asideRefused })), wakeInMs };
  return { why: `the last ${work} did not finish; waiting to clear the data directory`, wakeInMs };
}

/** Rule B80. */
export function waitForCluster(ctx: Context): Ruling | undefined {
  const { data } = ctx.obs.postgres;
  if (mayGoOn(ctx)) return undefined;
  if (data.kind === 'foreign') return asError(REPLICATION_ERRORS.dataDirectoryNotEmpty({ detail: data.what }));
  if (data.kind === 'unfinished') return awaitSetAside(ctx, data.work);
  if (data.kind === 'unreadable') return asError(REPLICATION_ERRORS.dataDirectoryUnreadable({ detail: data.why }));
  const who =
    ctx.view?.initialize.value === ''
      ? `${ctx.view.bootstrapper ?? 'another member'} to initialize the cluster`
      : 'a leader to clone from';
  const hint =
    ctx.view?.initialize.revision === 0 && !ctx.obs.self.mayBootstrap
      ? ' (there is no bootstrap section; run "kornakctl bootstrap" to create the cluster)'
      : '';
  return { why: `waiting for ${who}${hint}` };
}
