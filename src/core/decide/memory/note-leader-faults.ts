// Times the faults for which a running primary may resign, and the checks of its successors.
import { changed } from '../../basics/changed.ts';
import { leaderMember } from '../../layout/decode-cluster.ts';
import { LSN_ZERO, maxLsn } from '../../model/lsn.ts';
import type { Memory } from '../../model/memory.ts';
import type { LinkWatch } from '../../model/memory/server.ts';
import type { Context } from '../context/context.ts';
import { linkDoubtOf } from '../questions/leader/broken-link.ts';
import { lockout } from '../questions/leader/locked-out.ts';
import { lacksVoters, votersReplayNow } from '../questions/leader/missed-voters.ts';
import { betterOff } from '../questions/members/could-lead.ts';
import { rejectedAgent, unfitOf } from '../questions/server/unfit.ts';

export function noteLink(ctx: Context): LinkWatch {
  const { mem, held, primary, leader, me } = ctx;
  const view = held && (ctx.view ?? mem.link.view);
  return changed(mem.link, {
    predecessor: leader === undefined || leader.name === me ? mem.link.predecessor : leader.name,
    view,
    doubt: primary && view && linkDoubtOf(ctx, primary, view),
  });
}

export function noteLockout(ctx: Context): number | undefined {
  return lockout(ctx) === undefined ? undefined : (ctx.mem.lockedOutMs ?? ctx.nowMs);
}

/** The leader's check. It keeps its id for as long as the fault lasts. */
export function noteAskedCheck(ctx: Context): Memory['askedCheck'] {
  const { held, paused, view, mem } = ctx;
  const kind = held === undefined || paused ? undefined : (rejectedAgent(ctx) ?? unfitOf(ctx))?.check;
  if (kind === undefined) return undefined;
  return mem.askedCheck?.kind === kind ? mem.askedCheck : view && { id: view.revision, kind };
}

/** Another member's check, with the end of the WAL when this standby first saw it. */
export function noteOpenCheck({ view, standby, mem, me }: Context): Memory['openCheck'] {
  const leader = view && leaderMember(view);
  const check = leader?.name === me ? undefined : leader?.data.kornak?.successorCheck;
  if (check === undefined || standby === undefined) return undefined;
  if (mem.openCheck?.id === check.id) return changed(mem.openCheck, check);
  return { ...check, lsn: maxLsn(standby.receivedLsn, leader?.data.xlogLocation ?? LSN_ZERO) };
}

export function noteMissedVoters(ctx: Context): Pick<Memory, 'votersMissedMs' | 'votersReplay'> {
  const rejected = ctx.held && rejectedAgent(ctx);
  const isMissed = rejected !== undefined && lacksVoters(ctx) && betterOff(ctx, rejected).length === 0;
  if (!isMissed) return { votersMissedMs: undefined, votersReplay: undefined };
  return { votersMissedMs: ctx.mem.votersMissedMs ?? ctx.nowMs, votersReplay: votersReplayNow(ctx) };
}
