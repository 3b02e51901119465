// Decides when the user's callbacks run. They follow the observed state, so a change is reported once, whatever caused it.
import { changed } from '../../basics/changed.ts';
import type { CallbackCall, CallbackRole, CallbacksCalled } from '../../model/callback.ts';
import type { PostmasterId } from '../../model/local-postgres.ts';
import type { Context } from '../context/context.ts';
import { leadsStandby } from '../context/standby-cluster.ts';

export interface CallbacksDue {
  readonly calls: readonly CallbackCall[];
  readonly reported: CallbacksCalled;
}

function isSame(a: PostmasterId | undefined, b: PostmasterId | undefined): boolean {
  return a?.pid === b?.pid && a?.startTicks === b?.startTicks;
}

function leads(role: CallbackRole | undefined): boolean {
  return role === 'primary' || role === 'standby_leader';
}

/** The role to report. Undefined while it is unknown or about to change. */
function roleNow(ctx: Context): CallbackRole | undefined {
  if (ctx.obs.job?.job.kind === 'bootstrap') return undefined;
  if (ctx.primary !== undefined) return ctx.held !== undefined || ctx.paused ? 'primary' : undefined;
  if (ctx.standby === undefined) return undefined;
  if (ctx.held === undefined) return 'replica';
  // A standby that holds the leader lock is about to be promoted, except in a standby cluster.
  return leadsStandby(ctx) ? 'standby_leader' : undefined;
}

function isShuttingDown(ctx: Context): boolean {
  return ctx.obs.requests.some((request) => request.kind === 'shutdown');
}

/** The agent has stopped or fenced a server that was reported as running, and is not restarting it. */
function afterStop(ctx: Context, reported: CallbacksCalled): CallbacksDue | undefined {
  const { ended, postgres } = ctx.obs;
  if (reported.server === undefined || postgres.postmaster !== undefined) return undefined;
  const isStopped = ended?.job.kind === 'stop' && ended.outcome.kind === 'done';
  const isFenced = ctx.obs.lease.kind === 'lost';
  if (!isStopped && !isFenced) return undefined;
  const role = leads(reported.role) && !isShuttingDown(ctx) ? 'demoted' : (reported.role ?? 'replica');
  return { calls: [{ action: 'on_stop', role }], reported: { role, server: undefined, restarting: false } };
}

/**
 * The member lost leadership without an on_stop. Anything that follows the leader, such as a virtual IP address, must
 * be moved away.
 */
function afterLoss(ctx: Context, reported: CallbacksCalled): CallbacksDue | undefined {
  if (!leads(reported.role) || ctx.held !== undefined || ctx.paused || ctx.obs.job !== undefined) return undefined;
  if (ctx.obs.postgres.postmaster !== undefined) return undefined;
  return {
    calls: [{ action: 'on_role_change', role: 'demoted' }],
    reported: { role: 'demoted', server: undefined, restarting: false },
  };
}

function afterStart(ctx: Context, reported: CallbacksCalled): CallbacksDue | undefined {
  const server = ctx.obs.postgres.postmaster;
  const role = roleNow(ctx);
  if (role === undefined || server === undefined) return undefined;
  const isNew = !isSame(server, reported.server);
  if (!isNew && role === reported.role) return undefined;
  const now: CallbacksCalled = { role, server, restarting: false };
  if (reported.role === undefined) return { calls: [{ action: 'on_start', role }], reported: now };
  if (role !== reported.role) return { calls: [{ action: 'on_role_change', role }], reported: now };
  return { calls: [{ action: reported.restarting ? 'on_restart' : 'on_start', role }], reported: now };
}

/** A restart is running or has just succeeded. A failed restart is reported like any other stop. */
function isRestarting({ obs }: Context, before: boolean): boolean {
  if (obs.job?.job.kind === 'restart') return true;
  if (obs.ended?.job.kind === 'restart') return obs.ended.outcome.kind === 'done';
  return before;
}

/** Patroni's on_start, on_restart, on_stop and on_role_change. on_reload is called by the reload itself. */
export function callbacksDue(ctx: Context): CallbacksDue {
  const before = ctx.mem.callbacks;
  const reported = changed(before, { restarting: isRestarting(ctx, before.restarting) });
  if (reported.restarting && ctx.obs.job !== undefined) return { calls: [], reported };
  const due = afterStop(ctx, reported) ?? afterLoss(ctx, reported) ?? afterStart(ctx, reported);
  if (due !== undefined) return due;
  // Until the stop job has ended, it is not known whether the agent stopped the server.
  const isGone = ctx.obs.postgres.postmaster === undefined && ctx.obs.job?.job.kind !== 'stop';
  return { calls: [], reported: isGone ? changed(reported, { server: undefined }) : reported };
}
