import type { Problem } from '../../../errors/problem.ts';
import type { Healing, RepairStage } from '../../model/healing.ts';
import type { Memory } from '../../model/memory.ts';
import type { Context } from '../context/context.ts';
import { type EventDraft, withHint } from '../context/ruling.ts';

interface RepairReport {
  readonly memory: Pick<Memory, 'healing'>;
  readonly events: readonly EventDraft[];
}

/** Publishes the repair stage and its cause. Emits an event only when one of them changes. */
export function healing(ctx: Context, rung: RepairStage, tries: number, cause: string | Problem): RepairReport {
  const problem = typeof cause === 'string' ? undefined : cause;
  const message = typeof cause === 'string' ? cause : cause.message;
  const why = problem === undefined ? message : withHint(problem);
  const before = ctx.mem.healing;
  const isSame = before?.rung === rung && before.tries === tries && before.why === why;
  const now: Healing = isSame ? before : { rung, tries, why, sinceMs: ctx.nowMs };
  const event: EventDraft = {
    kind: 'member.healing',
    text: `${ctx.me} ${TEXTS[rung]}: ${message}`,
    level: rung === 'stream' || rung === 'archive' ? 'WARNING' : 'INFO',
    problem,
    evidence: { rung, try: tries },
  };
  return { memory: { healing: now }, events: isSame ? [] : [event] };
}

const TEXTS: Readonly<Record<RepairStage, string>> = {
  stream: 'is not replicating',
  archive: 'is waiting for WAL from the archive',
  rewind: 'needs pg_rewind',
  clone: 'is being cloned',
};
