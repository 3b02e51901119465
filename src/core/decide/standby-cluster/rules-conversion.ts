// A server that ran before any agent of ours did. It has promised nothing and may serve people's clients: it is not killed for want of a
// lease that it never had, and a standby of it is not promoted beside it.
import type { ClusterView } from '../../model/cluster.ts';
import type { Context, Rule, Ruling } from '../context.ts';
import { LIMITS } from '../limits.ts';
import { isSystemId, localSystemId } from '../bootstrap/rules-identity.ts';
import { watchdogLacks } from '../lease/rules-watchdog.ts';
import { takeOverOf } from '../failover/take-over.ts';

function isUnmanaged({ obs, paused }: Context): boolean {
  const { self, postgres, lease, guard } = obs;
  const isThatOne = self.unmanagedPid !== undefined && self.unmanagedPid === postgres.postmaster?.pid;
  return isThatOne && !paused && lease.kind === 'none' && guard.kind !== 'armed';
}

/** Nobody has made, led or claimed a cluster of this name. */
function isBlank({ initialize, term, leader, sync }: ClusterView): boolean {
  return leader === undefined && initialize.revision === 0 && term.revision === 0 && sync.revision === 0;
}

function wait(ctx: Context): Ruling | undefined {
  const { view, mem, obs } = ctx;
  if (!isUnmanaged(ctx) || mem.lastConfig !== undefined) return undefined;
  if (view !== undefined && !(isBlank(view) && obs.postgres.sql.kind === 'unknown')) return undefined;
  const who = view === undefined ? 'the store' : 'it';
  return {
    why: `PostgreSQL ran before any agent did: left as it is until ${who} answers`,
    wakeInMs: LIMITS.primaryQuietMs,
  };
}

function leadOn(ctx: Context): Ruling | undefined {
  const { view, primary, config } = ctx;
  if (!isUnmanaged(ctx) || view === undefined || primary === undefined) return undefined;
  if (!isBlank(view) || config.standbyCluster !== undefined) return undefined;
  return {
    why: 'a primary runs, and the store knows no cluster: its first leader key is taken',
    steps: [{ kind: 'takeKey', takeOver: { ...takeOverOf(ctx, view), timeline: primary.timeline } }],
    events: [{ kind: 'leader.acquired', text: `${ctx.me} takes over the primary that runs` }],
    wakeInMs: LIMITS.paceMs,
  };
}

function objection(ctx: Context, view: ClusterView): string | undefined {
  const theirs = view.initialize.value;
  const isOther = theirs === '' || (isSystemId(theirs) && theirs !== (localSystemId(ctx) ?? theirs));
  if (isOther) return `${ctx.obs.self.scope} is another cluster in the store; correct scope`;
  if (!isBlank(view) || ctx.mem.lastConfig !== undefined) return undefined;
  if (ctx.config.standbyCluster !== undefined)
    return ctx.primary && 'it is a primary, and standby_cluster is configured';
  const lack = watchdogLacks(ctx);
  if (ctx.primary !== undefined && lack !== undefined) return `the watchdog is required and cannot be used: ${lack}`;
  return ctx.standby && 'it is a standby, and the store knows no cluster; start the agent of its primary first';
}

function refuse(ctx: Context): Ruling | undefined {
  if (!isUnmanaged(ctx)) return undefined;
  const isStopped = ctx.mem.lastConfig === undefined && ctx.obs.requests.some(({ kind }) => kind === 'shutdown');
  const reason = isStopped ? 'the agent is stopped' : ctx.view && objection(ctx, ctx.view);
  if (reason === undefined) return undefined;
  const why = `PostgreSQL is not taken over, and left running: ${reason}`;
  return { why, steps: [{ kind: 'exit', code: isStopped ? 0 : 1, why }] };
}

/** Asked before anything is fenced. */
export const CONVERSION_RULES: readonly Rule[] = [
  { id: 'F04', title: 'leave a server alone that no agent has run and that does not belong here', match: refuse },
  { id: 'F05', title: 'wait beside a server that no agent has run', match: wait },
  { id: 'F06', title: 'take the first key under a primary that no agent has run', match: leadOn },
];
