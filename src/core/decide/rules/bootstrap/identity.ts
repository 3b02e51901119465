// Decides whether this agent can manage the local data as part of this cluster, and writes a missing /initialize or
// /config.
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import { missingConfigWrite } from '../../actions/write-config.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asError, type Ruling, startJob, withHint } from '../../context/ruling.ts';
import { isSystemId, localSystemId } from '../../questions/server/system-id.ts';

/** This cluster name has never had a leader, and has no other members. */
function isUnusedName({ view, me, leader, held }: Context): boolean {
  if (view === undefined || leader !== undefined || held !== undefined) return false;
  const hasPast = [view.term, view.history, view.sync].some(({ revision }) => revision !== 0);
  return !hasPast && view.status.optime === undefined && view.members.every(({ name }) => name === me);
}

/** Data that cannot be started must not keep the cluster name claimed: the operator may replace them with a new cluster. */
function withdrawal(ctx: Context): NonNullable<Ruling['steps']> {
  const claim = ctx.view?.initialize;
  if (claim?.value === undefined || claim.value !== localSystemId(ctx) || !isUnusedName(ctx)) return [];
  return [{ kind: 'cancelInitialize', revision: claim.revision }];
}

/**
 * Rule G05. PostgreSQL rejects the configured password, so the agent cannot manage it. An agent that has logged in before keeps
 * running, because the password is probably being changed.
 */
export function exitOnRefusedLogin(ctx: Context): Ruling | undefined {
  const why = ctx.mem.loginRefused;
  if (why === undefined || ctx.held !== undefined) return undefined;
  const startedByUs = ctx.mem.startTries > 0 && ctx.obs.postgres.postmaster !== undefined;
  if (!startedByUs) return { why, level: 'ERROR', steps: [...withdrawal(ctx), { kind: 'exit', code: 1, why }] };
  const stop = { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'the agent cannot log in' } as const;
  return { why, level: 'ERROR', steps: [startJob(ctx, stop, LIMITS.stopMs)], wakeInMs: LIMITS.paceMs };
}

/** Rule G10. */
export function refuseForeignData(ctx: Context): Ruling | undefined {
  const mine = localSystemId(ctx);
  const theirs = ctx.view?.initialize.value;
  if (mine === undefined || !isSystemId(theirs) || mine === theirs) return undefined;
  const problem = REPLICATION_ERRORS.systemIdMismatch({ local: mine, scope: ctx.obs.self.scope, expected: theirs });
  return { ...asError(problem), steps: [{ kind: 'exit', code: 1, why: withHint(problem) }] };
}

/** The new cluster was started as a standby before its first term began. From then on it is treated like any other. */
function hasOutgrownBootstrap(ctx: Context): boolean {
  const { data, postmaster } = ctx.obs.postgres;
  if (ctx.view?.bootstrapper !== ctx.me || data.kind !== 'cluster') return false;
  return postmaster !== undefined || data.control.state !== 'shut down';
}

/** A fresh copy of the remote cluster. The future standby leader acquires the leader lock first. */
function isNewCopy({ config, obs }: Context): boolean {
  return config.standbyCluster !== undefined && obs.postgres.postmaster === undefined;
}

function hasFirstStartFailed(ctx: Context): boolean {
  const { lastError, sql } = ctx.obs.postgres;
  return lastError !== undefined && sql.kind !== 'seen' && isUnusedName(ctx);
}

/** Rule G20. Writes a missing system identifier to etcd. The leader does this, or any member with data if there is no leader. */
export function writeSystemId(ctx: Context): Ruling | undefined {
  const mine = localSystemId(ctx);
  if (ctx.view === undefined || mine === undefined || isSystemId(ctx.view.initialize.value)) return undefined;
  const isBootstrapping = ctx.view.initialize.value === '';
  const isFree = !isBootstrapping || (hasOutgrownBootstrap(ctx) && !isNewCopy(ctx));
  const mayReport = ctx.held !== undefined || (ctx.leader === undefined && isFree);
  if (!mayReport || hasFirstStartFailed(ctx)) return undefined;
  return {
    why: 'writing the system identifier to /initialize',
    steps: [{ kind: 'setInitialize', systemId: mine, revision: ctx.view.initialize.revision }],
    wakeInMs: LIMITS.paceMs,
  };
}

/** Rule G20. A start that only ran out of time may still succeed, so the server must be gone. */
export function releaseName(ctx: Context): Ruling | undefined {
  const steps = hasFirstStartFailed(ctx) && ctx.obs.postgres.postmaster === undefined ? withdrawal(ctx) : [];
  if (steps.length === 0) return undefined;
  const why = 'PostgreSQL failed to start; releasing the cluster name in etcd';
  return { why, level: 'ERROR', steps, wakeInMs: LIMITS.paceMs };
}

/** Rule G30. */
export function writeConfig(ctx: Context): Ruling | undefined {
  return missingConfigWrite(ctx);
}
