// The updates of the memory that precede the rules, in their order.
import { type Memory, revised } from '../../model/memory.ts';
import type { Observation } from '../../model/observation.ts';
import { type Context, makeContext } from '../context/context.ts';
import type { EventDraft } from '../context/ruling.ts';
import { suspicionNow } from '../questions/election/suspicion.ts';
import { awaitedReplay } from '../questions/switchover/ready-to-stop.ts';
import { replayTargetNow } from '../questions/switchover/replay-target.ts';
import { noteBypass } from './note-bypass.ts';
import { noteReportedSuspicion, noteStreamingPeers, withHolding } from './note-election.ts';
import { noteAskedCheck, noteLink, noteLockout, noteMissedVoters, noteOpenCheck } from './note-leader-faults.ts';
import { note } from './note.ts';

/** `note` needs only the observation. Each later update asks questions whose answers depend on the earlier ones. */
export function updateMemory(obs: Observation, before: Memory): { ctx: Context; events: readonly EventDraft[] } {
  const { memory, events } = note(obs, before);
  return { ctx: withReplayTarget(withHolding(withLeaderTrouble(makeContext(obs, memory)))), events };
}

/** What speaks against the current leader, as its standbys and the leader itself see it. None of these sees another's new value. */
function withLeaderTrouble(ctx: Context): Context {
  const mem = revised(ctx.mem, {
    suspicion: suspicionNow(ctx),
    suspicionReportedMs: noteReportedSuspicion(ctx),
    streamingPeers: noteStreamingPeers(ctx),
    link: noteLink(ctx),
    askedCheck: noteAskedCheck(ctx),
    openCheck: noteOpenCheck(ctx),
    lockedOutMs: noteLockout(ctx),
    bypass: noteBypass(ctx),
    ...noteMissedVoters(ctx),
  });
  return mem === ctx.mem ? ctx : { ...ctx, mem };
}

/** Notes the replay target before any rule runs. The candidates are asked repeatedly during the wait, each time with a new timer. */
function withReplayTarget(before: Context): Context {
  const mem = revised(before.mem, { replayTarget: replayTargetNow(before) });
  const ctx = mem === before.mem ? before : { ...before, mem };
  return awaitedReplay(ctx) === undefined ? ctx : { ...ctx, mem: revised(mem, { switchoverAsked: undefined }) };
}
