// Decides what an agent must settle before it starts or restarts anything under the lease of its predecessor.
import { jobHas } from '../../../model/job-kinds.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import type { Ruling } from '../../context/ruling.ts';

/**
 * Rule P05. An agent that adopts a term does not know what the previous agent last set, or which of its writes are still in
 * flight. Until a write of its own is confirmed, /sync could come to list a standby that a newly started server would
 * not wait for.
 */
export function settleSync(ctx: Context): Ruling | undefined {
  const { held, mem, obs, view } = ctx;
  if (held === undefined || view === undefined || mem.syncNamesSet !== undefined || !obs.unsettled.has('sync'))
    return undefined;
  if (ctx.leader?.term !== held.term || (obs.job !== undefined && !jobHas(obs.job.job, 'background'))) return undefined;
  const { value, revision } = view.sync;
  if (value.leader !== ctx.me) return undefined;
  return {
    why: 'rewriting /sync unchanged, so that a pending write by the previous agent cannot take effect',
    steps: [{ kind: 'writeSync', term: held.term, value, revision }],
    wakeInMs: LIMITS.paceMs,
  };
}
