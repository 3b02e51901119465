// Decides whether to take over a PostgreSQL server that was running before any agent. It may be serving clients, so it
// is not killed for lacking a lease that it never had, and none of its standbys is promoted while it runs.
import type { Problem } from '../../../../errors/problem.ts';
import { REPLICATION_ERRORS } from '../../../../errors/replication.ts';
import type { ClusterView } from '../../../model/cluster.ts';
import { aloneNote, firstTakeOver } from '../../actions/take-over.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asError, type Ruling, withHint } from '../../context/ruling.ts';
import { watchdogLacks } from '../../questions/lease/watchdog.ts';
import { isSystemId, localSystemId } from '../../questions/server/system-id.ts';

function isUnmanaged({ obs, paused }: Context): boolean {
  const { self, postgres, lease, guard } = obs;
  const isThatOne = self.unmanagedPid !== undefined && self.unmanagedPid === postgres.postmaster?.pid;
  return isThatOne && !paused && lease.kind === 'none' && guard.kind !== 'armed';
}

/** No cluster with this name has been initialized, claimed or led. */
function isBlank({ initialize, term, leader, sync }: ClusterView): boolean {
  return leader === undefined && initialize.revision === 0 && term.revision === 0 && sync.revision === 0;
}

function objection(ctx: Context, view: ClusterView): Problem | undefined {
  const theirs = view.initialize.value;
  const isOther = theirs === '' || (isSystemId(theirs) && theirs !== (localSystemId(ctx) ?? theirs));
  if (isOther) return REPLICATION_ERRORS.takeoverWrongScope({ scope: ctx.obs.self.scope });
  if (!isBlank(view) || ctx.mem.lastConfig !== undefined) return undefined;
  if (ctx.config.standbyCluster !== undefined) return ctx.primary && REPLICATION_ERRORS.takeoverOfPrimary();
  const lack = watchdogLacks(ctx);
  if (ctx.primary !== undefined && lack !== undefined)
    return REPLICATION_ERRORS.takeoverNeedsWatchdog({ detail: lack });
  return ctx.standby && REPLICATION_ERRORS.takeoverOfStandby();
}

/** Rule F04. */
export function refuseServer(ctx: Context): Ruling | undefined {
  if (!isUnmanaged(ctx)) return undefined;
  const isStopped = ctx.mem.lastConfig === undefined && ctx.obs.requests.some(({ kind }) => kind === 'shutdown');
  if (isStopped) {
    const why = 'shutting down before taking over PostgreSQL; it was left running';
    return { why, steps: [{ kind: 'exit', code: 0, why }] };
  }
  const problem = ctx.view && objection(ctx, ctx.view);
  return problem && { ...asError(problem), steps: [{ kind: 'exit', code: 1, why: withHint(problem) }] };
}

/** Rule F05. */
export function waitBeforeTakeover(ctx: Context): Ruling | undefined {
  const { view, mem, obs } = ctx;
  if (!isUnmanaged(ctx) || mem.lastConfig !== undefined) return undefined;
  if (view !== undefined && !(isBlank(view) && obs.postgres.sql.kind === 'unknown')) return undefined;
  const who = view === undefined ? 'etcd' : 'it';
  return {
    why: `PostgreSQL was running before the agent started; leaving it unchanged until ${who} responds`,
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

/** Rule F06. */
export function takeOverPrimary(ctx: Context): Ruling | undefined {
  const { view, primary, config } = ctx;
  if (!isUnmanaged(ctx) || view === undefined || primary === undefined) return undefined;
  if (!isBlank(view) || config.standbyCluster !== undefined) return undefined;
  const takeOver = firstTakeOver(ctx, view, primary.timeline);
  const text = `${ctx.me} is taking over the running primary and acquiring the leader lock${aloneNote(ctx, takeOver)}`;
  return {
    why: 'found a running primary and no cluster in etcd; acquiring the first leader lock',
    level: 'DEBUG',
    steps: [{ kind: 'takeKey', takeOver }],
    events: [{ kind: 'leader.acquired', text }],
    wakeInMs: LIMITS.paceMs,
  };
}
