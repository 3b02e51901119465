import { revised } from '../../model/memory.ts';
import type { Context } from '../context/context.ts';
import { suspicionNow } from '../questions/election/suspicion.ts';
import { awaitedReplay } from '../questions/switchover/ready-to-stop.ts';
import { replayTargetNow } from '../questions/switchover/replay-target.ts';
import { noteReportedSuspicion, noteStreamingPeers } from './note-election.ts';
import {
  noteAskedCheck,
  noteLink,
  noteLockout,
  noteMachineHandover,
  noteMissedVoters,
  noteOpenCheck,
} from './note-leader-faults.ts';

/** Runs after the other memory updates, because it depends on them. */
export function withSuspicion(ctx: Context): Context {
  const mem = revised(ctx.mem, {
    suspicion: suspicionNow(ctx),
    suspicionReportedMs: noteReportedSuspicion(ctx),
    streamingPeers: noteStreamingPeers(ctx),
    link: noteLink(ctx),
    askedCheck: noteAskedCheck(ctx),
    openCheck: noteOpenCheck(ctx),
    lockedOutMs: noteLockout(ctx),
    machineHandover: noteMachineHandover(ctx),
    ...noteMissedVoters(ctx),
  });
  return mem === ctx.mem ? ctx : { ...ctx, mem };
}

/** Notes the replay target before any rule runs. The candidates are asked repeatedly during the wait, each time with a new timer. */
export function withReplayTarget(before: Context): Context {
  const mem = revised(before.mem, { replayTarget: replayTargetNow(before) });
  const ctx = mem === before.mem ? before : { ...before, mem };
  return awaitedReplay(ctx) === undefined ? ctx : { ...ctx, mem: revised(mem, { switchoverAsked: undefined }) };
}
