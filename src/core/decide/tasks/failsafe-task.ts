import { failsafeWanted, sameFailsafe } from '../questions/lease/failsafe.ts';
import type { Task, Leading } from './task.ts';

/** A member may lead as soon as it may be in /failsafe, so the leader must ask it for grants from then on. */
export function failsafeTask({ ctx, held }: Pick<Leading, 'ctx' | 'held'>): Task | undefined {
  // In failsafe mode, a member that has given no grant must not become eligible to lead.
  if (ctx.view === undefined || held.failsafeSinceMs !== undefined) return undefined;
  const { value: stored, revision } = ctx.view.failsafe;
  const wanted = ctx.config.failsafeMode ? failsafeWanted(ctx, ctx.view) : undefined;
  const isSettled = !ctx.obs.unsettled.has('failsafe');
  const isAsWanted = wanted === undefined ? revision === 0 : stored !== undefined && sameFailsafe(stored, wanted);
  if (isAsWanted && isSettled) return undefined;
  return {
    why:
      wanted === undefined
        ? 'deleting the /failsafe key'
        : `updating the failsafe members: ${Object.keys(wanted).join(', ')}`,
    steps: [{ kind: 'writeFailsafe', term: held.term, value: wanted, revision }],
    memory: { failsafe: { ...ctx.mem.failsafe, asked: { ...ctx.mem.failsafe.asked, ...wanted } } },
  };
}
