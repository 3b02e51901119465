import type { ClusterView, FailsafeMembers } from '../../model/cluster.ts';
import type { Context } from '../context/context.ts';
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

/** Every member with a REST API address, including the leader. */
function failsafeWanted(ctx: Context, view: ClusterView): FailsafeMembers {
  const others = view.members
    .filter((member) => member.name !== ctx.me)
    .flatMap(({ name, data }) => (data.apiUrl === undefined ? [] : [[name, data.apiUrl] as const]));
  const all = [...others, [ctx.me, ctx.obs.self.apiUrl] as const];
  return Object.fromEntries(all.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

function sameFailsafe(a: FailsafeMembers | undefined, b: FailsafeMembers | undefined): boolean {
  const ofA = Object.entries(a ?? {});
  return ofA.length === Object.keys(b ?? {}).length && ofA.every(([name, url]) => b?.[name] === url);
}
