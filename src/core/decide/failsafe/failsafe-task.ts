import type { Task, Leading } from '../leader/leading.ts';
import { failsafeWanted, sameFailsafe } from './failsafe.ts';

/** A member may lead from the moment on in which it may be in the map: it is asked from then on as well. */
export function failsafeTask({ ctx, held }: Pick<Leading, 'ctx' | 'held'>): Task | undefined {
  // Whom the promises that carry the lead do not bind must not come to lead meanwhile.
  if (ctx.view === undefined || held.failsafeSinceMs !== undefined) return undefined;
  const { value: stored, revision } = ctx.view.failsafe;
  const wanted = ctx.config.failsafeMode ? failsafeWanted(ctx, ctx.view) : undefined;
  const isSettled = !ctx.obs.unsettled.has('failsafe');
  const isAsWanted = wanted === undefined ? revision === 0 : stored !== undefined && sameFailsafe(stored, wanted);
  if (isAsWanted && isSettled) return undefined;
  return {
    why: `/failsafe: ${wanted === undefined ? 'deleted' : Object.keys(wanted).join(', ')}`,
    steps: [{ kind: 'writeFailsafe', term: held.term, value: wanted, revision }],
    memory: { failsafe: { ...ctx.mem.failsafe, asked: { ...ctx.mem.failsafe.asked, ...wanted } } },
  };
}
