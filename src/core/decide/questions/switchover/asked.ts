import type { FailoverRequest } from '../../../model/cluster.ts';
import type { Context, HeldLease } from '../../context/context.ts';
import { leadsStandby } from '../../context/standby-cluster.ts';

/** A switchover or failover request, as the leader sees it. */
export interface Asked {
  readonly request: FailoverRequest;
  readonly revision: number;
  readonly held: HeldLease;
}

export function asked(ctx: Context): Asked | undefined {
  const request = ctx.view?.failover.value;
  if (request === undefined || ctx.view === undefined || ctx.held === undefined) return undefined;
  return { request, revision: ctx.view.failover.revision, held: ctx.held };
}

/** This member is serving as the primary or the standby leader. */
export function serves(ctx: Context): boolean {
  return ctx.primary !== undefined || (leadsStandby(ctx) && ctx.standby !== undefined);
}
