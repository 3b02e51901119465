// Decides what a member does in maintenance mode, in which no role changes automatically. The leader writes a
// maintenance marker to etcd, disarms its guard, and holds the leader lock on a lease that nothing enforces (ADR 12).
// Y10 to Y50 precede the fencing rules, and handle every server that may accept writes. Y55 to Y80 leave the others
// unchanged.
import { HA_ERRORS } from '../../../../errors/ha.ts';
import type { Problem } from '../../../../errors/problem.ts';
import { whoLedSince } from '../../../election/remembered.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import { JOB_KINDS, jobHas } from '../../../model/job-kinds.ts';
import type { Step } from '../../../model/plan.ts';
import { restartOutcome } from '../../actions/answers.ts';
import { releaseStep } from '../../actions/release.ts';
import { syncOfPrimary, takeOverOf } from '../../actions/take-over.ts';
import { type Context, memberOf } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';
import { namedInPause } from '../../questions/election/named-in-pause.ts';
import { UNKNOWN_MAP } from '../../questions/lease/failsafe.ts';
import { adoptedLeaseMs } from '../../questions/lease/lease-length.ts';
import { isSystemId, localSystemId } from '../../questions/server/system-id.ts';
import { surelyWritesNothing } from '../../questions/server/writes-nothing.ts';

function withSteps(why: string, steps: readonly Step[]): Ruling {
  return { why: `PAUSE: ${why}`, steps, wakeInMs: LIMITS.paceMs };
}

/** If the pause file cannot be written, that is retried only every other cycle, so that it does not block other work. */
function lacksNote({ obs }: Context): boolean {
  return !obs.postgres.pauseNoted && obs.undone !== 'notePause';
}

/** The steps that must succeed, in this order, before the guard is disarmed. */
function markSteps(ctx: Context, view: ClusterView): readonly Step[] {
  const note: readonly Step[] = lacksNote(ctx) ? [{ kind: 'notePause', paused: true }] : [];
  if (ctx.mark !== undefined && ctx.mark.term === view.term.revision) return note;
  return [
    ...note,
    {
      kind: 'markUnguarded',
      systemId: localSystemId(ctx) ?? '',
      termRevision: view.term.revision,
      configRevision: view.config.revision,
    },
  ];
}

/** Rule Y10. The marker is written before the guard is disarmed, so that other members know that this primary is not fenced. */
export function disarmGuard(ctx: Context): Ruling | undefined {
  const { held, view, obs } = ctx;
  if (!ctx.paused || view === undefined || held === undefined) return undefined;
  // An unanswered request to arm may have reached the guard late. A standby leader needed no marker until an operator promoted it.
  const isKnown = ctx.mark !== undefined || !ctx.mayWrite || ctx.mem.standbyLedMs === undefined;
  if (held.unguarded && obs.guard.kind !== 'armed' && isKnown) return undefined;
  if (ctx.leader?.term !== held.term || obs.postgres.postmaster === undefined) return undefined;
  return {
    // I9: without the marker first, a replica could take over when the lease ends, beside a primary that nothing stops.
    ...withSteps('writing the maintenance marker and disarming the guard', [
      ...markSteps(ctx, view),
      { kind: 'standDown' },
    ]),
    level: 'DEBUG',
    events: [
      {
        kind: 'cluster.paused',
        text: `maintenance mode is on: ${ctx.me} remains the leader, and its guard is disarmed`,
      },
    ],
  };
}

/** Rule Y15. */
export function exitAgent(ctx: Context): Ruling | undefined {
  if (!ctx.paused || !ctx.obs.requests.some((request) => request.kind === 'shutdown')) return undefined;
  // The guard would resume a primary that has been replaced, so F30 kills it first.
  if (ctx.obs.suspendedSinceMs !== undefined) return undefined;
  const why = 'shutting down the agent without stopping PostgreSQL or releasing the leader lock';
  const { job } = ctx.obs;
  // A job cannot outlive the agent, so it must end first.
  if (job !== undefined) return undefined;
  return { why: `PAUSE: ${why}`, steps: [{ kind: 'exit', code: 0, why: `maintenance mode: ${why}` }] };
}

/** A ruling without steps. */
function idle(why: string): Ruling {
  return { why: `PAUSE: ${why}`, wakeInMs: LIMITS.primaryQuietMs };
}

function failing(problem: Problem): Ruling {
  return { ...idle(problem.message), level: 'ERROR', problem };
}

/** No later rule runs for such a member, so pending requests are refused here with the reason. */
function refusing({ obs, mem }: Context, problem: Problem): Ruling {
  const steps = obs.requests
    .filter(({ kind, id }) => kind !== 'shutdown' && id !== mem.restart?.requestId)
    .map(
      ({ id }) => ({ kind: 'answer', requestId: id, ok: false, text: `${problem.message}; ${problem.hint}` }) as const,
    );
  return { ...failing(problem), steps };
}

function isForeign(ctx: Context, view: ClusterView): boolean {
  const theirs = view.initialize.value;
  return isSystemId(theirs) && localSystemId(ctx) !== theirs;
}

/** Rule Y20. */
export function reportForeignData(ctx: Context): Ruling | undefined {
  if (!ctx.paused || ctx.view === undefined || localSystemId(ctx) === undefined || !isForeign(ctx, ctx.view))
    return undefined;
  const problem = HA_ERRORS.foreignDataInPause({
    local: localSystemId(ctx) ?? '',
    expected: ctx.view.initialize.value ?? '',
  });
  if (ctx.held === undefined) return refusing(ctx, problem);
  return { ...failing(problem), steps: [releaseStep(ctx, ctx.held.term, undefined)], wakeInMs: LIMITS.paceMs };
}

/** Rule Y25. In maintenance mode, losing the leader lock does not cancel a promotion or a restart. */
export function awaitJob(ctx: Context): Ruling | undefined {
  const { job } = ctx.obs;
  if (!ctx.paused || job === undefined || ctx.held !== undefined || !jobHas(job.job, 'needsLease')) return undefined;
  return idle(JOB_KINDS[job.job.kind].activity);
}

/** A primary in maintenance mode that holds no lease. One that has lost a guarded lease is fenced as usual. */
function primaryWithoutLease(ctx: Context): ClusterView | undefined {
  const { view, obs } = ctx;
  if (!ctx.paused || view === undefined || !ctx.mayWrite || obs.lease.kind !== 'none') return undefined;
  return view;
}

/** Rule Y28. A primary may run without the leader lock for a long time in maintenance mode, so a restart request is answered here. */
export function reportRestart(ctx: Context): Ruling | undefined {
  return ctx.paused && primaryWithoutLease(ctx) !== undefined ? restartOutcome(ctx) : undefined;
}

/** Rule Y30. The previous agent's guard stays armed until the marker exists. If a later term has begun, the guard keeps its deadline. */
export function disarmPreviousGuard(ctx: Context): Ruling | undefined {
  const view = primaryWithoutLease(ctx);
  if (view === undefined || ctx.obs.guard.kind !== 'armed' || view.term.value?.name !== ctx.me) return undefined;
  if (ctx.leader !== undefined) return undefined;
  return withSteps('writing the maintenance marker and disarming the guard of the previous agent', [
    ...markSteps(ctx, view),
    { kind: 'standDown' },
  ]);
}

/** Rule Y35. Every unguarded primary gets a maintenance marker, whether or not it is the leader. */
export function writeMarker(ctx: Context): Ruling | undefined {
  const view = primaryWithoutLease(ctx);
  if (view === undefined || ctx.primary === undefined || ctx.obs.guard.kind === 'armed') return undefined;
  const steps = markSteps(ctx, view);
  if (steps.length === 0) return undefined;
  return withSteps('PostgreSQL is running as an unguarded primary; writing the maintenance marker', steps);
}

/** Rule Y40. */
export function resumeLease(ctx: Context): Ruling | undefined {
  const { leader } = ctx;
  if (primaryWithoutLease(ctx) === undefined || leader?.name !== ctx.me || leader.leaseId === undefined)
    return undefined;
  if (ctx.primary === undefined || ctx.obs.guard.kind === 'armed') return undefined;
  const { term, leaseId } = leader;
  const ttlMs = adoptedLeaseMs(ctx);
  return {
    ...withSteps('PostgreSQL is the primary and this member holds the leader lock; resuming the lease', [
      { kind: 'adoptKey', term, leaseId, ttlMs, deadlineMs: ctx.nowMs + ttlMs, unguarded: true },
    ]),
    memory: { failsafe: UNKNOWN_MAP },
  };
}

/** A requested candidate, or the last leader if it is still running as primary, has precedence. */
function whyAnotherMemberFirst(ctx: Context, view: ClusterView): string | undefined {
  const named = namedInPause(view);
  if (named !== undefined && named !== ctx.me && memberOf(ctx, named) !== undefined)
    return `${named} is the requested candidate`;
  const last = view.term.value?.name;
  if (last === undefined || last === ctx.me || !isMarked(view, last)) return undefined;
  const data = memberOf(ctx, last)?.data;
  return data?.role === 'primary' && data.state === 'running'
    ? `${last} was the last leader and is running as primary`
    : undefined;
}

/** A member that was promoted in this primary's place may have acknowledged commits. Only an operator may discard them. */
function replacedProblem({ me }: Context, view: ClusterView, timeline: number): Problem | undefined {
  const successor = namedInPause(view) === me ? undefined : whoLedSince(me, view, timeline);
  return successor === undefined ? undefined : HA_ERRORS.replacedPrimaryInPause({ successor, member: me });
}

function isMarked({ unguarded }: ClusterView, name: string): boolean {
  return unguarded.some((mark) => mark.name === name);
}

/** Rule Y45. The server has remained a primary, or an operator promoted it. No other member is known to have its recent commits. */
export function acquireLock(ctx: Context): Ruling | undefined {
  const view = primaryWithoutLease(ctx);
  if (view === undefined || ctx.primary === undefined || ctx.leader !== undefined) return undefined;
  if (ctx.obs.guard.kind === 'armed') return undefined;
  const first = whyAnotherMemberFirst(ctx, view);
  if (first !== undefined) return idle(`running as primary without the leader lock: ${first}`);
  const replaced = replacedProblem(ctx, view, ctx.primary.timeline);
  if (replaced !== undefined) return failing(replaced);
  return {
    ...withSteps('the cluster has no leader and PostgreSQL is running as primary; acquiring the leader lock', [
      { kind: 'takeKey', takeOver: { ...takeOverOf(ctx, view), sync: syncOfPrimary(ctx, view), unguarded: true } },
    ]),
    level: 'DEBUG',
    events: [
      {
        kind: 'leader.acquired',
        text: `${ctx.me} is acquiring the leader lock in maintenance mode because it is running as primary`,
      },
    ],
  };
}

/** The lease is held, and its leader key is not known to be gone. */
function isStillLeader({ held, view, leader }: Context): boolean {
  if (held === undefined) return false;
  return view === undefined || view.revision < held.term || leader?.term === held.term;
}

function parallelNotice(ctx: Context, leader: string, problem: Problem): Pick<Ruling, 'events' | 'memory'> {
  if (ctx.mem.pause.parallelOf === leader) return {};
  return {
    memory: { pause: { ...ctx.mem.pause, parallelOf: leader } },
    events: [{ kind: 'pause.noticed', text: problem.message, level: 'ERROR', problem }],
  };
}

/** Rule Y50. */
export function stayPrimary(ctx: Context): Ruling | undefined {
  const { lease, guard } = ctx.obs;
  // I9: without this rule, F30 would kill a primary that has no lease in maintenance mode.
  if (!ctx.paused || !ctx.mayWrite || lease.kind === 'lost' || guard.kind === 'armed' || isStillLeader(ctx))
    return undefined;
  if (ctx.view === undefined) return idle('etcd is unreachable; continuing to run as primary');
  const { leader } = ctx;
  if (leader === undefined || leader.name === ctx.me)
    return idle('continuing to run as primary until the leader lock is acquired again');
  const problem = HA_ERRORS.twoPrimariesInPause({ member: ctx.me, leader: leader.name });
  return { ...refusing(ctx, problem), level: 'DEBUG', ...parallelNotice(ctx, leader.name, problem) };
}

/** Rule Y55. */
export function waitForEtcd(ctx: Context): Ruling | undefined {
  if (!ctx.paused || ctx.view !== undefined) return undefined;
  return { ...idle('etcd is unreachable'), level: 'WARNING' };
}

/** Rule Y60. */
export function notePause(ctx: Context): Ruling | undefined {
  if (!ctx.paused || ctx.view === undefined || !lacksNote(ctx)) return undefined;
  return withSteps('maintenance mode is on; recording it in the state directory', [
    { kind: 'notePause', paused: true },
  ]);
}

/** An operator stopped PostgreSQL, so it stays down, unless a restart or a reinitialization was requested from this agent. */
function isLeftAlone({ paused, mem, obs }: Context): boolean {
  const isOurs = mem.pause.downByUs || mem.switchover !== undefined || mem.restart !== undefined;
  const isAsked = mem.reclone?.cause === 'reinitialize' || obs.requests.some(({ kind }) => kind === 'restart');
  return paused && obs.postgres.postmaster === undefined && !isOurs && !isAsked;
}

/** Rule Y65. */
export function releaseStopped(ctx: Context): Ruling | undefined {
  if (!isLeftAlone(ctx) || ctx.view === undefined) return undefined;
  const term = ctx.held?.term ?? (ctx.leader?.name === ctx.me ? ctx.leader.term : undefined);
  if (term === undefined) return undefined;
  if (!surelyWritesNothing(ctx)) return idle('the postmaster is gone; waiting for its remaining processes to exit');
  return {
    ...withSteps('PostgreSQL is not running; releasing the leader lock', [releaseStep(ctx, term, undefined)]),
    level: 'DEBUG',
    events: [
      {
        kind: 'leader.released',
        text: `${ctx.me} is releasing the leader lock: PostgreSQL was stopped in maintenance mode`,
      },
    ],
  };
}

/** Rule Y70. The server was a primary in this term and is a standby now, so an operator demoted it. */
export function releaseDemoted(ctx: Context): Ruling | undefined {
  const { held } = ctx;
  if (!ctx.paused || held === undefined || ctx.standby === undefined || ctx.mem.servingTerm !== held.term)
    return undefined;
  return {
    ...withSteps('PostgreSQL was demoted by hand; releasing the leader lock', [releaseStep(ctx, held.term, undefined)]),
    level: 'DEBUG',
    events: [
      { kind: 'leader.released', text: `${ctx.me} is releasing the leader lock: PostgreSQL was demoted by hand` },
    ],
  };
}

/** Rule Y75. */
export function leaveDown(ctx: Context): Ruling | undefined {
  if (!isLeftAlone(ctx)) return undefined;
  const { kind } = ctx.obs.postgres.data;
  return idle(
    kind === 'cluster'
      ? 'PostgreSQL is not running and is not started automatically'
      : `the data directory is ${kind} and is left unchanged`,
  );
}

/** Rule Y80. */
export function holdNoElection(ctx: Context): Ruling | undefined {
  // I9: an operator may have stopped the primary on purpose. Without this rule, the standbys would stop their WAL
  // receivers and vote. V46 prevents the promotion.
  if (!ctx.paused || ctx.standby === undefined || ctx.leader !== undefined || ctx.held !== undefined) return undefined;
  if (ctx.view !== undefined && namedInPause(ctx.view) !== undefined) return undefined;
  return idle('the cluster has no leader; a replica is promoted only by a manual failover');
}
