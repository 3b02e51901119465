// Decides when a server whose files were deleted or replaced is killed. It would keep running on the ones that it has
// open (docs/adr/0072-lost-files.md).
import type { Problem } from '../../../../errors/problem.ts';
import type { Memory } from '../../../model/memory.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';
import { asDebug, asError, type Ruling } from '../../context/ruling.ts';
import { isFailoverPossible } from '../../questions/members/could-lead.ts';
import { lostFilesProblem } from '../../questions/server/own-fitness.ts';
import { forcedCandidate, leadsWithoutDatabase } from '../../questions/wal/wal-state.ts';

/**
 * Without a successor, the open files of a primary may be the only copy of its data. Replaced files are damaged by every write.
 * A primary that lacks only one database is left to H20, which first lets a standby receive the other databases' commits. After a
 * restart, it leads again by way of a standby, which therefore runs until another member has the lock.
 */
function mayKeepRunning(ctx: Context): boolean {
  const { postmaster, lostFiles } = ctx.obs.postgres;
  if (postmaster === undefined || lostFiles?.isReplaced !== false) return false;
  if (lostFiles.isOneDatabase !== true) return ctx.held !== undefined && !isFailoverPossible(ctx);
  return ctx.held !== undefined || (ctx.leader?.name ?? ctx.me) === ctx.me;
}

/** The memory that makes a leader resign. H30 then releases its lock. */
function resignation({ held, mem }: Context, why: string): Partial<Memory> | undefined {
  if (held === undefined || mem.yielding?.hasLostFiles === true) return undefined;
  return { yielding: { kind: 'failing', why, term: held.term, hasLostFiles: true }, switchover: undefined };
}

/**
 * A clone would set aside data that may be intact, and a start would create other files in the place of the missing ones. So both wait
 * while the finding may end, unless an operator has asked for them. If it stays, K30 decides on the clone again.
 */
function awaitFiles(ctx: Context, problem: Problem): Ruling | undefined {
  const { obs, mem, held, leader, me, view } = ctx;
  if (obs.postgres.lostFiles?.mayEnd !== true || held !== undefined || leader?.name === me) return undefined;
  if (obs.job !== undefined || obs.requests.length > 0) return undefined;
  if (mem.reclone?.cause === 'reinitialize' || forcedCandidate(view) === me) return undefined;
  return { ...asError(problem), memory: { reclone: undefined }, wakeInMs: LIMITS.primaryQuietMs };
}

/** Rule H15. A shutdown checkpoint would be written to the wrong files, so the server is killed. */
export function killServer(ctx: Context): Ruling | undefined {
  const { mem, obs, nowMs } = ctx;
  const problem = lostFilesProblem(ctx);
  if (problem === undefined || ctx.paused || mayKeepRunning(ctx)) return undefined;
  // Such a primary is restarted under its lease, as after any crash.
  if (obs.postgres.postmaster === undefined && leadsWithoutDatabase(ctx)) return undefined;
  const why = problem.message;
  const memory = resignation(ctx, why);
  const event = { kind: 'member.unfit', text: `${ctx.me}: ${why}`, level: 'ERROR', problem } as const;
  // The kill is repeated until the server is gone, but reported only once.
  const ruling = { ...asDebug(problem), events: mem.fencingSinceMs === undefined ? [event] : [] };
  if (obs.postgres.postmaster === undefined)
    return memory === undefined ? awaitFiles(ctx, problem) : { ...ruling, memory, wakeInMs: 0 };
  return {
    ...ruling,
    steps: [{ kind: 'fence', why }],
    memory: { ...memory, fencingSinceMs: mem.fencingSinceMs ?? nowMs },
    wakeInMs: LIMITS.paceMs,
  };
}
