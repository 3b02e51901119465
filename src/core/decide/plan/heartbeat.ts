import { jobHas } from '../../model/job-kinds.ts';
import type { Plan, Step } from '../../model/plan.ts';
import type { Context } from '../context/context.ts';
import { unfitWithhold } from '../questions/lease/verdict.ts';

function stops(step: Step): boolean {
  return step.kind === 'releaseKey' || (step.kind === 'startJob' && jobHas(step.job, 'plannedStop'));
}

/** The state that the heartbeat announces. Without it, a planned stop would look like a crash to the standbys. */
export function heartbeatOf(ctx: Context, steps: readonly Step[]): Plan['heartbeat'] {
  const { obs, mem, held } = ctx;
  if (held !== undefined && !ctx.paused && unfitWithhold(ctx, held.term) !== undefined) return 'resigns';
  const isAsked = obs.requests.some(({ kind }) => kind === 'shutdown') || mem.switchover !== undefined;
  const isStopping = jobHas(obs.job?.job, 'plannedStop');
  return isAsked || isStopping || steps.some(stops) ? 'stopping' : 'leads';
}
