// Answers to an operator's request.
import type { Memory } from '../../model/memory.ts';
import type { Context } from '../context/context.ts';
import type { Ruling } from '../context/ruling.ts';
import { endLeavingSync } from './leave-sync.ts';

export function answer(requestId: number, ok: boolean, text: string, memory: Partial<Memory> = {}): Ruling {
  return { why: text, steps: [{ kind: 'answer', requestId, ok, text }], memory, wakeInMs: 0 };
}

/** Reports the result of a restart to the requester, even if the leader lock has changed hands since. */
export function restartOutcome(ctx: Context): Ruling | undefined {
  const restart = ctx.mem.restart;
  if (restart?.outcome === undefined) return undefined;
  const { ok, text } = restart.outcome;
  const memory = { restart: undefined, ...endLeavingSync(ctx) };
  if (restart.requestId === undefined) return { why: text, memory, wakeInMs: 0 };
  return answer(restart.requestId, ok, text, memory);
}
