// Decides on restarts: those that an operator requests or schedules, and those that a fault or an index rebuild needs.
// The leader keeps its lease while it restarts, so there is no failover unless the restart fails.
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { JOB_KINDS, jobHas } from '../../../model/job-kinds.ts';
import type { RestartWish, ScheduledRestart } from '../../../model/restart.ts';
import { serverVersionFrom } from '../../../settings/server-version.ts';
import { answer, restartOutcome } from '../../actions/answers.ts';
import { endLeavingSync, leaveSyncFirst, leavingDelayMs } from '../../actions/leave-sync.ts';
import { awaitedVoters, stopPatience } from '../../actions/planned-stop.ts';
import { releaseStep } from '../../actions/release.ts';
import { settingsGiven, settingsWith, syncNamesOfTerm } from '../../actions/settings.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asDebug, asError, type EventDraft, type Ruling, startJob } from '../../context/ruling.ts';
import { leadsStandby, remoteText } from '../../context/standby-cluster.ts';
import { suspected } from '../../questions/election/suspicion.ts';
import { betterOff } from '../../questions/members/could-lead.ts';
import { upstreamForStart } from '../../questions/replica/unchecked-wal.ts';
import { failingSessions, missingVolume, needsRestart } from '../../questions/server/own-fitness.ts';
import { awaitsSettings, requestedRestart, type RestartRequest } from '../../questions/server/restart-request.ts';
import { rejectedAgent } from '../../questions/server/unfit.ts';

/** Rule T10. */
export function reportOutcome(ctx: Context): Ruling | undefined {
  return restartOutcome(ctx);
}

/** Rule T20. */
export function schedule(ctx: Context): Ruling | undefined {
  const request = ctx.obs.requests.find(({ kind }) => kind === 'scheduleRestart');
  if (request?.kind !== 'scheduleRestart') return undefined;
  if (ctx.config.paused) return answer(request.id, false, "Can't schedule restart in the paused state");
  if (ctx.mem.scheduledRestart !== undefined) return answer(request.id, false, 'Another restart is already scheduled');
  const { wish, at, atMs } = request;
  const serverStartedAt = (ctx.primary ?? ctx.standby)?.startedAt;
  const scheduledRestart: ScheduledRestart = { wish, at, atMs, serverStartedAt };
  return answer(request.id, true, 'Restart scheduled', { scheduledRestart });
}

/** Rule T30. */
export function unschedule(ctx: Context): Ruling | undefined {
  const request = ctx.obs.requests.find(({ kind }) => kind === 'cancelRestart');
  if (request === undefined) return undefined;
  return ctx.mem.scheduledRestart === undefined
    ? answer(request.id, false, 'no restarts are scheduled')
    : answer(request.id, true, 'scheduled restart deleted', { scheduledRestart: undefined });
}

function roleNow(ctx: Context): RestartWish['role'] {
  if (ctx.primary !== undefined) return 'primary';
  return leadsStandby(ctx) ? 'standby_leader' : 'replica';
}

/** The first restart condition that is not met, if any. */
function unmet(ctx: Context, wish: RestartWish): string | undefined {
  const sql = ctx.primary ?? ctx.standby;
  const role = roleNow(ctx);
  if (wish.role !== undefined && (sql === undefined || wish.role !== role)) return `this member is not a ${wish.role}`;
  if (wish.postgresVersion !== undefined) {
    const below = serverVersionFrom(wish.postgresVersion) ?? 0;
    if (sql === undefined || sql.serverVersion >= below)
      return `the PostgreSQL version is not below ${wish.postgresVersion}`;
  }
  return wish.restartPending === true && ctx.mem.pendingRestart === undefined ? 'no restart is pending' : undefined;
}

function objection(ctx: Context, request: RestartRequest): string | undefined {
  const { job, postgres } = ctx.obs;
  if (ctx.mem.restart !== undefined) return 'restart already in progress';
  // A change of the upstream is a brief reload that the operator cannot foresee, so the request waits for it.
  if (job?.job.kind === 'follow') return undefined;
  if (job !== undefined && !jobHas(job.job, 'background'))
    return `${JOB_KINDS[job.job.kind].activity} already in progress`;
  if (postgres.data.kind !== 'cluster') return 'there is no PostgreSQL cluster to restart';
  if (awaitsSettings(ctx, request.wish)) return undefined;
  if (unmet(ctx, request.wish) !== undefined) return 'restart conditions are not satisfied';
  return postgres.postmaster !== undefined && postgres.starting ? 'postgres is still starting' : undefined;
}

/** Rule T40. */
export function refuseRestart(ctx: Context): Ruling | undefined {
  for (const request of ctx.obs.requests) {
    // The request that started the running restart is answered when it ends.
    if (request.kind !== 'restart' || request.id === ctx.mem.restart?.requestId) continue;
    const why = missingVolume(ctx) ?? objection(ctx, request);
    if (why !== undefined) return answer(request.id, false, why);
  }
  return undefined;
}

function startWithinMs(ctx: Context, wish: RestartWish): number {
  const ofReplica = ctx.held === undefined ? ctx.obs.self.startTimeoutMs : undefined;
  return wish.timeoutMs ?? ofReplica ?? Math.max(ctx.config.primaryStartTimeoutMs, LIMITS.takeUpMs);
}

/** Lets a synchronous standby leave /sync. If the leader fails meanwhile, cancels the restart, because the election needs its vote. */
function awaitReplacement(ctx: Context, requestId: number | undefined): Ruling | undefined {
  const leaving = leaveSyncFirst(ctx, 'restart');
  if (leaving === undefined || suspected(ctx) === undefined) return leaving;
  const why = 'leader election already in progress';
  if (requestId !== undefined) return answer(requestId, false, why, endLeavingSync(ctx));
  const ruling = ctx.mem.scheduledRestart && dropped(ctx.mem.scheduledRestart, why);
  return ruling === undefined ? leaving : { ...ruling, memory: { ...ruling.memory, ...endLeavingSync(ctx) } };
}

/** A primary that rejects its agent keeps its lease, so a restart must be possible for it too. */
function runsAsPrimary(ctx: Context): boolean {
  return ctx.primary !== undefined || (ctx.mem.role === 'primary' && rejectedAgent(ctx) !== undefined);
}

/** Restarts PostgreSQL in its current role: as primary under the lease, otherwise as a standby. */
function begin(ctx: Context, wish: RestartWish, requestId: number | undefined): Ruling | undefined {
  const isPrimary = runsAsPrimary(ctx);
  // Other rules fence a primary that lacks the lock, and promote a standby that holds it.
  if (isPrimary !== (ctx.held !== undefined) && !leadsStandby(ctx)) return undefined;
  if (ctx.obs.job !== undefined) {
    const why = 'restart: cancelling the running job first';
    return { why, steps: [{ kind: 'cancelJob', why: 'PostgreSQL is being restarted' }], wakeInMs: LIMITS.paceMs };
  }
  const leaving = isPrimary ? undefined : awaitReplacement(ctx, requestId);
  if (leaving !== undefined) return leaving;
  const syncNames = isPrimary ? syncNamesOfTerm(ctx) : undefined;
  const follow = isPrimary ? undefined : upstreamForStart(ctx);
  const withinMs = startWithinMs(ctx, wish);
  const patience = stopPatience(ctx);
  const settings = settingsWith(ctx, syncNames);
  const awaits = awaitedVoters(ctx, LIMITS.handOverMs);
  const job = { kind: 'restart', role: isPrimary ? 'primary' : 'standby', follow, settings, awaits } as const;
  const text = `restarting PostgreSQL as ${requestId === undefined ? 'scheduled' : 'requested'}`;
  const events: readonly EventDraft[] = [{ kind: 'restart.started', text, evidence: { startWithinMs: withinMs } }];
  return {
    why: text,
    level: 'DEBUG',
    steps: [
      startJob(ctx, { ...job, patience, startWithinMs: withinMs }, patience.idleMs + patience.totalMs + withinMs),
    ],
    memory: {
      ...settingsGiven(ctx),
      ...(isPrimary
        ? { syncNamesSet: syncNames, syncMark: undefined }
        : { startedFollowing: follow?.member, remoteGiven: remoteText(follow) }),
      restart: { requestId, outcome: undefined },
      scheduledRestart: undefined,
      restartFailedTerm: undefined,
    },
    events,
    wakeInMs: LIMITS.paceMs,
  };
}

function dropped(planned: ScheduledRestart, why: string): Ruling {
  const text = `cancelled the restart scheduled for ${planned.at}: ${why}`;
  return {
    why: text,
    level: 'DEBUG',
    memory: { scheduledRestart: undefined },
    events: [{ kind: 'restart.dropped', text }],
    wakeInMs: 0,
  };
}

/** Rule T50. */
export function restartNow(ctx: Context): Ruling | undefined {
  const request = requestedRestart(ctx);
  if (request === undefined || ctx.mem.restart !== undefined || awaitsSettings(ctx, request.wish)) return undefined;
  return begin(ctx, request.wish, request.id);
}

/** How much of a scheduled restart's delay is explained by `awaitsSettings`. */
function settingsDelayMs({ mem: { settingsTest: test }, nowMs }: Context, lateMs: number): number {
  if (test === undefined) return 0;
  const untilMs = Math.min((test.endedMs ?? nowMs) + LIMITS.settingsLoadMs, test.sinceMs + LIMITS.settingsTestMs);
  return Math.max(0, untilMs - Math.max(test.sinceMs, nowMs - lateMs));
}

function isStale(ctx: Context, lateMs: number): boolean {
  return (
    lateMs - settingsDelayMs(ctx, lateMs) - leavingDelayMs(ctx) > LIMITS.staleScheduleLoops * ctx.config.loopWaitMs
  );
}

/** Rule T60. */
export function restartWhenDue(ctx: Context): Ruling | undefined {
  const planned = ctx.mem.scheduledRestart;
  const sql = ctx.primary ?? ctx.standby;
  if (planned === undefined || sql === undefined || ctx.mem.restart !== undefined) return undefined;
  const { serverStartedAt } = planned;
  if (serverStartedAt !== undefined && serverStartedAt !== sql.startedAt)
    return dropped(planned, 'PostgreSQL has been restarted since it was scheduled');
  const lateMs = ctx.obs.wallMs - planned.atMs;
  if (ctx.config.paused || lateMs < 0 || awaitsSettings(ctx, planned.wish)) return undefined;
  if (isStale(ctx, lateMs)) return dropped(planned, 'the scheduled time has passed');
  const why = unmet(ctx, planned.wish);
  return why === undefined ? begin(ctx, planned.wish, undefined) : dropped(planned, why);
}

/** A restart that no operator has asked for. A standby waits until there is a leader, because an election may need its vote. */
function beginUnasked(ctx: Context): Ruling | undefined {
  const mayBegin = ctx.mem.restart === undefined && ctx.leader !== undefined && ctx.mem.suspicion === undefined;
  return mayBegin ? begin(ctx, {}, undefined) : undefined;
}

/** Rule T65. */
export function restartFailing(ctx: Context): Ruling | undefined {
  const ruling = needsRestart(ctx) ? beginUnasked(ctx) : undefined;
  if (ruling?.memory?.restart === undefined) return ruling;
  const problem = REPLICATION_ERRORS.sharedMemoryLost({ detail: failingSessions(ctx) ?? '' });
  return {
    ...ruling,
    ...asDebug(problem),
    memory: { ...ruling.memory, restartAgainMs: ctx.nowMs + LIMITS.restartAgainMs },
    events: [{ kind: 'restart.started', text: problem.message, level: 'ERROR', problem }],
  };
}

const GATE_RESTARTS = {
  stopWorkers: 'restarting PostgreSQL without subscriptions and scheduled jobs until the indexes are rebuilt',
  startWorkers: 'restarting PostgreSQL to allow subscriptions and scheduled jobs again',
};

/** Rule T67. Stops or starts the subscriptions and schedulers, which must not write before the indexes are rebuilt. */
export function restartForGate(ctx: Context): Ruling | undefined {
  const { obs, mem, nowMs } = ctx;
  const step = obs.postgres.fitness?.gate;
  if (step === undefined || step === 'check' || (ctx.primary ?? ctx.standby) === undefined) return undefined;
  if (mem.gateRestart?.step === step && nowMs - mem.gateRestart.atMs < LIMITS.holdOffMaxMs) return undefined;
  // I12: without these restarts, subscriptions would write to indexes that are not rebuilt yet, or stay stopped after
  // the rebuild.
  const ruling = beginUnasked(ctx);
  if (ruling?.memory?.restart === undefined) return ruling;
  const text = GATE_RESTARTS[step];
  const memory = { ...ruling.memory, gateRestart: { step, atMs: nowMs } };
  return { ...ruling, why: text, memory, events: [{ kind: 'restart.started', text }] };
}

/** Rule T70. The leader's restart timed out. A member that can serve now is preferred to one that may recover later. */
export function releaseAfterFailure(ctx: Context): Ruling | undefined {
  const { held, mem, obs } = ctx;
  if (held === undefined || ctx.primary !== undefined || mem.restartFailedTerm !== held.term) return undefined;
  if (obs.job !== undefined || ctx.paused) return undefined;
  const other = betterOff(ctx, { kind: 'hung', why: 'its restart failed' })[0]?.name;
  if (other === undefined) return undefined;
  const problem = REPLICATION_ERRORS.restartFailed({ member: other });
  if (obs.postgres.postmaster !== undefined) {
    return {
      ...asError(problem),
      steps: [{ kind: 'fence', why: problem.message }],
      memory: { fencingSinceMs: mem.fencingSinceMs ?? ctx.nowMs },
      wakeInMs: LIMITS.paceMs,
    };
  }
  const text = `${ctx.me} is releasing the leader lock: ${problem.message}`;
  return {
    ...asDebug(problem),
    steps: [releaseStep(ctx, held.term, undefined)],
    memory: { standAsideUntilMs: ctx.nowMs + LIMITS.othersFirstMs },
    events: [{ kind: 'leader.released', text, level: 'ERROR', problem, evidence: { reign: held.term } }],
    wakeInMs: LIMITS.paceMs,
  };
}
