// Decides when a server whose files were deleted or replaced is killed. It would keep running on the ones that it has
// open (docs/adr/0072-lost-files.md).
import type { Memory } from '../../../model/memory.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asDebug, type Ruling } from '../../context/ruling.ts';
import { isFailoverPossible } from '../../questions/members/could-lead.ts';
import { lostFilesProblem } from '../../questions/server/own-fitness.ts';

/**
 * Without a successor, the open files of a primary may be the only copy of its data. Replaced files are damaged by every write.
 * A primary that lacks only one database is left to H20, which first lets a standby receive the other databases' commits.
 */
function mayKeepRunning(ctx: Context): boolean {
  const { postmaster, lostFiles } = ctx.obs.postgres;
  if (postmaster === undefined || ctx.held === undefined || lostFiles?.isReplaced !== false) return false;
  return lostFiles.isOneDatabase === true || !isFailoverPossible(ctx);
}

/** The memory that makes a leader resign. H30 then releases its lock. */
function resignation({ held, mem }: Context, why: string): Partial<Memory> | undefined {
  if (held === undefined || mem.yielding?.hasLostFiles === true) return undefined;
  return { yielding: { kind: 'failing', why, term: held.term, hasLostFiles: true }, switchover: undefined };
}

/** Rule H15. A shutdown checkpoint would be written to the wrong files, so the server is killed. */
export function killServer(ctx: Context): Ruling | undefined {
  const { mem, obs, nowMs } = ctx;
  const problem = lostFilesProblem(ctx);
  if (problem === undefined || ctx.paused || mayKeepRunning(ctx)) return undefined;
  // A leader that resigned in the middle of a restart would lose its lease after the start. If the restart fails, it resigns then.
  if (obs.postgres.postmaster === undefined && obs.job?.job.kind === 'restart') return undefined;
  const why = problem.message;
  const memory = resignation(ctx, why);
  const event = { kind: 'member.unfit', text: `${ctx.me}: ${why}`, level: 'ERROR', problem } as const;
  // The kill is repeated until the server is gone, but reported only once.
  const ruling = { ...asDebug(problem), events: mem.fencingSinceMs === undefined ? [event] : [] };
  if (obs.postgres.postmaster === undefined) return memory && { ...ruling, memory, wakeInMs: 0 };
  return {
    ...ruling,
    steps: [{ kind: 'fence', why }],
    memory: { ...memory, fencingSinceMs: mem.fencingSinceMs ?? nowMs },
    wakeInMs: LIMITS.paceMs,
  };
}
