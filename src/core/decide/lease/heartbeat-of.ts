import { jobHas } from '../../model/job-kinds.ts';
import type { Plan, Step } from '../../model/plan.ts';
import type { Context } from '../context.ts';
import { unfitWithhold } from './verdict.ts';

function stops(step: Step): boolean {
  return step.kind === 'releaseKey' || (step.kind === 'startJob' && jobHas(step.job, 'plannedStop'));
}

/** What the heartbeat says: a stop on purpose looks like a death to everybody who streams from here. */
export function heartbeatOf(ctx: Context, steps: readonly Step[]): Plan['heartbeat'] {
  const { obs, mem, held } = ctx;
  if (held !== undefined && !ctx.paused && unfitWithhold(ctx, held.term) !== undefined) return 'resigns';
  const isAsked = obs.requests.some(({ kind }) => kind === 'shutdown') || mem.switchover !== undefined;
  const isAtIt = jobHas(obs.job?.job, 'plannedStop');
  return isAsked || isAtIt || steps.some(stops) ? 'stopping' : 'leads';
}
